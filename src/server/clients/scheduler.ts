// Schedules the writes and linearizable reads of clients fairly, by passing them through "gates", which limit
// the work in flight and queue the rest by client (fairness/gate.ts). Reads and writes have separate gates,
// so a read never waits for a backlog of writes, not even on the same connection. This is on the hot path: it
// allocates one `Write` per put and one `Read` per get.

import { fromBinary } from "@bufbuild/protobuf";
import { BytePages, type Clock, copyInto, EMPTY_BYTES, isAlone } from "#base";
import type { Environment } from "#config";
import { costOf, type Flow, type Gate, type Work } from "#fairness";
import type { Lessor } from "#lease";
import {
  type EntryOutcome,
  ErrCanceled,
  ErrRequestTooManyRequests,
  type LogOperation,
  Operation,
  type RpcError,
  rpcpb,
} from "#proto";
import { createGate, ReadWaiter, type Replica, Waiter } from "#replica";
import type { Unauthorized } from "../api/call.js";
import { bindToCall } from "../api/client-metadata.js";
import { auditOf } from "../audit/audited-call.js";
import { sessionOf } from "./session.js";

type Call = Unauthorized<unknown>;

/** Holds the bodies of queued requests. */
const pages = new BytePages();

export class Scheduler {
  readonly writes: Gate;
  readonly reads: Gate;
  readonly clock: Clock;
  /**
   * When the last read was served. Reads are served back to back, so this is when the work on the next one
   * began.
   */
  readEndedMs = 0;

  constructor(
    readonly replica: Pick<Replica, "hasLeader" | "propose" | "read" | "readableNow" | "writeGate">,
    private readonly leases: Pick<Lessor, "lookup">,
    environment: Pick<Environment, "bounds" | "clock" | "config">,
  ) {
    this.writes = replica.writeGate.gate;
    this.reads = createGate(environment);
    this.clock = environment.clock;
  }

  /** Calls `Replica.propose` when it is the client's turn. */
  propose(call: Call, operation: LogOperation, body: Uint8Array, waiter: Waiter, caller: Uint8Array): void {
    const flow = sessionOf(call)?.writes;
    bindToCall(waiter, call);
    this.reads.company.noteBystander();
    if (flow === undefined || isMaintenance(operation))
      return this.replica.propose(operation, body, waiter, caller);
    const write = new Write(this, call, operation, body, waiter, caller);
    if (this.writes.tryEnter(flow, write.cost)) return write.start();
    write.keepBody();
    this.enqueue(this.writes, flow, write, waiter);
  }

  /** Calls `Replica.read` when it is the client's turn. */
  read(call: Call, waiter: ReadWaiter, cost: number): void {
    const flow = sessionOf(call)?.reads;
    this.writes.company.noteBystander();
    if (flow === undefined || this.replica.readableNow) return this.replica.read(waiter);
    const read = new Read(this, call, waiter, cost);
    if (this.reads.tryEnter(flow, cost)) read.start();
    else this.enqueue(this.reads, flow, read, waiter);
  }

  onTick(nowMs: number): void {
    this.reads.tick(nowMs);
    if (this.replica.hasLeader) return;
    // The replica knows which requests wait for a leader, and for how long.
    this.writes.open(nowMs);
    this.reads.open(nowMs);
  }

  /** Records which client a new lease belongs to. */
  onGranted(call: Call, { body }: EntryOutcome): void {
    const lease = this.leases.lookup(fromBinary(rpcpb.LeaseGrantResponseSchema, body.view()).ID);
    const usage = sessionOf(call)?.usage;
    if (lease === undefined || usage === undefined) return;
    lease.grantee = usage;
    usage.leases++;
  }

  private enqueue(gate: Gate, flow: Flow, work: Work, waiter: Pick<Waiter, "onFailed">): void {
    if (!gate.enqueue(flow, work, this.clock.now())) waiter.onFailed(ErrRequestTooManyRequests);
  }
}

function isMaintenance(operation: LogOperation): boolean {
  return operation === Operation.Alarm || operation === Operation.Compaction;
}

class Write extends Waiter implements Work {
  readonly cost: number;
  private enteredMs = 0;

  constructor(
    private readonly scheduler: Scheduler,
    override readonly call: Call,
    private readonly operation: LogOperation,
    private body: Uint8Array,
    private readonly waiter: Waiter,
    private readonly caller: Uint8Array,
  ) {
    super();
    this.cost = costOf(body.length);
    this.requiresLeader = waiter.requiresLeader;
  }

  get isAbandoned(): boolean {
    return this.call.cancelled;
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
    const { body, scheduler } = this;
    this.body = EMPTY_BYTES;
    this.enteredMs = scheduler.clock.now();
    auditOf(this.call)?.onProposed();
    scheduler.replica.propose(this.operation, body, this, this.caller);
  }

  drop(): void {
    this.waiter.onFailed(ErrCanceled);
  }

  onApplied(outcome: EntryOutcome): void {
    const { call, scheduler } = this;
    if (this.operation === Operation.LeaseGrant && outcome.error === undefined)
      scheduler.onGranted(call, outcome);
    auditOf(call)?.onExecuted(outcome.error, outcome.beganMs);
    this.waiter.onApplied(outcome);
    const nowMs = scheduler.clock.now();
    call.meter?.onWorked(nowMs - outcome.beganMs);
    scheduler.writes.leave(this.cost, this.enteredMs, nowMs);
  }

  onFailed(error: RpcError): void {
    auditOf(this.call)?.onFailed(error);
    this.waiter.onFailed(error);
    this.scheduler.writes.abort(this.cost, this.scheduler.clock.now());
  }
}

class Read extends ReadWaiter implements Work {
  private enteredMs = 0;

  constructor(
    private readonly scheduler: Scheduler,
    private readonly call: Call,
    private readonly waiter: ReadWaiter,
    readonly cost: number,
  ) {
    super();
    this.requiresLeader = waiter.requiresLeader;
  }

  get isAbandoned(): boolean {
    return this.call.cancelled;
  }

  start(): void {
    this.enteredMs = this.scheduler.clock.now();
    this.scheduler.replica.read(this);
  }

  drop(): void {
    this.waiter.onFailed(ErrCanceled);
  }

  /** @param confirmedMs the same for all reads of one ReadIndex */
  onReady(confirmedMs: number): void {
    const { scheduler } = this;
    const beganMs = Math.max(confirmedMs, scheduler.readEndedMs);
    this.waiter.onReady(confirmedMs);
    const nowMs = scheduler.clock.now();
    scheduler.readEndedMs = nowMs;
    this.call.meter?.onWorked(nowMs - beganMs);
    scheduler.reads.leave(this.cost, this.enteredMs, nowMs);
  }

  onFailed(error: RpcError): void {
    this.waiter.onFailed(error);
    this.scheduler.reads.abort(this.cost, this.scheduler.clock.now());
  }
}
