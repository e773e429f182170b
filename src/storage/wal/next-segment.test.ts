// Tests the preallocation of the next WAL segment on a disk that is nearly full.

import { expect, test, vi } from "vitest";
import { turns } from "#testing";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { trace } from "../testkit.js";
import { NextSegment, removePrepared } from "./next-segment.js";

const BYTES = 4096;

async function nextSegmentWith(freeBytes: number) {
  const disk = new FaultyDisk();
  const space = { freeBytes };
  await disk.makeDirectory("/wal");
  disk.freeBytes = async () => space.freeBytes;
  return { disk, space, next: new NextSegment(disk, "/wal", BYTES, true) };
}

test.each([
  [1.25 * BYTES, BYTES, undefined],
  [1.25 * BYTES - 1, 0, expect.objectContaining({ code: "ENOSPC", operation: "write" })],
])("with %i free bytes, the next segment has %i bytes", async (freeBytes, size, problem) => {
  const { next } = await nextSegmentWith(freeBytes);
  expect(await (await next.acquire()).size()).toBe(size);
  expect(next.problem).toEqual(problem);
});

test.each([
  ["succeeds without a reserve", false, 1.25 * BYTES, true],
  ["waits for the reserve of two segments", true, 2 * BYTES - 1, false],
  ["succeeds with that reserve", true, 2 * BYTES, true],
])("a retry %s", async (_, needsReserve, freeBytes, succeeds) => {
  const { next, space } = await nextSegmentWith(0);
  await next.acquire();
  space.freeBytes = freeBytes;
  next.retry(needsReserve);
  expect([await (await next.acquire()).size(), next.problem === undefined]).toEqual([
    succeeds ? BYTES : 0,
    succeeds,
  ]);
});

test("a file that could not be filled is removed", async () => {
  const { disk, next } = await nextSegmentWith(10 * BYTES);
  disk.plan = ({ kind }) => (kind === "write" ? { fail: "ENOSPC" } : {});
  next.prepare();
  await next.close();
  expect([next.problem, await disk.list("/wal")]).toMatchObject([{ code: "ENOSPC" }, []]);
});

test("two names alternate, and unused files are removed", async () => {
  const { disk, next } = await nextSegmentWith(10 * BYTES);
  for (const name of ["0.tmp", "1.tmp", "0.tmp"]) expect((await next.acquire()).path).toBe(`/wal/${name}`);
  await removePrepared(disk, "/wal");
  next.prepare();
  await next.close();
  expect(await disk.list("/wal")).toEqual([]);
});

test("a retry starts only after a failure, and not while another one runs", async () => {
  const { disk, next, space } = await nextSegmentWith(0);
  const checks = vi.spyOn(disk, "freeBytes");
  next.retry(false);
  expect(checks).not.toHaveBeenCalled();
  await next.acquire();
  space.freeBytes = 10 * BYTES;
  for (let i = 0; i < 2; i++) next.retry(false);
  await next.close();
  expect(checks).toHaveBeenCalledTimes(2);
});

test("fallocate is preferred to writing zeros", async () => {
  const { disk, next } = await nextSegmentWith(10 * BYTES);
  const writes = trace(Object.assign(disk, { allocate: async () => true }), "write");
  await next.acquire();
  expect(writes).toEqual([]);
});

test.each([
  [true, BYTES],
  [false, 0],
])("a prepared file is used only if it is still in place (%s)", async (isInPlace, size) => {
  const { disk, next } = await nextSegmentWith(10 * BYTES);
  const openDirect = async (path: string) =>
    Object.assign(await disk.open(path, "r+"), { isInPlace: async () => isInPlace });
  Object.assign(disk, { openDirect });
  next.prepare();
  await turns(1);
  if (!isInPlace) await disk.remove("/wal/0.tmp");
  expect(await (await next.acquire()).size()).toBe(size);
});

test("both errors are reported if the unfinished file cannot be removed either", async () => {
  const { disk, next } = await nextSegmentWith(0);
  disk.failAt(1, "EROFS");
  next.prepare();
  await next.close();
  expect(next.problem).toMatchObject({
    message: "cannot prepare the next segment",
    errors: [{ code: "ENOSPC" }, { code: "EROFS" }],
  });
});
