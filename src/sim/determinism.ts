// Checks that cluster simulations are reproducible. It runs the same random seeds twice, in different
// processes, and compares the hashes of their events. A run that depends on more than its seed could not be
// replayed.

import { DIST } from "./bugs/build.js";
import { Campaign } from "./campaign.js";
import { CampaignTotals } from "./campaign-totals.js";
import type { SeedReport } from "./seed-worker.js";

export interface DeterminismOptions {
  readonly firstSeed: number;
  readonly seeds: number;
  readonly size: number;
  readonly cores: number | undefined;
  /** Called after each run with the number of runs so far. */
  readonly onProgress: (runs: number) => void;
}

/** @returns the seeds whose two runs differ */
export async function findNondeterminism(options: DeterminismOptions): Promise<number[]> {
  const hashes = new Map<number, string>();
  const differing: number[] = [];
  let runs = 0;
  const round = (onReport: (report: SeedReport) => void): Promise<CampaignTotals> =>
    new Campaign({
      totals: new CampaignTotals(options.firstSeed),
      lastSeed: options.firstSeed + options.seeds - 1,
      forMs: Number.POSITIVE_INFINITY,
      size: options.size,
      dist: DIST,
      failuresMax: Number.POSITIVE_INFINITY,
      cores: options.cores,
      onReport: (report) => {
        onReport(report);
        options.onProgress(++runs);
      },
    }).run();
  await round(({ seed, traceHash }) => hashes.set(seed, traceHash));
  await round(({ seed, traceHash }) => {
    if (hashes.get(seed) !== traceHash) differing.push(seed);
  });
  return differing;
}
