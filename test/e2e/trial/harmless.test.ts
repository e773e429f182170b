// Shows what a trial does to the cluster beside it: nothing when it is killed, and this much to latency.

import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import type { Client } from "#client";
import { startCluster, TrialProcess, temporaryDirectory } from "./command.js";
import { killAfter, measure } from "./timed.js";

const KILLS = 40;

/** Writes 50 MB. */
async function fill(client: Client): Promise<void> {
  const value = "x".repeat(5000);
  for (let i = 0; i < 100; i++)
    await Promise.all(Array.from({ length: 100 }, (_, j) => client.kv.put(`/fill/${i}/${j}`, value)));
}

test("trials that are killed at random moments leave the cluster untouched", {
  timeout: 900_000,
}, async () => {
  const { cluster, connect } = await startCluster(1);
  const [member] = cluster.members;
  const client = connect();
  await fill(client);
  const state = async () => {
    const { header, raftTerm } = await client.maintenance.status();
    // Unlike HashKV, this hash also covers leases, users and members.
    const { hash } = await client.maintenance.hash();
    const files = readdirSync(member.dataDir, { recursive: true }).sort();
    return { revision: header.revision, raftTerm, hash, files };
  };
  const before = await state();
  const random = new SeededRandom(1);
  const workDir = temporaryDirectory();
  let left = 0;
  for (let i = 0; i < KILLS; i++) {
    const trial = new TrialProcess(member, { workDir });
    await trial.untilSaid("reading a snapshot");
    expect(await killAfter(trial, random.below(2000))).toBe("SIGKILL");
    expect(readdirSync(workDir)).toHaveLength(1);
    if (trial.output.includes("following the log")) left++;
  }
  console.log(`${KILLS - left} trials were killed during their snapshot, and ${left} afterwards`);
  expect(await state()).toEqual(before);
  // A defragmentation would wait forever for a snapshot that was left open.
  await client.maintenance.defragment({ timeoutMs: 60_000 });
  await member.stop();
  await member.start();
});

test("no request fails beside a trial, and the latencies are printed", { timeout: 900_000 }, async () => {
  const { cluster, connect } = await startCluster(3);
  const [member] = cluster.members;
  const client = connect({ endpoints: [member.endpoint] });
  await fill(client);
  const runs = { "without a trial": [], "with its snapshot and first hash": [], "while it follows": [] };
  const [without, starting, following]: number[][] = Object.values(runs);
  for (let round = 0; round < 3; round++) {
    await measure(client, without);
    const trial = new TrialProcess(member);
    await measure(client, starting);
    await trial.untilFollowing();
    await measure(client, following);
    expect((await trial.finish()).verdict).toBe("identical");
  }
  for (const [name, latencies] of Object.entries<number[]>(runs)) {
    latencies.sort((a, b) => a - b);
    const at = (share: number): string => latencies[Math.ceil(share * latencies.length) - 1].toFixed(1);
    console.log(`${name}: p50 ${at(0.5)} ms, p99 ${at(0.99)} ms, max ${at(1)} ms`);
  }
});
