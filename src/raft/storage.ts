// Raft's read access to the stable log. Raft never writes: new entries leave in a Ready (or in a StorageAppend message),
// and the driver stores them once they are durable. Reads are synchronous, so an implementation keeps the entries that raft
// may need in memory.

import type { ConfState, Entry, HardState, Snapshot } from "#proto";

/** `term()` of an index that a snapshot has replaced. */
export const TERM_COMPACTED = -1;
/** `term()` of an index past the end of the log. */
export const TERM_UNAVAILABLE = -2;

export interface LogStorage {
  /** Returns the saved hard state and the configuration of the saved snapshot. */
  initialState(): { readonly hardState: HardState; readonly confState: ConfState };
  /** Index of the first entry that `entries` can return. Without entries: one past the snapshot. */
  firstIndex(): number;
  /** Index of the last entry. Without entries: that of the snapshot. */
  lastIndex(): number;
  /**
   * Term of the entry at `index`, defined on [firstIndex - 1, lastIndex]. The term before the first entry is needed for the
   * consistency check of appends. Otherwise TERM_COMPACTED or TERM_UNAVAILABLE, which are negative.
   */
  term(index: number): number;
  /**
   * Entries of [lo, hi): the longest prefix of at most `maxBytes` encoded bytes, but at least one entry. The array never
   * changes. Undefined when `lo` has been compacted. `hi` is at most lastIndex + 1.
   */
  entries(lo: number, hi: number, maxBytes: number): readonly Entry[] | undefined;
  /** Whether `entries` has to read this one from a disk. Absent if all are in memory. */
  isOnDisk?(index: number): boolean;
  /** The latest snapshot. Undefined while there is none to send; raft asks again. Its index is never 0. */
  snapshot(): Snapshot | undefined;
}
