// Tests the order of writes and fsyncs with which whole files are replaced, read and copied.

import { expect, test } from "vitest";
import { utf8 } from "#base";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { readFile, trace, trackOpenFiles, writeFile } from "../testkit.js";
import { copyContent, copyFile, readText, replaceFile, withFile } from "./whole-file.js";

const MIB = 1 << 20;

test("a file is closed even if its use fails", async () => {
  const disk = new FaultyDisk();
  const openFiles = trackOpenFiles(disk);
  await expect(withFile(disk, "/f", "w+", () => Promise.reject(new Error("failed")))).rejects.toThrow(
    "failed",
  );
  expect(openFiles()).toEqual([]);
});

test("a replacement is fsynced before its rename, and the directory after it", async () => {
  const disk = new FaultyDisk();
  const operations = trace(disk, "write", "sync", "rename", "syncdir");
  await replaceFile(disk, "/f", utf8("new"));
  expect(operations).toEqual(["write /f.tmp", "sync /f.tmp", "rename /f.tmp", "syncdir /"]);
});

test("a text is returned only once its name is durable, and a missing file has none", async () => {
  const disk = new FaultyDisk();
  await writeFile(disk, "/f", "né");
  const operations = trace(disk, "syncdir");
  expect([await readText(disk, "/f"), await readText(disk, "/missing")]).toEqual(["né", undefined]);
  expect(operations).toEqual(["syncdir /"]);
});

test.each([
  [MIB, 1],
  [MIB + 5, 2],
])("a file of %i bytes is copied in %i writes, and fsynced", async (size, writes) => {
  const [disk, content] = [new FaultyDisk(), Buffer.alloc(size, "seven b")];
  await writeFile(disk, "/from", content);
  const operations = trace(disk, "write", "sync");
  await copyFile(disk, "/from", "/to");
  expect(operations).toEqual([...Array(writes).fill("write /to"), "sync /to"]);
  expect(content.equals(await readFile(disk, "/to"))).toBe(true);
});

test("a partial copy ends after the given number of bytes", async () => {
  const disk = new FaultyDisk();
  await writeFile(disk, "/from", Buffer.alloc(MIB + 9, 1));
  await copyContent(disk, await disk.open("/from", "r"), MIB + 5, "/to");
  expect((await disk.stat("/to"))?.size).toBe(MIB + 5);
});
