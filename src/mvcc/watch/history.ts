// The interface through which past revisions are read for watchers that start at an old revision or that have
// fallen behind. The store implements it.

/**
 * Called once per record of the revision log. `kv` is valid only during the call. Return false to stop the
 * scan.
 */
export type RecordVisitor = (main: number, sub: number, tombstone: boolean, kv: Uint8Array) => boolean;

export interface History {
  /** The newest revision. */
  readonly currentRevision: number;
  /** The revision below which history has been compacted. A value below 1 means that nothing has been. */
  readonly compactedRevision: number;
  /**
   * Visits all records from `revision` and its sub revision `sub` on, in ascending order. The visitor must
   * not call the store.
   */
  readEventsFrom(revision: number, visit: RecordVisitor, sub?: number): void;
  /**
   * Returns the encoded KeyValue of `key` just before `beforeRevision`, or undefined if the key did not exist
   * or that revision has been compacted. The buffer is valid until the next call to the store.
   */
  previousKv(key: Uint8Array, beforeRevision: number): Uint8Array | undefined;
}
