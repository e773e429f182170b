// How the services answer a call: from local state, from local state once that is as new as the cluster's, or with what applying a
// log entry gave. Every answer is the response header, then the body.

import { type DescMessage, type MessageShape, toBinary } from "@bufbuild/protobuf";
import { WireWriter } from "#base";
import type { Store } from "#mvcc";
import type { EntryOutcome, LogOperation, RpcError } from "#proto";
import { ReadWaiter, type Replica, Waiter } from "#replica";
import type { Scheduler } from "../clients/scheduler.js";
import { READ_COST } from "../limits.js";
import type { Authorizer } from "./authorizer.js";
import { failWith, type UnaryCall, type Unauthorized } from "./call.js";
import { metadataOf } from "./client-metadata.js";

/** The buffer is replaced once an answer has made it grow beyond this. */
const SCRATCH_BYTES_KEPT = 8 * 1024 * 1024;

/** For answers about the cluster. */
export const NO_REVISION = -1;

export class Responder {
  private readonly scratch = new WireWriter(64 * 1024);
  /** Cluster and member id in a response header. They never change while a server runs. */
  private readonly ids: Uint8Array;

  constructor(
    private readonly store: Pick<Store, "currentRevision">,
    readonly authorizer: Authorizer,
    readonly replica: Replica,
    readonly scheduler: Scheduler,
  ) {
    const { clusterId, localId } = replica.origin;
    const w = new WireWriter(32);
    w.byte(0x08);
    w.bigint(clusterId);
    w.byte(0x10);
    w.bigint(localId);
    this.ids = w.finish();
  }

  /** The store's current revision, for an answer that must show the one from before its work. */
  get revision(): number {
    return this.store.currentRevision;
  }

  /** A response with its header; the caller adds the body, and replies before it begins another one.
   *  @param revision the store's current one if 0; none if NO_REVISION */
  begin(revision = 0, out = this.scratch): WireWriter {
    out.resetWithin(SCRATCH_BYTES_KEPT);
    const { term } = this.replica.node;
    const shown = revision === 0 ? this.store.currentRevision : revision;
    out.byte(0x0a);
    out.byte(0);
    out.rawRange(this.ids, 0, this.ids.length);
    if (shown > 0) out.field(0x18, shown);
    // A term of zero is left out, as proto3 does.
    if (term !== 0) out.field(0x20, term);
    // At most 4 fields of 11 bytes.
    out.buf[1] = out.length - 2;
    return out;
  }

  /** @param body the encoded response without its header */
  answer(call: UnaryCall, body: Uint8Array, revision = 0): void {
    const out = this.begin(revision);
    out.raw(body);
    call.reply(out.view());
  }

  /** Serves the call once this member's state is as new as the cluster's was when the call came.
   *  @param cost the call's weight in the fair queue of reads */
  read<Call extends Unauthorized<unknown>, Request>(
    call: Call,
    request: Request,
    serve: (call: Call, request: Request) => void,
    cost = READ_COST,
  ): void {
    this.scheduler.read(call, new PendingRead(call, request, serve), cost);
  }

  /** Sends a request through the log, and answers with what applying it gives. The request is encoded anew and not the client's own
   *  bytes: every member must read the same in them. */
  propose<Desc extends DescMessage>(
    call: Unauthorized<UnaryCall>,
    operation: LogOperation<Desc>,
    request: MessageShape<Desc>,
    reply: Waiter = new WriteReply(call, this),
  ): void {
    this.authorizer.propose(call, operation, toBinary(operation.schema, request), reply);
  }
}

/** A call that is answered from local state once that is as new as the cluster's. */
export class PendingRead<Call extends Unauthorized<unknown>, Request> extends ReadWaiter {
  /** @param serve answers the call; one function per method, not per call */
  constructor(
    private readonly call: Call,
    private readonly request: Request,
    private readonly serve: (call: Call, request: Request) => void,
  ) {
    super();
    this.requiresLeader = metadataOf(call).requiresLeader;
  }

  onReady(now: number): void {
    if (this.call.cancelled) return;
    this.call.agreedMs = now;
    this.serve(this.call, this.request);
  }

  onFailed(error: RpcError): void {
    if (!this.call.cancelled) failWith(this.call, error);
  }
}

/** The reply of every write that goes through the log: header, then the body that applying it gave. */
export class WriteReply extends Waiter {
  constructor(
    private readonly asked: Unauthorized<UnaryCall>,
    private readonly responder: Responder,
  ) {
    super();
  }

  /** The call's user has been judged: every member does that when it applies the entry. */
  onApplied(outcome: EntryOutcome): void {
    const call = this.asked as UnaryCall;
    if (call.cancelled) return;
    call.agreedMs = outcome.beganMs;
    if (outcome.error !== undefined) return failWith(call, outcome.error);
    const out = this.responder.begin(outcome.revision);
    out.rawRange(outcome.body.buf, 0, outcome.body.length);
    call.reply(out.buf, 0, out.length);
  }

  onFailed(error: RpcError): void {
    if (!this.asked.cancelled) failWith(this.asked, error);
  }
}
