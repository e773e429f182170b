#!/usr/bin/env node
// npm run suite failover -- --rounds 50 [--seed N] [--ttl SECONDS]
//
// Programs hold locks, leases and registrations while the leader of their cluster is cut off, frozen or
// killed, again and again, at another moment between two renewals each time. Another member leads soon and
// gives every lease its whole time anew, so nothing may be lost. Each round lasts longer than the TTL: what
// nothing renews ends in it.

import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { SeededRandom } from "../../../dist/base/index.js";
import { Client } from "../../../dist/client/index.js";
import { Etcd } from "../../../dist/embed/index.js";

const PROGRAMS = 6;

const { values } = parseArgs({
  options: {
    rounds: { type: "string", default: "50" },
    seed: { type: "string", default: String(Math.floor(Math.random() * 2 ** 31)) },
    ttl: { type: "string", default: "5" },
  },
});
const ttl = Number(values.ttl);
const random = new SeededRandom(Number(values.seed));

/** How the leader is taken away, and how it comes back. */
const FAULTS = {
  partition: [(cluster, leader) => cluster.partition([leader]), (cluster) => cluster.heal()],
  freeze: [(cluster, leader) => cluster.freeze(leader), (cluster, leader) => cluster.thaw(leader)],
  kill: [(cluster, leader) => cluster.kill(leader), (cluster, leader) => cluster.restart(leader)],
};

/** A program with a lock, a lease and a registration. `losses` names what it has lost. */
class Program {
  losses = [];

  constructor(endpoints, name) {
    this.client = new Client({ endpoints });
    this.name = name;
  }

  async start() {
    const { client, name } = this;
    const note = (what) => (reason) => this.losses.push(`${name}: ${what}: ${reason?.message ?? reason}`);
    const lock = await client.lock(`lock/${name}`, { ttl });
    lock.signal.addEventListener("abort", () => note("lock")(lock.signal.reason.cause ?? lock.signal.reason));
    const { id } = await client.lease.grant(ttl);
    await client.kv.put(`lease/${name}`, "", { lease: id });
    client.lease.keepAlive(id).ended.then(note("lease"));
    await client.register(`registration/${name}`, "", { ttl });
    this.created = await this.createRevisions();
  }

  /** Keys that were deleted, and perhaps written again, show here. */
  async check() {
    const found = await this.createRevisions();
    if (found !== this.created)
      this.losses.push(`${this.name}: keys of revisions ${this.created}, now ${found}`);
  }

  async createRevisions() {
    const keys = [`lease/${this.name}`, `registration/${this.name}`];
    const answers = await Promise.all(keys.map((key) => this.client.kv.get(key)));
    return answers.map(({ kvs }) => kvs[0]?.createRevision ?? "none").join();
  }
}

async function round(cluster, fault) {
  const [begin, end] = FAULTS[fault];
  const programs = Array.from({ length: PROGRAMS }, (_, i) => new Program(cluster.endpoints, `p${i}`));
  await Promise.all(programs.map((program) => program.start()));
  const pauseMs = random.below((ttl * 1000) / 3);
  await sleep(pauseMs);
  const leader = await cluster.leader();
  const began = performance.now();
  await begin(cluster, leader);
  while ((await cluster.leader()) === leader) await sleep(20);
  const took = performance.now() - began;
  await sleep(ttl * 1000 + 1000);
  // What the former leader still believes must not count when it is back.
  await end(cluster, leader);
  await cluster.leader();
  await Promise.all(programs.map((program) => program.check()));
  const losses = programs.flatMap((program) => program.losses);
  for (const { client } of programs) client.close();
  const outcome = losses.length === 0 ? "nothing lost" : `LOST ${losses.join("; ")}`;
  console.log(`${fault} after ${pauseMs} ms, next leader after ${Math.round(took)} ms: ${outcome}`);
  return losses.length;
}

async function main() {
  console.log(`seed ${values.seed}, ${values.rounds} rounds, TTL ${ttl} s`);
  const faults = Object.keys(FAULTS);
  let lost = 0;
  for (let i = 0; i < Number(values.rounds); i++) {
    const cluster = await Etcd.cluster(3, { memory: true });
    lost += await round(cluster, faults[i % faults.length]).finally(() => cluster.stop());
  }
  console.log(lost === 0 ? "nothing was lost" : `${lost} losses`);
  process.exitCode = lost === 0 ? 0 : 1;
}

await main();
