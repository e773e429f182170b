// Tests that the limits of a transaction hold for the current keys, even if the member that receives it lags.

import { expect, test, vi } from "vitest";
import { compare, op } from "#client";
import { Store } from "#mvcc";
import { Scheduler } from "../server/clients/scheduler.js";
import { Etcd } from "./etcd.js";

/** With 1000 keys, these exceed the limit on the keys that a transaction may examine. */
const COMPARES = Array.from({ length: 128 }, () => compare.value("k/", "=", "v", { prefix: true }));
const LONG = { timeoutMs: 100_000 };

/** Returns a cluster with a follower that lacks 1000 keys until `cluster.heal`. */
async function startLagging() {
  const cluster = await Etcd.cluster(3, { memory: true, settings: { electionTimeoutMs: 5000 } });
  const leader = await cluster.leader();
  const follower = (leader + 1) % 3;
  const [current, lagging] = [leader, follower].map((i) =>
    cluster.client({ endpoints: [cluster.endpoints[i]] }),
  );
  await lagging.kv.put("warm", "up");
  cluster.partition([follower]);
  await Promise.all(Array.from({ length: 1000 }, (_, i) => current.kv.put(`k/${i}`, "v")));
  return { cluster, lagging, [Symbol.asyncDispose]: () => cluster.stop() };
}

test.each([
  ["writes", op.put("done", "x"), Scheduler.prototype, "propose"],
  ["only reads", op.get("done"), Store.prototype, "writeRefusal"],
])(
  "a transaction that %s is rejected for keys that its member lacked",
  async (_title, last, owner, method) => {
    await using started = await startLagging();
    using arrived = vi.spyOn(owner as Scheduler, method as "propose");
    const outcome = started.lagging.kv.txn({ compare: COMPARES, success: [last] }, LONG).catch(String);
    await expect.poll(() => arrived.mock.calls.length).toBeGreaterThan(0);
    started.cluster.heal();
    expect(await outcome).toMatch(/too many operations/);
  },
);

test("a transaction that is cancelled while it waits to be measured does not hold up later writes", async () => {
  await using cluster = await Etcd.cluster(1, { memory: true });
  const { kv } = cluster.client();
  await kv.put("warm", "up");
  using read = vi.spyOn(Scheduler.prototype, "read").mockImplementationOnce(() => {});
  const cancel = new AbortController();
  const cancelled = kv
    .txn({ compare: COMPARES, failure: [op.put("done", "x")] }, { signal: cancel.signal })
    .catch(String);
  await expect.poll(() => read.mock.calls.length).toBe(1);
  const later = kv.put("later", "x");
  cancel.abort();
  await Promise.all([cancelled, later]);
  expect((await kv.get("done")).kvs).toEqual([]);
});

test("cancelled writes do not pile up behind a transaction that waits to be measured", async () => {
  await using cluster = await Etcd.cluster(1, { memory: true });
  const { kv } = cluster.client();
  await kv.put("warm", "up");
  using read = vi.spyOn(Scheduler.prototype, "read").mockImplementationOnce(() => {});
  using propose = vi.spyOn(Scheduler.prototype, "propose");
  const waiting = kv.txn({ compare: COMPARES, failure: [op.put("done", "x")] }, LONG);
  const cancel = new AbortController();
  const cancelled = kv.put("cancelled", "x", { signal: cancel.signal }).catch(String);
  await expect.poll(() => propose.mock.calls.length).toBe(2);
  const failed = vi.spyOn(propose.mock.calls[1][3], "onFailed");
  cancel.abort();
  await expect.poll(() => failed.mock.calls.length, { timeout: 20_000 }).toBe(1);
  (read.mock.contexts[0] as Scheduler).read(...read.mock.calls[0]);
  await Promise.all([waiting, cancelled]);
  expect((await kv.get("done")).kvs).toHaveLength(1);
});

test("the request for a lock needs no extra round trip", async () => {
  await using cluster = await Etcd.cluster(1, { memory: true });
  using propose = vi.spyOn(Scheduler.prototype, "propose");
  const lock = await cluster.client().lock("name");
  await lock.unlock();
  expect(propose.mock.calls.length).toBeGreaterThan(1);
  for (const [, , , waiter] of propose.mock.calls) expect(waiter.measure).toBeUndefined();
});
