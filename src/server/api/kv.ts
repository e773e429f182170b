// The etcdserverpb.KV service: Range, RangeStream, Put, DeleteRange, Txn and Compact. It validates each
// request, proposes writes to the log, and serves reads from the local store.
//
// Range and Put are on the hot path (`npm run bench`). A read that this member can serve immediately is
// decoded in place from the client's bytes. Other reads keep a copy of the request until leadership is
// confirmed. A write is proposed in its canonical encoding, which is nearly always the client's own.

import { copyBytes, EMPTY_BYTES } from "#base";
import type { Membership } from "#cluster";
import { type Environment, lowered } from "#config";
import type { Lessor } from "#lease";
import {
  checkDelete,
  checkPut,
  checkRange,
  checkTxn,
  copiesValues,
  isSmallWrite,
  isTxnReadOnly,
  isTxnSerializable,
  keepsValues,
  putCost,
  rangeStreamRejection,
  type Store,
  scansRanges,
  txnCost,
  txnPartsMax,
} from "#mvcc";
import {
  canonicalDeleteRange,
  canonicalPut,
  canonicalTxn,
  closeReversedRanges,
  DeleteRangeRequest,
  decodeDeleteRangeRequest,
  decodePutHead,
  decodePutRequest,
  decodeRangeRequest,
  decodeTxnRequest,
  dropGuardResponse,
  type EntryOutcome,
  ErrCompacted,
  ErrNotSupportedForLearner,
  ErrTooManyOps,
  encodedTxn,
  NO_LEASE,
  needsRangeGuards,
  Operation,
  PutHead,
  type RangeRequest,
  type RpcError,
  rpcpb,
  StatusCode,
  type TxnRequest,
  withRangeGuards,
} from "#proto";
import { OutcomeCallbacks } from "#replica";
import type { CallObserver } from "#rpc";
import { auditOf } from "../audit/audited-call.js";
import { noteHealthCheck } from "../clients/session.js";
import { KEY_COST, RANGE_COST, READ_COST, STREAM_MESSAGES_PER_REPLY, WHOLE_REPLY_BYTES } from "../limits.js";
import type { BackgroundTasks } from "../tasks/create-tasks.js";
import { decodeMessage, failWith, type StreamCall, type UnaryCall, type Unauthorized } from "./call.js";
import { costOfLeases, leasesOf } from "./lease-cost.js";
import { replyToRange } from "./range/message-reply.js";
import { Ranges } from "./range/ranges.js";
import { StreamReply } from "./range/stream-reply.js";
import { type Responder, WriteReply } from "./responder.js";

/** Stored in a call's `context` to mark a read-only transaction for the metrics. */
export const READONLY_TXN = "ReadonlyTxn";

const beginStream = (_call: unknown, reply: StreamReply): void => reply.begin();

/** Scratch object that every `put` reuses. */
const putHead = new PutHead();

export class KvService {
  private readonly ranges: Ranges;
  /** The target size of a message of RangeStream. */
  private readonly streamMessageBytes: number;

  constructor(
    private readonly store: Store,
    private readonly leases: Pick<Lessor, "lookup">,
    private readonly members: Pick<Membership, "mayBeBefore37">,
    private readonly responder: Responder,
    private readonly tasks: Pick<BackgroundTasks, "compact" | "noSpace">,
    private readonly environment: Pick<Environment, "bounds" | "clock" | "config">,
  ) {
    const memory = environment.bounds?.memory;
    const wholeBytes = lowered(WHOLE_REPLY_BYTES, memory?.wholeResponseBytes);
    this.ranges = new Ranges(store, responder, environment.clock, wholeBytes, memory?.smallSortBytes);
    this.streamMessageBytes = Math.min(
      environment.config.maxRequestBytes,
      wholeBytes / STREAM_MESSAGES_PER_REPLY,
    );
  }

  readonly range = (call: Unauthorized<UnaryCall>, message: Uint8Array): void => {
    const request = decodeRangeRequest(message, 0, message.length);
    const rejection = checkRange(request);
    if (rejection !== undefined) return failWith(call, rejection);
    noteHealthCheck(call, request.key);
    if (request.serializable || this.responder.replica.readableNow) return this.serveRange(call, request);
    if (this.responder.replica.isLearner) return failWith(call, ErrNotSupportedForLearner);
    // The message's memory is reused after this call returns, but the read may have to wait.
    const kept = decodeRangeRequest(copyBytes(message));
    const cost = kept.rangeEnd.length > 0 ? RANGE_COST : READ_COST + this.store.largeValueBytes(kept);
    this.responder.read(call, kept, this.serveRange, cost);
  };

  /**
   * Serves a read from local state: a single key immediately, and a range in slices if it is long. A limit
   * does not guarantee a short range, because values may be large and sorting visits all keys.
   */
  private readonly serveRange = (asked: Unauthorized<UnaryCall>, request: RangeRequest): void => {
    const call = this.responder.authorizer.authorize(asked, request);
    if (call === undefined) return;
    if (request.rangeEnd.length > 0) return replyToRange(this.ranges, call, request);
    const out = this.responder.begin();
    const error = this.store.range(request, out);
    if (error !== undefined) return failWith(call, error);
    call.reply(out.view());
  };

