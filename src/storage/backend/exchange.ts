// Describes database records in the form in which etcd's file stores them, for the code that copies, converts
// or inspects whole databases. Buckets are sorted by name, and the revision log is the bucket "key". This
// file also decodes the revision keys that `writeRevisionKey` encodes.

import { readUint32 } from "#base";
import { writeRevisionKey } from "#proto";
import { BUCKET_NAMES, REVISION_BUCKET } from "./backend.js";

export const EXCHANGE_KEY_MAX = 18;

/** One record. Its key and value are views that are valid only until the next record is read. */
export interface StoredRecord {
  readonly bucket: string;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** The names of all buckets of a database, in sorted order. */
export const EXCHANGE_BUCKETS: readonly string[] = [...BUCKET_NAMES, REVISION_BUCKET].sort();

export function exchangeMain(key: Uint8Array, at = 0): number {
  return readUint32(key, at) * 0x100000000 + readUint32(key, at + 4);
}

export function exchangeSub(key: Uint8Array, at = 0): number {
  return readUint32(key, at + 13);
}

/** Returns the key of a revision's first record. A compaction marker has the same form. */
export function revisionKey(main: number): Uint8Array {
  const key = new Uint8Array(EXCHANGE_KEY_MAX);
  return key.subarray(0, writeRevisionKey(key, main, 0, false));
}
