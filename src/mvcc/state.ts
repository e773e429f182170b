// The state that all parts of the MVCC key-value store share: the current and compacted revisions, the key
// index, the backend, and the readers that compaction must wait for.

import type { Backend } from "#proto";
import { KeyRevision } from "./keys/history.js";
import { KeyIndex } from "./keys/key-index.js";
import { LARGE_RECORDS_MAX } from "./limits.js";
import type { PrefixUsage } from "./prefix-usage.js";
import { keyOfRecord } from "./record.js";

/**
 * A read that spans several event-loop iterations, and whose revision must not be compacted until it
 * finishes.
 */
export interface Pin {
  readonly pinnedRevision: number;
}

/** Counters that are read when metrics are scraped. */
export class StoreCounters {
  puts = 0;
  deletes = 0;
  ranges = 0;
  txns = 0;
  putBytes = 0;
  compactedRevisions = 0;
}

export class StoreState {
  /** The latest complete revision. The index and the backend may have a part of the next. An empty store is at revision 1. */
  currentRevision = 1;
  /** Reads below this revision are rejected. It is -1 if the store has never been compacted. */
  compactedRevision = -1;
  index = new KeyIndex();
  /** The size of the revision log without fragmentation: the sum of `backend.spaceOf` over all records. */
  logSpace = 0;
  /** Undefined without --prefix-quotas. */
  prefixUsage: PrefixUsage | undefined = undefined;
  /**
   * Incremented whenever the state is rebuilt, so that a paused reader can detect that the store was
   * replaced.
   */
  epoch = 0;
  /** The lengths of the large records that were read lately, by main revision. */
  readonly largeRecords = new Map<number, number>();
  readonly counters = new StoreCounters();
  private readonly pins = new Set<Pin>();
  private readonly revision = new KeyRevision();

  constructor(public backend: Backend) {}

  /**
   * Returns true if the record at (main, sub) is the one that a read of its key at `atRevision` would return.
   */
  isReadable(atRevision: number, main: number, sub: number, record: Uint8Array): boolean {
    const { index, revision } = this;
    const isThere = index.get(keyOfRecord(record), atRevision, revision);
    return isThere && revision.main === main && revision.sub === sub;
  }

  noteLargeRecord(main: number, length: number): void {
    if (this.largeRecords.size >= LARGE_RECORDS_MAX) this.largeRecords.clear();
    this.largeRecords.set(main, length);
  }

  pin(reader: Pin): void {
    this.pins.add(reader);
  }

  unpin(reader: Pin): void {
    this.pins.delete(reader);
  }

  /**
   * Returns true if a reader is still reading below `revision`, in which case a compaction at that revision
   * must wait.
   */
  isPinnedBelow(revision: number): boolean {
    for (const pin of this.pins) if (pin.pinnedRevision < revision) return true;
    return false;
  }
}
