// Tests the copy that a recovery keeps of a member's files.

import { expect, test, vi } from "vitest";
import type { StoppedMember } from "#server";
import { MemoryDisk } from "#storage";
import { keepOriginal } from "./original.js";

const KEPT = {
  "/data/member": ["auto-join.json", "history.json", "removed"],
  "/data/member/snap": ["1-3.snap", "db"],
  "/logs": ["0-0.wal"],
};
const LEFT_OUT = {
  "/data/member": ["lock"],
  "/data/member/snap": ["1-3.snap.broken", "db.tmp.recovery", "recovered.db"],
  "/logs": ["0.tmp"],
  "/data/member/before-recovery.tmp/member/snap": ["0-1.snap"],
};

async function memberFiles(): Promise<StoppedMember["files"]> {
  const disk = new MemoryDisk();
  for (const [directory, names] of [...Object.entries(KEPT), ...Object.entries(LEFT_OUT)]) {
    await disk.makeDirectory(directory);
    for (const name of names) await (await disk.open(`${directory}/${name}`, "w+")).close();
  }
  const dataDir = {
    memberDirectory: "/data/member",
    snapDirectory: "/data/member/snap",
    walDirectory: "/logs",
  };
  return { disk, dataDir } as unknown as StoppedMember["files"];
}

test("the copy is a data directory with the WAL inside, without locks, temporary files and an earlier attempt", async () => {
  const files = await memberFiles();
  await keepOriginal(files, "/data/member/copy");
  const lists = ["", "/snap", "/wal"].map((name) => files.disk.list(`/data/member/copy/member${name}`));
  expect((await Promise.all(lists)).map((names) => names.toSorted())).toEqual([
    [...KEPT["/data/member"], "snap", "wal"],
    KEPT["/data/member/snap"],
    KEPT["/logs"],
  ]);
});

test("a copy that fails is removed", async () => {
  const files = await memberFiles();
  vi.spyOn(files.disk, "rename").mockRejectedValue(new Error("it failed"));
  await expect(keepOriginal(files, "/data/member/copy")).rejects.toThrow("it failed");
  expect((await files.disk.list("/data/member")).toSorted()).toEqual([
    "auto-join.json",
    "history.json",
    "lock",
    "removed",
    "snap",
  ]);
});
