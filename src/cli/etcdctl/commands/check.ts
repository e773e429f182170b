// `etcdctl check perf` and `etcdctl check datascale`. Both write random keys under their own prefix, and
// delete them at the end. `perf` writes at a fixed rate for a minute, and checks throughput and latency
// against thresholds. `datascale` estimates the memory that a number of keys needs, by reading the member's
// resident memory metric before and after writing them.

import { randomBytes } from "node:crypto";
import { isatty } from "node:tty";
import { SingleBar } from "cli-progress";
import { ExitCode, ExitError, errorText, quoteText, utf8 } from "#base";
import { type Client, EtcdError, fetchPage } from "#client";
import { type Flag, flag } from "../../flags/index.js";
import { flood } from "../benchmark/bench.js";
import { Samples } from "../benchmark/samples.js";
import { summaryOf } from "../benchmark/summary.js";
import type { Context, CtlCommand } from "../context.js";

const PERF_SECONDS = 60;
const THROUGHPUT_MIN = 0.9;
const SLOWEST_MS_MAX = 500;
const STDDEV_MS_MAX = 100;
const MEMORY = "process_resident_memory_bytes";
const CLEANUP_TIMEOUT_MS = 30_000;

interface Workload {
  readonly clients: number;
  /** The writes per second of `perf`. */
  readonly rate: number;
  /** The number of keys that `datascale` writes. */
  readonly keys: number;
}

const WORKLOADS: Readonly<Record<string, Workload>> = {
  s: { clients: 50, rate: 150, keys: 10_000 },
  m: { clients: 200, rate: 1000, keys: 100_000 },
  l: { clients: 500, rate: 8000, keys: 1_000_000 },
  xl: { clients: 1000, rate: 15_000, keys: 3_000_000 },
};
const ALIASES: Readonly<Record<string, string>> = { small: "s", medium: "m", large: "l", xLarge: "xl" };

export const CHECK: CtlCommand = {
  args: "<subcommand>",
  children: [
    {
      name: "perf",
      args: "[options]",
      short: "Writes at a fixed rate for a minute, and judges the throughput and latency",
      flags: flags("/etcdctl-check-perf/"),
      run: checkPerf,
    },
    {
      name: "datascale",
      args: "[options]",
      short: "Measures how much memory a member needs for a number of keys",
      long: "Writes 10,000 to 3 million keys of 1 KiB, depending on --load, and reports by how much the resident memory\nof the member at the first endpoint has grown.",
      flags: flags("/etcdctl-check-datascale/"),
      run: checkDatascale,
    },
    {
      name: "survivor",
      short: "In a pod of the Helm chart, shows which pod has the most data",
      load: async () => (await import("./check-survivor.js")).CHECK_SURVIVOR,
    },
    {
      name: "rollout",
      short: "Checks that a change of the Helm chart's StatefulSet keeps quorum",
      load: async () => (await import("./check-rollout.js")).CHECK_ROLLOUT,
    },
    {
      name: "formed",
      short: "Records in a Secret of the Helm chart that its cluster exists",
      hidden: true,
      load: async () => (await import("./check-formed.js")).CHECK_FORMED,
    },
    {
      name: "stop",
      short: "Waits until a rollout no longer needs the member of this pod",
      hidden: true,
      load: async () => (await import("./check-rollout.js")).CHECK_STOP,
    },
  ],
};

function flags(prefix: string): readonly Flag[] {
  // biome-ignore format: a table, one flag a line
  return [
    flag("load", "s", "size of the workload: s, m, l or xl"),
    flag("prefix", prefix, "where to write the test keys; it must have no keys yet, and is emptied afterwards"),
    flag("auto-compact", false, "afterwards, discard the history of all keys in the cluster"),
    flag("auto-defrag", false, "afterwards, defragment the member at each endpoint"),
  ];
}

async function checkPerf(context: Context): Promise<undefined> {
  const { clients, rate } = await prepare(context);
  const bar = progressBar(PERF_SECONDS);
  const ticker = setInterval(() => bar.increment(), 1000);
  // An interrupted run also deletes its keys.
  const signals = [AbortSignal.timeout(PERF_SECONDS * 1000), context.host.interrupted()];
  const load = { clients, signal: AbortSignal.any(signals) };
  const samples = new Samples("Writes");
  await flood(load, rate * PERF_SECONDS, rate, writeOf(context, samples, 256, 1024));
  clearInterval(ticker);
  bar.stop();
  try {
    await cleanUp(context, clients[0]);
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    context.streams.out(`FAIL: Cleanup failed during key deletion: ERROR(${error.text})\n`);
  }
  const passed = judge(context, rate, samples);
  context.streams.out(passed ? "PASS\n" : "FAIL\n");
  if (!passed) throw new ExitError(ExitCode.Error);
}

