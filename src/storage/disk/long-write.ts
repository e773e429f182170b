// Writes a file of gigabytes, such as a database snapshot, without stalling the WAL. The file is written and
// fsynced in bounded chunks, so a WAL fsync never has to wait for a large amount of dirty data.

import { type DiskFile, piecesOf, UNSYNCED_BYTES_MAX } from "#base";
import { mappedMemory } from "./mapped-memory.js";
import { openUncached } from "./uncached-file.js";

/**
 * Fills a new file. The caller must still fsync it afterwards.
 * @param passesCache decides from the first bytes whether to bypass the page cache
 * @returns the length of the file
 */
export async function writeLong(
  file: DiskFile,
  chunks: AsyncIterable<Uint8Array>,
  passesCache: (head: Uint8Array) => boolean,
): Promise<number> {
  let uncached: DiskFile | undefined;
  try {
    return await writeInChunks(chunks, async (at, chunk) => {
      if (chunk.length < UNSYNCED_BYTES_MAX) return file.write(at, chunk);
      if (at === 0 && passesCache(chunk)) uncached = await openUncached(file, "w");
      await (uncached ?? file).write(at, chunk);
      await file.datasync();
    });
  } finally {
    await uncached?.close();
  }
}

/**
 * Passes a stream to `write` in page-aligned chunks of UNSYNCED_BYTES_MAX, of which only the last may be
 * shorter. The calls do not overlap.
 * @returns the length of the stream
 */
export async function writeInChunks(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  write: (at: number, chunk: Uint8Array) => Promise<void>,
): Promise<number> {
  let at = 0;
  let writing = Promise.resolve();
  try {
    // One buffer is filled while the other is written.
    const memories = [mappedMemory(UNSYNCED_BYTES_MAX), mappedMemory(UNSYNCED_BYTES_MAX)];
    for await (const chunk of piecesOf(chunks, memories)) {
      await writing;
      writing = write(at, chunk);
      writing.catch(() => {}); // awaited later: until then a failure must not count as unhandled
      at += chunk.length;
    }
    await writing;
    return at;
  } finally {
    await writing.catch(() => {}); // thrown above, or behind an earlier error
  }
}
