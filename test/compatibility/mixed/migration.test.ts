// The steps of docs/migrating-from-etcd.md, on a cluster that serves all the while: each member of etcd gives
// its data directory to one of ours; later each of ours is replaced by a new member of etcd.

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { KV, Maintenance } from "../../../src/proto/gen/etcdserverpb/rpc_pb.js";
import { have, referenceRelease, TestClient, TestCluster } from "../../support/index.js";

const EVERYTHING = { key: Buffer.from([0]), rangeEnd: Buffer.from([0]) };
const TIMEOUT_MS = 300_000;

describe.runIf(have("reference"))("from etcd to ours and back", () => {
  let cluster: TestCluster;
  let written = 0;
  beforeAll(async () => {
    cluster = await TestCluster.start(["reference", "reference", "reference"]);
  }, TIMEOUT_MS);
  afterAll(() => cluster?.destroy());

  /** Writes through every member, then reads everything from every member. */
  async function expectWhole(): Promise<void> {
    for (const endpoint of cluster.endpoints) {
      const client = new TestClient(endpoint);
      await client.must(KV.method.put, { key: Buffer.from(`key ${++written}`), value: Buffer.from("value") });
      client.close();
    }
    const hashes = new Set<number>();
    const { revision } = await ask(cluster.endpoints[0]);
    for (const endpoint of cluster.endpoints) {
      const client = new TestClient(endpoint);
      expect((await client.must(KV.method.range, EVERYTHING)).count).toBe(BigInt(written));
      hashes.add((await client.must(Maintenance.method.hashKV, { revision })).hash);
      client.close();
    }
    expect(hashes.size).toBe(1);
  }

  async function ask(endpoint: string): Promise<{ revision: bigint }> {
    const client = new TestClient(endpoint);
    const { header } = await client.must(KV.method.range, EVERYTHING);
    client.close();
    return header!;
  }

  test.each([0, 1, 2])(
    "member %i gives its data directory to ours",
    async (index) => {
      await expectWhole();
      await cluster.exchange(index, "process");
      await expectWhole();
    },
    TIMEOUT_MS,
  );

  // Once all members are ours the cluster has version 3.7, and older members may not join.
  test.runIf(referenceRelease() === "3.7").each([1, 2, 3])(
    "a new member of etcd takes the place of ours (%i)",
    async () => {
      const last = cluster.members[cluster.members.length - 1];
      await cluster.add("reference", last);
      await cluster.remove(0, last);
      await expectWhole();
    },
    TIMEOUT_MS,
  );
});
