import { expect, test } from "vitest";
import { diskSpace } from "./free-space.js";

const LARGE_BLOCKS = { blocks: 2000, bavail: 1000, bsize: 1 << 20 };

test("blocks are counted in fragments, not in the preferred transfer size", () => {
  expect(diskSpace({ ...LARGE_BLOCKS, frsize: 4096 })).toEqual({
    totalBytes: 8_192_000,
    freeBytes: 4_096_000,
  });
});

test("the block size is the unit if the system reports no fragment size", () => {
  expect(diskSpace({ ...LARGE_BLOCKS, frsize: 0 }).freeBytes).toBe(1000 << 20);
});

test("a file system that reports no size is not full", () => {
  const ramfs = { blocks: 0, bavail: 0, bsize: 4096 };
  expect(diskSpace(ramfs).freeBytes).toBe(Number.POSITIVE_INFINITY);
  expect(diskSpace({ ...ramfs, blocks: 1 }).freeBytes).toBe(0);
});

test("a file system that reports only its free space is taken at its word", () => {
  expect(diskSpace({ blocks: 0, bavail: 2, bsize: 4096 }).freeBytes).toBe(8192);
});
