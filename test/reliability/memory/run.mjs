// Floods a real member that runs in a memory cgroup (trial.mjs). It needs root.
//
//   npm run suite memory -- [--limit-mib 256] [--seconds 8] [--only largePuts,largeLists] [--etcd FILE]
//                           [--haproxy]
//
// With IO_THREADS=on, the default limit is higher by the fixed memory of the threads. A member would not start them
// by itself at such a limit.

import { parseArgs } from "node:util";
import { ioThreadsSwitch } from "../../support/harness.mjs";
import { ETCD, survives } from "./trial.mjs";

/** In a mount namespace, this makes the cgroups look like those of a container whose parent has the limit. */
const HIDE_LIMIT = 'mount -t tmpfs none /sys/fs/cgroup && echo max >/sys/fs/cgroup/memory.max && exec "$@"';
const LIMIT_MIB = 256;
/** Three threads of 15 MiB, with their rings. */
const IO_THREADS_MIB = 45;
const FLOODS = [
  "largePuts",
  "largestPuts",
  "jsonPuts",
  "largeLists",
  "slowWatchers",
  "manyConnections",
  "largeCampaigns",
  "manyLocks",
  "keptValues",
  "largeResponses",
  "leakedWatchers",
  "leakedStreams",
  "statedLimit",
];

const { values: options } = parseArgs({
  options: {
    "limit-mib": { type: "string", default: String(LIMIT_MIB + (ioThreadsSwitch() ? IO_THREADS_MIB : 0)) },
    seconds: { type: "string", default: "8" },
    haproxy: { type: "boolean", default: false },
    only: { type: "string", default: FLOODS.join() },
    etcd: { type: "string", default: ETCD },
  },
});
const names = options.only.split(",");
if (!names.every((name) => FLOODS.includes(name))) throw new Error(`--only takes ${FLOODS.join(", ")}`);
if (process.getuid() !== 0) throw new Error("this test creates a cgroup, so it must run as root");

const interruption = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => interruption.abort());

const limitBytes = Number(options["limit-mib"]) * 2 ** 20;
const STATED_LIMIT = {
  flood: "largePuts",
  command: [
    "unshare",
    "--mount",
    "sh",
    "-c",
    HIDE_LIMIT,
    "sh",
    options.etcd,
    `--memory-limit-bytes=${limitBytes}`,
  ],
};
let hasFailed = false;
for (const name of names) {
  const trial = {
    name,
    limitBytes,
    seconds: Number(options.seconds),
    command: [options.etcd],
    hasProxy: options.haproxy,
    signal: interruption.signal,
    ...(name === "statedLimit" ? STATED_LIMIT : {}),
  };
  if (!(await survives(trial))) hasFailed = true;
  if (interruption.signal.aborted) break;
}
process.exit(hasFailed || interruption.signal.aborted ? 1 : 0);
