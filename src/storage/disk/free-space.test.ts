import { statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, test, vi } from "vitest";
import { testDirectory } from "#testing";
import { replaceBuiltin, systemError } from "../testkit.js";
import { diskSpace } from "./free-space.js";

const VIRTIOFS = { type: 0x65735546, blocks: 2000, bavail: 1000, bsize: 1 << 20 };

test("blocks are counted in fragments, not in the preferred transfer size", () => {
  expect(diskSpace("/", { ...VIRTIOFS, frsize: 4096 }).freeBytes).toBe(4_096_000);
});

test.runIf(process.platform === "linux")("the system is asked where Node omits the fragment size", () => {
  expect(diskSpace(tmpdir(), VIRTIOFS).freeBytes).toBe(1000 * statfsSync(tmpdir()).bsize);
});

test("other file systems with large blocks keep their block size", () => {
  expect(diskSpace(tmpdir(), { ...VIRTIOFS, type: 0x6969 }).freeBytes).toBe(1000 << 20);
});

test("a file system that reports no size is not full", () => {
  const ramfs = { type: 0x858458f6, blocks: 0, bavail: 0, bsize: 4096 };
  expect(diskSpace("/", ramfs).freeBytes).toBe(Number.POSITIVE_INFINITY);
  expect(diskSpace("/", { ...ramfs, blocks: 1 }).freeBytes).toBe(0);
});

test("stat(1) runs once for each path, and gives the unit of both sizes", () => {
  const [path, spawnSync] = [testDirectory(), vi.fn(() => ({ stdout: "512\n" }))];
  replaceBuiltin("node:child_process", { spawnSync });
  for (let round = 0; round < 2; round++)
    expect(diskSpace(path, VIRTIOFS)).toEqual({ totalBytes: 1_024_000, freeBytes: 512_000 });
  expect(spawnSync.mock.calls).toMatchObject([["stat", ["-f", "-c", "%S", "--", path], { timeout: 5000 }]]);
});

test("the block size is the unit on a system without stat(1)", () => {
  replaceBuiltin("node:child_process", { spawnSync: () => ({ error: systemError("ENOENT") }) });
  expect(diskSpace(testDirectory(), VIRTIOFS).freeBytes).toBe(1000 << 20);
});

test("a file system that reports only its free space is taken at its word", () => {
  expect(diskSpace("/", { blocks: 0, bavail: 2, bsize: 4096 }).freeBytes).toBe(8192);
});