function judge(context: Context, rate: number, samples: Samples): boolean {
  const say = (text: string): void => context.streams.out(`${text}\n`);
  reportErrors(context, samples);
  const { perSecond, slowest, stddev } = summaryOf(samples);
  const inSeconds = (ms: number): string => `${(ms / 1000).toFixed(6)}s`;
  const quick = perSecond / rate > THROUGHPUT_MIN;
  const writes = `${Math.floor(perSecond) + 1} writes/s`;
  say(quick ? `PASS: Throughput is ${writes}` : `FAIL: Throughput too low: ${writes}`);
  const prompt = slowest <= SLOWEST_MS_MAX;
  say(`${prompt ? "PASS: Slowest request took" : "Slowest request took too long:"} ${inSeconds(slowest)}`);
  const steady = stddev <= STDDEV_MS_MAX;
  say(`${steady ? "PASS: Stddev is" : "Stddev too high:"} ${inSeconds(stddev)}`);
  return samples.errors.size === 0 && quick && prompt && steady;
}

async function checkDatascale(context: Context): Promise<undefined> {
  const { clients, keys } = await prepare(context);
  const before = await memoryOf(context, "before");
  context.streams.out(
    `Start data scale check for work load [${keys} key-value pairs, ` +
      `1024 bytes per key-value, ${clients.length} concurrent clients].\n`,
  );
  const bar = progressBar(keys);
  const samples = new Samples("Writes");
  const write = writeOf(context, samples, 512, 512);
  await flood({ clients }, keys, 0, (client) => write(client).then(() => bar.increment()));
  bar.stop();
  const after = await memoryOf(context, "after");
  await cleanUp(context, clients[0]);
  reportErrors(context, samples);
  if (samples.errors.size > 0) throw new ExitError(ExitCode.Error);
  const megabytes = (after - before) / (1024 * 1024);
  context.streams.out(`PASS: Approximate system memory used : ${megabytes.toFixed(2)} MB.\n`);
}

/** Returns the resident memory of the first endpoint's process, in bytes. */
async function memoryOf(context: Context, when: string): Promise<number> {
  const { endpoints, tls } = await context.connection();
  try {
    const { text } = await fetchPage(endpoints[0], "/metrics", tls, context.timeout.timeoutMs);
    const found = new RegExp(`^${MEMORY} (\\S+)$`, "m").exec(text);
    if (found === null) throw new Error("the metric is missing");
    return Number(found[1]);
  } catch (error) {
    context.streams.out(`FAIL: Could not read ${MEMORY} ${when} the put operations.\n`);
    throw new ExitError(ExitCode.Error, `${endpoints[0]}/metrics: ${errorText(error)}`);
  }
}

/**
 * Returns the workload that `--load` selects, with its clients. A prefix that already has keys is rejected,
 * because the check deletes everything under it.
 */
async function prepare(context: Context) {
  const load = context.flags.text("load");
  const workload = WORKLOADS[ALIASES[load] ?? load];
  if (workload === undefined) throw new ExitError(ExitCode.BadFeature, `unknown load option ${load}`);
  const clients = await Promise.all(Array.from({ length: workload.clients }, () => context.client()));
  const prefix = context.flags.text("prefix");
  const { kvs } = await clients[0].kv.get(prefix, { prefix: true, limit: 1 });
  if (kvs.length === 0) return { ...workload, clients };
  throw new ExitError(
    ExitCode.InvalidInput,
    `prefix ${quoteText(prefix)} has keys. Delete with etcdctl del --prefix ${prefix} first`,
  );
}

function writeOf({ flags }: Context, samples: Samples, keyBytes: number, valueBytes: number) {
  const prefix = utf8(flags.text("prefix"));
  const value = new Uint8Array(valueBytes);
  return (client: Client) => {
    const key = Buffer.concat([prefix, randomBytes(8)], prefix.length + keyBytes);
    return samples.measure(() => client.kv.put(key, value));
  };
}

function reportErrors({ streams }: Context, { errors }: Samples): void {
  if (errors.size === 0) return;
  streams.out("FAIL: too many errors\n");
  for (const [message, count] of errors) streams.out(`FAIL: ERROR(${message}) -> ${count}\n`);
}

/** Shows a progress bar on standard error, if that is a terminal. */
function progressBar(total: number): Pick<SingleBar, "increment" | "stop"> {
  // The bar opens Node's stream, which would make a pipe non-blocking for other processes too.
  if (!isatty(2)) return { increment: () => {}, stop: () => {} };
  const bar = new SingleBar({ format: "{value} / {total} [{bar}] {percentage}% {eta_formatted}" });
  bar.start(total, 0);
  return bar;
}

/** Deletes the check's keys, and then compacts and defragments if the flags ask for it. */
async function cleanUp(context: Context, client: Client): Promise<void> {
  const { flags, streams } = context;
  const options = { timeoutMs: CLEANUP_TIMEOUT_MS };
  const { header } = await client.kv.delete(flags.text("prefix"), { prefix: true, ...options });
  if (flags.bool("auto-compact")) {
    streams.out(`Compacting with revision ${header.revision}\n`);
    await client.kv.compact(header.revision, { physical: true, ...options });
    streams.out(`Compacted with revision ${header.revision}\n`);
  }
  if (!flags.bool("auto-defrag")) return;
  for (const endpoint of await context.endpoints()) {
    streams.out(`Defragmenting ${quoteText(endpoint)}\n`);
    await client.maintenance.defragment({ endpoint, ...options });
    streams.out(`Defragmented ${quoteText(endpoint)}\n`);
  }
}
