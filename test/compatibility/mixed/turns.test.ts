// Tests that etcd 3.7 and etcd-ts can take turns on the same data directories while clients write. The files
// have etcd's own formats, so nothing is converted.
//
//   REFERENCE_ETCD_BIN=$(scripts/reference-etcd-3.7) TURNS=100 npm run suite mixed -- turns

import type { MessageInitShape } from "@bufbuild/protobuf";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { rpcpb } from "#proto";
import { until } from "#testing";
import { have, referenceRelease, type TargetName, TestClient, TestCluster } from "../../support/index.js";

const { KV, Auth, Lease, Maintenance } = rpcpb;
const TURNS = Number(process.env.TURNS ?? 20);
const WRITERS = 8;
const EVERYTHING = { key: Buffer.from([0]), rangeEnd: Buffer.from([0]) };
const TIMEOUT_MS = 60_000 + 15_000 * TURNS;

describe.runIf(have("reference") && referenceRelease() === "3.7").each([1, 3])("a cluster of %i", (size) => {
  let cluster: TestCluster;
  beforeAll(async () => {
    const kinds = Array.from({ length: size }, (): TargetName => "process");
    cluster = await TestCluster.start(kinds, ["--snapshot-count", "300", "--bcrypt-cost", "4"]);
  });
  afterAll(() => cluster?.destroy());

  async function ask<T>(member: number, question: (client: TestClient) => Promise<T>): Promise<T> {
    const client = new TestClient(cluster.endpoints[member]);
    try {
      return await question(client);
    } finally {
      client.close();
    }
  }

  test(
    `keeps every write through ${TURNS} turns`,
    async () => {
      const load = new Load(cluster);
      const leases: string[] = [];
      for (let turn = 0; turn < TURNS; turn++) {
        const place = turn % size;
        const kind = turn % (2 * size) < size ? "reference" : "process";
        await load.writeMore(300);
        leases.push(await ask(place, (client) => leaveTraces(client, turn)));
        await cluster.exchange(place, kind, turn % 3 === 0 ? "stop" : "kill");
        await ask(place, (client) => expectEverything(client, load, leases));
      }
      await load.stop();
      const hashes: unknown[] = [];
      for (let member = 0; member < size; member++) {
        await ask(member, (client) => expectEverything(client, load, leases));
        hashes.push(await ask(member, hashOf));
      }
      expect(hashes).toEqual(hashes.map(() => hashes[0]));
      // The other kind of member has the same history in the same files.
      await cluster.exchange(0, cluster.members[0].name === "process" ? "reference" : "process");
      expect(await ask(0, hashOf)).toEqual(hashes[0]);
    },
    TIMEOUT_MS,
  );
});

/** A lease with a key, a user, and a compaction. @returns the lease's id */
async function leaveTraces(client: TestClient, turn: number): Promise<string> {
  const { ID } = await client.must(Lease.method.leaseGrant, { TTL: 1_000_000n });
  const name = `turn ${String(turn).padStart(4, "0")}`;
  const { header } = await client.must(KV.method.put, { key: Buffer.from(name), lease: ID });
  await client.must(Auth.method.userAdd, { name, password: name });
  await client.must(KV.method.compact, { revision: header!.revision - 100n });
  return String(ID);
}

async function expectEverything(client: TestClient, load: Load, leases: readonly string[]): Promise<void> {
  const acknowledged = [...load.acknowledged];
  const { kvs } = await client.must(KV.method.range, EVERYTHING);
  const found = new Map(kvs.map(({ key, value }) => [String(Buffer.from(key)), Number(Buffer.from(value))]));
  for (const [writer, count] of acknowledged.entries())
    expect(found.get(`writer ${writer}`) ?? 0, `writer ${writer}`).toBeGreaterThanOrEqual(count);
  const { users } = await client.must(Auth.method.userList, {});
  expect(users).toHaveLength(leases.length);
  const known = await client.must(Lease.method.leaseLeases, {});
  expect(known.leases.map(({ ID }) => String(ID)).sort()).toEqual([...leases].sort());
}

async function hashOf(client: TestClient): Promise<unknown> {
  await client.must(KV.method.range, EVERYTHING);
  const { hash, compactRevision } = await client.must(Maintenance.method.hashKV, {});
  return { hash, compactRevision };
}

/** Clients that count up, each in a key of its own, at whichever member responds. */
class Load {
  /** The last number of each writer that was acknowledged. */
  readonly acknowledged: number[] = Array.from({ length: WRITERS }, () => 0);
  private written = 0;
  private isStopped = false;
  private readonly writers: Promise<void>[];

  constructor(cluster: TestCluster) {
    this.writers = this.acknowledged.map((_, writer) => this.write(cluster, writer));
  }

  async writeMore(count: number): Promise<void> {
    const end = this.written + count;
    await until(() => this.written >= end);
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await Promise.all(this.writers);
  }

  private async write(cluster: TestCluster, writer: number): Promise<void> {
    for (let next = 1, at = writer; !this.isStopped; at++) {
      const client = new TestClient(cluster.endpoints[at % cluster.members.length]);
      while (!this.isStopped) {
        const outcome = await client.unary(KV.method.txn, countUpTo(writer, next), { timeoutMs: 3000 });
        if (!("response" in outcome)) break;
        this.acknowledged[writer] = next++;
        this.written++;
      }
      client.close();
    }
  }
}

/** A call without a response may take effect late: then it must not undo a later one. */
function countUpTo(writer: number, count: number): MessageInitShape<typeof rpcpb.TxnRequestSchema> {
  const key = Buffer.from(`writer ${writer}`);
  const value = Buffer.from(String(count).padStart(8, "0"));
  const put = { request: { case: "requestPut", value: { key, value } } } as const;
  const isLower = { key, target: 3, result: 2, targetUnion: { case: "value", value } } as const;
  const isNew = { key, target: 0, result: 0, targetUnion: { case: "version", value: 0n } } as const;
  return { compare: [count === 1 ? isNew : isLower], success: [put] };
}
