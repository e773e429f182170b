// Forwards the renewals of all clients to one leader, as one batch per event-loop iteration. Only a leader that
// takes no batches, such as the Go etcd, gets a request for each.
//
// A batch leaves out the leases that have expired or do not exist. After an outage those can be thousands, so
// they are renewed a few at a time, behind a gate that the other renewals do not pass.

import { NODE_CLOCK } from "#base";
import type { Outcome } from "#proto";
import { RENEWAL_BATCH_MAX, RENEWAL_REQUESTS_MAX } from "./limits.js";
import type { PeerHost } from "./ports.js";

/**
 * Delays a renewal that needs its own request, so as to bound those in flight.
 * @param kind "renewal" if the leader takes no batches, and "unsettledRenewal" if a batch has left the lease out
 */
export type InTurn = (
  kind: "renewal" | "unsettledRenewal",
  send: () => Promise<Outcome<number>>,
) => Promise<Outcome<number>>;

const AT_ONCE: InTurn = (_kind, send) => send();

interface Waiting {
  readonly id: bigint;
  readonly inTurn: InTurn;
  resolve(outcome: Outcome<number> | Promise<Outcome<number>>): void;
}

export class RenewalForwarder {
  private batches = 0;
  private takesBatches = true;
  private readonly waiting: Waiting[] = [];

  /** @param takesFrames whether batches travel on an open stream. Otherwise each one in flight takes a connection. */
  constructor(
    private readonly leader: Pick<PeerHost, "renewLease" | "renewLeases">,
    private readonly takesFrames: () => boolean,
  ) {}

  /** Resolves to the TTL in seconds. */
  renew(id: bigint, inTurn = AT_ONCE): Promise<Outcome<number>> {
    // The leader may have been upgraded.
    this.takesBatches ||= this.takesFrames();
    if (!this.takesBatches) return this.sendSingle(id, inTurn);
    return new Promise((resolve) => {
      if (this.waiting.push({ id, inTurn, resolve }) === 1) NODE_CLOCK.setNext(() => this.sendBatches());
    });
  }

  private sendSingle(id: bigint, inTurn: InTurn): Promise<Outcome<number>> {
    return inTurn(this.takesBatches ? "unsettledRenewal" : "renewal", () => this.leader.renewLease(id));
  }

  private sendBatches(): void {
    while (this.waiting.length > 0 && (this.batches < RENEWAL_REQUESTS_MAX || this.takesFrames()))
      void this.sendBatch(this.waiting.splice(0, RENEWAL_BATCH_MAX));
  }

  private async sendBatch(batch: readonly Waiting[]): Promise<void> {
    this.batches++;
    const outcome = await this.leader.renewLeases(batch.map(({ id }) => id));
    this.batches--;
    if (outcome.ok) this.takesBatches = outcome.value.length > 0;
    for (const [i, { id, inTurn, resolve }] of batch.entries()) {
      const ttl = outcome.ok ? outcome.value.at(i) : undefined;
      if (ttl !== undefined) resolve({ ok: true, value: ttl });
      else resolve(outcome.ok ? this.sendSingle(id, inTurn) : outcome);
    }
    this.sendBatches();
  }
}
