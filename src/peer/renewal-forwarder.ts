// Forwards the renewals of all clients to one leader. Each request in flight takes a connection, and a busy
// leader accepts new connections only slowly. So beyond a few requests, renewals are merged into batches.
//
// A batch leaves out the leases that have expired or do not exist. After an outage those can be thousands, so
// they are renewed a few at a time, behind a gate that the other renewals do not pass.

import type { Outcome } from "#proto";
import { RENEWAL_BATCH_MAX, RENEWAL_REQUESTS_MAX } from "./limits.js";
import type { BatchTtls, PeerHost } from "./ports.js";

/**
 * Delays a renewal that needs its own request, so as to bound those in flight.
 * @param kind "renewal" if the leader takes no batches, and "unsettledRenewal" if a batch has left the lease out
 */
export type InTurn = (
  kind: "renewal" | "unsettledRenewal",
  send: () => Promise<Outcome<number>>,
) => Promise<Outcome<number>>;

const AT_ONCE: InTurn = (_kind, send) => send();

export class RenewalForwarder {
  /** The requests in flight, of each kind. */
  private singles = 0;
  private batches = 0;
  /** The leader is asked again after an idle moment, because it may have been upgraded. */
  private takesBatches = true;
  private readonly waiting: { id: bigint; inTurn: InTurn; resolve(own: Promise<Outcome<number>>): void }[] =
    [];

  constructor(private readonly leader: Pick<PeerHost, "renewLease" | "renewLeases">) {}

  /** Resolves to the TTL in seconds. */
  renew(id: bigint, inTurn = AT_ONCE): Promise<Outcome<number>> {
    const isMerging = this.takesBatches && this.batches + this.waiting.length > 0;
    if (this.singles < RENEWAL_REQUESTS_MAX && !isMerging) return this.sendSingle(id, AT_ONCE);
    if (!this.takesBatches) return this.sendSingle(id, inTurn);
    return new Promise((resolve) => {
      // A request costs far more than a renewal, so those that arrive together share one.
      if (this.waiting.push({ id, inTurn, resolve }) === 1) queueMicrotask(() => this.sendBatch());
    });
  }

  private sendSingle(id: bigint, inTurn: InTurn): Promise<Outcome<number>> {
    this.singles++;
    return inTurn("renewal", () => this.leader.renewLease(id)).finally(() => {
      if (--this.singles === 0) this.takesBatches = true;
    });
  }

  private sendBatch(): void {
    if (this.waiting.length === 0 || this.batches >= RENEWAL_REQUESTS_MAX) return;
    const batch = this.waiting.splice(0, RENEWAL_BATCH_MAX);
    this.batches++;
    const sent = this.leader.renewLeases(batch.map(({ id }) => id)).finally(() => {
      this.batches--;
      this.sendBatch();
    });
    for (const [i, { id, inTurn, resolve }] of batch.entries())
      resolve(sent.then((outcome) => (outcome.ok ? this.settle(id, inTurn, outcome.value, i) : outcome)));
    this.sendBatch();
  }

  private async settle(id: bigint, inTurn: InTurn, ttls: BatchTtls, i: number): Promise<Outcome<number>> {
    this.takesBatches = ttls.length > 0;
    const ttl = ttls.at(i);
    if (ttl !== undefined) return { ok: true, value: ttl };
    if (!this.takesBatches) return this.sendSingle(id, inTurn);
    return inTurn("unsettledRenewal", () => this.leader.renewLease(id));
  }
}
