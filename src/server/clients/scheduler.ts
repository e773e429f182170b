// Schedules the writes and linearizable reads of clients fairly, by passing them through "gates", which limit
// the work in flight and queue the rest by client (fairness/gate.ts). Reads and writes have separate gates,
// so a read never waits for a backlog of writes, not even on the same connection. This is on the hot path: it
// allocates one `Write` per put and one `Read` per get.

import type { Identity } from "#auth";
import { assert, BytePages, type Clock, copyBytes, copyInto, EMPTY_BYTES, isAlone } from "#base";
import type { Environment } from "#config";
import { type Account, costOf, type PipelineGate, type Work } from "#fairness";
import {
  type EntryOutcome,
  ErrAuthOldRevision,
  ErrCanceled,
  ErrRequestTooManyRequests,
  ErrStopped,
  type LogOperation,
  Operation,
  type RpcError,
} from "#proto";
import { createGate, ReadWaiter, type Replica, Waiter } from "#replica";
import { failWith, resume, type Unauthorized } from "../api/call.js";
import { metadataOf } from "../api/client-metadata.js";
import { type AuditedCall, auditOf } from "../audit/audited-call.js";
import { accountOf } from "./session.js";

type Call = Unauthorized<unknown>;

/** Decides as whom a write is proposed. */
interface WriteAuthorizer {
  readonly epoch: number;
  writerOf(call: Call, operation: LogOperation, body: Uint8Array): Identity | RpcError;
}

/** Holds the bodies of queued requests. */
const pages = new BytePages();

export class Scheduler {
  readonly writes: PipelineGate;
  readonly reads: PipelineGate;
  readonly clock: Clock;
  /**
   * When the last read was served. Reads are served back to back, so this is when the work on the next one
   * began.
   */
  readEndedMs = 0;
  /**
   * Called after each call that has waited and then got its response. A thousand of them may end in one
   * event-loop iteration, too fast for a timer to notice their memory. It may close connections.
   */
  afterResponse = (): void => {};

  constructor(
    readonly replica: Pick<
      Replica,
      "hasLeader" | "isStopped" | "propose" | "read" | "readableNow" | "writeGate"
    >,
    environment: Pick<Environment, "bounds" | "clock" | "config">,
  ) {
    this.writes = replica.writeGate.gate;
    this.reads = createGate(environment);
    this.clock = environment.clock;
  }

  /**
   * Calls `Replica.propose` when it is the client's turn.
   * @param workCost the cost of applying the write, beyond what its size suggests
   * @param authorizer is asked again if users or roles change before the write is applied
   */
  propose(
    call: Call,
    operation: LogOperation,
    body: Uint8Array,
    waiter: Waiter,
    user: Identity,
    workCost = 0,
    authorizer?: WriteAuthorizer,
  ): void {
    this.reads.lightClients.noteDependentClient();
    const cost = costOf(body.length) + workCost;
    const write = new Write(this, call, operation, body, waiter, user, cost, authorizer);
    if (this.writes.tryEnter(write.account, write.cost)) return write.propose();
    write.keepBody();
    this.writes.enqueue(write);
  }

  /** Continues a call that has waited, in its client's next turn. It fails if this member has stopped by then. */
  resume(call: Call, work: () => void): void {
    resume(call, () => {
      if (this.replica.isStopped) return failWith(call, ErrStopped);
      work();
      this.afterResponse();
    });
  }

  /** Calls `Replica.read` when it is the client's turn. */
  read(call: Call, waiter: ReadWaiter, cost: number): void {
    this.writes.lightClients.noteDependentClient();
    if (this.replica.readableNow) return this.replica.read(waiter);
    this.reads.admit(new Read(this, call, waiter, cost));
  }

  onTick(nowMs: number): void {
    this.reads.tick(nowMs);
    if (this.replica.hasLeader) return;
    // The replica knows which requests wait for a leader, and for how long.
    this.writes.open();
    this.reads.open();
  }

  /** Returns the error for a call that is dropped from the backlog of a resource, and logs an overload. */
  rejection(call: Call, resource: string): RpcError {
    if (call.cancelled) return ErrCanceled;
    this.replica.writeGate.overloadLog.rejected(accountOf(call), resource);
    return ErrRequestTooManyRequests;
  }
}

class Write extends Waiter implements Work {
  readonly account: Account;
  readonly bytes: number;
  private enteredMs = 0;
  /** The deadline of the first proposal, after which there is no further one. */
  private firstDeadline = 0;

  constructor(
    private readonly scheduler: Scheduler,
    override readonly call: Call,
    private readonly operation: LogOperation,
    private body: Uint8Array,
    private readonly waiter: Waiter,
    private user: Identity,
    readonly cost: number,
    private readonly authorizer: WriteAuthorizer | undefined,
  ) {
    super();
    this.account = accountOf(call);
    this.bytes = body.length;
    this.requiresLeader = metadataOf(call).requiresLeader;
  }

