// Writes of every kind while the leader hands over, is killed, and a member is replaced by one with an empty
// directory. In the end `etcdctl endpoint hashkv --cluster` prints the same hash for all members.
//
//   HASHKV_OPS=100000 HASHKV_SEED=7 npm run suite mixed -- hashkv

import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Cluster, KV, Maintenance } from "../../../src/proto/gen/etcdserverpb/rpc_pb.js";
import {
  have,
  ownBin,
  type ProcessMember,
  referenceBin,
  TestClient,
  TestCluster,
} from "../../support/index.js";
import { runTool } from "../interop/tool.js";
import { WriteLoad } from "./write-load.js";

const OPS = Number(process.env.HASHKV_OPS ?? 5000);
const SEED = Number(process.env.HASHKV_SEED ?? 1);

interface EndpointHash {
  readonly Endpoint: string;
  readonly HashKV: { readonly hash: number; readonly compact_revision: number };
}

let cluster: TestCluster;
let load: WriteLoad;
beforeAll(async () => {
  cluster = await TestCluster.start(["process", "process", "process"]);
  load = new WriteLoad(cluster, SEED);
});
afterAll(async () => {
  load?.close();
  await cluster?.destroy();
});

async function ask<T>(member: ProcessMember, question: (client: TestClient) => Promise<T>): Promise<T> {
  const client = new TestClient(member.endpoint);
  try {
    return await question(client);
  } finally {
    client.close();
  }
}

/** The place of the leader in `cluster.members`. */
async function findLeader(): Promise<number> {
  for (const [i, member] of cluster.members.entries()) {
    const { header, leader } = await ask(member, (client) => client.must(Maintenance.method.status, {}));
    if (leader === header!.memberId) return i;
  }
  throw new Error("no member leads");
}

async function handOver(): Promise<void> {
  const leader = cluster.members[await findLeader()];
  await ask(leader, async (client) => {
    const { header, members } = await client.must(Cluster.method.memberList, {});
    const { ID } = members.find((member) => member.ID !== header!.memberId)!;
    await client.must(Maintenance.method.moveLeader, { targetID: ID });
  });
}

async function crashLeader(): Promise<void> {
  const leader = cluster.members[await findLeader()];
  await leader.kill();
  await leader.start();
}

async function replaceMember(): Promise<void> {
  const [, other] = cluster.members;
  await cluster.remove(0, other);
  await cluster.add("process", other);
}

/** What `endpoint hashkv --cluster` prints, once every member has applied everything. */
async function hashesBy(command: readonly string[]): Promise<EndpointHash["HashKV"][]> {
  for (const member of cluster.members) {
    await ask(member, (client) => client.must(KV.method.range, { key: Buffer.from("k") }));
  }
  const [program, ...args] = command;
  const asked = ["--endpoints", cluster.endpoints[0], "endpoint", "hashkv", "--cluster", "-w", "json"];
  const { code, stdout, stderr } = await runTool(program, [...args, ...asked]);
  expect(code, stderr).toBe(0);
  const lines = JSON.parse(stdout) as EndpointHash[];
  expect(lines).toHaveLength(cluster.members.length);
  return lines.map(({ HashKV: { hash, compact_revision } }) => ({ hash, compact_revision }));
}

test(
  `all members have one hash after ${OPS} writes, seed ${SEED}`,
  async () => {
    for (const change of [handOver, crashLeader, replaceMember]) {
      await Promise.all([load.write(OPS / 4), change()]);
    }
    await load.write(OPS / 4);
    process.stdout.write(`answered: ${JSON.stringify(Object.fromEntries(load.answered))}\n`);

    const hashes = await hashesBy([process.execPath, join(ownBin(), "etcdctl")]);
    process.stdout.write(`hashes: ${JSON.stringify(hashes)}\n`);
    expect(hashes).toEqual(hashes.map(() => hashes[0]));
    if (have("reference")) expect(await hashesBy([join(referenceBin(), "etcdctl")])).toEqual(hashes);
  },
  120_000 + OPS * 20,
);
