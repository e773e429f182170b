// Measures how many keys a write would visit and how large its response would be, before it is proposed. This
// is the only chance to reject an oversized write, because every member must apply it once it is in the Raft
// log.
//
// Both branches of each transaction are measured at this member's latest revision, so the result holds
// whichever branch runs. Only keys that are written between the measurement and the apply can make the
// response larger. In that case `WriteTxn` stops building the response. That does no harm to a transaction
// that only reads, so its ranges are not read twice if a sample shows that they are far below the limit. A sample
// can mislead, so a member with a memory limit takes none.

import { EMPTY_BYTES, WireWriter } from "#base";
import {
  type Compare,
  CompareTarget,
  DeleteRangeRequest,
  ErrTooManyOps,
  messageTooLarge,
  PutRequest,
  RangeRequest,
  type RequestOp,
  type RpcError,
  SortTarget,
  TxnRequest,
  tooLargeForMemory,
} from "#proto";
import { KeyCursor } from "./keys/cursor.js";
import {
  DELETE_COST,
  LARGE_RECORD_BYTES,
  PUT_COST,
  RECORD_COST,
  skippedKeysMax,
  VALUE_SORT_COST,
  type WriteLimits,
} from "./limits.js";
import { exclusiveEndOf, RangeReader, readStored } from "./range.js";
import type { StoreState } from "./state.js";
import { isTxnReadOnly } from "./txn.js";
import { isSmallWrite, readsValue } from "./write-shape.js";

/** The response is measured in chunks of this size, which reuse one buffer. */
const SLICE_BYTES = 256 * 1024;
const SAMPLE_KEYS = 256;
/** The part of the limit on the response that may be estimated from samples. */
const ESTIMATED_PART = 1 / 8;

export class WriteSize {
  private readonly cursor: KeyCursor;
  private readonly reader: RangeReader;
  private readonly out = new WireWriter(1024);
  /** The keys visited so far, weighted by their cost. */
  private keys = 0;
  /** The keys passed over so far, which do not exist at the revision that is read. */
  private skipped = 0;
  private puts = 0;
  /** The cost of deleting ranges, up to that of the largest transaction. */
  private deleteCost = 0;
  /** The stored bytes that the last measured write copies: into its response, and by `ignore_value`. */
  private responseBytes = 0;
  private keptBytes = 0;
  /** The stored bytes that it only reads, to compare or sort them. They cost time, but no memory. */
  private examinedBytes = 0;
  /** How many more bytes of the response may be estimated instead of measured. */
  private estimableBytes = 0;

  /** See `Store.limitCopiesBy`. */
  copyRoom = (_neededBytes: number): number => Number.POSITIVE_INFINITY;

  constructor(
    private readonly state: StoreState,
    private readonly limits: WriteLimits,
  ) {
    this.cursor = new KeyCursor(state.index);
    this.reader = new RangeReader(state);
  }

  /**
   * The estimated cost, in key visits, of applying the last measured write. It is 0 if the write was too
   * small to be measured.
   */
  get cost(): number {
    return this.keys + this.skipped + this.puts * PUT_COST + this.deleteCost;
  }

  get readBytes(): number {
    return this.copiedBytes + this.examinedBytes;
  }

  private get copiedBytes(): number {
    return this.responseBytes + this.keptBytes;
  }

  private get hasTooManyKeys(): boolean {
    const { limits, state } = this;
    return this.keys > limits.keys || this.skipped > skippedKeysMax(limits, state.index.keys);
  }

  /** Returns an error if the write exceeds a limit and must not be proposed. */
  rejection(req: TxnRequest | DeleteRangeRequest): RpcError | undefined {
    this.reset();
    if (isSmallWrite(req)) {
      if (req instanceof DeleteRangeRequest) this.chargeDelete(req);
      return undefined;
    }
    const { responseBytes, copyBytes = Number.POSITIVE_INFINITY } = this.limits;
    const isSampled = req instanceof TxnRequest && isTxnReadOnly(req) && this.limits.copyBytes === undefined;
    this.estimableBytes = isSampled ? ESTIMATED_PART * responseBytes : 0;
    this.responseBytes = req instanceof TxnRequest ? this.txnBytes(req) : this.opBytes(req);
    this.out.resetWithin(SLICE_BYTES);
    if (this.hasTooManyKeys) return ErrTooManyOps;
    if (this.responseBytes > responseBytes) return messageTooLarge(this.responseBytes, responseBytes);
    const { copiedBytes } = this;
    const roomBytes = copiedBytes > copyBytes ? copyBytes : this.copyRoom(copiedBytes);
    return copiedBytes > roomBytes ? tooLargeForMemory(copiedBytes, roomBytes) : undefined;
  }