  rangeStream(call: Unauthorized<StreamCall>, message: Uint8Array): CallObserver | undefined {
    const request = decodeRangeRequest(copyBytes(message));
    const rejection = checkRange(request);
    if (rejection !== undefined) failWith(call, rejection);
    else {
      const unsupported = rangeStreamRejection(request);
      if (unsupported === undefined) return this.openRangeStream(call, request);
      call.fail(StatusCode.Unimplemented, unsupported);
    }
    return undefined;
  }

  private openRangeStream(call: Unauthorized<StreamCall>, request: RangeRequest): CallObserver {
    const reply = new StreamReply(this.ranges, call, request, this.streamMessageBytes);
    if (request.serializable) reply.begin();
    else this.responder.read(call, reply, beginStream, RANGE_COST + this.store.largeValueBytes(request));
    return reply;
  }

  readonly put = (call: Unauthorized<UnaryCall>, message: Uint8Array): void => {
    const head = decodePutHead(message, 0, message.length, putHead);
    const rejection = this.tasks.noSpace.rejection(putCost(head), checkPut(head));
    if (rejection !== undefined) return failWith(call, rejection);
    const body = canonicalPut(message);
    let cost = head.ignoreValue ? this.store.keptBytes(decodePutRequest(message, 0, message.length).key) : 0;
    if (head.lease !== NO_LEASE && this.checksLeases(call)) cost += costOfLeases(this.leases, [head.lease]);
    this.responder.authorizer.propose(call, Operation.Put, body, new WriteReply(call, this.responder), cost);
  };

  /** @param isCurrent whether this member has caught up since the call arrived */
  deleteRange(call: Unauthorized<UnaryCall>, message: Uint8Array, isCurrent = false): void {
    const request = decodeDeleteRangeRequest(message, 0, message.length);
    const rejection = checkDelete(request);
    if (rejection !== undefined) return failWith(call, rejection);
    if (!this.mayMeasure(call, message, request, isCurrent)) return;
    const reply = new WriteReply(call, this.responder);
    if (!isSmallWrite(request)) reply.measure = this.measureDelete;
    const cost = reply.measure === undefined ? this.measure(request) : 0;
    if (typeof cost !== "number") return failWith(call, cost);
    const body = canonicalDeleteRange(message, request);
    this.responder.authorizer.propose(call, Operation.DeleteRange, body, reply, cost);
  }

  /** @param isCurrent whether this member has caught up since the call arrived */
  txn(call: Unauthorized<UnaryCall>, message: Uint8Array, isCurrent = false): void {
    const request = decodeTxnRequest(
      message,
      0,
      message.length,
      txnPartsMax(this.environment.config.maxTxnOps),
    );
    if (request === undefined) return failWith(call, ErrTooManyOps);
    const fault = checkTxn(request, this.environment.config.maxTxnOps);
    const rejection = this.tasks.noSpace.rejection(txnCost(request), fault);
    if (rejection !== undefined) return failWith(call, rejection);
    const isReadOnly = isTxnReadOnly(request);
    if (isReadOnly) call.context = READONLY_TXN;
    const isLocal = isReadOnly && (isTxnSerializable(request) || this.responder.replica.readableNow);
    if (!this.mayMeasure(call, message, request, isCurrent || isLocal)) return;
    if (!isReadOnly) return this.proposeTxn(call, message, request);
    const cost = this.measure(request);
    if (typeof cost !== "number") return failWith(call, cost);
    if (isLocal) return this.serveTxn(call, request);
    const kept = decodeTxnRequest(copyBytes(message));
    if (kept === undefined) return;
    const serve = isSmallWrite(request)
      ? this.serveTxn
      : this.servingWithinLimits(this.store.currentRevision);
    this.responder.read(call, kept, serve, READ_COST + cost + this.store.largeValueBytes(request));
  }

  /** Returns a function that serves a read-only transaction, and measures it again if the store has changed. */
  private servingWithinLimits(measuredRevision: number): typeof this.serveTxn {
    return (call, request) => {
      const { store } = this;
      const rejection = store.currentRevision === measuredRevision ? undefined : store.writeRefusal(request);
      if (rejection === undefined) this.serveTxn(call, request);
      else failWith(call, rejection);
    };
  }

