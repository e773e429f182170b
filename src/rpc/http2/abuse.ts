// Rate-limits the useless work that a peer can cause on an HTTP/2 connection. Each connection has two token
// buckets, and is closed when it empties one:
//
//   resets      streams that either side resets with RST_STREAM (the Rapid Reset and MadeYouReset attacks)
//   idleFrames  frames that carry no work: empty, unknown, PING, SETTINGS, PRIORITY, tiny DATA
//
// Every message received and every DATA frame sent refunds idle-frame tokens, so normal traffic never empties
// that bucket. The buckets never read a clock. Their time is the number of sweeps (connection-group.ts),
// which run once a second.

import { BUDGETS } from "../budgets.js";

export class TokenBucket {
  private tokens: number;
  private refilledAt: number;

  /** @param second the current second, on the same clock that later calls of `consume` use */
  constructor(
    private readonly burst: number,
    private readonly perSecond: number,
    second: number,
  ) {
    this.tokens = burst;
    this.refilledAt = second;
  }

  /** Removes `count` tokens. Returns false if there were not enough, which leaves the bucket empty. */
  consume(count: number, second: number): boolean {
    if (second > this.refilledAt) {
      this.refill((second - this.refilledAt) * this.perSecond);
      this.refilledAt = second;
    }
    this.tokens -= count;
    if (this.tokens >= 0) return true;
    this.tokens = 0;
    return false;
  }

  refill(count: number): void {
    this.tokens = Math.min(this.burst, this.tokens + count);
  }
}

/** Why a connection was closed. It is the label of the metric and the `reason` field of the log line. */
export type CutReason =
  | "protocol-error"
  | "stream-resets"
  | "idle-frames"
  | "header-block"
  | "too-many-pings"
  | "handshake-timeout"
  | "socket-stalled"
  | "keepalive-timeout"
  | "queued-bytes";

/** The token buckets of one connection. */
export class AbuseMeter {
  readonly resets: TokenBucket;
  readonly idleFrames: TokenBucket;
  /** The number of messages received and DATA frames sent since the last idle frame. */
  units = 0;
  /** The second of the peer's last reset, its resets in that second, and the peak of open streams in it. */
  private resetAt = -1;
  private resetCount = 0;
  private openBefore = 0;

  constructor(second: number) {
    this.resets = new TokenBucket(BUDGETS.resetBurst, BUDGETS.resetsPerSecond, second);
    this.idleFrames = new TokenBucket(BUDGETS.idleFrameBurst, BUDGETS.idleFramesPerSecond, second);
  }

  /**
   * Counts a reset by the peer while `open` streams are open. Returns true as long as the peer has reset no
   * more streams in this second than it had open at once. Beyond that, it must be opening new streams to
   * replace the ones that it resets, which is the Rapid Reset pattern.
   */
  noteReset(open: number, second: number): boolean {
    if (second !== this.resetAt) {
      this.resetAt = second;
      this.resetCount = 0;
      this.openBefore = 0;
    }
    this.openBefore = Math.max(this.openBefore, open);
    return ++this.resetCount <= this.openBefore;
  }
}
