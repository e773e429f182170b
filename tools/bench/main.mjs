#!/usr/bin/env node
// The entry point of `npm run bench`. It compares an etcd-ts member with another server, by default the Go
// etcd, and reports whether each figure reaches its target. Both run on the same machine and disk, fsync
// every write, and are measured in turn. Only the ratio within one run is meaningful. README.md describes how
// each figure is measured.

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { BUILD } from "#proto";
import { measureArchive } from "./archive.mjs";
import { measureBadDay, SCENARIOS } from "./bad-day.mjs";
import { measureCatchUp } from "./catch-up.mjs";
import { measureClients } from "./clients.mjs";
import { measureCluster } from "./cluster.mjs";
import { measureCold } from "./cold.mjs";
import { calmDisk } from "./disk.mjs";
import { commandOf, Endpoint, Pair, Ports } from "./endpoints.mjs";
import { measureEveryday, measureRollingRestart, measureStorms } from "./everyday.mjs";
import { FLOODS } from "./floods.mjs";
import { measureImports } from "./imports.mjs";
import { measureKubernetes, measureKubernetesRate } from "./kubernetes.mjs";
import { measureLarge } from "./large.mjs";
import { measureLists } from "./lists.mjs";
import { measureLoad } from "./load.mjs";
import { measureLongRequests } from "./long-requests.mjs";
import { Members } from "./members.mjs";
import { measureQueue } from "./queue.mjs";
import { measureQuotas } from "./quotas.mjs";
import { measureRestore, measureUndo } from "./recovery.mjs";
import { Report } from "./report.mjs";
import { measureRestarts } from "./restarts.mjs";
import { measureScale } from "./scale.mjs";
import { measureStandby } from "./standby.mjs";
import { measureStreams } from "./streams.mjs";
import { measureValues } from "./values.mjs";
import { measureWatch } from "./watch.mjs";

const USAGE = `usage: npm run bench -- [options]

  --only LIST           sections to run, of everyday,rolling-restart,load,lists,scale,restarts,watch,streams,clients,
                        queue,cluster,catch-up,long-requests,cold,archive,quotas,standby,values,kubernetes,
                        kubernetes-rate,storms,imports,restore,undo,large,bad-day;
                        clients includes queue
                        (default: all but large, which needs 80 GB of disk, and bad-day, which needs root)
  --round-trips LIST    between the members of the everyday section, in ms (default 2,30)
  --members N           of each everyday cluster (default 3); with 1, it also reports CPU time as cores
  --grown-keys N        run the everyday workloads of a large database on this many keys, a multiple of 2000
  --grown-bytes N       the size of their values (default 1000)
  --first               restart their members before each round, and measure only the first call
  --rbac                enable authentication in those clusters
  --steady LIST         instead of the everyday workloads, measure latencies at these calls per second, as in 50,500
  --workloads REGEXP    the everyday and long-requests workloads whose names match (default: all)
  --span-ms N           how long each of their rounds is measured, after half as long a warm-up (default 2000)
  --scenarios LIST      of the bad-day section (default: all); "floods" stands for all floods
  --flood-seconds N     how long each of those floods lasts (default 15)
  --quick               small sizes: to see that it works, not to learn figures
  --rounds N            rounds of each load (default 5), and of each flood (default 1)
  --scale-keys N        keys of the scale, restarts, long-requests and restore sections;
                        undo has 1.6 times as many (default 1000000)
  --revisions N         revisions added before the compaction (default half of the keys)
  --objects N           objects of 15 KB in the large section (default 1000000)
  --pods N              pods of 15 KB in the kubernetes section (default 50000)
  --earlier FILE        the program of an earlier release, which the everyday, rolling-restart, cold and kubernetes
                        sections also measure
  --name NAME           name of the result (default: bench and the time)
  --json FILE           where the result goes (default bench-results/NAME.json)
  --markdown FILE       also write the main figures, and those that fail a target, into the table at the end of FILE
  --other HOST:PORT     compare with this running endpoint instead of starting the reference
  --other-pid N         its process, for memory and CPU time
  --ours FILE           the program to measure: bin/etcd of a checkout (default: this one), or a release's executable
  --feature-gates LIST  for that program, as in EarlyCommit=false
  --dir FOLDER          where the members' data goes (default .cache in the current folder)
  --ports N             take ports from N on (default: any free ones)
  --cpu-prof FOLDER     have our member write a CPU profile whenever it exits (slows it a little)
  --keep                leave data and logs behind

The reference is the etcd in REFERENCE_ETCD_BIN, or else the one that scripts/reference-etcd-3.7 builds.`;