  private proposeTxn(call: Unauthorized<UnaryCall>, message: Uint8Array, request: TxnRequest): void {
    const { responder } = this;
    const isLimited = this.environment.bounds?.memory !== undefined;
    // On a member that lags, such a transaction could seem small, and then pause or exhaust the others too.
    const catchesUp = scansRanges(request) || (isLimited && copiesValues(request));
    let cost = catchesUp ? 0 : this.measure(request);
    if (typeof cost !== "number") return failWith(call, cost);
    const { enabled } = responder.authorizer.auth;
    const isChanged = enabled && closeReversedRanges(request);
    // An update returns the stored value only instead of writing its own, for which it is charged already.
    cost += Math.max(0, this.store.largeValueBytes(request) - message.length);
    if (this.checksLeases(call)) cost += costOfLeases(this.leases, leasesOf(request));
    const isGuarded = needsRangeGuards(request, enabled) && this.members.mayBeBefore37;
    const reply = isGuarded ? new GuardedTxnReply(call, responder) : new WriteReply(call, responder);
    if (catchesUp) {
      // The guards in the body do not count.
      reply.measure = isGuarded ? this.measureTxn.bind(this, copyBytes(message)) : this.measureTxn;
      // Every member copies the values that are kept, and does so again at each start if that has killed it.
      reply.isMeasuredTwice = isLimited && keepsValues(request);
    }
    let body: Uint8Array;
    if (isGuarded) body = withRangeGuards(request);
    else if (isChanged) body = encodedTxn(request, message.length);
    else body = canonicalTxn(message, request);
    responder.authorizer.propose(call, Operation.Txn, body, reply, cost);
  }

  /** Returns the cost of executing a request now, or the limit that it exceeds. */
  private measure(request: TxnRequest | DeleteRangeRequest): number | RpcError {
    const { store } = this;
    return store.writeRefusal(request) ?? Math.max(store.writeCost * KEY_COST, store.writeReadBytes);
  }

  private readonly measureTxn = (message: Uint8Array): number | RpcError => {
    const request = decodeTxnRequest(message);
    return request === undefined ? ErrTooManyOps : this.measure(request);
  };

  private readonly measureDelete = (message: Uint8Array): number | RpcError =>
    this.measure(decodeDeleteRangeRequest(message, 0, message.length));

  /** Whether every member checks the caller's permissions for all keys of a lease that it attaches a key to. */
  private checksLeases(call: Unauthorized<UnaryCall>): boolean {
    const { authorizer } = this.responder;
    if (!authorizer.auth.enabled) return false;
    const identity = authorizer.identify(call);
    return identity !== undefined && authorizer.auth.checkRoot(identity) !== undefined;
  }

  /** A transaction that only reads needs no log entry. */
  private readonly serveTxn = (asked: Unauthorized<UnaryCall>, request: TxnRequest): void => {
    const call = this.responder.authorizer.authorize(asked, request);
    if (call === undefined) return;
    const out = this.responder.begin();
    const { error } = this.store.applyTxn(request, out);
    auditOf(call)?.onExecuted(error);
    if (error !== undefined) return failWith(call, error);
    this.responder.reply(call);
  };

  /**
   * A physical compaction responds only after the old revisions have been deleted, even if an earlier request
   * had already compacted them.
   */
  compact(call: UnaryCall, message: Uint8Array): void {
    const request = decodeMessage(rpcpb.CompactionRequestSchema, message);
    const reply = new WriteReply(call, this.responder);
    if (!request.physical) return this.responder.propose(call, Operation.Compaction, request, reply);
    const onApplied = (outcome: EntryOutcome): void => {
      const { error, revision } = outcome;
      if (error !== undefined && error !== ErrCompacted) return reply.onApplied(outcome);
      this.tasks.compact.onceFinished(this.store.compactedRevision, () => {
        if (call.cancelled) return;
        if (error !== undefined) failWith(call, error);
        else this.responder.respond(call, EMPTY_BYTES, revision);
      });
    };
    const onceDeleted = new OutcomeCallbacks(onApplied, (error) => reply.onFailed(error));
    this.responder.propose(call, Operation.Compaction, request, onceDeleted);
  }

  /**
   * Returns whether a request may be measured. Otherwise the call has failed, or will be handled again.
   * Measuring can take as long as executing, so it needs the same permissions. This member may not have
   * applied their grant yet, so it catches up before it denies the request.
   * @param isCurrent whether a denial is final
   */
  private mayMeasure(
    call: Unauthorized<UnaryCall>,
    message: Uint8Array,
    request: TxnRequest | DeleteRangeRequest,
    isCurrent: boolean,
  ): boolean {
    const { authorizer } = this.responder;
    const needsCheck = authorizer.auth.enabled && !isSmallWrite(request);
    const denial = needsCheck ? authorizer.requestRejection(call, request) : undefined;
    if (denial !== undefined && !isCurrent) {
      const again = request instanceof DeleteRangeRequest ? this.deleteRangeAgain : this.txnAgain;
      this.responder.read(call, copyBytes(message), again);
      return false;
    }
    if (denial !== undefined) failWith(call, denial);
    return denial === undefined;
  }

  private readonly deleteRangeAgain = (call: Unauthorized<UnaryCall>, message: Uint8Array): void =>
    this.responder.scheduler.resume(call, () => this.deleteRange(call, message, true));

  private readonly txnAgain = (call: Unauthorized<UnaryCall>, message: Uint8Array): void =>
    this.responder.scheduler.resume(call, () => this.txn(call, message, true));
}

/** Responds to a transaction that was proposed with range guards, which its client must not see. */
class GuardedTxnReply extends WriteReply {
  override onApplied(outcome: EntryOutcome): void {
    if (outcome.error === undefined) dropGuardResponse(outcome.body);
    super.onApplied(outcome);
  }
}
