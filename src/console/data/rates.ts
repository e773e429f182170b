// Derives the rates that the web console plots from the counters in the samples of a member.

import type { Figures } from "#diagnosis";

/** A counter's rate per second in the interval before each sample; null after a restart or a gap. */
export function rates(
  samples: readonly Figures[],
  count: (sample: Figures) => number | null,
): (number | null)[] {
  return samples.map((sample, i) => {
    const before = samples[i - 1];
    const [from, to] = [before && count(before), count(sample)];
    if (before === undefined || from == null || to === null || to < from || sample.at - before.at > GAP_MS)
      return null;
    return ((to - from) * 1000) / (sample.at - before.at);
  });
}

/** No rate is computed across a longer gap between samples. */
const GAP_MS = 35_000;

export const readsOf = ({ reads }: Figures): number | null => reads;
export const writesOf = ({ puts, deletes }: Figures): number | null =>
  puts === null ? null : puts + (deletes ?? 0);

/** The average WAL fsync latency in the interval before each sample, in milliseconds. */
export function syncTimes(samples: readonly Figures[]): (number | null)[] {
  const syncs = rates(samples, (sample) => sample.syncs);
  const seconds = rates(samples, (sample) => sample.syncSeconds);
  return syncs.map((count, i) => (count ? ((seconds[i] ?? 0) / count) * 1000 : null));
}
