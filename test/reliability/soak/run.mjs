#!/usr/bin/env node
// npm run suite soak -- [OPTIONS]
//
// Runs a production cluster (cluster.mjs) from just below Raft index and revision 2^32. After a burst of
// writes, it serves paced loads (loads.mjs) while the leader moves and one member restarts.
//
//   --minutes N        the length of the run; growth is judged from about 8 minutes on
//   --memory-mib N     each member's memory limit, which needs root; 0 sets none
//   --retention N      seconds of history; a backup is saved after twice as many
//   --pause N          seconds between faults; a leader compacts only after it has led for the retention
//   --plant-leak       makes the members leak 100 bytes per watch, so that the run must fail
//   --heap-snapshots   saves the heaps of the steady members at half time and at the end, and implies --keep
//   --seed N           selects the keys and the sizes of the values
//   --dir DIRECTORY    where the run creates its directory, which has journal.jsonl, the logs and the data
//   --keep             keeps that directory even if the run passes
//   --judge FILE       only judges the journal of an earlier or a running soak

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { SeededRandom } from "../../../dist/base/index.js";
import { eventually } from "../../support/harness.mjs";
import { BOUNDARY } from "./aged.mjs";
import { Cluster } from "./cluster.mjs";
import { runFaults } from "./faults.mjs";
import { runFinalChecks } from "./final-checks.mjs";
import { Journal } from "./journal.mjs";
import { format, judge, TOLERANCES } from "./judge.mjs";
import { runLoads } from "./loads.mjs";
import { measure, probe } from "./sample.mjs";
import { Observer } from "./watches.mjs";
import { Writer } from "./writer.mjs";

const SAMPLE_MS_MIN = 7000;
const SAMPLES_MAX = 300;
const SAMPLES_PER_LINE = 8;
const OVERTIME_MS_MAX = 900_000;

const { values } = parseArgs({
  options: {
    minutes: { type: "string", default: "90" },
    "memory-mib": { type: "string", default: "1024" },
    retention: { type: "string", default: "15" },
    pause: { type: "string", default: "40" },
    "plant-leak": { type: "boolean", default: false },
    "heap-snapshots": { type: "boolean", default: false },
    seed: { type: "string", default: String(Math.floor(Math.random() * 2 ** 31)) },
    dir: { type: "string", default: resolve(import.meta.dirname, "../../../.cache") },
    keep: { type: "boolean", default: false },
    judge: { type: "string" },
  },
});
for (const name of ["minutes", "memory-mib", "retention", "pause", "seed"])
  assert(Number(values[name]) >= 0, `--${name} must be a number without a unit`);
const durationMs = Number(values.minutes) * 60_000;
const sampleMs = Math.max(SAMPLE_MS_MIN, durationMs / SAMPLES_MAX);

/** @returns {Promise<boolean>} whether the run has passed */
async function main() {
  mkdirSync(values.dir, { recursive: true });
  const directory = mkdtempSync(resolve(values.dir, "soak-"));
  console.log(`seed ${values.seed}, ${values.minutes} minutes, in ${directory}`);
  const [cluster, journal] = [new Cluster(directory), new Journal(join(directory, "journal.jsonl"))];
  process.on("uncaughtException", (error) => journal.problem("the driver", error));
  process.once("exit", () => {
    for (const member of cluster.members) member.process?.child.kill("SIGKILL");
  });
  const interrupted = new Promise((_, reject) => {
    for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => reject(new Error(signal)));
    setTimeout(() => reject(new Error("it hangs")), durationMs + OVERTIME_MS_MAX);
  });
  await Promise.race([soak(cluster, journal), interrupted]).catch((error) =>
    journal.problem("the run has stopped", error),
  );
  const hasPassed = report(journal.file);
  await cluster.destroy();
  if (hasPassed && !values.keep && !values["heap-snapshots"])
    rmSync(directory, { recursive: true, maxRetries: 10 });
  else console.log(`the journal, the logs and the data are in ${directory}`);
  return hasPassed;
}