const FULL = {
  loadShare: 1,
  valueBytes: 256,
  quietMs: 10_000,
  settleMs: 10_000,
  maintenanceRounds: 3,
  watchRounds: 5,
  watchersShare: 1,
  sharedPuts: 4000,
  distinctPuts: 200_000,
  stalledPuts: 200_000,
};
const QUICK = {
  loadShare: 0.1,
  valueBytes: 256,
  quietMs: 1500,
  settleMs: 500,
  maintenanceRounds: 1,
  watchRounds: 1,
  watchersShare: 0.1,
  sharedPuts: 500,
  distinctPuts: 10_000,
  stalledPuts: 10_000,
};
const SECTIONS = {
  everyday: measureEveryday,
  "rolling-restart": measureRollingRestart,
  storms: measureStorms,
  load: measureLoad,
  lists: measureLists,
  scale: measureScale,
  restarts: measureRestarts,
  watch: measureWatch,
  streams: measureStreams,
  clients: measureClients,
  queue: measureQueue,
  imports: measureImports,
  cluster: measureCluster,
  "catch-up": measureCatchUp,
  "long-requests": measureLongRequests,
  cold: measureCold,
  archive: measureArchive,
  quotas: measureQuotas,
  standby: measureStandby,
  values: measureValues,
  kubernetes: measureKubernetes,
  "kubernetes-rate": measureKubernetesRate,
  restore: measureRestore,
  undo: measureUndo,
  large: measureLarge,
  "bad-day": measureBadDay,
};
/** Sections that run only when they are named. */
const ON_REQUEST = ["large", "bad-day"];
/** Sections that compare clusters of three. */
const OF_CLUSTERS = ["cluster", "catch-up", "long-requests"];

const root = resolve(dirname(fileURLToPath(import.meta.url)), "../..");

function options() {
  const string = { type: "string" };
  const { values } = parseArgs({
    options: {
      only: string,
      quick: { type: "boolean", default: false },
      rounds: string,
      "scale-keys": string,
      revisions: string,
      objects: string,
      pods: string,
      earlier: string,
      "round-trips": { type: "string", default: "2,30" },
      workloads: { type: "string", default: "" },
      members: string,
      "grown-keys": { type: "string" },
      "grown-bytes": { type: "string" },
      first: { type: "boolean", default: false },
      rbac: { type: "boolean", default: false },
      steady: string,
      "span-ms": string,
      scenarios: string,
      "flood-seconds": string,
      name: string,
      json: string,
      markdown: string,
      other: string,
      "other-pid": string,
      ours: string,
      "feature-gates": string,
      dir: string,
      ports: string,
      "cpu-prof": string,
      keep: { type: "boolean", default: false },
      help: { type: "boolean", short: "h", default: false },
    },
  });
  const names = values.only?.split(",") ?? Object.keys(SECTIONS).filter((name) => !ON_REQUEST.includes(name));
  for (const name of names) if (!(name in SECTIONS)) throw new Error(`no section "${name}"\n\n${USAGE}`);
  const sections = [...new Set(names.flatMap((name) => (name === "clients" ? [name, "queue"] : [name])))];
  const named = values.scenarios?.split(",") ?? Object.keys(SCENARIOS);
  const scenarios = named.flatMap((name) => (name === "floods" ? Object.keys(FLOODS) : [name]));
  for (const name of scenarios)
    if (!(name in SCENARIOS))
      throw new Error(`no scenario "${name}"; there are ${Object.keys(SCENARIOS).join(", ")}`);
  if (sections.includes("bad-day") && (process.getuid?.() !== 0 || values.other !== undefined))
    throw new Error(
      "the bad-day section mounts file systems and starts both clusters: run it as root, without --other",
    );
  const keys = count(values["scale-keys"], values.quick ? 20_000 : 1_000_000);
  const name = values.name ?? `bench-${new Date().toISOString().slice(0, 19).replaceAll(":", "")}`;
  return {
    ...values,
    sections,
    sizes: {
      ...(values.quick ? QUICK : FULL),
      rounds: count(values.rounds, values.quick ? 2 : 5),
      roundTripsMs: values["round-trips"].split(",").map((ms) => (ms === "0" ? 0 : count(ms))),
      members: count(values.members, 3),
      grownKeys: count(values["grown-keys"], 0),
      grownBytes: count(values["grown-bytes"], 1000),
      isFirst: values.first,
      rbac: values.rbac,
      steadyRates: values.steady?.split(",").map((rate) => count(rate)) ?? [],
      warmUpMs: values.quick ? 1000 : 120_000,
      workloads: values.workloads,
      spanMs: count(values["span-ms"], values.quick ? 100 : 2000),
      stormClients: values.quick ? 200 : 3000,
      keys,
      scenarios,
      floodRounds: count(values.rounds, 1),
      floodSeconds: count(values["flood-seconds"], values.quick ? 3 : 15),
      revisions: count(values.revisions, keys / 2),
      pods: count(values.pods, values.quick ? 2000 : 50_000),
      earlier: values.earlier && resolve(values.earlier),
      objects: count(values.objects, values.quick ? 10_000 : 1_000_000),
    },
    json: values.json ?? join("bench-results", `${name}.json`),
  };
}

