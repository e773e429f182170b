// Tests the in-memory disk at the borders of its 4 KiB chunks, its copies and its errors. disk.test.ts tests what
// all disks have in common.

import { expect, test } from "vitest";
import { type DiskFile, utf8, utf8Text } from "#base";
import { MemoryDisk } from "./memory-disk.js";

const CONTENT = Buffer.alloc(10_000, "no chunk is like the next");

async function diskWithFile(): Promise<{ disk: MemoryDisk; file: DiskFile }> {
  const disk = new MemoryDisk();
  await disk.makeDirectory("/d");
  return { disk, file: await disk.open("/d/f", "w+") };
}

test("writes and reads may begin within a chunk, and span several", async () => {
  const { file } = await diskWithFile();
  await file.write(1000, CONTENT);
  const target = Buffer.alloc(10_000, ".");
  expect(file.readSync(4000, target, 3, 9000)).toBe(7000);
  expect(target.toString()).toBe(`...${CONTENT.subarray(3000)}`.padEnd(10_000, "."));
  expect(file.readSync(20_000, target, 0, 1)).toBe(0);
});

test("truncated bytes do not come back when the file grows again", async () => {
  const { file } = await diskWithFile();
  await file.write(4096, CONTENT);
  await file.truncate(100);
  await file.truncate(20_000);
  expect(Buffer.alloc(20_000).equals(await file.read(0, 20_000))).toBe(true);
});

test("a copy has the same files, but neither the locks nor later writes", async () => {
  const { disk, file } = await diskWithFile();
  await file.write(0, utf8("old"));
  await disk.lock("/d/lock");
  const copy = disk.clone();
  await file.write(0, utf8("new"));
  expect(utf8Text(await (await copy.open("/d/f", "r")).read(0, 10))).toBe("old");
  expect(await copy.lock("/d/lock")).toBeDefined();
});

test("the root lists only its children, and the space has no limit", async () => {
  const { disk } = await diskWithFile();
  expect([await disk.list("/"), await disk.freeBytes()]).toEqual([["d"], Number.POSITIVE_INFINITY]);
});

test.each<[string, (disk: MemoryDisk) => Promise<unknown>]>([
  ["open none: ENOENT", (disk) => disk.open("/none/f", "w+")],
  ["open /d: EISDIR", (disk) => disk.open("/d", "r")],
  ["open /d/f: EEXIST", (disk) => disk.open("/d/f", "wx+")],
  ["open /none: ENOENT", (disk) => disk.open("/none", "r")],
  ["mkdir /d/f: ENOTDIR", (disk) => disk.makeDirectory("/d/f")],
  ["readdir /d/f: ENOTDIR", (disk) => disk.list("/d/f")],
  ["rename none: ENOENT", (disk) => disk.rename("/d/f", "/none/f")],
  ["rename /none: ENOENT", (disk) => disk.rename("/none", "/f")],
  ["remove /d: EISDIR", (disk) => disk.remove("/d")],
  ["sync /none: ENOENT", (disk) => disk.syncDirectory("/none")],
  ["lock none: ENOENT", (disk) => disk.lock("/none/lock")],
  ["write /d/f: EBADF", async (disk) => (await disk.open("/d/f", "r")).write(0, CONTENT)],
  ["truncate /d/f: EBADF", async (disk) => (await disk.open("/d/f", "r")).truncate(0)],
])("a call that a real disk would refuse fails with %j", async (message, call) => {
  await expect(call((await diskWithFile()).disk)).rejects.toMatchObject({ name: "DiskError", message });
});
