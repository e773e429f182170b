// Writes a file of gigabytes, such as a copy of the database, while the log's syncs go on beside it.

import { type DiskFile, piecesOf, UNSYNCED_BYTES_MAX } from "#base";
import { mappedMemory } from "./mapped-memory.js";
import { openUncached } from "./uncached-file.js";

/**
 * Fills a new file. It still needs its sync afterwards.
 * @param passesCache is asked with the first bytes whether to write past the system's cache
 * @returns the length of the file
 */
export async function writeLong(
  file: DiskFile,
  chunks: AsyncIterable<Uint8Array>,
  passesCache: (head: Uint8Array) => boolean,
): Promise<number> {
  let uncached: DiskFile | undefined;
  let at = 0;
  let writing = Promise.resolve();
  try {
    // One piece fills while the other is written.
    const memories = [mappedMemory(UNSYNCED_BYTES_MAX), mappedMemory(UNSYNCED_BYTES_MAX)];
    for await (const piece of piecesOf(chunks, memories)) {
      await writing;
      if (piece.length < UNSYNCED_BYTES_MAX) writing = file.write(at, piece);
      else {
        if (at === 0 && passesCache(piece)) uncached = await openUncached(file, "w");
        writing = (uncached ?? file).write(at, piece).then(() => file.datasync());
      }
      writing.catch(() => {}); // awaited later: until then a failure must not count as unhandled
      at += piece.length;
    }
    await writing;
    return at;
  } finally {
    await writing.catch(() => {}); // thrown above, or behind an earlier error
    await uncached?.close();
  }
}