function count(text, otherwise) {
  if (text === undefined) return otherwise;
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 1) throw new Error(`"${text}" is not a number of things`);
  return value;
}

function endpoints(given) {
  const profile = given["cpu-prof"];
  // A profile of the bundle would not say which module a function is from.
  const program = resolve(
    given.ours ?? join(root, profile === undefined ? "bin/etcd" : "dist/cli/etcd/main.js"),
  );
  const node = profile === undefined ? [] : ["--cpu-prof", `--cpu-prof-dir=${resolve(profile)}`];
  const gates = given["feature-gates"] === undefined ? [] : [`--feature-gates=${given["feature-gates"]}`];
  const ours = new Endpoint("ours", [...commandOf(program, node), ...gates]);
  if (given.other !== undefined) {
    const pid = given["other-pid"];
    return new Pair(ours, Endpoint.given("other", given.other, pid === undefined ? undefined : count(pid)));
  }
  const directory =
    process.env.REFERENCE_ETCD_BIN ||
    execFileSync(join(root, "scripts/reference-etcd-3.7"), { encoding: "utf8" }).trim();
  return new Pair(ours, new Endpoint("other", [join(directory, "etcd")]));
}

/** Returns a pair of three-member clusters with the same two executables. */
function clustersOf(pair) {
  if (!pair.other.owned)
    throw new Error("the sections of clusters start both clusters themselves: leave out --other");
  return new Pair(new Members("ours", pair.ours.command), new Members("other", pair.other.command));
}

async function main() {
  const given = options();
  if (given.help) return console.log(USAGE);
  const base = resolve(given.dir ?? ".cache");
  mkdirSync(base, { recursive: true });
  const directory = mkdtempSync(join(base, "bench-"));
  const single = endpoints(given);
  let pair = single;
  const ports = new Ports(given.ports === undefined ? 0 : count(given.ports));
  const goAway = () => {
    for (const endpoint of pair.both) endpoint.kill();
    if (!given.keep) rmSync(directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
  };
  process.once("exit", goAway);
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));

  const command = [
    "npm run bench",
    ...(process.argv.length > 2 ? ["--", ...process.argv.slice(2)] : []),
  ].join(" ");
  const report = new Report({ command, sizes: given.sizes, versions: { ours: "", other: "" } });
  for (const section of given.sections) {
    pair = OF_CLUSTERS.includes(section) ? clustersOf(single) : single;
    const { earlier } = given.sizes;
    if (section === "cold" && earlier !== undefined)
      pair = new Pair(single.ours, single.other, new Endpoint("earlier", commandOf(earlier)));
    // Each section starts on fresh members, so that none measures what another has left behind.
    for (const endpoint of pair.both) await endpoint.create(join(directory, section), ports);
    report.about.versions = {
      ours: `etcd-ts ${BUILD}, etcd ${await pair.ours.version()}`,
      other: `etcd ${await pair.other.version()}`,
    };
    console.log(`\n(${await calmDisk(directory)})`);
    await SECTIONS[section](pair, report, given.sizes, join(directory, section), ports);
    for (const endpoint of pair.both) {
      await endpoint.stop();
      if (!given.keep) endpoint.removeData();
    }
    report.writeJson(given.json);
    if (given.markdown !== undefined) report.writeMarkdown(given.markdown);
  }
  const { failed } = report;
  console.log(`\n${given.json}: ${report.figures.length} figures, ${failed.length} short of their target`);
  for (const { section, name } of failed) console.log(`  FAIL  ${section.split(":")[0]}: ${name}`);
}

await main().catch((error) => {
  console.error(`bench: ${error.stack}`);
  process.exitCode = 1;
});
process.exit();
