// Detects connections that make no progress, such as a peer that stops in the middle of a frame or does not
// read its responses, so that they can be closed. A shared timer calls each detector once a second.

import { BUDGETS } from "../budgets.js";
import { sweeps } from "./connection-group.js";

export class StallWatch {
  private readonly limit: number;
  private seen = 0;
  private stuckSince = -1;

  constructor(limitMs: number) {
    this.limit = sweeps(limitMs);
  }

  /** Returns true once `wanted` has been true, and `progress` unchanged, for the whole limit. */
  isStuck(wanted: boolean, progress: number, second: number): boolean {
    if (!wanted) {
      this.stuckSince = -1;
      return false;
    }
    if (this.stuckSince < 0 || progress !== this.seen) {
      this.seen = progress;
      this.stuckSince = second;
    }
    return second - this.stuckSince >= this.limit;
  }
}

/**
 * Detects a peer that does not read its queued output. The required rate grows with the queue: the peer must
 * be fast enough to empty it within `queueDrainMs`.
 */
export class QueueWatch {
  private sentBefore = 0;
  private slowSince = -1;
  private second = 0;

  /**
   * Called once a second.
   * @param sent the total number of DATA bytes sent
   */
  sample(queued: number, sent: number, second: number): void {
    const isSlow = (sent - this.sentBefore) * sweeps(BUDGETS.queueDrainMs) < queued;
    this.sentBefore = sent;
    this.second = second;
    if (!isSlow) this.slowSince = -1;
    else if (this.slowSince < 0) this.slowSince = second;
  }

  get unread(): boolean {
    return this.slowSince >= 0 && this.second - this.slowSince >= sweeps(BUDGETS.unreadMs);
  }
}
