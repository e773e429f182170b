// The benchmark's large section stores a million objects of 15 KB and as much history, 30 GB in all. It
// measures restarts, and operations such as snapshots and compaction while 200 updates per second continue.
// The members run one after the other, because memory and disk suffice for only one. The other member starts
// from a copy of our files.

import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "etcd-ts";
import { calmDisk } from "./disk.mjs";
import { cpuSeconds, Endpoint, Ports, sampleMemory } from "./endpoints.mjs";
import { ALL_KEYS, numberedKey, numberedPut, putMany, shuffled } from "./keys.mjs";
import { compact, defragment, snapshot } from "./maintenance.mjs";
import { prefixEnd, RANGE, rangeRequest } from "./messages.mjs";
import { Prober } from "./prober.mjs";
import { MEBIBYTE, percentile } from "./report.mjs";
import { atMost, NO_WORSE, NONE } from "./targets.mjs";

const OBJECT_BYTES = 15 * 1024;
const IN_FLIGHT = 64;
const PAGE = 500;
const QUOTA_BYTES = 64 * 1024 ** 3;
const P99_MS_MAX = 50;
const RESTART_SECONDS_MAX = { SIGTERM: 2, SIGKILL: 5 };
const MEMORY_MIB_MAX = 1024;
const POLL_MS = 200;
/** The operations whose CPU time has a target. The other member runs only these. */
const COMPARED = ["snapshot", "compaction"];

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureLarge({ ours, other }, report, { objects }) {
  if (!other.owned) throw new Error("the large section starts both members itself: leave out --other");
  report.begin(`Large: ${objects} objects of 15 KB, each written twice`);
  await other.stop();
  const [our, their] = [ours, other].map((endpoint) => new Trial(endpoint, objects));

  await ours.stop();
  await ours.start();
  await our.beside("loading", () => load(ours, objects));
  const bytes = statSync(join(ours.dataDir, "member/snap/db")).size;
  await our.restart("SIGKILL");
  await our.beside("list", (client) => list(client, objects));
  await our.beside("snapshot", snapshot);
  await our.restart("SIGTERM");
  await backUp(our);
  await addMember(our);
  await ours.stop();
  other.removeData();
  cpSync(ours.dataDir, other.dataDir, { recursive: true });
  execFileSync("sync");
  await ours.start();
  await our.beside("compaction", compact);
  await our.beside("defragmentation", defragment);
  await ours.stop();
  ours.removeData();

  their.restarts.SIGTERM = (await other.start()) / 1000;
  await their.beside("snapshot", snapshot);
  await their.beside("compaction", compact);

  report.add({ name: "database", unit: "GB", ours: bytes / 1e9, isShown: true });
  addRows(report, our, their);
}

/** The measurements of one member. */
class Trial {
  constructor(endpoint, objects) {
    this.endpoint = endpoint;
    this.objects = objects;
    this.works = new Map();
    this.restarts = {};
    /** The peak resident memory, without mapped files. */
    this.memoryBytes = 0;
    endpoint.flags.push(`--quota-backend-bytes=${QUOTA_BYTES}`);
  }

  /** Measures `work`, which receives a client, and the latency of the concurrent updates. */
  async beside(name, work, waitsForDisk = true) {
    const { endpoint } = this;
    if (waitsForDisk) await calmDisk(dirname(endpoint.dataDir));
    const client = await endpoint.dial();
    const prober = await Prober.start(endpoint, this.objects, OBJECT_BYTES);
    const memory = sampleMemory(endpoint.pid, POLL_MS);
    const [cpu, began] = [cpuSeconds(endpoint.pid), performance.now()];
    await work(client);
    const result = { seconds: (performance.now() - began) / 1000, cpu: cpuSeconds(endpoint.pid) - cpu };
    const { anonymous } = memory.stop().most;
    this.memoryBytes = Math.max(this.memoryBytes, anonymous);
    const { latencies, failures } = await prober.stop();
    client.close();
    latencies.sort((a, b) => a - b);
    this.works.set(name, { ...result, p99: percentile(latencies, 0.99), failed: failures.length });
    const figures = Object.entries({ ...this.works.get(name), MiB: anonymous / MEBIBYTE });
    console.log(
      `  (${endpoint.name}, ${name}: ${figures.map(([key, value]) => `${key} ${value.toFixed(1)}`).join(", ")})`,
    );
  }

  async restart(signal) {
    await this.endpoint.stop(signal);
    this.restarts[signal] = (await this.endpoint.start()) / 1000;
    console.log(`  (${this.endpoint.name}, restart after ${signal}: ${this.restarts[signal].toFixed(1)} s)`);
  }
}

