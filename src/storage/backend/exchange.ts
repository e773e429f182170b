// Describes database records in the form in which etcd's file stores them, for the code that copies, converts
// or inspects whole databases. Buckets are sorted by name, and the revision log is the bucket "key". This
// file also decodes the revision keys that `writeRevisionKey` encodes.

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
  return readHigh(key, at) * 0x100000000 + readHigh(key, at + 4);
}

export function exchangeSub(key: Uint8Array, at = 0): number {
  return readHigh(key, at + 13);
}

function readHigh(key: Uint8Array, at: number): number {
  return ((key[at] << 24) | (key[at + 1] << 16) | (key[at + 2] << 8) | key[at + 3]) >>> 0;
}
