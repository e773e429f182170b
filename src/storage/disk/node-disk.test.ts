// Tests the check that a real directory takes new files. disk.test.ts tests what all disks have in common.

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { have } from "../../../test/support/index.js";
import { NodeDisk } from "./node-disk.js";

const disk = new NodeDisk();
let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "etcd-test-writable-"));
});
afterEach(() => rmSync(root, { recursive: true }));

test("a directory is writable until it is moved away or replaced", async () => {
  const directory = join(root, "wal");
  mkdirSync(directory);
  const pin = await disk.pin(directory);
  await disk.checkWritable(directory);
  expect(readdirSync(directory)).toEqual([]);
  renameSync(directory, join(root, "moved"));
  await expect(disk.checkWritable(directory)).rejects.toMatchObject({ code: "ENOENT" });
  mkdirSync(directory);
  await expect(disk.checkWritable(directory)).rejects.toMatchObject({ code: "ESTALE" });
  await pin?.release();
});

test.runIf(have("mount")).each([
  ["nr_inodes=1", "ENOSPC"],
  ["ro", "EROFS"],
])("a file system with the option %s fails with %s", async (option, code) => {
  execFileSync("mount", ["-t", "tmpfs", "-o", option, "none", root]);
  try {
    await expect(disk.checkWritable(root)).rejects.toMatchObject({ code });
  } finally {
    execFileSync("umount", [root]);
  }
});
