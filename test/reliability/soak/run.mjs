#!/usr/bin/env node
// npm run suite soak -- --minutes 30 [--keys N] [--value-bytes N] [--retention 30s] [--seed N]
//                      [--dir FOLDER] [--keep]
//
// Runs one member at full write rate, with puts and deletes of random keys. It compacts automatically, and
// Defragment is never called. A line is printed every ten seconds. At the end, the second half of the run
// must pass these checks:
//
//   disk      The database file is at most 1.5 times the live data, which is the current keys and values and
//             the history that compaction retains. History grows until the next compaction, so its peak of
//             the last minutes counts. The WAL does not count, because it has a fixed size of a few 64 MB
//             segments. Neither does the second file during a rewrite; the peak size of both is printed.
//   memory    The mean resident memory, without mapped files, is no larger in the last quarter than in the
//             third.
//   answers   Every write succeeds, and the member has the keys that it should have.

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { SeededRandom } from "../../../dist/base/index.js";
import { Endpoint, Ports } from "../../../tools/bench/endpoints.mjs";
import { findField, prefixEnd, RANGE, rangeRequest } from "../../../tools/bench/messages.mjs";
import { judge } from "./judge.mjs";
import { printHeading, printLine, takeSample } from "./sample.mjs";
import { Writer } from "./writer.mjs";

const SAMPLE_MS = 1000;
const SAMPLES_PER_LINE = 10;
/**
 * The history is what the machine writes in up to twice the retention. At 140 MB/s that is more than the
 * benches' quota of 8 GiB.
 */
const QUOTA_BYTES = 64 * 1024 ** 3;
const PREFIX = Buffer.from("soak/");
const root = resolve(import.meta.dirname, "../../..");

const { values } = parseArgs({
  options: {
    minutes: { type: "string", default: "30" },
    keys: { type: "string", default: "50000" },
    "value-bytes": { type: "string", default: "65536" },
    retention: { type: "string", default: "30s" },
    seed: { type: "string", default: String(Math.floor(Math.random() * 2 ** 31)) },
    dir: { type: "string", default: join(root, ".cache") },
    keep: { type: "boolean", default: false },
  },
});

async function main() {
  const minutes = Number(values.minutes);
  console.log(`seed ${values.seed}, ${minutes} minutes, ${values.keys} keys, history of ${values.retention}`);
  mkdirSync(values.dir, { recursive: true });
  const folder = mkdtempSync(join(values.dir, "soak-"));
  const compaction = ["--auto-compaction-mode=periodic", `--auto-compaction-retention=${values.retention}`];
  const endpoint = new Endpoint("member", [process.execPath, join(root, "bin/etcd"), ...compaction]);
  process.once("exit", () => {
    endpoint.kill();
    if (!values.keep) rmSync(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
  });
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));
  await endpoint.place(folder, new Ports());
  endpoint.flags.push(`--quota-backend-bytes=${QUOTA_BYTES}`);
  await endpoint.start();
  const random = new SeededRandom(Number(values.seed));
  const writer = new Writer(Number(values.keys), Number(values["value-bytes"]), () => random.float());
  const until = performance.now() + minutes * 60_000;
  const isOver = () => performance.now() >= until;
  const writing = writer.run(endpoint, isOver);
  const samples = await watch(endpoint, writer, isOver);
  await writing;
  const problems = judge(samples);
  if (writer.failure !== undefined) problems.push(`a write failed: ${writer.failure.message}`);
  else problems.push(...(await checkKeys(endpoint, writer)));
  if (endpoint.child === undefined) problems.push(`the member has ended; its log ends\n${endpoint.logEnd()}`);
  await endpoint.stop();
  for (const problem of problems) console.log(`FAIL  ${problem}`);
  if (problems.length === 0) console.log("PASS");
  process.exit(problems.length === 0 ? 0 : 1);
}

/** Takes a sample every second until the time is over or a write has failed. */
async function watch(endpoint, writer, isOver) {
  const samples = [];
  printHeading();
  while (!isOver() && writer.failure === undefined) {
    await sleep(SAMPLE_MS);
    samples.push(await takeSample(endpoint, writer));
    if (samples.length % SAMPLES_PER_LINE === 0) printLine(samples.slice(-SAMPLES_PER_LINE - 1));
  }
  return samples;
}

async function checkKeys(endpoint, { liveKeys }) {
  const client = await endpoint.dial();
  const answer = await client.unary(RANGE, rangeRequest(PREFIX, { end: prefixEnd(PREFIX), countOnly: true }));
  client.close();
  const count = findField(answer, 4)?.value ?? 0;
  return count === liveKeys ? [] : [`the member has ${count} keys instead of ${liveKeys}`];
}

await main();
