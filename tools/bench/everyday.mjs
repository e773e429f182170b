// The benchmark's everyday section runs ordinary workloads on clusters as they are deployed: members with
// mTLS and a distance between them, and more than one client. The Go program in everyday/ starts the clusters
// and measures, and this file reports its results. The rolling-restart and storms sections use the same clusters.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { commandOf } from "./endpoints.mjs";
import { buildGoProgram } from "./go-program.mjs";
import { median, percentile } from "./report.mjs";
import { CORES_TARGETS, EVERYDAY_TARGETS, NO_WORSE, NONE, RESTART_UNDER_LOAD_TARGETS } from "./targets.mjs";

/** Each member has a client port, a peer port, and a relay in front of that. */
const PORTS_PER_MEMBER = 3;
const RESTART_CALLS_PER_SECOND = 500;
const BARE_SERVER = [process.execPath, join(import.meta.dirname, "bare-https.mjs")];

/**
 * @typedef {{rate: number, cpuMs: number, threadMs: number, failed: number}} Sample
 * @typedef {{name: string, rounds: Sample[][]}} Result each round has a sample of each cluster
 */

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureEveryday(pair, report, sizes, directory, ports) {
  const { program, commands } = await prepare(pair, sizes, directory);
  const { members, rbac, rounds, roundTripsMs, spanMs, steadyRates, warmUpMs, workloads } = sizes;
  const { grownKeys, grownBytes, isFirst } = sizes;
  const isSteady = steadyRates.length > 0;
  const isWhole = workloads === "";
  const showsCores = members === 1 && !isSteady && !isFirst;
  for (const ms of members === 1 ? [0] : roundTripsMs) {
    // A selection gets its own name, so that it does not replace the whole section in a document.
    const deployment = `${members} member${members === 1 ? "" : "s"}${rbac ? " with RBAC" : ""}${members === 1 ? "" : ` at ${ms} ms`}`;
    const database = grownKeys === 0 ? "" : `, ${grownKeys} keys of ${grownBytes} bytes`;
    const setting = `${deployment}${database}${isWhole ? "" : ", selected"}: ${rounds} × ${isFirst ? "1 call" : `${spanMs / 1000} s`}`;
    report.begin(`${isSteady ? "Steady" : isFirst ? "First call" : "Everyday"}, ${setting}`);
    const args = [
      `-dir=${directory}`,
      `-rtt=${ms}ms`,
      `-rounds=${rounds}`,
      `-span=${spanMs}ms`,
      `-only=${workloads}`,
      `-first=${isFirst}`,
      `-rbac=${rbac}`,
      `-grown-keys=${grownKeys}`,
      `-grown-bytes=${grownBytes}`,
      `-steady=${steadyRates}`,
      `-warm-up=${warmUpMs}ms`,
    ];
    if (showsCores) args.push(`-bare=${await planOf(BARE_SERVER, 1, ports)}`);
    for (const command of commands) args.push(await planOf(command, members, ports));
    const targets = (grownKeys === 0 && !isFirst ? EVERYDAY_TARGETS[members]?.[ms] : undefined) ?? {};
    const results = [];
    let bare;
    for await (const result of resultsOf(program, args)) {
      if (result.name === "bare") {
        bare = result;
        continue;
      }
      if (isSteady) addSteadyRate(report, result);
      else addWorkload(report, result, targets.rows?.[result.name] ?? NO_WORSE);
      results.push(result);
    }
    if (!isSteady) addSummary(report, results, isWhole ? targets.mean : undefined);
    addFailures(report, results);
    if (showsCores) addCores(report, setting, results, bare, isWhole && grownKeys === 0);
  }
}

