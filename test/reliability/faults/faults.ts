// The faults of a run. Each lasts for a while and ends: afterwards all members run and all connections work
// again.

import type { Random } from "#base";
import { pick } from "#sim";
import { Maintenance } from "../../../src/proto/gen/etcdserverpb/rpc_pb.js";
import type { FaultCluster, FaultMember } from "./fault-cluster.js";

export interface Fault {
  readonly kind: string;
  /** Whether members need a StallableDisk for it. */
  readonly needsDisk?: true;
  /** Begins, lasts and ends. @returns what it did, for the report */
  run(cluster: FaultCluster, random: Random): Promise<string>;
}

const CATCH_UP_ENTRIES = 400;
const CATCH_UP_MS_MAX = 10_000;

export const FAULTS: readonly Fault[] = [
  {
    kind: "kill",
    async run(cluster, random) {
      const member = await victim(cluster, random);
      await cluster.kill(member, random.below(10) === 0 ? "stop" : "kill");
      if (cluster.running.length > 0) await lasting(random, 2000);
      cluster.restart(member);
      if (random.below(6) > 0) return `member ${member.place}`;
      await lasting(random, 600);
      await cluster.kill(member);
      cluster.restart(member);
      return `member ${member.place}, and again while it started`;
    },
  },
  {
    kind: "pause",
    async run(cluster, random) {
      const member = await victim(cluster, random);
      cluster.pause(member);
      await lasting(random, 4000);
      cluster.resume(member);
      return `member ${member.place}`;
    },
  },
  {
    kind: "disk stall",
    needsDisk: true,
    async run(cluster, random) {
      const member = await victim(cluster, random);
      const ms = 500 + random.below(4500);
      await member.disk!.stall(ms);
      return `member ${member.place} for ${ms} ms`;
    },
  },
  {
    kind: "isolate",
    async run(cluster, random) {
      const member = await victim(cluster, random);
      for (const other of cluster.present) cutBoth(cluster, member, other);
      await lasting(random, 4000);
      cluster.network.heal();
      return `member ${member.place}`;
    },
  },
  {
    kind: "one way",
    async run(cluster, random) {
      const member = await victim(cluster, random);
      const isDeaf = random.below(2) === 0;
      for (const { place } of cluster.present) {
        if (isDeaf) cluster.network.cut(place, member.place);
        else cluster.network.cut(member.place, place);
      }
      await lasting(random, 4000);
      cluster.network.heal();
      return `member ${member.place} ${isDeaf ? "receives" : "sends"} nothing`;
    },
  },
  {
    kind: "split",
    async run(cluster, random) {
      const sides = shuffled(cluster.present, random);
      const minority = sides.splice(0, Math.floor(sides.length / 2));
      for (const a of minority) for (const b of sides) cutBoth(cluster, a, b);
      await lasting(random, 4000);
      cluster.network.heal();
      return `members ${minority.map(({ place }) => place)} from the others`;
    },
  },
  {
    kind: "delay",
    async run(cluster, random) {
      const ms = 20 + random.below(400);
      for (const a of cluster.present)
        for (const b of cluster.present)
          if (random.below(2) === 0) cluster.network.delay(a.place, b.place, ms);
      await lasting(random, 4000);
      cluster.network.heal();
      return `${ms} ms on half of the ways`;
    },
  },
  {
    kind: "resets",
    async run(cluster, random) {
      let broken = 0;
      for (let i = 0; i < 10; i++) {
        broken += cluster.network.reset(pick(random, cluster.present).place);
        await lasting(random, 300);
      }
      return `${broken} connections`;
    },
  },
  {
    kind: "majority lost",
    async run(cluster, random) {
      const all = shuffled(cluster.running, random);
      const lost = all.slice(0, Math.floor(all.length / 2) + 1 + random.below(2));
      for (const member of lost) await cluster.kill(member);
      await lasting(random, 2000);
      for (const member of lost) cluster.restart(member);
      return `members ${lost.map(({ place }) => place)}`;
    },
  },
  {
    kind: "catch up",
    async run(cluster, random) {
      const member = pick(random, cluster.running);
      const before = await appliedIndex(cluster);
      await cluster.kill(member);
      let missed = 0;
      for (const until = performance.now() + CATCH_UP_MS_MAX; performance.now() < until;) {
        await lasting(random, 500);
        missed = (await appliedIndex(cluster)) - before;
        if (missed > CATCH_UP_ENTRIES) break;
      }
      cluster.restart(member);
      return `member ${member.place} missed ${missed} entries`;
    },
  },
  {
    kind: "replace",
    async run(cluster, random) {
      const member = await victim(cluster, random);
      await cluster.replace(member);
      return `member ${member.place}`;
    },
  },
];

/** A running member; every other time the leader. */
async function victim(cluster: FaultCluster, random: Random): Promise<FaultMember> {
  return random.below(2) === 0 ? cluster.leader() : pick(random, cluster.running);
}

function cutBoth(cluster: FaultCluster, a: FaultMember, b: FaultMember): void {
  cluster.network.cut(a.place, b.place);
  cluster.network.cut(b.place, a.place);
}

function shuffled<T>(items: readonly T[], random: Random): T[] {
  const rest = [...items];
  const result: T[] = [];
  while (rest.length > 0) result.push(...rest.splice(random.below(rest.length), 1));
  return result;
}

/** Rests for a random part of this time, and at least for a tenth. */
function lasting(random: Random, ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms / 10 + random.below(ms)));
}

async function appliedIndex(cluster: FaultCluster): Promise<number> {
  let highest = 0;
  for (const { client } of cluster.running) {
    const outcome = await client.unary(Maintenance.method.status, {}, { timeoutMs: 2000 });
    if ("response" in outcome) highest = Math.max(highest, Number(outcome.response.raftAppliedIndex));
  }
  return highest;
}
