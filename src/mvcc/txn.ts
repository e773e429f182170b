// Executes transactions atomically. It makes three passes over the request, and only the last one writes:
//
// 1. Decide: evaluate every comparison, including those of nested transactions on the chosen path, against
//    the state before the transaction. The results are recorded in the order in which the later passes need
//    them.
// 2. Check: validate every operation on the chosen path, so that nothing can fail after the first write. This
//    must give the same result on every member, so a member on which no client is waiting still validates the
//    ranges, although it does not read them.
// 3. Execute: make all writes in one revision. Reads see the writes that precede them.
//
// The first and the last pass run in steps. A transaction that only reads may run beside later writes, so
// nothing here reads at the store's current revision.

import { compareBytes, EMPTY_BYTES, exclusiveEndOf, panic, type Steps, type WireWriter } from "#base";
import {
  beginMessage,
  type Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  decodeKeyValue,
  ErrCompacted,
  ErrFutureRev,
  ErrKeyNotFound,
  ErrLeaseNotFound,
  endMessage,
  type LeaseId,
  NO_LEASE,
  Operand,
  PutRequest,
  RangeRequest,
  type RequestOp,
  type RpcError,
  TxnRequest,
  writeRevisionHeader,
} from "#proto";
import { KeyCursor } from "./keys/cursor.js";
import { KeyRevision } from "./keys/history.js";
import { STEP_BYTES_PER_KEY } from "./limits.js";
import type { Leases } from "./ports.js";
import { RangeReader, readStored } from "./range.js";
import { valueOfRecord } from "./record.js";
import type { StoreState } from "./state.js";
import type { WriteTxn } from "./write-txn.js";

const TAG_SUCCEEDED = 0x10;
const TAG_RESPONSES = 0x1a;
const NO_REVISION = new KeyRevision();

export class TxnRunner {
  /** The branch chosen for each transaction (true means success), in pre-order. */
  readonly path: boolean[] = [];
  /** The number of keys that each executed DeleteRange has deleted. Later elements are stale. */
  readonly deleted: number[] = [];
  private deletes = 0;
  private pathAt = 0;
  /** The compaction revision when the transaction began. */
  private oldest = 0;
  private readonly revision = new KeyRevision();
  private readonly cursor: KeyCursor;
  private readonly reader: RangeReader;

  constructor(
    private readonly state: StoreState,
    private readonly leases: Leases,
    readonly write: WriteTxn,
  ) {
    this.cursor = new KeyCursor(state.index);
    this.reader = new RangeReader(state);
  }

  /**
   * Runs a transaction. Call it between `write.begin()` and `write.end()`.
   * @param out receives the body of the TxnResponse; undefined if no client is waiting
   * @returns an error if the transaction was rejected, in which case nothing was written
   */
  *run(req: TxnRequest, out: WireWriter | undefined): Steps<RpcError | undefined> {
    this.path.length = 0;
    this.oldest = this.state.compactedRevision;
    yield* this.decide(req);
    this.pathAt = 0;
    const error = this.check(req);
    if (error !== undefined) return error;
    this.pathAt = 0;
    this.deletes = 0;
    if (out !== undefined) this.write.room.begin(out, req);
    yield* this.execute(req, out);
    return undefined;
  }

  /** The outcome of the comparisons of the last transaction that ran. */
  get succeeded(): boolean {
    return this.path[0];
  }

  private *decide(req: TxnRequest): Steps {
    let succeeded = true;
    for (let i = 0; succeeded && i < req.compare.length; i++) {
      const compare = req.compare[i];
      succeeded =
        compare.rangeEnd.length === 0 ? this.holdsForKey(compare) : yield* this.holdsForRange(compare);
      if (this.write.budget.spend()) yield;
    }
    this.path.push(succeeded);
    const ops = succeeded ? req.success : req.failure;
    for (let i = 0; i < ops.length; i++) {
      const op = ops[i];
      if (op instanceof TxnRequest) yield* this.decide(op);
    }
  }

  private holdsForKey(compare: Compare): boolean {
    const { index } = this.state;
    const ref = index.find(compare.key);
    if (ref === 0 || !index.resolve(ref, this.write.readRevision, this.revision))
      return this.holdsForMissing(compare);
    return this.holdsFor(compare, ref, this.revision);
  }

