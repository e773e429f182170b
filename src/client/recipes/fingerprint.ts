// A restored cluster uses revisions again for other writes, and no header or count shows reliably that this has
// happened. So a view or a mirror remembers a fingerprint of each key, and compares them all after an interruption.

import { crc32c } from "#base";
import type { KeyValue } from "#proto";
import type { Page } from "./pages.js";

/** More values than this are compared only by their revisions, or reconnections could fill a slow link for good. */
const VALUE_BYTES_MAX = 16 * 1024;

/** Identifies the write that has given a key its value. */
export interface Fingerprint {
  readonly revision: number;
  readonly bytes: number;
  readonly checksum: number;
}

export function fingerprintOf({ modRevision, value }: KeyValue): Fingerprint {
  return { revision: modRevision, bytes: value.length, checksum: crc32c(0, value) };
}

export function isSameWrite(known: Fingerprint | undefined, kv: KeyValue, keysOnly = false): boolean {
  return known?.revision === kv.modRevision && (keysOnly || known.checksum === crc32c(0, kv.value));
}

/** Reads all keys. Returns the revision of the read if they are exactly the known ones, and otherwise undefined. */
export async function revisionIfSame(
  known: ReadonlyMap<string, Fingerprint>,
  nameOf: (kv: KeyValue) => string,
  read: (keysOnly: boolean) => AsyncIterable<Page>,
): Promise<number | undefined> {
  const keysOnly = [...known.values()].reduce((sum, { bytes }) => sum + bytes, 0) > VALUE_BYTES_MAX;
  let count = 0;
  let revision: number | undefined;
  for await (const page of read(keysOnly)) {
    if (!page.kvs.every((kv) => isSameWrite(known.get(nameOf(kv)), kv, keysOnly))) return undefined;
    count += page.kvs.length;
    revision = page.revision;
  }
  return count === known.size ? revision : undefined;
}
