#!/usr/bin/env node
// npm run suite queue -- --jobs 10000 --faults 50 [--seed N]
//
// Four workers do jobs on three members, while workers and members are killed, frozen and cut off, one fault
// after the other. What makes it fail: a job that is lost, one that is completed twice although it was added
// once, and one that is given up.

import { spawn } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { SeededRandom, utf8Text } from "../../../dist/base/index.js";
import { Etcd } from "../../../dist/embed/index.js";

const WORKERS = 4;
const WORKER = fileURLToPath(new URL("queue-worker.mjs", import.meta.url));
/** Longer than the TTL of the workers. */
const FROZEN_MS = 4000;

const { values } = parseArgs({
  options: {
    jobs: { type: "string", default: "10000" },
    faults: { type: "string", default: "50" },
    seed: { type: "string", default: String(Math.floor(Math.random() * 2 ** 31)) },
  },
});
const [jobs, faults, seed] = [values.jobs, values.faults, values.seed].map(Number);
console.log(`seed ${seed}`);
const random = new SeededRandom(seed);

const cluster = await Etcd.cluster(3, { memory: true });
const client = cluster.client();
const start = () =>
  spawn(process.execPath, [WORKER, cluster.endpoints.join(",")], { stdio: ["ignore", "inherit", "inherit"] });
const workers = Array.from({ length: WORKERS }, start);
const someWorker = () => random.below(WORKERS);

const FAULTS = {
  async "worker killed"() {
    const i = someWorker();
    workers[i].kill("SIGKILL");
    workers[i] = start();
  },
  async "worker replaced"() {
    const i = someWorker();
    workers[i].kill("SIGTERM");
    workers[i] = start();
  },
  async "worker frozen"() {
    const worker = workers[someWorker()];
    worker.kill("SIGSTOP");
    await sleep(FROZEN_MS);
    worker.kill("SIGCONT");
  },
  async "leader killed"() {
    const leader = await cluster.leader();
    await cluster.kill(leader);
    await cluster.leader();
    await cluster.restart(leader);
  },
  async "leader frozen"() {
    const leader = await cluster.leader();
    cluster.freeze(leader);
    await sleep(FROZEN_MS);
    cluster.thaw(leader);
  },
  async "leader cut off"() {
    cluster.partition([await cluster.leader()]);
    await sleep(FROZEN_MS);
    cluster.heal();
  },
};

/**
 * Jobs of which the answer to a call was lost. Such a job may have been added, and done, before the next
 * call.
 */
const uncertain = new Set();

/** Adds the jobs evenly over the time that the faults take. */
async function addJobs(isOver) {
  for (let i = 0; i < jobs;) {
    try {
      await client.enqueue("jobs/", i, { key: String(i), priority: i % 10, repeatable: false });
      i++;
    } catch (error) {
      if (!error.retryable) throw error;
      uncertain.add(String(i));
    }
    if (!isOver()) await sleep(10);
  }
}

async function keysOf(prefix) {
  const { kvs } = await client.kv.get(prefix, { prefix: true, keysOnly: true });
  return kvs.map(({ key }) => utf8Text(key));
}

let faultsAreOver = false;
const adding = addJobs(() => faultsAreOver);
for (let i = 0; i < faults; i++) {
  const names = Object.keys(FAULTS);
  const name = names[random.below(names.length)];
  console.log(`${i + 1} ${name}`);
  await FAULTS[name]();
  await sleep(500);
}
faultsAreOver = true;
await adding;
while ((await keysOf("jobs/waiting/")).length + (await keysOf("jobs/delayed/")).length > 0) await sleep(500);

const done = (await keysOf("done/")).map((key) => key.split("/")[1]);
const failed = await keysOf("jobs/failed/");
const lost = jobs - new Set(done).size;
const twice = done.filter((id, i) => done.indexOf(id) < i && !uncertain.has(id)).length;
for (const worker of workers) worker.kill("SIGTERM");
await Promise.all(workers.map((worker) => new Promise((resolve) => worker.once("exit", resolve))));
await cluster.stop();
console.log(
  `${jobs} jobs, ${faults} faults: ${lost} lost, ${twice} completed twice, ${failed.length / 2} given up`,
);
process.exitCode = lost + twice + failed.length === 0 ? 0 : 1;
