// Verifies a freshly written snapshot file by reading it back from the disk and comparing it with the SHA-256
// at its end.

import { createHash } from "node:crypto";
import { compareBytes, type DiskFile } from "#base";
import { openUncached } from "../disk/uncached-file.js";
import { TRAILER_BYTES } from "./format.js";

const READ_BYTES = 1 << 20;

/** Returns etcd's error message for a snapshot hash mismatch, or undefined if the hashes are equal. */
export function mismatchOf(expected: Uint8Array, found: Uint8Array): string | undefined {
  if (compareBytes(expected, found) === 0) return undefined;
  return `expected sha256 [${expected.join(" ")}], got [${found.join(" ")}]`;
}

/**
 * Hashes the file, bypassing the page cache where possible, because the cache would only return what was just
 * written.
 * @returns the result of `mismatchOf`
 */
export async function readBack(file: DiskFile): Promise<string | undefined> {
  const end = (await file.size()) - TRAILER_BYTES;
  const sum = createHash("sha256");
  const memory = Buffer.allocUnsafe(READ_BYTES);
  const uncached = await openUncached(file, "r");
  const source = uncached ?? file;
  try {
    for (let at = 0; at < end; at += READ_BYTES) {
      sum.update(await source.read(at, Math.min(READ_BYTES, end - at), memory));
    }
    return mismatchOf(await source.read(end, TRAILER_BYTES), sum.digest());
  } finally {
    await uncached?.close();
  }
}
