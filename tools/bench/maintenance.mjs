// Measures the latency of a steady stream of puts during compaction, snapshots and defragmentation, for the
// benchmark's scale section.
//
// Each figure is the median of several rounds, because even an idle virtual disk sometimes stalls for a tenth
// of a second, which says nothing about the server.

import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { calmDisk } from "./disk.mjs";
import { numberedPut, putMany, shuffled } from "./keys.mjs";
import {
  COMPACT,
  compactionRequest,
  DEFRAGMENT,
  headerRevision,
  RANGE,
  rangeRequest,
  SNAPSHOT,
} from "./messages.mjs";
import { Prober, PUTS_PER_SECOND } from "./prober.mjs";
import { median, percentile } from "./report.mjs";
import { atMost, BUSY_P99_FACTOR_MAX, NO_WORSE, STALL_MS_MAX } from "./targets.mjs";

/** A p99 needs this many puts during the operation; a short operation is repeated. */
const BUSY_SAMPLES_MIN = 400;
const BUSY_REPEATS_MAX = 5;
/** Probing continues for this long after an operation has returned, to catch its background work. */
const AFTERMATH_MS = 500;

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function besideMaintenance(pair, report, options) {
  await rewrite(pair, options);
  const quiet = await inRounds(pair, options, () => sleep(options.quietMs));
  addPuts(report, "quiet", quiet, undefined);
  const during = async (name, operation, prepare) =>
    addPuts(report, `during ${name}`, await inRounds(pair, options, operation, prepare), quiet);
  await during("compaction", compact, (round) => (round === 0 ? undefined : rewrite(pair, options)));
  await during("a snapshot", repeated(snapshot));
  await during("defragmentation", repeated(defragment));
}

/** Puts keys again, so that there are revisions to compact. */
async function rewrite(pair, { keys, revisions, settleMs }) {
  await pair.each((endpoint) =>
    putMany(endpoint, revisions, (i) => numberedPut(shuffled(i % keys, keys), "r")),
  );
  await sleep(settleMs);
}

/**
 * @param operation receives a client, and returns how often it did its work if that was more than once
 * @returns {Promise<[object[], object[]]>} the results of all rounds, ours and the other's
 */
async function inRounds(pair, { keys, maintenanceRounds }, operation, prepare = () => {}) {
  const rounds = [[], []];
  for (let round = 0; round < maintenanceRounds; round++) {
    await prepare(round);
    const results = await pair.each((endpoint) => putsDuring(endpoint, keys, operation));
    results.forEach((result, side) => {
      rounds[side].push(result);
    });
  }
  return rounds;
}

/** Latencies of the puts sent while the operation ran, and how long it took. */
async function putsDuring(endpoint, keys, operation) {
  if (endpoint.owned) console.log(`  (${endpoint.name}: ${await calmDisk(dirname(endpoint.dataDir))})`);
  const client = await endpoint.dial();
  const prober = await Prober.start(endpoint, keys);
  const began = performance.now();
  const times = (await operation(client)) ?? 1;
  const tookMs = (performance.now() - began) / times;
  await sleep(AFTERMATH_MS);
  const { latencies, latenessMs, failures } = await prober.stop();
  if (failures.length > 0) throw new Error(`${endpoint.name}: ${failures[0]}`);
  client.close();
  const sorted = latencies.sort((a, b) => a - b);
  return {
    tookMs,
    count: sorted.length,
    p50: percentile(sorted, 0.5),
    p99: percentile(sorted, 0.99),
    max: sorted.at(-1),
    clientLatenessMs: latenessMs,
  };
}

export async function compact(client) {
  const revision = headerRevision(await client.unary(RANGE, rangeRequest(Buffer.from("bench-probe"))));
  await client.unary(COMPACT, compactionRequest(revision));
}

export async function defragment(client) {
  await client.unary(DEFRAGMENT, Buffer.alloc(0));
}

export function snapshot(client) {
  return client.drain(SNAPSHOT, Buffer.alloc(0));
}

/** Repeats an operation until there are enough puts for a p99, and returns how often it ran. */
function repeated(operation) {
  return async (client) => {
    const enoughAt = performance.now() + (BUSY_SAMPLES_MIN / PUTS_PER_SECOND) * 1000;
    let times = 0;
    do {
      await operation(client);
      times++;
    } while (times < BUSY_REPEATS_MAX && performance.now() < enoughAt);
    return times;
  };
}

function addPuts(report, when, [ours, other], quiet) {
  const row = (label, field, target, note) =>
    report.add({
      name: `puts at ${PUTS_PER_SECOND}/s ${when}: ${label}`,
      unit: "ms",
      better: "lower",
      ours: medianOf(ours, field),
      other: medianOf(other, field),
      target,
      note,
      raw: { ours, other },
    });
  const each = (field) => `rounds ${listed(ours, field)}; other ${listed(other, field)}`;
  const p99Target = quiet === undefined ? NO_WORSE : twiceQuiet(medianOf(quiet[0], "p99"));
  const stallTarget = quiet === undefined ? undefined : atMost(STALL_MS_MAX, "ms");
  row("p99", "p99", p99Target, `${medianOf(ours, "count")} puts a round; ${each("p99")}`);
  row("longest", "max", stallTarget, each("max"));
  if (quiet !== undefined) row("time taken", "tookMs", undefined, "");
}

function medianOf(rounds, field) {
  return median(rounds.map((round) => round[field]));
}

function listed(rounds, field) {
  return rounds.map((round) => round[field].toFixed(1)).join(", ");
}

function twiceQuiet(quietP99) {
  const limit = quietP99 * BUSY_P99_FACTOR_MAX;
  return {
    text: `<= ${BUSY_P99_FACTOR_MAX}x quiet (${limit.toFixed(2)} ms)`,
    met: ({ ours }) => ours <= limit,
  };
}
