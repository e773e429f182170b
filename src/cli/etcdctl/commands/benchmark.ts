// `etcdctl benchmark`, which measures any cluster with the workloads of etcd's separate benchmark tool, under
// the same names and flags. This file defines the subcommands and prints the results. The workloads are in
// ../benchmark/.

import { open, readFile, writeFile } from "node:fs/promises";
import { badArgs, ExitCode, ExitError, orExit } from "#base";
import type { Command } from "../../command/command.js";
import { type Flag, flag, formatValue } from "../../flags/index.js";
import { benchOf, type Load } from "../benchmark/bench.js";
import { leaseKeepalive, put, range, stm, txnMixed, txnPut } from "../benchmark/kv-loads.js";
import { pageOf, type Run, runIn } from "../benchmark/page.js";
import type { Samples } from "../benchmark/samples.js";
import { putIntoStorage } from "../benchmark/storage-load.js";
import { summaryOf, textOf } from "../benchmark/summary.js";
import { watch, watchGet, watchLatency } from "../benchmark/watch-loads.js";
import type { Context, CtlCommand } from "../context.js";

const KEY_SIZE = flag("key-size", 8, "key size in bytes, at least 8");
const VAL_SIZE = flag("val-size", 8, "value size in bytes");
const RATE = flag("rate", 0, "maximum requests per second (0: no limit)");
const TOTAL = flag("total", 10_000, "number of requests");
const KEY_SPACE_SIZE = flag("key-space-size", 1, "number of distinct keys");
const SEQUENTIAL = flag("sequential-keys", false, "use the keys in order instead of at random");
const CONSISTENCY = flag("consistency", "l", "l for linearizable reads, or s for serializable ones");
const STREAMS = flag("streams", 10, "number of watch streams");

const SHARED: readonly Flag[] = [
  flag("conns", 1, "number of connections"),
  flag("clients", 1, "number of clients, each of which sends one request at a time"),
  flag("target-leader", false, "connect to the leader only"),
  flag("report", "", "write an HTML page with plots to this file"),
  flag("compare-with", "", "HTML report of an earlier run to compare with in the new report"),
];

const LOADS: readonly (Command<Context> & { readonly measure: Load })[] = [
  {
    name: "put",
    short: "Puts keys",
    flags: [
      KEY_SIZE,
      VAL_SIZE,
      RATE,
      TOTAL,
      KEY_SPACE_SIZE,
      SEQUENTIAL,
      flag("compact-interval", 0, "time between compactions (0: none)", { type: "duration" }),
      flag("compact-index-delta", 1000, "revisions that a compaction keeps"),
    ],
    measure: put,
  },
  {
    name: "range",
    args: "key [end-range]",
    short: "Reads a key or a range",
    flags: [RATE, TOTAL, CONSISTENCY, flag("limit", 0, "maximum number of keys per response (0: all)")],
    measure: range,
  },
  {
    name: "txn-put",
    short: "Puts keys in transactions",
    flags: [KEY_SIZE, VAL_SIZE, flag("txn-ops", 1, "puts per transaction"), RATE, TOTAL, KEY_SPACE_SIZE],
    measure: txnPut,
  },
  {
    name: "txn-mixed",
    short: "Reads ranges and puts keys in transactions",
    flags: [
      KEY_SIZE,
      VAL_SIZE,
      RATE,
      TOTAL,
      KEY_SPACE_SIZE,
      CONSISTENCY,
      flag("end-key", "", "end of the range to read (default: all keys)"),
      flag("limit", 1000, "maximum number of keys per response"),
      flag("rw-ratio", "1", "ratio of reads to writes"),
    ],
    measure: txnMixed,
  },
  {
    name: "watch",
    short: "Creates watches, and puts the keys that they watch",
    flags: [
      STREAMS,
      flag("watch-per-stream", 100, "watches per stream"),
      flag("watched-key-total", 1, "number of keys that are watched"),
      flag("put-rate", 0, "maximum puts per second (0: no limit)"),
      flag("put-total", 1000, "number of puts"),
      { ...KEY_SIZE, default: 32 },
      KEY_SPACE_SIZE,
      SEQUENTIAL,
    ],
    measure: watch,
  },
  {
    name: "watch-latency",
    short: "Measures the time from a put until its event arrives",
    flags: [
      STREAMS,
      flag("watchers-per-stream", 10, "watches per stream"),
      { ...TOTAL, help: "number of puts" },
      flag("put-rate", 100, "maximum puts per second (0: no limit)"),
      flag("key-size", 32, "key size in bytes"),
      { ...VAL_SIZE, default: 32 },
      flag("prevkv", false, "include the previous value in each event"),
    ],
    measure: watchLatency,
  },
  {
    name: "watch-get",
    short: "Reads a key while many watches catch up",
    flags: [
      flag("watchers", 10_000, "number of watches"),
      { ...STREAMS, default: 1 },
      flag("events", 8, "events per watch"),
    ],
    measure: watchGet,
  },
  { name: "lease-keepalive", short: "Renews leases", flags: [TOTAL], measure: leaseKeepalive },
  {
    name: "stm",
    short: "Runs optimistic read-modify-write transactions (STM) that retry on conflict",
    flags: [
      flag("keys", 1, "number of distinct keys"),
      flag("keys-per-txn", 1, "keys that a transaction reads"),
      flag("txn-wr-percent", 50, "percentage of these keys that it writes"),
      flag("stm-locker", "stm", "stm, or lock-client to take a lock around each transaction"),
      VAL_SIZE,
      RATE,
      TOTAL,
    ],
    measure: stm,
  },
];