  ofKeptValue(key: Uint8Array): number {
    this.reset();
    return this.recordBytes(key);
  }

  /**
   * Returns the size of the record that a get or a small transaction reads if it is large, and otherwise 0.
   * Until the store has read such a record, this looks nothing up.
   */
  ofLargeValue(req: RangeRequest | TxnRequest): number {
    if (!this.state.hasReadLargeRecord) return 0;
    if (req instanceof RangeRequest) return this.largeRecordBytes(req);
    if (!isSmallWrite(req)) return 0;
    return Math.max(0, ...[...req.compare, ...req.success, ...req.failure].map(this.largeRecordBytes));
  }

  private readonly largeRecordBytes = (op: Compare | RequestOp): number => {
    if (op === undefined || op instanceof TxnRequest || !readsValue(op)) return 0;
    const { cursor, state } = this;
    const at = op instanceof RangeRequest && op.revision > 0 ? op.revision : state.currentRevision;
    // A compaction may have deleted the records of earlier revisions.
    if (at < state.compactedRevision || !state.index.get(op.key, at, cursor.revision)) return 0;
    const { length } = readStored(state, cursor.revision.main, cursor.revision.sub);
    return length < LARGE_RECORD_BYTES ? 0 : length;
  };

  private reset(): void {
    this.keys = 0;
    this.skipped = 0;
    this.puts = 0;
    this.deleteCost = 0;
    this.responseBytes = 0;
    this.keptBytes = 0;
    this.examinedBytes = 0;
  }

  private txnBytes(req: TxnRequest): number {
    for (const compare of req.compare) {
      if (this.hasTooManyKeys) return 0;
      this.countCompared(compare);
    }
    return Math.max(this.branchBytes(req.success), this.branchBytes(req.failure));
  }

  private branchBytes(ops: readonly RequestOp[]): number {
    let bytes = 0;
    for (const op of ops) {
      if (this.hasTooManyKeys || bytes > this.limits.responseBytes) break;
      if (this.keptBytes > (this.limits.copyBytes ?? Number.POSITIVE_INFINITY)) break;
      bytes += this.opBytes(op);
    }
    return bytes;
  }

  private opBytes(op: RequestOp): number {
    this.keys++;
    if (op instanceof TxnRequest) return this.txnBytes(op);
    if (op instanceof RangeRequest) return this.isFarBelowLimit(op) ? 0 : this.rangeBytes(op);
    if (op instanceof DeleteRangeRequest) {
      this.chargeDelete(op);
      return this.rangeBytes(rangeOf(op.key, op.rangeEnd, op.prevKv));
    }
    if (!(op instanceof PutRequest)) return 0;
    this.puts++;
    if (!op.prevKv && !op.ignoreValue) return 0;
    const bytes = this.recordBytes(op.key);
    if (op.ignoreValue) this.keptBytes += bytes;
    return op.prevKv ? bytes : 0;
  }

  private recordBytes(key: Uint8Array): number {
    return this.rangeBytes(rangeOf(key, EMPTY_BYTES, true));
  }

  /** Estimates the size of a range that returns all its present keys. If that will do, it counts the keys. */
  private isFarBelowLimit(req: RangeRequest): boolean {
    const { out, reader, state } = this;
    const isPlain =
      !req.countOnly && req.limit <= 0 && req.revision === 0 && req.sortTarget === SortTarget.Key;
    if (!isPlain || this.estimableBytes <= 0 || req.rangeEnd.length === 0) return false;
    out.reset();
    if (reader.open(req, out, state.currentRevision) !== undefined) return false;
    if (this.sample()) return false;
    const count = this.countKeys(req, RECORD_COST);
    this.estimableBytes -= (count * out.length) / reader.visited;
    if (this.estimableBytes < 0) return false;
    this.keys += count * RECORD_COST;
    return true;
  }

