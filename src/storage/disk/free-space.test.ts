import { statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { availableBytes } from "./free-space.js";

const VIRTIOFS = { type: 0x65735546, blocks: 2000, bavail: 1000, bsize: 1 << 20 };

test("blocks are counted in fragments, not in the preferred transfer size", async () => {
  expect(await availableBytes("/", { ...VIRTIOFS, frsize: 4096 })).toBe(4_096_000);
});

test.runIf(process.platform === "linux")(
  "the system is asked where Node omits the fragment size",
  async () => {
    expect(await availableBytes(tmpdir(), VIRTIOFS)).toBe(1000 * statfsSync(tmpdir()).bsize);
  },
);

test("other file systems with large blocks keep their block size", async () => {
  expect(await availableBytes(tmpdir(), { ...VIRTIOFS, type: 0x6969 })).toBe(1000 << 20);
});

test("a file system that reports no size is not full", async () => {
  const ramfs = { type: 0x858458f6, blocks: 0, bavail: 0, bsize: 4096 };
  expect(await availableBytes("/", ramfs)).toBe(Number.POSITIVE_INFINITY);
  expect(await availableBytes("/", { ...ramfs, blocks: 1 })).toBe(0);
});
