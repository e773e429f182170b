// Chooses the error for a proposal that has timed out. A request that was in flight when the leader failed
// was probably lost with it. etcd has a separate error message for that case, and so does this.

import { ErrTimeout, ErrTimeoutDueToLeaderFail, type RpcError } from "#proto";

export class TimeoutCause {
  /** When the present leader was elected. */
  electedAt = Number.NEGATIVE_INFINITY;

  constructor(private readonly electionTimeoutMs: number) {}

  /**
   * Returns the error for a request that began at `startedAt`. The previous leader is assumed to have failed
   * two election timeouts before the current one was elected.
   */
  errorFor(startedAt: number): RpcError {
    const lostAt = this.electedAt - 2 * this.electionTimeoutMs;
    return startedAt > lostAt && startedAt < this.electedAt ? ErrTimeoutDueToLeaderFail : ErrTimeout;
  }
}
