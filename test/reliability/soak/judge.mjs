// Decides whether a soak test has passed, from the second half of its samples.

import { MEBIBYTE } from "../../../tools/bench/report.mjs";

const DISK_FACTOR_MAX = 1.5;
/** The most that was live in this time before a sample is what the file had to hold. */
const LIVE_SECONDS = 120;
/** Share of the time: after a rewrite the member rests for four times as long. */
const REWRITING_MAX = 0.25;
/** The collector's rhythm alone moves an average by this much. */
const MEMORY_GROWTH_MAX = 1.1;

/** @param {import("./sample.mjs").Sample[]} samples @returns {string[]} what is wrong */
export function judge(samples) {
  const from = samples.length >> 1;
  const half = samples.slice(from).map((sample, i) => ({ ...sample, held: mostLive(samples, from + i) }));
  const single = half.filter(({ copy }) => copy === 0);
  const disk = most(single, ({ database, held }) => database / held);
  const current = most(single, (sample) => sample.database / sample.current);
  const both = most(half, ({ database, copy, held }) => (database + copy) / held);
  const quarters = [half.slice(0, half.length >> 1), half.slice(half.length >> 1)];
  const [before, after] = quarters.map((quarter) => mean(quarter.map(({ anonymous }) => anonymous)));
  const rewriting = 1 - single.length / half.length;
  console.log(
    `database: at most ${disk.toFixed(2)} times the live data, ${current.toFixed(2)} times the current keys`,
  );
  console.log(
    `rewrites: ${(rewriting * 100).toFixed(0)} % of the time, both files at most ${both.toFixed(2)} times`,
  );
  console.log(`memory: ${mebibytes(before)} MiB in the third quarter, ${mebibytes(after)} MiB in the last`);
  const problems = [];
  if (samples.at(-1).seconds < LIVE_SECONDS) {
    console.log(`disk and memory are not judged in a run of less than ${LIVE_SECONDS} s`);
    return problems;
  }
  if (!(disk <= DISK_FACTOR_MAX))
    problems.push(`the database took more than ${DISK_FACTOR_MAX} times the live data`);
  if (rewriting > REWRITING_MAX)
    problems.push("the database was rewritten for more than a quarter of the time");
  if (!(after <= before * MEMORY_GROWTH_MAX)) problems.push("the memory grows");
  return problems;
}

function mostLive(samples, at) {
  const since = samples[at].seconds - LIVE_SECONDS;
  return most(
    samples.slice(0, at + 1).filter(({ seconds }) => seconds >= since),
    ({ live }) => live,
  );
}

function most(samples, figure) {
  return Math.max(...samples.map(figure));
}

function mean(values) {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function mebibytes(bytes) {
  return (bytes / MEBIBYTE).toFixed(0);
}
