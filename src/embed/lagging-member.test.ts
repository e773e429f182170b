// Tests that the limits of a read-only transaction hold for the current keys, even if the member that receives it lags.

import { expect, test, vi } from "vitest";
import { compare, op } from "#client";
import { Scheduler } from "../server/clients/scheduler.js";
import { Etcd } from "./etcd.js";

/** With 4000 keys, these exceed the limit on the keys that a transaction may examine. */
const COMPARES = Array.from({ length: 128 }, () => compare.value("k/", "=", "v", { prefix: true }));
const LISTS = COMPARES.map(() => op.get("k/", { prefix: true }));
const LONG = { timeoutMs: 100_000 };

/** Returns a cluster with a follower that lacks 4000 keys until `cluster.heal`. */
async function startLagging() {
  const cluster = await Etcd.cluster(3, { memory: true, settings: { electionTimeoutMs: 5000 } });
  const leader = await cluster.leader();
  const follower = (leader + 1) % 3;
  const [current, lagging] = [leader, follower].map((i) =>
    cluster.client({ endpoints: [cluster.endpoints[i]] }),
  );
  await lagging.kv.put("warm", "up");
  cluster.partition([follower]);
  for (let i = 0; i < 40; i++)
    await current.kv.txn({ success: Array.from({ length: 100 }, (_, j) => op.put(`k/${i}/${j}`, "v")) });
  return { cluster, lagging, [Symbol.asyncDispose]: () => cluster.stop() };
}

test("a transaction that only reads is rejected for keys that its member lacked", async () => {
  await using started = await startLagging();
  using arrived = vi.spyOn(Scheduler.prototype, "read");
  const outcome = started.lagging.kv
    .txn({ compare: COMPARES, success: LISTS, failure: LISTS }, LONG)
    .catch(String);
  await expect.poll(() => arrived.mock.calls.length).toBeGreaterThan(0);
  started.cluster.heal();
  expect(await outcome).toMatch(/too many operations/);
});
