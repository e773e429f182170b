// Checks a snapshot that was just written against the SHA-256 behind its pages.

import { createHash } from "node:crypto";
import { compareBytes, type DiskFile } from "#base";
import { openUncached } from "../disk/uncached-file.js";
import { TRAILER_BYTES } from "./format.js";

const READ_BYTES = 1 << 20;

/** What etcd says of a snapshot whose pages have another sum than it names; undefined if they have that one. */
export function mismatchOf(expected: Uint8Array, found: Uint8Array): string | undefined {
  if (compareBytes(expected, found) === 0) return undefined;
  return `expected sha256 [${expected.join(" ")}], got [${found.join(" ")}]`;
}

/**
 * Reads the file from the disk: the system's cache would give back what it was given.
 * @param beforeRead may throw, to break it off
 * @returns as `mismatchOf`
 */
export async function readBack(file: DiskFile, beforeRead = (): void => {}): Promise<string | undefined> {
  const end = (await file.size()) - TRAILER_BYTES;
  const sum = createHash("sha256");
  const memory = Buffer.allocUnsafe(READ_BYTES);
  const uncached = await openUncached(file, "r");
  const source = uncached ?? file;
  try {
    for (let at = 0; at < end; at += READ_BYTES) {
      beforeRead();
      sum.update(await source.read(at, Math.min(READ_BYTES, end - at), memory));
    }
    return mismatchOf(await source.read(end, TRAILER_BYTES), sum.digest());
  } finally {
    await uncached?.close();
  }
}
