// Tests the Lock service with so many waiters that they line up without searching, and are cancelled in turns.

import { expect, test } from "vitest";
import { utf8 } from "#base";
import { lockpb } from "#proto";
import { until } from "#testing";
import { Etcd } from "./etcd.js";

test("waiters get a lock in the order of their keys, and those of a lost connection leave none", async () => {
  await using cluster = await Etcd.cluster(1, { memory: true });
  const clients = [cluster.client(), cluster.client()];
  const [staying, leaving] = clients;
  const name = utf8("l");
  const queue = async () =>
    (await staying.kv.get("l/", { prefix: true, sort: { by: "create", order: "ascend" } })).kvs;
  const leases = await Promise.all(Array.from({ length: 160 }, () => staying.lease.grant(600)));
  const held = await staying.call(lockpb.Lock.method.lock, { name });
  const calls = Promise.allSettled(
    leases.map(async ({ id }, i) => {
      const { key } = await clients[i % 2].call(lockpb.Lock.method.lock, { name, lease: id });
      const [oldest] = await queue();
      await staying.kv.delete(key);
      return oldest.lease === id;
    }),
  );
  await until(async () => (await queue()).length === 161);
  leaving.close();
  await until(async () => (await queue()).length === 81);
  await staying.kv.delete(held.key);
  const outcomes = (await calls).map((call) => (call.status === "fulfilled" ? call.value : "lost"));
  expect(outcomes).toEqual(leases.map((_, i) => (i % 2 === 0 ? true : "lost")));
});