function load(endpoint, objects) {
  const put = (i) => numberedPut(shuffled(i % objects, objects), Math.floor(i / objects), OBJECT_BYTES);
  return putMany(endpoint, 2 * objects, put, IN_FLIGHT);
}

async function list(client, objects) {
  const end = prefixEnd(ALL_KEYS);
  let bytes = 0;
  for (let first = 0; first < objects; first += PAGE) {
    await client.drain(RANGE, rangeRequest(numberedKey(first), { end, limit: PAGE }), (length) => {
      bytes += length;
    });
  }
  if (bytes < objects * OBJECT_BYTES) throw new Error(`the list has only ${bytes} bytes`);
}

/** Measures a backup. A member that starts with an empty backup directory saves one immediately. */
async function backUp(trial) {
  const { endpoint } = trial;
  const directory = `${endpoint.dataDir}.backups`;
  mkdirSync(directory);
  await endpoint.stop();
  await calmDisk(directory);
  endpoint.flags.push(`--backup-dir=${directory}`);
  await endpoint.start();
  endpoint.flags.pop();
  const isSaved = () => {
    if (endpoint.logEnd().includes("failed to save a backup")) throw new Error(endpoint.logEnd());
    return readdirSync(directory).some((name) => name.endsWith(".db"));
  };
  const waiting = async () => {
    while (!isSaved()) await sleep(POLL_MS);
  };
  await trial.beside("backup", waiting, false);
  await endpoint.stop();
  rmSync(directory, { recursive: true });
  await endpoint.start();
}

/** Measures how a new learner receives the database and catches up, and then removes it. */
async function addMember(trial) {
  const { endpoint } = trial;
  const member = new Endpoint("new", endpoint.command);
  await member.place(dirname(endpoint.dataDir), new Ports(), "new");
  member.flags.push(`--initial-cluster=bench=${endpoint.peerUrl},new=${member.peerUrl}`);
  member.flags.push("--initial-cluster-state=existing", `--quota-backend-bytes=${QUOTA_BYTES}`);
  const kill = () => member.kill();
  process.once("exit", kill); // the bench may be interrupted
  const client = new Client({ endpoints: [`${endpoint.host}:${endpoint.port}`] });
  const { cluster } = client;
  try {
    let id;
    await trial.beside("new member", async () => {
      ({ id } = (await cluster.add([member.peerUrl], { learner: true })).member);
      await catchUp(member, endpoint, client);
    });
    await cluster.remove(id);
  } finally {
    client.close();
    await member.stop("SIGKILL");
    process.removeListener("exit", kill);
    member.removeData();
  }
}

/** Waits until the member has applied what the leader had applied a moment ago. */
async function catchUp(member, leader, client) {
  const appliedBy = async ({ host, port }) =>
    (await client.maintenance.status({ endpoint: `${host}:${port}` })).raftAppliedIndex;
  member.spawn();
  for (;;) {
    const goal = await appliedBy(leader);
    await sleep(POLL_MS);
    if (member.child === undefined)
      throw new Error(`the new member has exited; its log ends\n${member.logEnd()}`);
    // The member does not respond until it has its database.
    if ((await appliedBy(member).catch(() => 0)) >= goal) return;
  }
}

function addRows(report, our, their) {
  const add = (name, unit, ours, other, target) =>
    report.add({ name, unit, better: "lower", ours, other, target, isShown: true });
  for (const [name, ours] of our.works) {
    const other = their.works.get(name) ?? {};
    add(name, "s", ours.seconds, other.seconds);
    if (COMPARED.includes(name)) add(`${name}: CPU time`, "s", ours.cpu, other.cpu, NO_WORSE);
    add(`${name}: p99 of the updates`, "ms", ours.p99, other.p99, atMost(P99_MS_MAX, "ms"));
  }
  const failed = ({ works }) => [...works.values()].reduce((sum, work) => sum + work.failed, 0);
  add("updates that failed", "puts", failed(our), failed(their), NONE);
  for (const [signal, most] of Object.entries(RESTART_SECONDS_MAX))
    add(`restart after ${signal}`, "s", our.restarts[signal], their.restarts[signal], atMost(most, "s"));
  const [ours, other] = [our, their].map(({ memoryBytes }) => memoryBytes / MEBIBYTE);
  add("most memory, without mapped files", "MiB", ours, other, atMost(MEMORY_MIB_MAX, "MiB"));
}
