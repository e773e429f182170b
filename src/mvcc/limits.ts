// Limits on a single write request. A transaction, or a delete that returns the previous values, runs in one
// event-loop iteration and builds its response in memory. Both the number of keys that it visits and the size
// of its response must therefore be limited. write-size.ts enforces the limits.

import { assert } from "#base";

/**
 * The number of keys that a write's comparisons and operations may visit, including nested ones. That is up
 * to 50 ms of work.
 */
export const WRITE_KEYS_MAX = 1_000_000;
/**
 * Returns how many keys a write may pass over, because they are deleted or newer than the revision that it
 * reads. Clients cannot see those keys, so the limit is generous, and each branch may scan the whole index.
 */
export function skippedKeysMax({ keys }: WriteLimits, indexKeys: number): number {
  return 10 * keys + 2 * indexKeys;
}
/** How many visits a key counts as when its record is read too, and when the results are sorted by value. */
export const RECORD_COST = 10;
export const VALUE_SORT_COST = 20;
/** In work that runs in steps, reading this many stored bytes counts as one more key or record. */
export const STEP_BYTES_PER_KEY = 1024;
/** A put takes about as long as visiting this many keys. Puts do not count toward WRITE_KEYS_MAX. */
export const PUT_COST = 50;
/** The same for each key that a delete of a range removes. */
export const DELETE_COST = 20;
/**
 * The number of comparisons and operations in a transaction, including nested ones. A put costs about 5 µs.
 */
const TXN_PARTS_MAX = 10_000;
/** The maximum size of a write's response. */
export const WRITE_RESPONSE_BYTES_MAX = 64 * 1024 * 1024;
/**
 * A transaction with at most this many single-key operations, of which at most one reads a stored value, is far
 * below the limits, so it is not measured.
 */
export const UNMEASURED_OPS = 16;
/** A request that is not measured is charged for the value that it reads only if the record is this large. */
export const LARGE_RECORD_BYTES = 32 * 1024;

/**
 * Returns the limit on a transaction's comparisons and operations, given --max-txn-ops. A flat transaction
 * whose three lists all have that length is always allowed.
 */
export function txnPartsMax(opsMax: number): number {
  return Math.max(TXN_PARTS_MAX, 3 * opsMax);
}

export interface WriteLimits {
  readonly keys: number;
  readonly responseBytes: number;
  /** Under a memory limit, the size of the response together with the values that `ignore_value` keeps. */
  readonly copyBytes?: number | undefined;
}

export const WRITE_LIMITS: WriteLimits = { keys: WRITE_KEYS_MAX, responseBytes: WRITE_RESPONSE_BYTES_MAX };

assert(
  UNMEASURED_OPS * RECORD_COST < WRITE_KEYS_MAX,
  "a transaction that is not measured is within the limits",
);
