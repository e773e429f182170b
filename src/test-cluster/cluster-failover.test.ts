// Tests calls that are in flight on followers when the leader is partitioned. What the followers had sent to
// it arrives late, after a new leader was elected.

import { expect, test } from "vitest";
import { Etcd } from "../embed/etcd.js";

test("requests succeed with the next leader, and each write is applied once", async () => {
  await using cluster = await Etcd.cluster(3, { memory: true });
  const old = await cluster.leader();
  const others = cluster.endpoints.filter((_, i) => i !== old);
  const clients = others.map((endpoint) => cluster.client({ endpoints: [endpoint] }));
  const { id } = await clients[0].lease.grant(60);
  cluster.partition([old]);
  const calls = clients.flatMap((client, i) => [
    client.kv.put(`key ${i}`, "written"),
    client.kv.get("key"),
    client.lease.keepAliveOnce(id),
  ]);
  await Promise.all(calls);
  expect(await cluster.leader()).not.toBe(old);
  cluster.heal();
  // The former leader has read what was held back once it has a write of its own client committed.
  await cluster.client({ endpoints: [cluster.endpoints[old]] }).kv.put("last", "");
  const { kvs } = await clients[0].kv.get("key ", { prefix: true });
  expect(kvs.map(({ version }) => version)).toEqual([1, 1]);
});