/** @param {Cluster} cluster @param {Journal} journal */
async function soak(cluster, journal) {
  await cluster.start({
    retentionSeconds: Number(values.retention),
    memoryBytes: Number(values["memory-mib"]) * 2 ** 20,
    plantsLeak: values["plant-leak"],
  });
  const [{ header, raftIndex }] = await cluster.statuses();
  assert(Math.max(header.revision, raftIndex) < BOUNDARY, "the run must begin below 2^32");
  const writer = new Writer(cluster, new SeededRandom(Number(values.seed)));
  const observers = cluster.members.map((member) => {
    const observer = new Observer(cluster.connect("root", [member]), header.revision, writer.history);
    void observer.run(journal, `events at ${member.name}`);
    return observer;
  });
  const startMs = performance.now();
  const loads = runLoads(cluster, writer, journal);
  await writer.burst().catch((error) => journal.problem("the burst", error));
  const takeSamples = async () => {
    await sampleUntil(cluster, journal, startMs, durationMs / 2);
    await saveHeaps(cluster, journal, "half");
    await sampleUntil(cluster, journal, startMs, durationMs);
    await saveHeaps(cluster, journal, "end");
  };
  await Promise.all([
    takeSamples(),
    runFaults(cluster, journal, Number(values.pause) * 1000, startMs + durationMs),
  ]);
  await eventually("every load completes a round", () => {
    for (const [load, count] of Object.entries(journal.done)) assert(count > 0, load);
  });
  journal.isOver = true;
  await loads;
  await runFinalChecks(cluster, writer, observers);
  journal.append({ end: { done: journal.done, errors: journal.errors } });
}

/**
 * @param {Cluster} cluster
 * @param {Journal} journal
 * @param {number} startMs
 * @param {number} untilMs after the start
 */
async function sampleUntil(cluster, journal, startMs, untilMs) {
  const leftMs = () => Math.max(0, startMs + untilMs - performance.now());
  for (let count = 0; count === 0 || leftMs() > 0; count++) {
    // A fixed interval could meet a sawtooth at the same phase each time.
    await sleep(Math.min(leftMs(), sampleMs * (0.5 + Math.random())));
    const [seconds, members] = [Math.round((performance.now() - startMs) / 1000), {}];
    for (const member of cluster.steady) {
      assert(!member.process.hasEnded, `${member.name} has exited`);
      const figures = await eventually(
        `${member.name} is measured`,
        () => measure(member),
        OVERTIME_MS_MAX / 3,
      );
      members[member.name] = figures;
      const columns = Object.keys(TOLERANCES).map((name) => `${name} ${format(name, figures[name])}`);
      if (count % SAMPLES_PER_LINE === 0) console.log(`${seconds} s, ${member.name}: ${columns.join(", ")}`);
    }
    journal.append({ sample: { seconds, members, done: journal.done, failed: journal.failed } });
  }
}

/** @param {Cluster} cluster @param {Journal} journal @param {string} moment becomes part of the file names */
async function saveHeaps(cluster, journal, moment) {
  if (!values["heap-snapshots"]) return;
  for (const member of cluster.steady)
    await probe(member, `/snapshot/${moment}`).catch((error) => journal.problem("a heap snapshot", error));
}

/** @param {string} file a journal @returns {boolean} whether its run has passed */
function report(file) {
  // The last line is empty, or still being written.
  const findings = judge(
    readFileSync(file, "utf8")
      .split("\n")
      .slice(0, -1)
      .map((line) => JSON.parse(line)),
  );
  for (const { ok, text } of findings) console.log(`${ok ? "    " : "FAIL"}  ${text}`);
  const hasPassed = findings.every(({ ok }) => ok);
  console.log(hasPassed ? "PASS" : "FAIL");
  return hasPassed;
}

process.exit((values.judge === undefined ? await main() : report(values.judge)) ? 0 : 1);
