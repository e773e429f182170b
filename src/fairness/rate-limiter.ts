// Slows one client down to a rate of requests and a rate of bytes. Calls above the rate wait in a backlog,
// and are rejected only when that is full. Each rate is a token bucket, kept as the time up to which its
// tokens are spent.

import { Backlog } from "./backlog.js";
import type { ClientLimit } from "./client-limit.js";
import { THROTTLE_BACKLOG, THROTTLE_BURST_MS } from "./limits.js";

export class RateLimiter {
  readonly backlog = new Backlog(THROTTLE_BACKLOG);
  private requestsSpentMs = Number.NEGATIVE_INFINITY;
  private bytesSpentMs = Number.NEGATIVE_INFINITY;

  constructor(public limit: Pick<ClientLimit, "requestsPerSecond" | "bytesPerSecond">) {}

  /** When the next call may start. */
  get readyMs(): number {
    return Math.max(this.requestsSpentMs, this.bytesSpentMs);
  }

  /** Charges for a call if it need not wait. */
  tryStart(bytes: number, nowMs: number): boolean {
    if (this.backlog.length > 0 || this.readyMs > nowMs) return false;
    this.chargeCall(bytes, nowMs);
    return true;
  }

  /**
   * Charges for bytes whose size is known only afterwards: those of a response. Later calls wait for them.
   */
  chargeBytes(bytes: number, nowMs: number): void {
    this.bytesSpentMs = spend(this.bytesSpentMs, bytes, this.limit.bytesPerSecond, nowMs);
  }

  /** Starts the waiting calls whose time has come. */
  release(nowMs: number): void {
    while (this.readyMs <= nowMs) {
      const call = this.backlog.next();
      if (call === undefined) return;
      this.chargeCall(call.bytes, nowMs);
      call.start();
    }
  }

  /** Applies other rates from now on, and forgives what was spent at the old ones. */
  change(limit: RateLimiter["limit"]): void {
    this.limit = limit;
    this.requestsSpentMs = Number.NEGATIVE_INFINITY;
    this.bytesSpentMs = Number.NEGATIVE_INFINITY;
  }

  private chargeCall(bytes: number, nowMs: number): void {
    this.requestsSpentMs = spend(this.requestsSpentMs, 1, this.limit.requestsPerSecond, nowMs);
    this.chargeBytes(bytes, nowMs);
  }
}

/** @param perSecond 0: no limit */
function spend(spentMs: number, amount: number, perSecond: number, nowMs: number): number {
  if (perSecond === 0) return spentMs;
  return Math.max(spentMs, nowMs - THROTTLE_BURST_MS) + (amount * 1000) / perSecond;
}
