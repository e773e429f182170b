// Limits the lease requests in flight that only the leader can serve, and queues the others fairly by client. The
// leader serves forwarded requests on arrival, so they wait on the member that has received them.

import type { Clock } from "#base";
import { COST_PER_CPU_MS, Gate, Pacer } from "#fairness";
import { ErrCanceled, ErrLeaseNotFound, ErrTimeout, type Outcome } from "#proto";
import { REQUEST_TIMEOUT_MS } from "#replica";
import type { Unauthorized } from "../api/call.js";
import { accountOf } from "./session.js";

export class LeaseGate {
  private readonly gate: Gate;
  /** When the leader last served a request. */
  private servedMs = Number.NEGATIVE_INFINITY;

  /** @param limit the cost that may be in flight. Light clients may add as much again. */
  constructor(
    limit: number,
    private readonly clock: Clock,
  ) {
    this.gate = new Gate(limit, limit);
  }

  /** Runs a request when it is the client's turn. It times out if none was served for a request's timeout. */
  async run<T>(
    call: Unauthorized<unknown>,
    cost: number,
    request: () => Promise<Outcome<T>>,
  ): Promise<Outcome<T>> {
    const { clock, gate } = this;
    const arrivedMs = clock.now();
    const hasEntered = await new Promise<boolean>((resolve) => {
      const [start, drop] = [() => resolve(true), () => resolve(false)];
      gate.admit({ account: accountOf(call), cost, bytes: 0, call, start, drop });
    });
    if (!hasEntered) return { ok: false, error: ErrCanceled };
    const beganMs = clock.now();
    try {
      if (beganMs - Math.max(arrivedMs, this.servedMs) >= REQUEST_TIMEOUT_MS)
        return { ok: false, error: ErrTimeout };
      const outcome = await request();
      if (outcome.ok || outcome.error === ErrLeaseNotFound) this.servedMs = clock.now();
      return outcome;
    } finally {
      // The response has been encoded by the next iteration. What exceeds its cost was spent waiting.
      clock.setNext(() => {
        const workedMs = Math.min(clock.now() - beganMs, cost / COST_PER_CPU_MS);
        if (!Pacer.of(clock).restsAfter(accountOf(call), workedMs, () => gate.leave(cost))) gate.leave(cost);
      });
    }
  }
}