  private *holdsForRange(compare: Compare): Steps<boolean> {
    const { cursor, state, write } = this;
    cursor.index = state.index;
    cursor.seek(compare.key, exclusiveEndOf(compare.key, compare.rangeEnd), write.readRevision, false);
    let hasKeys = false;
    for (let isFound: boolean | undefined; isFound !== false;) {
      isFound = cursor.nextInLeaf();
      const fails = isFound && !this.holdsFor(compare, cursor.ref, cursor.revision);
      if (write.budget.spend(1 + cursor.takeSkipped())) yield* cursor.pause(state);
      if (fails) return false;
      if (isFound) hasKeys = true;
    }
    return hasKeys || this.holdsForMissing(compare);
  }

  /** For a key that does not exist, a value comparison always fails, and all numeric fields count as 0. */
  private holdsForMissing(compare: Compare): boolean {
    return compare.target !== CompareTarget.Value && this.holdsFor(compare, 0, NO_REVISION);
  }

  /**
   * If the operand that is set does not match the target, the target is compared with zero.
   * @param ref the key's entry in the index, or 0 if it has none
   */
  private holdsFor(compare: Compare, ref: number, revision: KeyRevision): boolean {
    const { unionField } = compare;
    switch (compare.target) {
      case CompareTarget.Version:
        return outcome(compare, revision.version - (unionField === Operand.version ? compare.version : 0));
      case CompareTarget.Create:
        return outcome(
          compare,
          revision.created - (unionField === Operand.createRevision ? compare.createRevision : 0),
        );
      case CompareTarget.Mod:
        return outcome(
          compare,
          revision.main - (unionField === Operand.modRevision ? compare.modRevision : 0),
        );
      case CompareTarget.Value: {
        const value = valueOfRecord(this.recordAt(revision));
        return outcome(
          compare,
          compareBytes(value, unionField === Operand.value ? compare.value : EMPTY_BYTES),
        );
      }
      case CompareTarget.Lease: {
        const lease = ref === 0 ? NO_LEASE : this.leaseAt(ref, revision);
        return outcome(compare, orderOf(lease, unionField === Operand.lease ? compare.lease : NO_LEASE));
      }
      default:
        return outcome(compare, 0);
    }
  }

  private recordAt({ main, sub }: KeyRevision): Uint8Array {
    const record = readStored(this.state, main, sub);
    this.write.budget.addBytes(record.length);
    return record;
  }

  /** The index knows only the lease of a key's newest revision. */
  private leaseAt(ref: number, revision: KeyRevision): LeaseId {
    const { index } = this.state;
    if (index.entries.main(ref) === revision.main) return index.leaseOf(ref);
    return decodeKeyValue(this.recordAt(revision)).lease;
  }

  private check(req: TxnRequest): RpcError | undefined {
    const ops = this.path[this.pathAt++] ? req.success : req.failure;
    for (const op of ops) {
      let error: RpcError | undefined;
      if (op instanceof RangeRequest) error = this.checkRange(op);
      else if (op instanceof PutRequest) error = this.putRejection(op, this.state.index.find(op.key));
      else if (op instanceof TxnRequest) error = this.check(op);
      if (error !== undefined) return error;
    }
    return undefined;
  }

  /**
   * Unlike in a standalone Range, a negative revision does not mean the latest one here. It counts as
   * compacted.
   */
  private checkRange(req: RangeRequest): RpcError | undefined {
    if (req.revision === 0) return undefined;
    if (req.revision > this.write.readRevision) return ErrFutureRev;
    return req.revision < this.oldest ? ErrCompacted : undefined;
  }

  /**
   * Returns an error if a put refers to an unknown lease, or asks to keep the value or lease of a key that
   * does not exist.
   * @param found the result of `index.find(req.key)`
   */
  putRejection(req: PutRequest, found: number): RpcError | undefined {
    if (req.lease !== NO_LEASE && !this.leases.exists(req.lease)) return ErrLeaseNotFound;
    if ((req.ignoreValue || req.ignoreLease) && !this.state.index.isLive(found)) return ErrKeyNotFound;
    return undefined;
  }

