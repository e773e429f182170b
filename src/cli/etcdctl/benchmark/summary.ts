// Computes a benchmark's statistics from its samples: throughput, latency percentiles, and throughput over
// time. It also formats them in the text layout of etcd's benchmark tool. page.ts draws the same figures.

import type { Samples } from "./samples.js";

export interface Summary {
  readonly name: string;
  readonly count: number;
  readonly seconds: number;
  readonly perSecond: number;
  /** This and the next three are latencies in milliseconds. */
  readonly fastest: number;
  readonly slowest: number;
  readonly average: number;
  readonly stddev: number;
  /** The latency percentiles, in milliseconds. */
  readonly percentiles: readonly (readonly [percent: number, ms: number])[];
  /** The number of requests completed in each of the equally long intervals of the run. */
  readonly timeline: readonly number[];
  readonly errors: Readonly<Record<string, number>>;
}

const PERCENTS = [10, 25, 50, 75, 90, 95, 99, 99.9, 100];
const PARTS = 60;

export function summaryOf({ name, durations, ends, errors }: Samples): Summary {
  const count = durations.length;
  const sorted = Float64Array.from(durations).sort();
  const at = (percent: number): number => sorted[Math.max(0, Math.ceil((count * percent) / 100) - 1)] ?? 0;
  const average = durations.reduce((sum, one) => sum + one, 0) / Math.max(1, count);
  const variance = durations.reduce((sum, one) => sum + (one - average) ** 2, 0) / Math.max(1, count);
  const ms = ends.reduce((last, end) => Math.max(last, end), 0);
  const timeline = new Array<number>(PARTS).fill(0);
  for (const end of ends) timeline[Math.min(PARTS - 1, Math.floor((end / ms) * PARTS))]++;
  return {
    name,
    count,
    seconds: ms / 1000,
    perSecond: ms === 0 ? 0 : (count * 1000) / ms,
    fastest: sorted[0] ?? 0,
    slowest: at(100),
    average,
    stddev: Math.sqrt(variance),
    percentiles: PERCENTS.map((percent) => [percent, at(percent)] as const),
    timeline,
    errors: Object.fromEntries(errors),
  };
}

/** Formats the summary with the labels of etcd's benchmark tool, which scripts search for. */
export function textOf(summary: Summary): string {
  const { name, count, seconds, perSecond, slowest, fastest, average, stddev, percentiles, errors } = summary;
  const inSeconds = (ms: number): string => `${(ms / 1000).toFixed(4)} secs.`;
  const lines = [
    `${name}: ${count}`,
    "Summary:",
    `  Total:\t${seconds.toFixed(4)} secs.`,
    `  Slowest:\t${inSeconds(slowest)}`,
    `  Fastest:\t${inSeconds(fastest)}`,
    `  Average:\t${inSeconds(average)}`,
    `  Stddev:\t${inSeconds(stddev)}`,
    `  Requests/sec:\t${perSecond.toFixed(4)}`,
    "",
    "Latency distribution:",
    ...percentiles.map(([percent, ms]) => `  ${percent}% in ${inSeconds(ms)}`),
  ];
  const failures = Object.entries(errors).map(([message, times]) => `  [${times}]\t${message}`);
  if (failures.length > 0) lines.push("", "Error distribution:", ...failures);
  return `${lines.join("\n")}\n\n`;
}
