// Finds expired leases and decides which of them to revoke now. A lease stays valid until its revocation is
// applied from the log, so proposed revocations are tracked and retried if they are not applied in time. Two
// rate limits stop a million simultaneous expirations from flooding the log: one on the leases collected per
// scan, and one on the revocations in flight.

import { Ring } from "#base";
import type { LeaseId } from "#proto";
import { FOREVER, type Lease } from "./lease.js";
import { EXPIRED_PER_PASS_MAX, EXPIRY_PASS_MS, REVOKES_IN_FLIGHT_MAX } from "./limits.js";

export class Expiry {
  /**
   * Expired leases whose revocation has not been proposed yet. Some may have been revoked in the meantime.
   */
  private readonly due = new Ring<Lease>();
  /** The leases whose revocation has been proposed, each with the time at which to retry. */
  private readonly inFlight = new Map<Lease, number>();
  private nextPassMs = 0;
  /** The number of leases that have expired since startup. */
  expiredTotal = 0;

  /** @param retryMs how long to wait for a revocation to be applied before proposing it again */
  constructor(private readonly retryMs: number) {}

  /** Sets or changes the time at which a lease expires. */
  schedule(lease: Lease, atMs: number): void {
    lease.expiryMs = atMs;
    lease.isExpired = false;
  }

  forget(lease: Lease): void {
    this.inFlight.delete(lease);
    lease.expiryMs = FOREVER;
  }

  clear(): void {
    this.due.clear();
    this.inFlight.clear();
    this.nextPassMs = 0;
  }

  /** Returns up to `limit` expired leases to revoke now, within the rate limits. */
  nextBatch(leases: Iterable<Lease>, nowMs: number, limit: number): LeaseId[] {
    this.requeueUnconfirmed(nowMs);
    if (nowMs >= this.nextPassMs) {
      this.nextPassMs = nowMs + EXPIRY_PASS_MS;
      this.pass(leases, nowMs);
    }
    const ids: LeaseId[] = [];
    while (ids.length < limit && this.inFlight.size < REVOKES_IN_FLIGHT_MAX) {
      const lease = this.due.shift();
      if (lease === undefined) break;
      if (lease.expiryMs > nowMs) continue; // It was revoked in the meantime.
      this.inFlight.set(lease, nowMs + this.retryMs);
      ids.push(lease.id);
    }
    return ids;
  }

  /**
   * Records that a revocation was rejected, for example during a leadership transfer. It is retried after one
   * scan interval.
   */
  rejected(lease: Lease, nowMs: number): void {
    if (this.inFlight.has(lease)) this.inFlight.set(lease, nowMs + EXPIRY_PASS_MS);
  }

  private pass(leases: Iterable<Lease>, nowMs: number): void {
    let found = 0;
    for (const lease of leases) {
      if (lease.expiryMs > nowMs || lease.isExpired) continue;
      lease.isExpired = true;
      this.due.push(lease);
      this.expiredTotal++;
      if (++found === EXPIRED_PER_PASS_MAX) return;
    }
  }

  private requeueUnconfirmed(nowMs: number): void {
    for (const [lease, retryMs] of this.inFlight) {
      if (retryMs > nowMs) continue;
      this.inFlight.delete(lease);
      this.due.push(lease);
    }
  }
}
