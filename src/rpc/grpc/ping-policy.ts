// Enforces the keepalive policy on one client's pings as Go's gRPC does: a ping that comes too soon after the
// previous one is a strike, and sending a response resets the strikes.

import { BUDGETS, DEFAULTS } from "../budgets.js";

export interface PingOptions {
  /** The minimum interval between a client's pings, and whether it may ping while no stream is open. */
  readonly keepaliveMinTimeMs: number;
  readonly keepalivePermitWithoutStream: boolean;
}

export class PingPolicy {
  private lastPingMs = Number.NEGATIVE_INFINITY;
  private framesAtLastPing = 0;
  private strikes = 0;

  constructor(private readonly options: PingOptions) {}

  /** Counts a ping, and returns false if it is one too many. */
  allows(nowMs: number, framesSent: number, openStreams: number): boolean {
    const isIdle = openStreams === 0 && !this.options.keepalivePermitWithoutStream;
    const intervalMs = isIdle ? DEFAULTS.keepaliveIdleMinTimeMs : this.options.keepaliveMinTimeMs;
    if (framesSent !== this.framesAtLastPing) this.strikes = 0;
    else if (nowMs - this.lastPingMs < intervalMs) this.strikes++;
    this.lastPingMs = nowMs;
    this.framesAtLastPing = framesSent;
    return this.strikes <= BUDGETS.pingStrikes;
  }
}
