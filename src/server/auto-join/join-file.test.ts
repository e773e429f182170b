import { expect, test } from "vitest";
import { type Disk, DiskError, SILENT, utf8 } from "#base";
import { MemoryDisk } from "#storage";
import { JoinFile, type JoinRecord } from "./join-file.js";

const CONFIG = { name: "m1", dataDir: "/data", walDir: "/fast/wal" };
const SEGMENT = "0000000000000000-0000000000000000.wal";
const RECORD: JoinRecord = {
  reservedId: 7n,
  founders: [],
  wasAdded: false,
  hasSeenCluster: true,
  movingTo: "",
  owner: null,
  rivals: [],
};

async function diskWith(...paths: string[]): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  for (const path of paths) {
    await disk.makeDirectory(path.slice(0, path.lastIndexOf("/")));
    await (await disk.open(path, "w+")).close();
  }
  return disk;
}

function failingAtRename(disk: Disk, count: number): Disk {
  let renames = 0;
  const rename = async (from: string, to: string): Promise<void> => {
    if (++renames === count) throw new DiskError("EIO", "rename", from);
    await disk.rename(from, to);
  };
  return Object.assign(Object.create(disk) as Disk, { rename });
}

test.each([2, 3, 4, 5])("a move that fails at rename %i is completed by the next start", async (count) => {
  const disk = await diskWith("/data/member/snap/db", "/data/member/keys.index", `/fast/wal/${SEGMENT}`);
  const failing = new JoinFile(failingAtRename(disk, count), CONFIG, SILENT);
  await expect(failing.moveAside({ ...RECORD, movingTo: "outdated-1" })).rejects.toThrow("EIO");

  const file = new JoinFile(disk, CONFIG, SILENT);
  expect(await file.moveAside((await file.read())!)).toEqual(RECORD);
  expect(await file.read()).toEqual(RECORD);
  expect(await disk.list("/data/member/outdated-1")).toEqual(["keys.index", "snap"]);
  expect(await disk.list("/data/member/outdated-1/snap")).toEqual(["db"]);
  expect(await disk.list("/fast/wal/outdated-1")).toEqual([SEGMENT]);
  expect(await disk.list("/fast/wal")).toEqual(["outdated-1"]);
  expect(await disk.stat("/data/member/snap/db")).toBeUndefined();
});

test("the files of a --wal-dir are moved aside within it, because it may be a mount point or a link", async () => {
  const names = [SEGMENT, "history.json", "lost+found"];
  const disk = await diskWith("/data/member/snap/db", ...names.map((name) => `/fast/wal/${name}`));
  const file = new JoinFile(disk, CONFIG, SILENT);
  expect(await file.moveAside({ ...RECORD, movingTo: "outdated-1" })).toEqual(RECORD);
  expect(await disk.list("/fast/wal")).toEqual(["lost+found", "outdated-1"]);
  expect(await disk.list("/fast/wal/outdated-1")).toEqual([SEGMENT, "history.json"]);
});

test("a --wal-dir inside the directory member stays in place too", async () => {
  const disk = await diskWith("/data/member/snap/db", `/data/member/wal/${SEGMENT}`);
  const file = new JoinFile(disk, { ...CONFIG, walDir: "/data/member/wal" }, SILENT);
  await file.moveAside({ ...RECORD, movingTo: "outdated-1" });
  expect(await disk.list("/data/member/outdated-1")).toEqual(["snap"]);
  expect(await disk.list("/data/member/wal")).toEqual(["outdated-1"]);
  expect(await disk.list("/data/member/wal/outdated-1")).toEqual([SEGMENT]);
});

test("a second move in the same second gets another name", async () => {
  const file = new JoinFile(await diskWith("/data/member/outdated-19700101T000000Z/db"), CONFIG, SILENT);
  expect(await file.asideName(0)).toBe("outdated-19700101T000001Z");
});

test.each(["outdated-1/snap/db", "snap/backup.db"])(
  "a directory with %s is not removed as unused",
  async (path) => {
    const disk = await diskWith("/data/member/snap/db", `/data/member/${path}`);
    await new JoinFile(disk, CONFIG, SILENT).removeUnused();
    expect(await disk.stat(`/data/member/${path}`)).toBeDefined();
  },
);

test("a file of release 97b6ed83 is read", async () => {
  const disk = await diskWith("/data/member/auto-join.json");
  const json = '{"reservedId":"7","founders":[],"wasAdded":false,"hasSeenCluster":true,"movingTo":""}\n';
  await (await disk.open("/data/member/auto-join.json", "w+")).write(0, utf8(json));
  expect(await new JoinFile(disk, CONFIG, SILENT).read()).toEqual(RECORD);
});

test("a corrupt file is reported with its remedy", async () => {
  const file = new JoinFile(await diskWith("/data/member/auto-join.json"), CONFIG, SILENT);
  await expect(file.read()).rejects.toThrow(
    "/data/member/auto-join.json is corrupt. Remedy: delete that file",
  );
});
