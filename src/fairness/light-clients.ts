// Detects whether a member's heavy clients share it with any light one, that is, a client that
// sends far less than others. Admission control tightens its limit on the requests in flight so that
// light clients get low latency. That costs throughput, because fewer requests share each fsync and each
// round trip, so it is done only while such a client is present.

import type { Account } from "./account.js";
import { LIGHT_CLIENT_EPOCH_MS, LIGHT_CLIENT_MEMORY_MS, LIGHT_RATIO } from "./limits.js";

export class LightClientDetector {
  /** True while the gate has been busy for a whole epoch, with nothing but connections of similar weight. */
  isAlone = false;
  private epochEndMs = Number.NEGATIVE_INFINITY;
  /** What each connection has asked for in this epoch. */
  private readonly demands = new Map<Account, { cost: number }>();
  private wasBusy = false;
  private hasLightElsewhere = false;
  private lightSeenMs = Number.NEGATIVE_INFINITY;

  /** @param isBusy whether more than the minimal window is in flight */
  note(account: Account, cost: number, isBusy: boolean): void {
    const demand = this.demands.get(account);
    if (demand === undefined) this.demands.set(account, { cost });
    else demand.cost += cost;
    this.wasBusy ||= isBusy;
  }

  /** Records a client that does not pass this gate, but depends on its latency. */
  noteDependentClient(): void {
    this.hasLightElsewhere = true;
  }

  /** @param isBusy as for `note`, because a deep pipeline may see no arrival for a whole epoch */
  tick(nowMs: number, isBusy: boolean): void {
    this.wasBusy ||= isBusy;
    if (nowMs < this.epochEndMs) return;
    if (this.wasBusy && (this.hasLightElsewhere || this.hasLight())) this.lightSeenMs = nowMs;
    this.isAlone = this.wasBusy && nowMs - this.lightSeenMs >= LIGHT_CLIENT_MEMORY_MS;
    this.epochEndMs = nowMs + LIGHT_CLIENT_EPOCH_MS;
    this.demands.clear();
    this.wasBusy = false;
    this.hasLightElsewhere = false;
  }

  /** A client is compared with the heaviest one, and a connection with the average one. */
  private hasLight(): boolean {
    const clients = new Map<string, number>();
    let [total, heaviest] = [0, 0];
    for (const [{ client }, { cost }] of this.demands) {
      const sum = cost + (clients.get(client) ?? 0);
      clients.set(client, sum);
      heaviest = Math.max(heaviest, sum);
      total += cost;
    }
    return (
      [...clients.values()].some((cost) => cost * LIGHT_RATIO < heaviest) ||
      [...this.demands.values()].some(({ cost }) => cost * LIGHT_RATIO < total / this.demands.size)
    );
  }
}
