// Serves one LeaseKeepAlive stream. Only the leader renews leases (renewals.ts), so other members forward
// each renewal to it. Every request gets one response, which names its lease and is sent as soon as it is
// known, even out of order. A response that waited behind others would promise a TTL that has partly passed,
// and a lease could expire while its renewal is queued behind another one.
//
// etcd's protocol takes a round trip to the leader for each renewal, which is too slow for a stream with many
// leases if the leader is busy or far away. The renewals that would have to queue are therefore sent as a batch.

import { type Merged, MergingQueue } from "#base";
import { type BatchTtls, RENEWAL_BATCH_MAX } from "#peer";
import {
  ErrLeaseNotFound,
  ErrNoLeader,
  ErrNotLeader,
  ErrUnreadRenewals,
  type LeaseId,
  type Outcome,
  type RpcError,
} from "#proto";
import type { CallObserver } from "#rpc";
import { auditOf } from "../audit/audited-call.js";
import { KEEPALIVE_QUEUE_MAX } from "../limits.js";
import type { Authorizer } from "./authorizer.js";
import { decodeId, failWith, type StreamCall } from "./call.js";
import type { Renewals } from "./renewals.js";
import type { Responder } from "./responder.js";

/** How many renewals of one stream may wait for the leader, or for a log entry, at the same time. */
const AT_ONCE = 8;
/**
 * The same while the leader takes no batches. Each round trip includes several event-loop iterations. The Go
 * etcd, and etcd-ts up to 0.5.0, take none.
 */
const AT_ONCE_WITHOUT_BATCHES = 64;

export class KeepAliveStream implements CallObserver {
  /** Renewals that have not begun. */
  private readonly queued = new MergingQueue<LeaseId>();
  /** Renewals that a batch has not settled, and that have to be made one by one. */
  private readonly unsettled = new MergingQueue<LeaseId>();
  private begun = 0;
  private atOnce = AT_ONCE;
  /** The size of the batch in flight. */
  private batched = 0;
  private halfClosed = false;
  private blocked = false;
  private ended = false;
  /**
   * Set when the client may not renew a lease. The error ends the stream, but only after the earlier renewals
   * have had their responses, since they are for other leases.
   */
  private rejection: RpcError | undefined;

  /**
   * @param renewElsewhere forwards a renewal to the leader, and resolves to the TTL in seconds
   * @param renewBatch runs `Renewals.renewBatch` on the leader
   * @param forget called when the stream has ended
   */
  constructor(
    private readonly call: StreamCall,
    private readonly renewals: Renewals,
    private readonly renewElsewhere: (id: LeaseId) => Promise<Outcome<number>>,
    private readonly renewBatch: (ids: readonly LeaseId[]) => Promise<Outcome<BatchTtls>>,
    private readonly responder: Pick<Responder, "begin" | "revision"> & {
      readonly authorizer: Pick<Authorizer, "renewalRejection">;
    },
    private readonly forget: (failed: boolean) => void,
  ) {}

  get backlogBytes(): number {
    return this.queued.bytes + this.unsettled.bytes;
  }

  onMessage(message: Uint8Array): void {
    if (this.rejection !== undefined) return;
    const id = decodeId(message);
    this.rejection = this.responder.authorizer.renewalRejection(this.call, id);
    if (this.rejection !== undefined) {
      auditOf(this.call)?.onRenewalDenied(this.call, id, this.rejection);
      return this.endIfDone();
    }
    const renewal = { id, requests: 1 };
    if (!this.unsettled.merge(renewal)) this.queued.push(renewal);
    this.work();
    if (this.waiting + this.batched > KEEPALIVE_QUEUE_MAX + this.renewals.leaseCount)
      this.end(ErrUnreadRenewals);
  }

  onHalfClose(): void {
    this.halfClosed = true;
    this.endIfDone();
  }

  onCancel(): void {
    this.queued.clear();
    this.unsettled.clear();
    this.ended = true;
    this.forget(false);
  }

  onDrain(): void {
    this.blocked = false;
    this.work();
  }

  end(error: RpcError): void {
    this.forget(true);
    this.onCancel();
    failWith(this.call, error);
  }

  private get waiting(): number {
    return this.queued.length + this.unsettled.length;
  }

  private work(): void {
    while (!this.blocked && this.begun < this.atOnce) {
      const renewal = this.unsettled.shift() ?? this.queued.shift();
      if (renewal === undefined) break;
      const ttl = this.renewals.renewAtOnce(renewal.id);
      if (ttl === undefined) void this.wait(renewal);
      else this.respond(renewal, ttl);
    }
    if (this.queued.length > 0 && !this.blocked && this.batched === 0) void this.sendBatch();
    this.endIfDone();
  }

  private async sendBatch(): Promise<void> {
    this.batched = Math.min(this.queued.length, RENEWAL_BATCH_MAX);
    const batch = Array.from({ length: this.batched }, () => this.queued.shift()!);
    const { revision } = this.responder;
    const outcome = await this.renewBatch(batch.map(({ id }) => id));
    this.batched = 0;
    if (this.ended) return;
    if (!outcome.ok) return this.end(outcome.error);
    this.atOnce = outcome.value.length > 0 ? AT_ONCE : AT_ONCE_WITHOUT_BATCHES;
    for (const [i, renewal] of batch.entries()) {
      const ttl = outcome.value.at(i);
      if (ttl === undefined) this.unsettled.push(renewal);
      else this.respond(renewal, ttl, revision);
    }
    this.work();
  }

  private async wait(renewal: Merged<LeaseId>): Promise<void> {
    const { id } = renewal;
    this.begun++;
    // The lease may be revoked while the leader's response is in transit. Our response must then not show the
    // revision of that revocation.
    const { revision } = this.responder;
    // A follower forwards before any `await`, so that the time is charged to the client's turn.
    const here = this.renewals.isLeader ? await this.renewals.renew(id, () => this.ended) : undefined;
    const isElsewhere =
      here === undefined || (!here.ok && (here.error === ErrNotLeader || here.error === ErrNoLeader));
    const outcome = isElsewhere ? await this.renewElsewhere(id) : here;
    this.begun--;
    if (this.ended) return;
    if (!outcome.ok && outcome.error !== ErrLeaseNotFound) return this.end(outcome.error);
    this.respond(renewal, outcome.ok ? outcome.value : 0, revision);
    this.work();
  }

  /**
   * Encodes the response by hand, because renewals are frequent.
   * @param ttl in seconds; 0 for a lease that does not exist
   * @param revision for the header; by default the store's current revision
   */
  private respond({ id, requests }: Merged<LeaseId>, ttl: number, revision?: number): void {
    const out = this.responder.begin(revision);
    out.bigintField(0x10, id);
    out.int64Field(0x18, ttl);
    for (let i = 0; i < requests; i++) if (!this.call.send(out.view())) this.blocked = true;
  }

  private endIfDone(): void {
    if (this.ended || this.waiting + this.batched + this.begun > 0) return;
    if (this.rejection !== undefined) return this.end(this.rejection);
    if (!this.halfClosed) return;
    this.ended = true;
    this.forget(false);
    this.call.end();
  }
}
