// Tests the size of the reserve of bytes and inodes, and the file systems to which it applies.

import { existsSync, mkdirSync, rmdirSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { describe, expect, test } from "vitest";
import { testDirectory } from "#testing";
import { DataReserve } from "./data-reserve.js";

/** Linux has a file system of its own there. */
const OTHER = "/dev/shm";
const MISSING = `${tmpdir()}/etcd-test-missing`;
const LOW = { blocks: 1000, bavail: 50, bsize: 1, ffree: 7 };

describe.runIf(existsSync(OTHER) && statSync(OTHER).dev !== statSync(tmpdir()).dev)(
  "on another device",
  () => {
    function reserveWith(own: typeof LOW | Error, ofData: typeof LOW | Error): DataReserve {
      const spaceOf = async (path: string): Promise<typeof LOW> => {
        const space = path === OTHER ? own : ofData;
        if (space instanceof Error) throw space;
        return space;
      };
      return new DataReserve(OTHER, { dataDirectories: [tmpdir()], remedy: "", spaceOf });
    }

    test("the reserve applies if both report the same free space, as two subvolumes do", async () => {
      for (const device of [undefined, statSync(OTHER).dev])
        await expect(reserveWith(LOW, LOW).check(1, device)).rejects.toThrow("same file system");
    });

    test.each([
      ["the data has other free space", LOW, { ...LOW, bavail: 51 }],
      ["the data has the same free space, but other free inodes", LOW, { ...LOW, ffree: 8 }],
      ["its free space is unknown", new Error("ENOSYS"), LOW],
      ["that of the data is unknown", LOW, new Error("ENOSYS")],
    ])("a file system can be filled if %s", async (_, own, ofData) => {
      await expect(reserveWith(own, ofData).check(1)).resolves.toBeUndefined();
    });
  },
);

test("a directory leaves inodes to the data, which an open file does not need", async () => {
  const space = { blocks: 1000, bavail: 1000, bsize: 1, files: 2000, ffree: 199 };
  const options = { dataDirectories: [tmpdir()], remedy: "", spaceOf: async () => space };
  const reserve = new DataReserve(tmpdir(), options);
  await expect(reserve.check(1)).rejects.toThrow("its last 200 inodes are reserved");
  await reserve.check(1, statSync(tmpdir()).dev);
  // The reserve has an upper limit, and btrfs reports no inodes at all.
  for (const enough of [{ ffree: 200 }, { files: 1e9, ffree: 10_000 }, { files: 0, ffree: 0 }]) {
    Object.assign(space, enough);
    await reserve.check(1);
  }
});

test("on virtiofs, the reserve is counted in fragments", async () => {
  const space = { blocks: 256_000, bavail: 25_600, bsize: 1 << 20, frsize: 4096 };
  const reserve = new DataReserve(tmpdir(), {
    dataDirectories: [tmpdir()],
    remedy: "",
    spaceOf: async () => space,
  });
  await reserve.check(0);
  await expect(reserve.check(1)).rejects.toThrow("its last 100 MiB");
});

test.each([
  // Any other path on the same device can stand for the file.
  ["its own path, which may have a quota", `${tmpdir()}/.`, "own"],
  ["the data directory once it has been renamed", MISSING, "data"],
])("the space of an open file is measured at %s", async (_, path, measured) => {
  const checkIfLow = (low: string): Promise<void> => {
    const spaceOf = async (at: string) => ({
      ...LOW,
      bavail: (at === tmpdir() ? "data" : "own") === low ? 50 : 500,
    });
    const reserve = new DataReserve(path, { dataDirectories: [tmpdir()], remedy: "", spaceOf });
    return reserve.check(1, statSync(tmpdir()).dev);
  };
  await expect(checkIfLow(measured)).rejects.toThrow("same file system");
  await expect(checkIfLow(measured === "own" ? "data" : "own")).resolves.toBeUndefined();
});

test.each([
  ["at least the given minimum", 100, 20, 20],
  ["at most 1 GiB", 100_000, 0, 1024],
])("the reserve is %s", async (_, totalMib, minMib, reservedMib) => {
  const reserve = new DataReserve(tmpdir(), {
    dataDirectories: [MISSING, tmpdir()],
    remedy: "or use another volume",
    bytesMin: minMib << 20,
    spaceOf: async () => ({ blocks: totalMib, bavail: reservedMib, bsize: 1 << 20 }),
  });
  await reserve.check(0);
  await expect(reserve.check(1)).rejects.toThrow(
    `its last ${reservedMib} MiB are reserved; free up space, or use another volume`,
  );
});

/** Only the path itself is short of space, as if it had a quota. */
function reserveWithQuota(dataDirectory: string): DataReserve {
  const spaceOf = async (path: string) => ({ ...LOW, bavail: path === tmpdir() ? 50 : 500 });
  return new DataReserve(tmpdir(), { dataDirectories: [dataDirectory], remedy: "", spaceOf });
}

test("the reserve applies to a directory on the data's device, whatever free space the data reports", async () => {
  await expect(reserveWithQuota(testDirectory()).check(1)).rejects.toThrow("same file system");
});

test("the data directory is examined only once for an open file, because its disk may hang later", async () => {
  const data = `${testDirectory()}/data`;
  mkdirSync(data);
  const [reserve, { dev }] = [reserveWithQuota(data), statSync(data)];
  await expect(reserve.check(1, dev)).rejects.toThrow("same file system");
  rmdirSync(data);
  await expect(reserve.check(1, dev)).rejects.toThrow("same file system");
});

test.each([
  ["its first measurement matches a data directory", [50, 49], true],
  ["its second measurement matches a data directory", [51, 50], true],
  ["neither measurement matches", [51, 49], false],
  ["the first one differs, and the second one fails", [51], false],
])("a file on another device shares the data's space only after a match: %s", async (_, free, isShared) => {
  const measurements: Record<string, number[]> = { [tmpdir()]: [...free], "/data": [50], "/wal": [70] };
  const spaceOf = async (path: string) => {
    const bavail = measurements[path]?.shift();
    if (bavail === undefined) throw new Error("EIO");
    return { ...LOW, bavail };
  };
  const reserve = new DataReserve(tmpdir(), { dataDirectories: ["/data", "/wal"], remedy: "", spaceOf });
  const checking = expect(reserve.check(1, -1));
  await (isShared ? checking.rejects.toThrow("same file system") : checking.resolves.toBeUndefined());
});
