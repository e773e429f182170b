// Tests that etcdctl and the gRPC proxy keep working through the healthy members while one member is
// partitioned.

import { expect, test } from "vitest";
import { Client } from "#client";
import { Etcd } from "#embed";
import { startGrpcProxy } from "#proxy";
import { until } from "#testing";
import { runOurs } from "../cli/in-process.js";

test.each([
  ["the leader", 0],
  ["a follower", 1],
])("the proxy keeps serving when %s is partitioned", async (_, next) => {
  await using cluster = await Etcd.cluster(3, { memory: true });
  const { endpoints } = cluster;
  const proxy = await startGrpcProxy({ client: { endpoints }, listenAddress: "127.0.0.1:0" });
  const clients = [endpoints, [`127.0.0.1:${proxy.port}`]].map((all) => new Client({ endpoints: all }));
  await clients[0].kv.put("watched", "before");
  const watches = clients.map((client) => client.watch.create("watched", { startRevision: 1 }));
  const events = watches.map((watch) => watch[Symbol.asyncIterator]());
  for (const one of events) await one.next();
  const locks = await Promise.all(clients.map((client, i) => client.lock(`held${i}`)));

  const alone = ((await cluster.leader()) + next) % 3;
  cluster.partition([alone]);
  const direct = new Client({ endpoints: [endpoints[alone]] });
  await until(async () => (await direct.maintenance.status()).leader === 0n);

  for (const all of [endpoints.join(), `127.0.0.1:${proxy.port}`])
    for (const line of ["put a b", "get a", "lock l true", "put a c", "lease grant 60", "del a"])
      expect({ line, ...(await runOurs({ args: ["--endpoints", all, ...line.split(" ")] })) }).toMatchObject({
        line,
        code: 0,
      });
  await clients[0].kv.put("watched", "after");
  for (const one of events)
    expect(await one.next()).toMatchObject({ value: { events: [{ kv: { version: 2 } }] } });
  for (const lock of locks) expect(lock.signal.aborted).toBe(false);

  for (const lock of locks) await lock.unlock();
  for (const client of [direct, ...clients]) client.close();
  await proxy.close();
});
