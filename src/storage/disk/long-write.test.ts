// Tests that a long file is written in bounded chunks.

import { expect, test, vi } from "vitest";
import { UNSYNCED_BYTES_MAX as CHUNK } from "#base";
import { turns } from "#testing";
import { writeInChunks, writeLong } from "./long-write.js";
import { MemoryDisk } from "./memory-disk.js";

async function* streamOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes.subarray(0, 1000);
  yield bytes.subarray(1000);
}

test("each whole chunk is fsynced, and the first one decides about the page cache", async () => {
  const bytes = Buffer.alloc(2 * CHUNK + 5, "seven b");
  const file = await new MemoryDisk().open("/db", "w+");
  const synced: number[] = [];
  file.datasync = async () => void synced.push(await file.size());
  const passesCache = vi.fn(() => false);
  expect(await writeLong(file, streamOf(bytes), passesCache)).toBe(bytes.length);
  expect([synced, passesCache.mock.calls.length]).toEqual([[CHUNK, 2 * CHUNK], 1]);
  expect(bytes.equals(await file.read(0, 3 * CHUNK))).toBe(true);
});

test.each([0, CHUNK])("a failed write at offset %i is reported, and is the last", async (failsAt) => {
  const offsets: number[] = [];
  const writing = writeInChunks([new Uint8Array(CHUNK + 1)], async (at) => {
    offsets.push(at);
    if (at === failsAt) throw new Error("full");
  });
  await expect(writing).rejects.toThrow("full");
  expect(offsets.at(-1)).toBe(failsAt);
});

test("a failure of the stream is reported only once the write in flight has ended", async () => {
  function* failing(): Generator<Uint8Array> {
    yield new Uint8Array(CHUNK);
    throw new Error("reset");
  }
  const events: string[] = [];
  const write = async () => {
    await turns();
    events.push("written");
  };
  await writeInChunks(failing(), write).catch(({ message }) => events.push(message));
  expect(events).toEqual(["written", "reset"]);
});
