// Checks reads and writes in one round trip beside a program that lacks them, with that program in each role.

import { expect, onTestFinished } from "vitest";
import { utf8 } from "#base";
import { rpcpb } from "#proto";
import {
  type ProcessKind,
  type Shortcuts,
  shortcutsOf,
  TestClient,
  TestCluster,
} from "../../support/index.js";

const { KV, Lease, Maintenance } = rpcpb;
const ROUNDS = Number(process.env.ROUNDS ?? 10);

export async function expectShortcutsBeside(other: ProcessKind): Promise<void> {
  const cluster = await TestCluster.start(["process", "process", other], ["--election-timeout=3000"]);
  onTestFinished(() => cluster.destroy());
  const taken = await shortcutsUnder(cluster, 0, true);
  expect(taken.reads, "with the other one as a follower").toBeGreaterThan(0);
  expect(await shortcutsUnder(cluster, 2), "with the other one as the leader").toEqual({
    reads: 0,
    commits: 0,
  });
  await shortcutsUnder(cluster, 0, true);
  // The leader stays, so it still believes that this member wants announcements.
  await cluster.exchange(1, other, "kill");
  expect(await shortcutsUnder(cluster, 0), "after a rollback").toEqual({ reads: 0, commits: 0 });
}

/**
 * Makes a member the leader, uses all members at once, and returns the shortcuts that this took.
 * @param untilEarlyCommit goes on until there was one, because on loopback the commit index may arrive first
 */
async function shortcutsUnder(
  cluster: TestCluster,
  leader: number,
  untilEarlyCommit = false,
): Promise<Shortcuts> {
  const clients = cluster.endpoints.map((endpoint) => new TestClient(endpoint));
  onTestFinished(() => {
    for (const client of clients) client.close();
  });
  const statuses = await Promise.all(clients.map((client) => client.must(Maintenance.method.status, {})));
  const current = statuses.findIndex(({ header, leader }) => header!.memberId === leader);
  await clients[current].must(Maintenance.method.moveLeader, { targetID: statuses[leader].header!.memberId });
  // The Go etcd fails the reads that meet a leader change.
  for (const client of clients)
    await expect.poll(() => client.unary(KV.method.range, { key: utf8("k") })).toHaveProperty("response");
  const total = async (): Promise<Shortcuts> => {
    const all = await Promise.all(cluster.members.map(({ clientUrl }) => shortcutsOf(clientUrl)));
    return all.reduce((a, b) => ({ reads: a.reads + b.reads, commits: a.commits + b.commits }));
  };
  const before = await total();
  for (;;) {
    await Promise.all(clients.map((writer, i) => writeAndRead(writer, clients, utf8(`k${i}`))));
    const { reads, commits } = await total();
    if (!untilEarlyCommit || commits > before.commits)
      return { reads: reads - before.reads, commits: commits - before.commits };
  }
}

async function writeAndRead(
  writer: TestClient,
  readers: readonly TestClient[],
  key: Uint8Array,
): Promise<void> {
  const leases = () =>
    Promise.all(readers.map(async (reader) => (await reader.must(KV.method.range, { key })).kvs[0]?.lease));
  for (let round = 0; round < ROUNDS; round++) {
    const { ID } = await writer.must(Lease.method.leaseGrant, { TTL: 600n });
    await writer.must(KV.method.put, { key, lease: ID });
    expect(await leases()).toEqual([ID, ID, ID]);
    await writer.must(Lease.method.leaseRevoke, { ID });
    expect(await leases()).toEqual([undefined, undefined, undefined]);
  }
}