/** Restarts each member of a cluster in turn, while an application keeps calling. */
export async function measureRollingRestart(pair, report, sizes, directory, ports) {
  const { program, commands } = await prepare(pair, sizes, directory);
  const { members, rounds, spanMs } = sizes;
  report.begin(`Restart under load, ${members} members at 2 ms: ${rounds} × ${members} restarts`);
  const args = [
    `-dir=${directory}`,
    `-rounds=${rounds}`,
    `-span=${spanMs}ms`,
    `-restarts=${RESTART_CALLS_PER_SECOND}`,
  ];
  for (const command of commands) args.push(await planOf(command, members, ports));
  const names = {
    stopMs: "graceful stop",
    readyMs: "start until /readyz",
    cpuMs: `CPU time of the first ${spanMs / 1000} s`,
    slowestMs: "the application's slowest call",
  };
  for await (const result of resultsOf(program, args)) {
    for (const [field, name] of Object.entries(names)) {
      const [ours, other, earlier] = mediansOf(result, field);
      const note = earlier === undefined ? "" : `the earlier release: ${earlier.toFixed(0)}`;
      const raw = result.rounds.map((round) => round.map((side) => side[field]));
      const target = RESTART_UNDER_LOAD_TARGETS[field];
      report.add({ name, unit: "ms", better: "lower", ours, other, target, note, raw, isShown: true });
    }
    addFailures(report, [result]);
  }
}

/** Connects crowds of TLS clients to one member, with its I/O threads on and off (everyday/storms.go). */
export async function measureStorms(pair, report, { rounds, stormClients }, directory, ports) {
  const { program, commands } = await prepare(pair, {}, directory);
  const [ours, other] = commands;
  const withThreads = (isOn) => [...ours, `--feature-gates=IOThreads=${isOn}`];
  report.begin(`Storms, ${stormClients} clients, with I/O threads: ${rounds} rounds`);
  const args = [`-dir=${directory}`, `-rounds=${rounds}`, `-storms=${stormClients}`];
  for (const command of [withThreads(true), other, withThreads(false)])
    args.push(await planOf(command, 1, ports));
  for await (const result of resultsOf(program, args)) {
    for (const field of Object.keys(result.rounds[0][0])) {
      const [, figure, unit] = field.match(/(.*), (.*)/);
      const [on, other, off] = mediansOf(result, field);
      report.add({
        name: `${result.name}: ${figure}`,
        unit,
        better: unit.endsWith("/s") ? "higher" : "lower",
        ours: on,
        other,
        note: `without the threads: ${Number(off.toFixed(2))}`,
        raw: result.rounds.map((round) => round.map((side) => side[field])),
      });
    }
  }
}

/** Builds the Go program, and returns it with the command of each cluster's members. */
async function prepare(pair, { earlier }, directory) {
  if (!pair.other.owned) throw new Error("this section starts all members itself: leave out --other");
  for (const endpoint of pair.both) await endpoint.stop("SIGKILL");
  const program = buildGoProgram(join(import.meta.dirname, "everyday"), join(directory, "everyday"));
  const commands = pair.both.map(({ command }) => command);
  if (earlier !== undefined) commands.push(commandOf(earlier));
  return { program, commands };
}

/** @param {string[]} command @param {number} members @returns {Promise<string>} a `plan` of everyday/cluster.go */
async function planOf(command, members, ports) {
  const taken = new Set();
  while (taken.size < members * PORTS_PER_MEMBER) taken.add(await ports.take());
  return JSON.stringify({ command, ports: [...taken], isProfiled: command.includes("--cpu-prof") });
}

/** @param {string} program @param {string[]} args @returns {AsyncGenerator<Result>} */
async function* resultsOf(program, args) {
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "inherit"] });
  const exited = once(child, "exit");
  // The benchmark may be interrupted. The kernel then kills the members with their parent.
  const kill = () => child.kill("SIGKILL");
  process.prependOnceListener("exit", kill);
  for await (const line of createInterface({ input: child.stdout })) yield JSON.parse(line);
  const [code, signal] = await exited;
  process.removeListener("exit", kill);
  if (code !== 0) throw new Error(`the everyday workloads exited with ${signal ?? code}`);
}

/** @param {Result} result @param {keyof Sample} field @returns {number[]} one for each cluster */
function mediansOf({ rounds }, field) {
  return rounds[0].map((_, side) => median(rounds.map((round) => round[side][field])));
}