export const BENCHMARK: CtlCommand = {
  args: "<subcommand>",
  long: `Measures a cluster's throughput and latency with one of the workloads below. They write keys and do not delete
them, so do not run them against a cluster that holds production data.

$ etcdctl benchmark put --clients 100 --conns 10 --total 100000 --report before.html
$ etcdctl benchmark put --clients 100 --conns 10 --total 100000 --report after.html --compare-with before.html
`,
  sharedFlags: SHARED,
  children: [
    ...LOADS.map(({ measure, ...command }) => ({
      ...command,
      run: (context: Context) =>
        run(context, command, async () => {
          if (command.args === undefined) context.exactly(0, `${command.name} takes no arguments`);
          return measure(await benchOf(context));
        }),
    })),
    {
      name: "mvcc",
      short: "Measures the local storage backend alone, in a temporary directory",
      args: "<subcommand>",
      children: [
        {
          name: "put",
          short: "Stores keys",
          flags: [
            flag("total", 100, "number of transactions"),
            flag("key-size", 64, "key size in bytes"),
            flag("value-size", 64, "value size in bytes"),
            flag("txn", false, "store several keys in a transaction"),
            flag("txn-ops", 1, "keys per transaction"),
            flag("batch-interval", 100, "milliseconds between commits"),
            flag("batch-limit", 10_000, "maximum transactions per commit"),
          ],
          run: (context) => run(context, { name: "mvcc put" }, () => putIntoStorage(context.flags)),
        },
      ],
    },
  ],
};

async function run(
  context: Context,
  command: Pick<Command<Context>, "name" | "flags">,
  measure: () => Promise<readonly Samples[]>,
): Promise<undefined> {
  const { flags, streams, args } = context;
  const report = flags.text("report");
  const isJson = await context.wantsJson();
  const before = await earlierRun(flags.text("compare-with"));
  // A run may take long, so check now that the report can be written. An existing one is kept until the run
  // ends.
  if (report !== "") await (await open(report, "a")).close();
  const given = [...SHARED.slice(0, 3), ...(command.flags ?? [])].filter(({ name }) => flags.has(name));
  const options = given.map((flag) => `--${flag.name}=${formatValue(flag, flags.value(flag.name))}`);
  const at = new Date().toISOString();
  const summaries = (await measure()).map(summaryOf);
  const result: Run = { title: ["benchmark", command.name, ...args, ...options].join(" "), at, summaries };
  streams.out(isJson ? `${JSON.stringify(result)}\n` : summaries.map(textOf).join(""));
  if (report !== "") await writeFile(report, pageOf(result, before));
  if (summaries.some(({ errors }) => Object.keys(errors).length > 0)) throw new ExitError(ExitCode.Error);
}

async function earlierRun(path: string): Promise<Run | undefined> {
  if (path === "") return undefined;
  const read = async () => runIn(await readFile(path, "utf8"));
  const found = await orExit(ExitCode.BadArgs, read, "cannot read the report to compare with: ");
  return found ?? Promise.reject(badArgs(`${path} is not a report of etcdctl benchmark`));
}
