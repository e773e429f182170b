// Detects connections that make no progress, such as a peer that stops in the middle of a request or does not
// read its responses, so that they can be closed. A shared timer calls each detector once a second.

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