  /** Executes each operation and appends its ResponseOp, whose header carries the revision after it. */
  private *execute(req: TxnRequest, response: WireWriter | undefined): Steps {
    const { write } = this;
    const succeeded = this.path[this.pathAt++];
    response?.boolField(TAG_SUCCEEDED, succeeded);
    const ops = succeeded ? req.success : req.failure;
    for (let i = 0; i < ops.length; i++) {
      const op = ops[i];
      if (response !== undefined && write.room.isShort(response)) yield* write.room.extend(response);
      // Once the response is too large to send, stop building it, but still make all the writes.
      const out = response !== undefined && write.room.left(response) >= 0 ? response : undefined;
      const outer = out === undefined ? 0 : beginMessage(out, TAG_RESPONSES);
      const inner = out === undefined ? 0 : beginMessage(out, responseTag(op));
      if (out !== undefined) writeRevisionHeader(out, this.revisionAfter(op));
      if (op instanceof PutRequest) write.put(op, this.state.index.find(op.key), out);
      else if (op instanceof DeleteRangeRequest)
        this.deleted[this.deletes++] = yield* write.deleteRange(op, out);
      else if (op instanceof TxnRequest) yield* this.execute(op, out);
      else if (op !== undefined && out !== undefined) yield* this.range(op, out);
      if (out !== undefined) {
        endMessage(out, inner);
        endMessage(out, outer);
      }
      if (write.budget.spend()) yield;
    }
  }

  private revisionAfter(op: RequestOp): number {
    const { main, readRevision } = this.write;
    if (op instanceof PutRequest) return main;
    if (op instanceof DeleteRangeRequest) return this.write.wouldDelete(op) ? main : readRevision;
    // The header of a nested transaction is present but empty.
    return op instanceof RangeRequest ? readRevision : 0;
  }

  private *range(req: RangeRequest, out: WireWriter): Steps {
    const { reader, write } = this;
    const { budget, room } = write;
    let counted = out.length;
    const error = reader.open(req, out, write.readRevision, this.oldest);
    if (error !== undefined) panic("a checked range failed", { error: error.name });
    this.state.counters.ranges++;
    try {
      for (let isDone = false; !isDone && room.left(out) >= 0; counted = out.length) {
        isDone = reader.step(budget.left, Math.min(budget.left * STEP_BYTES_PER_KEY, room.left(out) + 1));
        budget.addBytes(reader.examinedBytes + out.length - counted);
        if (budget.spend(reader.visited + reader.skipped)) yield;
        if (!isDone && room.isShort(out)) yield* room.extend(out);
      }
    } finally {
      reader.close();
    }
  }
}

/** Returns the tag of the ResponseOp field that holds the response to `op`. */
function responseTag(op: RequestOp): number {
  if (op instanceof RangeRequest) return 0x0a;
  if (op instanceof PutRequest) return 0x12;
  return op instanceof DeleteRangeRequest ? 0x1a : 0x22;
}

/**
 * Applies the comparison operator. `order` is negative, zero or positive if the key's field is less than,
 * equal to or greater than the operand.
 */
function outcome(compare: Compare, order: number): boolean {
  switch (compare.result) {
    case CompareResult.Equal:
      return order === 0;
    case CompareResult.NotEqual:
      return order !== 0;
    case CompareResult.Greater:
      return order > 0;
    case CompareResult.Less:
      return order < 0;
    default:
      return true; // etcd treats an unknown operator as true.
  }
}

function orderOf(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Returns true if both branches contain only ranges. A nested transaction counts as a write. */
export function isTxnReadOnly(req: TxnRequest): boolean {
  return req.success.every(isRange) && req.failure.every(isRange);
}

/**
 * Returns true if the transaction can be served without contacting the leader, because all its operations are
 * serializable ranges. A transaction without operations has not opted into stale reads, so its comparisons
 * must be linearizable.
 */
export function isTxnSerializable({ success, failure }: TxnRequest): boolean {
  if (success.length + failure.length === 0) return false;
  return success.every(isSerializableRange) && failure.every(isSerializableRange);
}

function isRange(op: RequestOp): boolean {
  return op instanceof RangeRequest;
}

function isSerializableRange(op: RequestOp): boolean {
  return op instanceof RangeRequest && op.serializable;
}
