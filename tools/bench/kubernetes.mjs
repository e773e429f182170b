// The benchmark's kubernetes section sends an API server's calls (api-server.mjs) over TLS: lists of all pods,
// and gets and updates at fixed rates. It compares etcd-ts with the reference and an earlier
// release, a small cluster with a large one, and three members of each kind.

import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { ApiServer, POD_BYTES } from "./api-server.mjs";
import { makeCertificate } from "./certificate.mjs";
import { calmDisk } from "./disk.mjs";
import { commandOf } from "./endpoints.mjs";
import { buildGoProgram } from "./go-program.mjs";
import { Members } from "./members.mjs";
import { median } from "./report.mjs";
import { atMostPart, NO_WORSE, NONE } from "./targets.mjs";

const LISTS = {
  RangeStream: { do: "stream" },
  "pages of 10 000": { do: "pages", limit: 10_000 },
  "pages of 500": { do: "pages", limit: 500 },
};
const WATCHERS = 3;
/** Gets per second, each with a tenth as many updates. The reference cannot serve the higher rate. */
const LOW_RATE = 1000;
const HIGH_RATE = 3000;
/** The rising rates include 10 000, which is the load of Kubernetes' limit of 5000 nodes. */
const RISING_RATES = [2500, 5000, 7500, 10_000, 15_000];
const STEADY_SECONDS = 10;
/** At this p99 the calls pile up, so the rate is no longer served or no longer offered. */
const P99_MS_MAX = 500;
/** The small and the large cluster, as multiples of --pods. */
const SMALL = 0.3;
const LARGE = 3;

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureKubernetes(pair, report, sizes, directory, ports) {
  if (!pair.other.owned)
    throw new Error("the kubernetes section starts all members itself: leave out --other");
  if (/^3\.[0-6]\./.test(await pair.other.version()))
    throw new Error(
      "the kubernetes section needs RangeStream, which etcd has from 3.7: unset REFERENCE_ETCD_BIN",
    );
  for (const endpoint of pair.both) endpoint.freeze();
  const bench = new Bench(report, sizes, directory, ports);
  const [ours, other] = pair.both.map(({ command }) => command);
  const { pods, earlier } = sizes;
  const commands = earlier === undefined ? [ours, other] : [ours, other, commandOf(earlier)];
  const single = commands.map((command) => ({ command, members: 1, pods }));
  await bench.on(single, (servers, loads) => oneMember(bench, servers, loads));
  const scaled = [LARGE, SMALL].map((share) => ({
    command: ours,
    members: 1,
    pods: Math.round(pods * share),
  }));
  await bench.on(scaled, (servers) => twoSizes(bench, servers));
  const triple = [ours, other].map((command) => ({ command, members: 3, pods }));
  await bench.on(triple, async (servers) => {
    report.begin(`Kubernetes on three members: ${pods} pods`);
    addLists(bench, await bench.inRounds(servers, LISTS));
  });
}

/**
 * Measures one member at rising rates.
 * @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report
 * @returns {Promise<void>}
 */
export async function measureKubernetesRate(pair, report, sizes, directory, ports) {
  for (const endpoint of pair.both) endpoint.freeze();
  const bench = new Bench(report, sizes, directory, ports);
  await bench.on([{ command: pair.ours.command, members: 1, pods: sizes.pods }], async ([server]) => {
    await bench.warmUp([server]);
    report.begin(`Kubernetes at rising rates: ${sizes.pods} pods`);
    await server.thawed(() => raiseRate(bench, server));
  });
}

class Bench {
  constructor(report, { rounds, loadShare }, directory, ports) {
    Object.assign(this, { report, rounds, directory, ports });
    this.seconds = Math.max(2, Math.round(STEADY_SECONDS * loadShare));
    this.certificate = makeCertificate(directory);
    this.program = buildGoProgram(join(import.meta.dirname, "api-server"), join(directory, "api-server"));
  }

  /** Calls `work` with an API server for each of these new clusters, and the results of loading their pods. */
  async on(clusters, work) {
    const [all, servers, loads] = [[], [], []];
    const kill = () => [...servers, ...all].map((one) => one.kill());
    process.once("exit", kill); // the bench may be interrupted
    try {
      for (const { command, members: count, pods } of clusters) {
        const members = new Members(`side${all.length}-`, command);
        all.push(members);
        members.certificate = this.certificate;
        await members.start(count, mkdtempSync(join(this.directory, "cluster-")), this.ports);
        const server = new ApiServer(this.program, members, pods);
        servers.push(server);
        loads.push(await server.thawed(() => server.run({ do: "load" })));
      }
      console.log(`\n(${await calmDisk(this.directory)})`);
      await work(servers, loads);
    } finally {
      process.removeListener("exit", kill);
      for (const server of servers) server.kill();
      for (const members of all) await members.stop("SIGKILL");
      for (const members of all) members.removeData();
    }
  }

  /**
   * Runs the steps on each server in turn, in rounds. Returns the results by step, round and server.
   */
  async inRounds(servers, steps) {
    const names = Object.keys(steps);
    const results = Object.fromEntries(names.map((name) => [name, []]));
    for (let round = 0; round < this.rounds; round++) {
      for (const name of names) results[name].push([]);
      for (const server of servers)
        await server.thawed(async () => {
          for (const name of names) results[name][round].push(await server.run(steps[name]));
        });
    }
    return results;
  }

