// The three ways in which a service responds to a call: directly from local state, from local state after a
// linearizable read has confirmed it, or with the result of applying a log entry. This file also encodes the
// ResponseHeader with which every response begins.

import { type DescMessage, type MessageShape, toBinary } from "@bufbuild/protobuf";
import { WireWriter } from "#base";
import { LONG_WORK_MS } from "#fairness";
import type { Store } from "#mvcc";
import type { EntryOutcome, LogOperation, RpcError } from "#proto";
import { ReadWaiter, type Replica, Waiter } from "#replica";
import type { Scheduler } from "../clients/scheduler.js";
import { GENERATED_CODEC_COST, READ_COST } from "../limits.js";
import type { Authorizer } from "./authorizer.js";
import { failWith, type UnaryCall, type Unauthorized } from "./call.js";
import { metadataOf } from "./client-metadata.js";

/** The scratch buffer is replaced once a response has made it grow beyond this size. */
const SCRATCH_BYTES_KEPT = 8 * 1024 * 1024;

/** Leaves the revision out of the header, as responses about cluster membership do. */
export const NO_REVISION = -1;

export class Responder {
  private readonly scratch = new WireWriter(64 * 1024);
  /** The encoded cluster ID and member ID of the response header. They never change while a server runs. */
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

  /** The store's current revision, for a response that must show the revision from before its work. */
  get revision(): number {
    return this.store.currentRevision;
  }

  /**
   * Writes the response header. The caller appends the body, and must send it before beginning another
   * response.
   * @param revision 0 for the store's current revision, NO_REVISION for none
   */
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
  respond(call: UnaryCall, body: Uint8Array, revision = 0): void {
    const out = this.begin(revision);
    out.raw(body);
    this.reply(call);
  }

  /** Sends the response that `begin` has begun. A large one must not stay in memory while its copy is sent. */
  reply(call: UnaryCall): void {
    const { scratch } = this;
    call.reply(scratch.buf, 0, scratch.length);
    scratch.resetWithin(SCRATCH_BYTES_KEPT);
  }

  /**
   * Serves the call as a linearizable read: once this member has applied everything that was committed when
   * the call arrived.
   * @param cost the call's weight in the fair queue of reads
   */
  read<Call extends Unauthorized<unknown>, Request>(
    call: Call,
    request: Request,
    serve: (call: Call, request: Request) => void,
    cost = READ_COST,
  ): void {
    this.scheduler.read(call, new PendingRead(this, call, request, serve), cost);
  }

  /**
   * Proposes a request, and responds with the result of applying it. The request is encoded again instead of
   * using the client's bytes, and without its unknown fields, so that every member decodes it in the same way.
   * @param workCost the cost of applying it, beyond what its size suggests
   */
  propose<Desc extends DescMessage>(
    call: Unauthorized<UnaryCall>,
    operation: LogOperation<Desc>,
    request: MessageShape<Desc>,
    reply: Waiter = new WriteReply(call, this),
    workCost = 0,
  ): void {
    const body = toBinary(operation.schema, request, { writeUnknownFields: false });
    this.authorizer.propose(call, operation, body, reply, GENERATED_CODEC_COST + workCost);
  }
}

/** A call that waits for a linearizable read, and is then served from local state. */
class PendingRead<Call extends Unauthorized<unknown>, Request> extends ReadWaiter {
  /** @param serve responds to the call; one function per method, so that no call allocates a closure */
  constructor(
    private readonly responder: Responder,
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
    if (this.responder.scheduler.readEndedMs - now < LONG_WORK_MS && !this.call.hasMuchUnread)
      this.serve(this.call, this.request);
    else this.serveLater();
  }

  /** The reads that one ReadIndex confirms must not add up to one pause. */
  private serveLater(): void {
    this.responder.scheduler.resume(this.call, () => this.serve(this.call, this.request));
  }

  onFailed(error: RpcError): void {
    if (!this.call.cancelled) failWith(this.call, error);
  }
}

/** Responds to a write when its log entry is applied: the header, then the body that applying it produced. */
export class WriteReply extends Waiter {
  /** Ends the write's charge on the quotas of its prefixes. */
  declare release?: (() => void) | undefined;

  constructor(
    private readonly asked: Unauthorized<UnaryCall>,
    private readonly responder: Responder,
  ) {
    super();
  }

  /** The call is authorized by now, because every member checks the user when it applies the entry. */
  onApplied(outcome: EntryOutcome): void {
    this.release?.();
    const call = this.asked as UnaryCall;
    if (call.cancelled) return;
    call.agreedMs = outcome.beganMs;
    if (outcome.error !== undefined) return failWith(call, outcome.error);
    const out = this.responder.begin(outcome.revision);
    if (outcome.body.length > SCRATCH_BYTES_KEPT) return replyInPlace(call, out.view(), outcome.body);
    out.rawRange(outcome.body.buf, 0, outcome.body.length);
    outcome.dropBody();
    this.responder.reply(call);
  }

  onFailed(error: RpcError): void {
    this.release?.();
    if (!this.asked.cancelled) failWith(this.asked, error);
  }
}

/** Gives the buffer of a large body to the transport, because the memory may have no space for a copy. */
function replyInPlace(call: UnaryCall, header: Uint8Array, body: WireWriter): void {
  body.reserve(header.length);
  body.buf.copyWithin(header.length, 0, body.length).set(header);
  call.replyLent(body.buf.subarray(0, header.length + body.length), () => {});
  body.resetWithin(SCRATCH_BYTES_KEPT);
}
