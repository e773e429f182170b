// Verifies the SHA-256 that follows the database in a snapshot that was saved through the API. Database pages
// have no checksums of their own, so this is the only check that detects a flipped bit in a value.

import { createHash } from "node:crypto";
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { hasTrailer, mismatchOf, TRAILER_BYTES } from "#storage";
import { HashMismatchError, OfflineError } from "./offline-error.js";

const CHUNK_BYTES = 1 << 20;

/**
 * Reads the whole file and checks its SHA-256. Returns false if the file has none, as is the case for a copy
 * of a member's database.
 * @throws HashMismatchError if the checksum does not match
 */
export function checkSnapshotHash(path: string): boolean {
  const fd = openSync(path, "r");
  try {
    const { size } = fstatSync(fd);
    if (!hasTrailer(size)) return false;
    const hash = createHash("sha256");
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    for (let left = size - TRAILER_BYTES; left > 0;) {
      const count = readSync(fd, chunk, 0, Math.min(left, CHUNK_BYTES), null);
      if (count === 0) throw new OfflineError(`${path} became shorter while it was read`);
      hash.update(chunk.subarray(0, count));
      left -= count;
    }
    const expected = Buffer.alloc(TRAILER_BYTES);
    readSync(fd, expected, 0, TRAILER_BYTES, null);
    const mismatch = mismatchOf(expected, hash.digest());
    if (mismatch !== undefined) throw new HashMismatchError(mismatch);
    return true;
  } finally {
    closeSync(fd);
  }
}
