// Holds the counters and histograms of maintenance operations and learner promotions. The services update
// these plain fields, and table.ts exposes them as metrics.

import { exponentialBounds, Histogram } from "#base";

export class MaintenanceStatistics {
  readonly snapshot = new Histogram(exponentialBounds(0.01, 2, 17));
  readonly hash = new Histogram(exponentialBounds(0.01, 2, 15));
  readonly hashRevision = new Histogram(exponentialBounds(0.01, 2, 15));
  readonly defragment = new Histogram(exponentialBounds(0.1, 2, 13));
  defragmentsInFlight = 0;
  /** The number of successful promotions, and the number of rejected ones by reason. */
  promotions = 0;
  readonly rejectedPromotions = new Map<string, number>();

  onPromotion(rejection: string | undefined): void {
    if (rejection === undefined) this.promotions++;
    else this.rejectedPromotions.set(rejection, (this.rejectedPromotions.get(rejection) ?? 0) + 1);
  }
}