  steady(gets, during = "") {
    return { do: "steady", gets, updates: gets / 10, seconds: this.seconds, during };
  }

  /** Starts the watchers, and runs the steady load once, so that V8 compiles its code. */
  async warmUp(servers) {
    for (const server of servers)
      await server.thawed(async () => {
        for (let i = 0; i < WATCHERS; i++) await server.run({ do: "watch" });
        await server.run(this.steady(LOW_RATE));
      });
  }

  /**
   * Adds the medians of a figure for which less is better.
   * @param {(result: object, side: number) => number} figureOf
   */
  row(name, unit, rounds, figureOf, target) {
    const figures = rounds.map((round) => round.map((result, side) => ({ figure: figureOf(result, side) })));
    this.report.addMedian({ name, unit, better: "lower", target, isShown: true }, figures, "figure");
  }
}

const cpuOf = ({ cpu }) => cpu;
const corePercentOf = ({ cpu, seconds }) => (100 * cpu) / seconds;
const p99Of = ({ gets, updates }) => Math.max(gets.p99, updates.p99);
const rateName = (gets) => `${gets} gets and ${gets / 10} updates per second`;

function addLists(bench, lists) {
  for (const [name, rounds] of Object.entries(lists)) {
    bench.row(name, "s", rounds, ({ seconds }) => seconds);
    bench.row(`${name}: CPU time`, "s", rounds, cpuOf, NO_WORSE);
  }
}

async function oneMember(bench, servers, loads) {
  const { report } = bench;
  const [ours, other, earlier] = servers;
  const lists = await bench.inRounds(servers, LISTS);
  await bench.warmUp(servers);
  const { low } = await bench.inRounds([ours, other], { low: bench.steady(LOW_RATE) });
  const { high } = await bench.inRounds(earlier ? [ours, earlier] : [ours], {
    high: bench.steady(HIGH_RATE),
  });
  const disturbed = await bench.inRounds([ours], {
    RangeStream: bench.steady(HIGH_RATE, "stream"),
    compaction: bench.steady(HIGH_RATE, "compact"),
  });

  report.begin(`Kubernetes: ${ours.pods} pods`);
  bench.row("loading the pods", "s", [loads], ({ seconds }) => seconds);
  addLists(bench, lists);
  bench.row(`${rateName(LOW_RATE)}: CPU`, "% of a core", low, corePercentOf, NO_WORSE);
  bench.row(`${rateName(LOW_RATE)}: p99`, "ms", low, p99Of, NO_WORSE);
  bench.row("anonymous memory", "MiB", low, ({ mebibytes }) => mebibytes);

  report.begin(`Kubernetes during maintenance: ${rateName(HIGH_RATE)}`, "the same without");
  for (const [name, rounds] of Object.entries(disturbed)) {
    const pairs = rounds.map(([own], round) => [own, high[round][0]]);
    bench.row(`p99 with a ${name}`, "ms", pairs, p99Of, atMostPart(3));
  }
  const all = [low, high, ...Object.values(disturbed)].flat();
  const failed = all.reduce((sum, [{ gets, updates }]) => sum + gets.failed + updates.failed, 0);
  report.add({ name: "failed calls", unit: "calls", better: "lower", ours: failed, target: NONE });

  if (earlier === undefined) return;
  report.begin("Kubernetes against an earlier release", "that release");
  for (const [name, rounds] of Object.entries(lists)) {
    const pairs = rounds.map((round) => [round[0], round[2]]);
    bench.row(`${name}: CPU time`, "s", pairs, cpuOf, NO_WORSE);
  }
  bench.row(`${rateName(HIGH_RATE)}: CPU`, "% of a core", high, corePercentOf, NO_WORSE);
  bench.row(`${rateName(HIGH_RATE)}: p99`, "ms", high, p99Of);
}

async function twoSizes(bench, servers) {
  const { report } = bench;
  const [large, small] = servers;
  const lists = await bench.inRounds(servers, LISTS);
  await bench.warmUp(servers);
  const { high } = await bench.inRounds(servers, { high: bench.steady(HIGH_RATE) });
  report.begin(`Kubernetes by size: ${large.pods} pods`, `${small.pods} pods`);
  const perGigabyte = ({ cpu }, side) => (cpu * 1e9) / (servers[side].pods * POD_BYTES);
  for (const [name, rounds] of Object.entries(lists))
    bench.row(`${name}: CPU time`, "s/GB", rounds, perGigabyte, NO_WORSE);
  bench.row(`${rateName(HIGH_RATE)}: CPU`, "% of a core", high, corePercentOf, NO_WORSE);
}

/** Raises the rate until the p99 reaches its limit, and shows whether the member or the API server is busy. */
async function raiseRate(bench, server) {
  for (const gets of RISING_RATES) {
    const results = [];
    for (let i = 0; i < bench.rounds; i++) results.push(await server.run(bench.steady(gets)));
    const p99 = median(results.map(p99Of));
    const [member, thread, own] = ["cpu", "threadCpu", "ownCpu"].map((field) =>
      Math.round(median(results.map((result) => (100 * result[field]) / result.seconds))),
    );
    const note = `the member takes ${member} % of a core, its busiest thread ${thread} %, and the API server ${own} %`;
    bench.report.add({ name: `${rateName(gets)}: p99`, unit: "ms", better: "lower", ours: p99, note });
    if (p99 >= P99_MS_MAX) return;
  }
}