  /** A login may be proposed more than once, so the status of its call is audited instead of its entry. */
  private get audit(): AuditedCall | undefined {
    return this.operation === Operation.Authenticate ? undefined : auditOf(this.call);
  }

  /**
   * Copies the body if it is a view of a socket's chunk, so that a queued write does not retain the chunk.
   */
  keepBody(): void {
    const { body } = this;
    if (isAlone(body)) return;
    const at = pages.reserve(body.length);
    copyInto(pages.buf, at, body, 0, body.length);
    this.body = pages.cut(at, at + body.length);
  }

  start(): void {
    const rejection = this.authorizeAgain() ?? this.waiter.recheck?.();
    if (rejection === undefined) this.propose();
    else this.onFailed(rejection);
  }

  /** Checks the call's credentials again if users or roles have changed, and takes over the new auth revision. */
  private authorizeAgain(): RpcError | undefined {
    const { authorizer } = this;
    if (authorizer === undefined || authorizer.epoch === this.user.revision) return undefined;
    const user = authorizer.writerOf(this.call, this.operation, this.body);
    if ("code" in user) return user;
    this.user = user;
    return undefined;
  }

  /**
   * Proposes a write again whose entry had an old auth revision. Every member rejects that entry, so the write
   * takes effect at most once. It keeps its place at the gate, ahead of the writes that wait there.
   */
  private retry(): void {
    const { data, user } = this;
    this.firstDeadline ||= this.deadline;
    if (this.call.cancelled || this.scheduler.clock.now() >= this.firstDeadline)
      return this.onFailed(ErrAuthOldRevision);
    // An entry ends with its request.
    this.body = copyBytes(data.subarray(data.length - this.bytes));
    const rejection = this.authorizeAgain();
    // A JWT keeps the auth revision of its login.
    if (this.user.revision === user.revision) this.onFailed(rejection ?? ErrAuthOldRevision);
    else this.start();
  }

  propose(): void {
    const { body, scheduler } = this;
    assert(body.length === this.bytes, "a write is proposed without its whole request");
    this.body = EMPTY_BYTES;
    this.enteredMs = scheduler.clock.now();
    this.audit?.onProposed();
    scheduler.replica.propose(this.operation, body, this, this.user.caller);
  }

  drop(): void {
    this.waiter.onFailed(this.scheduler.rejection(this.call, "log"));
  }

  onApplied(outcome: EntryOutcome): void {
    if (outcome.error === ErrAuthOldRevision) return this.retry();
    const { call, scheduler } = this;
    this.audit?.onExecuted(outcome.error, outcome.beganMs);
    this.waiter.onApplied(outcome);
    const nowMs = scheduler.clock.now();
    call.meter?.onWorked(nowMs - outcome.beganMs);
    scheduler.writes.pace(this, nowMs - outcome.beganMs, scheduler.clock);
    scheduler.writes.succeed(this.cost, this.enteredMs, nowMs);
    scheduler.afterResponse();
  }

  onFailed(error: RpcError): void {
    this.audit?.onFailed(error);
    this.waiter.onFailed(error);
    this.scheduler.writes.leave(this.cost);
  }
}

class Read extends ReadWaiter implements Work {
  readonly account: Account;
  readonly bytes = 0;
  private enteredMs = 0;

  constructor(
    private readonly scheduler: Scheduler,
    readonly call: Call,
    private readonly waiter: ReadWaiter,
    readonly cost: number,
  ) {
    super();
    this.account = accountOf(call);
    this.requiresLeader = waiter.requiresLeader;
  }

  override get isAbandoned(): boolean {
    return this.call.cancelled;
  }

  start(): void {
    this.enteredMs = this.scheduler.clock.now();
    this.scheduler.replica.read(this);
  }

  drop(): void {
    this.waiter.onFailed(this.scheduler.rejection(this.call, "linearizable reads"));
  }

  /** @param confirmedMs the same for all reads of one ReadIndex */
  onReady(confirmedMs: number): void {
    const { scheduler } = this;
    const beganMs = Math.max(confirmedMs, scheduler.readEndedMs);
    this.waiter.onReady(confirmedMs);
    const nowMs = scheduler.clock.now();
    scheduler.readEndedMs = nowMs;
    this.call.meter?.onWorked(nowMs - beganMs);
    scheduler.reads.succeed(this.cost, this.enteredMs, nowMs);
    scheduler.afterResponse();
  }

  onFailed(error: RpcError): void {
    this.waiter.onFailed(error);
    this.scheduler.reads.leave(this.cost);
  }
}