  /** Returns the size of the range's response. It stops counting as soon as a limit is exceeded. */
  private rangeBytes(req: RangeRequest): number {
    const { limits, out, reader } = this;
    out.reset();
    const { currentRevision } = this.state;
    // A future revision may exist by the time of the apply. A compacted one is rejected then.
    const known =
      req.revision > currentRevision ? Object.assign(new RangeRequest(), req, { revision: 0 }) : req;
    if (reader.open(known, out, currentRevision) !== undefined) return 0;
    const cost = costOfKey(req);
    let bytes = 0;
    for (let isDone = false; !isDone && !this.hasTooManyKeys && bytes <= limits.responseBytes; ) {
      isDone = reader.step(Math.ceil((limits.keys - this.keys + 1) / cost), SLICE_BYTES);
      this.keys += reader.visited * cost;
      this.skipped += reader.skipped;
      this.examinedBytes += reader.examinedBytes;
      bytes += out.length;
      out.reset();
    }
    reader.close();
    return bytes;
  }

  private countCompared(compare: Compare): void {
    const cost = compare.target === CompareTarget.Value ? RECORD_COST : 1;
    this.keys += cost;
    const keys = compare.rangeEnd.length > 0 ? this.countKeys(compare, cost) : 0;
    this.keys += keys * cost;
    if (compare.target === CompareTarget.Value && !this.hasTooManyKeys) this.examine(compare, keys);
  }

  /** Adds the size of the values that a comparison reads. For a range, it is estimated from the first ones. */
  private examine(compare: Compare, keys: number): void {
    const { out, reader, state } = this;
    out.reset();
    reader.open(rangeOf(compare.key, compare.rangeEnd, true), out, state.currentRevision);
    const isComplete = this.sample();
    this.examinedBytes += isComplete ? out.length : (keys * out.length) / Math.max(reader.visited, 1);
  }

  /** Reads the first keys of the open range, and returns whether those were all. */
  private sample(): boolean {
    const isComplete = this.reader.step(SAMPLE_KEYS, SLICE_BYTES, Number.POSITIVE_INFINITY);
    this.reader.close();
    return isComplete;
  }

  /**
   * Charges a delete for the keys that it removes, which have no limit, and for the leaves of its range, which it
   * passes over until they are compacted.
   */
  private chargeDelete(req: DeleteRangeRequest): void {
    if (req.rangeEnd.length === 0) return;
    const cursor = this.seek(req);
    let cost = this.deleteCost + cursor.leavesLeft;
    while (cost < this.limits.keys) {
      const keys = cursor.countLeaf();
      if (keys < 0) break;
      cost += keys * DELETE_COST;
    }
    this.deleteCost = Math.min(cost, this.limits.keys);
  }

  /** Stops counting when the keys exceed the limit at this cost for each. */
  private countKeys(range: Compare | RangeRequest, cost: number): number {
    const cursor = this.seek(range);
    let count = 0;
    cursor.skipped = 0;
    while (this.keys + count * cost <= this.limits.keys) {
      const keys = cursor.countLeaf();
      if (keys < 0) break;
      count += keys;
      this.skipped += cursor.covered - keys;
    }
    this.skipped += cursor.skipped;
    return count;
  }

  /** Positions the cursor at the start of a range, at the current revision. */
  private seek({ key, rangeEnd }: Pick<RangeRequest, "key" | "rangeEnd">): KeyCursor {
    const { cursor, state } = this;
    cursor.index = state.index;
    cursor.seek(key, exclusiveEndOf(key, rangeEnd), state.currentRevision, false);
    return cursor;
  }
}

function costOfKey({ countOnly, sortTarget }: RangeRequest): number {
  if (countOnly) return 1;
  return sortTarget === SortTarget.Value ? VALUE_SORT_COST : RECORD_COST;
}

function rangeOf(key: Uint8Array, rangeEnd: Uint8Array, withRecords: boolean): RangeRequest {
  const range = new RangeRequest();
  range.key = key;
  range.rangeEnd = rangeEnd;
  range.countOnly = !withRecords;
  return range;
}