/** @param {Result} result */
function addWorkload(report, result, target) {
  const [ours, other, earlier] = mediansOf(result, "rate");
  const costs = mediansOf(result, "cpuMs").map((ms) => ms.toFixed(2));
  const before = earlier === undefined ? "" : `; ${(ours / earlier).toFixed(2)}x the earlier release`;
  const note = `CPU ms: ${costs.join(", ")}${before}`;
  report.add({
    name: result.name,
    unit: "op/s",
    ours,
    other,
    target,
    note,
    raw: result.rounds,
    isShown: true,
  });
}

/**
 * A single round has too few calls for a p99, so the percentiles are those of all rounds together.
 * @param {{name: string, rounds: {latenciesMs: Record<string, number[]>, residentMiB: number}[][]}} result
 */
function addSteadyRate(report, result) {
  const add = (name, unit, [ours, other, earlier], target) => {
    const note = earlier === undefined ? "" : `the earlier release: ${earlier.toFixed(1)}`;
    report.add({
      name: `${result.name} calls/s: ${name}`,
      unit,
      better: "lower",
      ours,
      other,
      target,
      note,
      isShown: true,
    });
  };
  for (const kind of ["get", "put", "watch event"]) {
    const sides = result.rounds[0].map((_, side) =>
      result.rounds.flatMap((round) => round[side].latenciesMs[kind] ?? []).sort((a, b) => a - b),
    );
    for (const percent of [50, 99])
      add(
        `${kind}, p${percent}`,
        "ms",
        sides.map((sorted) => percentile(sorted, percent / 100)),
        NO_WORSE,
      );
  }
  add("memory of a member", "MiB", mediansOf(result, "residentMiB"));
}

/** @param {Result[]} results */
function addSummary(report, results, target) {
  const rows = results.map((result) => {
    const [ours, other] = mediansOf(result, "rate");
    return { name: result.name, ours, other };
  });
  const mean = (side) => Math.exp(rows.reduce((sum, row) => sum + Math.log(row[side]), 0) / rows.length);
  const shown = { unit: "op/s", isShown: true };
  const name = `geometric mean of ${rows.length}`;
  report.add({ ...shown, name, ours: mean("ours"), other: mean("other"), target });
  const [worst] = rows.toSorted((a, b) => a.ours / a.other - b.ours / b.other);
  report.add({ ...shown, ...worst, name: `worst: ${worst.name}` });
}

/**
 * Divides the other's CPU time per call by that of our busiest thread. With that many cores the other could draw
 * level, if it scaled perfectly. TLS handshakes are the work of Node, so those are compared with Node.
 * @param {Result[]} results
 * @param {Result | undefined} bare the new connections of our member and of a bare HTTPS server
 */
function addCores(report, setting, results, bare, isWhole) {
  const shown = { unit: "CPU ms", better: "lower", isShown: true };
  report.begin(`Cores, ${setting}`);
  const ratios = results.map((result) => {
    const [ours] = mediansOf(result, "threadMs");
    const [, other] = mediansOf(result, "cpuMs");
    const target = result.name.includes("new connection") ? undefined : CORES_TARGETS.each;
    report.add({ ...shown, name: result.name, ours, other, target });
    return other / ours;
  });
  const target = isWhole ? CORES_TARGETS.median : undefined;
  report.add({
    name: `median of ${ratios.length}`,
    unit: "cores",
    ours: median(ratios),
    target,
    isShown: true,
  });
  if (bare === undefined) return;
  const [ours, other] = mediansOf(bare, "cpuMs");
  report.begin(`New connections, ${setting}`, "Node's HTTPS server");
  report.add({ ...shown, name: "handshake and response", ours, other, target: CORES_TARGETS.newConnection });
}

/** @param {Result[]} results */
function addFailures(report, results) {
  const rounds = results.flatMap((result) => result.rounds);
  const [ours, other] = [0, 1].map((side) => rounds.reduce((sum, round) => sum + round[side].failed, 0));
  report.add({
    name: "failed",
    unit: "calls",
    better: "lower",
    ours,
    other,
    target: NONE,
    isShown: other > 0,
  });
}
