// HashKV: a CRC-32C of the revision log up to a revision R, which members compare to detect corruption. It
// must equal etcd's hash exactly.
//
// The input is the bucket name, "key", followed by the key and value of every record with main <= R, in
// order. Records at or below the compaction revision C are special, because a member may or may not have
// deleted them yet:
// - They are included only if a read at R would return them.
// - If no key exists at R, etcd includes all the records that it still has. Once its compaction has finished,
//   those are the records that a read at C would return, so we include those.
// - A tombstone exactly at C is never included, because old etcd versions delete it.
//
// A hash is computed in steps. Compactions beyond C wait until it has finished.

import { crc32c, EMPTY_BYTES, utf8 } from "#base";
import { ErrCompacted, ErrFutureRev, type RpcError, writeRevisionKey } from "#proto";
import { KeyCursor } from "./keys/cursor.js";
import { STEP_BYTES_PER_KEY } from "./limits.js";
import type { Pin, StoreState } from "./state.js";

const BUCKET_NAME = utf8("key");

/** Accumulates the checksum of the records, which must be added in order. */
export class RevisionHasher {
  sum = crc32c(0, BUCKET_NAME);
  private readonly key = new Uint8Array(18);

  add(main: number, sub: number, tombstone: boolean, value: Uint8Array): void {
    const size = writeRevisionKey(this.key, main, sub, tombstone);
    this.sum = crc32c(crc32c(this.sum, this.key, 0, size), value);
  }
}

/** One computed hash. */
export interface RevisionHash {
  readonly hash: number;
  /** The last revision that the hash covers. */
  readonly revision: number;
  /** The compaction revision at the time of the computation, or -1 if there was none. */
  readonly compactRevision: number;
}

/** Computes one HashKV request in steps. When `step` returns true, either `result` or `error` is set. */
export class HashReader implements Pin {
  error: RpcError | undefined = undefined;
  result: RevisionHash | undefined = undefined;
  readonly pinnedRevision: number;
  private readonly asOf: number;
  private readonly hasher = new RevisionHasher();
  private readonly epoch: number;
  private keptAny = false;
  private nextMain = 0;
  private nextSub = 0;
  private left = 0;

  /** @param revision the revision to hash up to, or 0 for the current one */
  constructor(
    private readonly state: StoreState,
    cached: readonly RevisionHash[],
    revision: number,
  ) {
    this.pinnedRevision = state.compactedRevision;
    this.epoch = state.epoch;
    this.asOf = revision === 0 ? state.currentRevision : revision;
    // For an explicit revision, prefer the hash cached by a compaction, even if a later compaction has passed
    // that revision.
    this.result = revision === 0 ? undefined : cached.find((hash) => hash.revision === revision);
    if (this.result !== undefined) return;
    if (revision > 0 && revision < state.compactedRevision) this.error = ErrCompacted;
    else if (revision > state.currentRevision) this.error = ErrFutureRev;
    else this.begin();
  }

  /**
   * Hashes up to `recordsMax` more records, or fewer if they are large.
   * @returns true when `result` or `error` is set
   */
  step(recordsMax: number): boolean {
    if (this.result !== undefined || this.error !== undefined) return true;
    if (this.epoch !== this.state.epoch) {
      // A snapshot has replaced the store, and the history that was being hashed is gone.
      this.error = ErrCompacted;
      this.close();
      return true;
    }
    this.left = recordsMax;
    this.state.backend.scanRevisions(this.nextMain, this.nextSub, this.visit);
    if (this.left <= 0) return false;
    this.result = {
      hash: this.hasher.sum,
      revision: this.asOf,
      compactRevision: this.pinnedRevision,
    };
    this.close();
    return true;
  }

  /** Lets compaction proceed. The caller must call this if it abandons the computation. */
  close(): void {
    this.state.unpin(this);
  }

  private begin(): void {
    const cursor = new KeyCursor(this.state.index);
    cursor.seek(EMPTY_BYTES, undefined, this.asOf, false);
    this.keptAny = cursor.next();
    this.state.pin(this);
  }

  private readonly visit = (main: number, sub: number, tombstone: boolean, value: Uint8Array): boolean => {
    if (main > this.asOf) return false;
    if (this.left <= 0) return false;
    this.left -= 1 + Math.floor(value.length / STEP_BYTES_PER_KEY);
    this.nextMain = main;
    this.nextSub = sub + 1;
    if (this.counts(main, sub, tombstone, value)) this.hasher.add(main, sub, tombstone, value);
    return true;
  };

  private counts(main: number, sub: number, tombstone: boolean, value: Uint8Array): boolean {
    const compactRevision = this.pinnedRevision;
    if (main > compactRevision) return true;
    if (main === compactRevision && tombstone) return false;
    return this.state.isReadable(this.keptAny ? this.asOf : compactRevision, main, sub, value);
  }
}
