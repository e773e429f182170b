// Tests downgrading an etcd-ts cluster to the previous etcd release without downtime. Once the downgrade is
// enabled, each member stops and that etcd continues with its data directory. Needs etcd 3.6 in
// REFERENCE_ETCD_BIN.

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { until } from "#testing";
import { KV, Maintenance } from "../../../src/proto/gen/etcdserverpb/rpc_pb.js";
import { referenceBin, TestClient, TestCluster } from "../../support/index.js";

const TIMEOUT_MS = 300_000;
const EVERYTHING = { key: Buffer.from([0]), rangeEnd: Buffer.from([0]) };
const ENABLE = 1;
const { stdout } = spawnSync(join(referenceBin(), "etcd"), ["--version"], { encoding: "utf8" });

let cluster: TestCluster | undefined;
afterEach(() => cluster?.destroy());

/** Waits until each member tells this version of the cluster. */
async function untilVersion(endpoints: readonly string[], version: string): Promise<void> {
  for (const endpoint of endpoints) {
    const told = async (): Promise<unknown> => (await fetch(`http://${endpoint}/version`)).json();
    await until(async () => ((await told()) as { etcdcluster: string }).etcdcluster === version);
  }
}

async function put(endpoint: string, key: string): Promise<void> {
  const client = new TestClient(endpoint);
  await client.must(KV.method.put, { key: Buffer.from(key), value: Buffer.from("v") });
  client.close();
}

test.runIf(stdout?.startsWith("etcd Version: 3.6."))(
  "a cluster can be downgraded from our members to etcd 3.6",
  async () => {
    cluster = await TestCluster.start(["process", "process", "process"]);
    const first = cluster.members[0].endpoint;
    await untilVersion(cluster.endpoints, "3.7.0");
    await put(first, "before");
    const client = new TestClient(first);
    await client.must(Maintenance.method.downgrade, { action: ENABLE, version: "3.6" });
    client.close();
    await untilVersion(cluster.endpoints, "3.6.0");

    for (const i of cluster.members.keys()) {
      const { endpoint } = await cluster.exchange(i, "reference");
      await put(endpoint, `after ${i}`);
    }

    const hashes = new Set<number>();
    for (const endpoint of cluster.endpoints) {
      const member = new TestClient(endpoint);
      const { count, header } = await member.must(KV.method.range, EVERYTHING);
      expect(count).toBe(4n);
      hashes.add((await member.must(Maintenance.method.hashKV, { revision: header!.revision })).hash);
      await until(
        async () => (await member.must(Maintenance.method.status, {})).downgradeInfo?.enabled !== true,
      );
      member.close();
    }
    expect(hashes.size).toBe(1);
    await untilVersion(cluster.endpoints, "3.6.0");
  },
  TIMEOUT_MS,
);
