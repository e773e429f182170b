// Testing an application against a cluster: three real members run in the test's own process, where they can
// be killed, frozen and partitioned. This works the same way in vitest and jest.
//
//   node --test examples/cluster.test.ts

import assert from "node:assert/strict";
import { test } from "node:test";
import { Etcd } from "etcd-ts/embed";

test("an order survives its member", async (t) => {
  const cluster = await Etcd.cluster(3, { memory: true });
  t.after(() => cluster.stop());
  const orders = cluster.client().namespace("orders/");
  await orders.put("1", "paid");

  const leader = await cluster.leader();
  await cluster.kill(leader);
  assert.equal(await orders.get("1"), "paid");
  await cluster.restart(leader);

  cluster.freeze(await cluster.leader());
  await cluster.leader();
  await orders.put("1", "sent", { repeatable: true });
  assert.equal(await orders.get("1"), "sent");
});
