// Checks reads and writes in one round trip beside the Go etcd, which lacks them, with it in each role.

import { expect, onTestFinished, test } from "vitest";
import { utf8 } from "#base";
import { rpcpb } from "#proto";
import { have, type Shortcuts, shortcutsOf, TestClient, TestCluster } from "../../support/index.js";

const { KV, Lease, Maintenance } = rpcpb;
const ROUNDS = Number(process.env.ROUNDS ?? 10);

test.runIf(have("reference"))("round trips are saved beside the Go etcd where that is safe", async () => {
  const cluster = await TestCluster.start(["process", "process", "reference"], ["--election-timeout=3000"]);
  onTestFinished(() => cluster.destroy());
  const none = { reads: 0, commits: 0 };
  expect(await shortcutsUnder(cluster, 2), "with the Go etcd as the leader").toEqual(none);
  const taken = await shortcutsUnder(cluster, 0);
  expect(taken.reads, "with the Go etcd as a follower").toBeGreaterThan(0);
  expect(taken.commits, "with the Go etcd as a follower").toBe(0);
  await cluster.exchange(1, "reference", "kill");
  expect(await shortcutsUnder(cluster, 0), "after a rollback").toEqual(none);
  for (const index of [1, 2]) await cluster.exchange(index, "process", "stop");
  // The commit index may arrive before the fsync ends, and the first probes may show unlike distances.
  const commits = async (): Promise<number> => (await shortcutsUnder(cluster, 0)).commits;
  await expect.poll(commits, { timeout: 60_000, message: "after the upgrade" }).toBeGreaterThan(0);
});

// A follower's read needs the leader and one more member to know about witnesses.
test.runIf(have("reference"))("with five voters, only our members are asked to witness a read", async () => {
  const cluster = await TestCluster.start(
    ["process", "process", "process", "reference", "reference"],
    ["--election-timeout=3000"],
  );
  onTestFinished(() => cluster.destroy());
  const readsUnder = async (leader: number): Promise<number> =>
    (await shortcutsUnder(cluster, leader, 2)).reads;
  expect(await readsUnder(4), "with the Go etcd as the leader").toBe(0);
  // On a busy machine, the leader's heartbeats may be faster than the only witness.
  await expect.poll(() => readsUnder(0), { timeout: 60_000 }).toBeGreaterThan(0);
  await cluster.exchange(2, "reference", "kill");
  expect(await readsUnder(0), "after a rollback").toBe(0);
});

/** Makes a member the leader, uses all members at once, and returns the shortcuts that this took. */
async function shortcutsUnder(cluster: TestCluster, leader: number, rounds = ROUNDS): Promise<Shortcuts> {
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
  await Promise.all(clients.map((writer, i) => writeAndRead(writer, clients, utf8(`k${i}`), rounds)));
  const { reads, commits } = await total();
  return { reads: reads - before.reads, commits: commits - before.commits };
}

async function writeAndRead(
  writer: TestClient,
  readers: readonly TestClient[],
  key: Uint8Array,
  rounds: number,
): Promise<void> {
  const leases = () =>
    Promise.all(readers.map(async (reader) => (await reader.must(KV.method.range, { key })).kvs[0]?.lease));
  const renewAll = (ID: bigint) => Promise.all(readers.map((reader) => renew(reader, ID)));
  for (let round = 0; round < rounds; round++) {
    const { ID } = await writer.must(Lease.method.leaseGrant, { TTL: 600n });
    await writer.must(KV.method.put, { key, lease: ID });
    expect(await leases()).toEqual(readers.map(() => ID));
    expect(await renewAll(ID)).toEqual(readers.map(() => 600n));
    await writer.must(Lease.method.leaseRevoke, { ID });
    expect(await leases()).toEqual(readers.map(() => undefined));
    expect(await renewAll(ID)).toEqual(readers.map(() => 0n));
  }
}

/** Returns the new TTL, which is 0 if the lease does not exist. */
async function renew(client: TestClient, ID: bigint): Promise<bigint> {
  const stream = client.bidi(Lease.method.leaseKeepAlive);
  stream.send({ ID });
  const { TTL } = await stream.message();
  stream.halfClose();
  return TTL;
}
