// Tests that large transactions are served if etcd's flags allow them, and that an idle cluster delays no request.

import { expect, onTestFinished, test, vi } from "vitest";
import { op } from "#client";
import { PipelineGate } from "#fairness";
import { Scheduler } from "../server/clients/scheduler.js";
import { Etcd } from "./etcd.js";

const LONG = { timeoutMs: 100_000 };

test("raised flags admit a JSON transaction of 30 000 keys, and one range may read 120 000", async () => {
  const listen = { listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [] };
  const raised = { maxTxnOps: 100_000, maxRequestBytes: 50_000_000, electionTimeoutMs: 20_000 };
  const etcd = await Etcd.start({ ...listen, ...raised, logLevel: "error" }, { memory: true });
  onTestFinished(() => etcd.stop());
  const keys = Array.from({ length: 30_000 }, (_, i) => btoa(`k/a${i}`));
  const body = JSON.stringify({
    compare: keys.map((key) => ({ key, target: "MOD", result: "LESS", mod_revision: "2" })),
    success: keys.map((key) => ({ requestPut: { key, value: btoa("v") } })),
  });
  const response = await fetch(`http://127.0.0.1:${etcd.clientPort()}/v3/kv/txn`, { method: "POST", body });
  expect(await response.json()).toMatchObject({ succeeded: true });
  const { kv } = etcd.client();
  await kv.txn({ success: Array.from({ length: 90_000 }, (_, i) => op.put(`k/b${i}`, "v")) }, LONG);
  await kv.put("k/a7", "newest");
  const names = op.get("k/", { prefix: true, keysOnly: true });
  const newest = op.get("k/", { prefix: true, limit: 1, sort: { by: "mod", order: "descend" } });
  const { responses } = await kv.txn({ success: [names, newest] }, LONG);
  expect(responses).toMatchObject([{ count: 120_000 }, { kvs: [{ version: 2 }] }]);
}, 200_000);

test("a response of 6 MB is served although every sample of it is a large value", async () => {
  const listen = { listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [] };
  const etcd = await Etcd.start({ ...listen, logLevel: "error" }, { memory: true });
  onTestFinished(() => etcd.stop());
  const { kv } = etcd.client();
  for (let shard = 1000; shard < 1256; shard++) {
    const slots = Array.from({ length: 127 }, (_, i) => op.put(`s/${shard}/slot/${i}`, "free"));
    await kv.txn({ success: [op.put(`s/${shard}/config`, "c".repeat(20_000)), ...slots] }, LONG);
  }
  const list = op.get("s/", { prefix: true });
  for (const success of [[list], [list, op.put("k", "v")]])
    expect((await kv.txn({ success }, LONG)).responses[0]).toHaveProperty("kvs.length", 32_768);
  for (let i = 0; i < 6; i++) await kv.put(`large/${i}`, new Uint8Array(1e6), LONG);
  const large = op.get("large/", { prefix: true });
  await expect(kv.txn({ success: Array(100).fill(large) }, LONG)).rejects.toThrow(/larger than max/);
  // The buffer of such a response is given to the transport, so the next write must not reuse it.
  const writes = ["a", "b"].map((key) =>
    kv.txn({ success: [large, large, op.put(key, ""), op.get(key)] }, LONG),
  );
  for (const { header, responses } of await Promise.all(writes))
    expect(responses).toMatchObject([
      { count: 6 },
      { count: 6 },
      {},
      { kvs: [{ modRevision: header.revision }] },
    ]);
  expect(await kv.delete("s/", { prefix: true, prevKv: true, ...LONG })).toHaveProperty(
    "prevKvs.length",
    32_768,
  );
});

test("an idle follower queues no burst of ranges, and proposes writes with ranges at once", async () => {
  await using cluster = await Etcd.cluster(3, { memory: true, settings: { electionTimeoutMs: 5000 } });
  const client = cluster.client({ endpoints: [cluster.endpoints[((await cluster.leader()) + 1) % 3]] });
  await client.kv.put("d/1", "x");
  using enqueue = vi.spyOn(PipelineGate.prototype, "enqueue");
  await Promise.all(Array.from({ length: 150 }, () => client.kv.get("d/", { prefix: true })));
  using read = vi.spyOn(Scheduler.prototype, "read");
  await client.kv.txn({ success: [op.put("k", "v"), op.delete("d/", { prefix: true })] });
  await client.kv.delete("k", { prefix: true, prevKv: true });
  expect([enqueue.mock.calls.length, read.mock.calls.length]).toEqual([0, 0]);
});
