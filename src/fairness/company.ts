// Detects whether a member's heavy clients share it with any light one ("company"), that is, a client that
// sends far less than the average. Admission control tightens its limit on the requests in flight so that
// light clients get low latency. That costs throughput, because fewer requests share each fsync and each
// round trip, so it is done only while such a client is present.

import { COMPANY_EPOCH_MS, COMPANY_MEMORY_MS, LIGHT_RATIO } from "./limits.js";

/** What one connection has asked for in the epoch in which it was last seen. */
export class Demand {
  epoch = -1;
  cost = 0;
}

export class Company {
  /** True while the gate has been busy for a whole epoch, with nothing but connections of similar weight. */
  isAlone = false;
  private epoch = 0;
  private epochEndMs = Number.NEGATIVE_INFINITY;
  private demands: Demand[] = [];
  private wasBusy = false;
  private hasLightElsewhere = false;
  private lightSeenMs = Number.NEGATIVE_INFINITY;

  /** @param isBusy whether more than the minimal window is in flight */
  note(demand: Demand, cost: number, isBusy: boolean): void {
    if (demand.epoch !== this.epoch) {
      demand.epoch = this.epoch;
      demand.cost = 0;
      this.demands.push(demand);
    }
    demand.cost += cost;
    this.wasBusy ||= isBusy;
  }

  /** Records a client that does not pass this gate, but depends on its latency. */
  noteBystander(): void {
    this.hasLightElsewhere = true;
  }

  tick(nowMs: number): void {
    if (nowMs < this.epochEndMs) return;
    if (this.wasBusy && (this.hasLightElsewhere || this.hasLight())) this.lightSeenMs = nowMs;
    this.isAlone = this.wasBusy && nowMs - this.lightSeenMs >= COMPANY_MEMORY_MS;
    this.epoch++;
    this.epochEndMs = nowMs + COMPANY_EPOCH_MS;
    this.demands = [];
    this.wasBusy = false;
    this.hasLightElsewhere = false;
  }

  private hasLight(): boolean {
    const { demands } = this;
    const mean = demands.reduce((sum, { cost }) => sum + cost, 0) / demands.length;
    return demands.some(({ cost }) => cost * LIGHT_RATIO < mean);
  }
}
