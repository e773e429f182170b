// Tests `Etcd.cluster`: its members can be killed, frozen and partitioned, and come back with their data.

import { existsSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { type Client, compare } from "#client";
import { until } from "#testing";
import { Etcd } from "../embed/etcd.js";
import { Listeners } from "../embed/listeners.js";

describe("one cluster of three", () => {
  let cluster: Awaited<ReturnType<typeof Etcd.cluster>>;
  beforeAll(async () => {
    cluster = await Etcd.cluster(3, { memory: true });
  });
  afterAll(() => cluster.stop());

  test("members can be killed, frozen and partitioned, and they recover", async () => {
    await cluster.client().kv.put("k", "0");
    const faults: [(i: number) => unknown, (i: number) => unknown][] = [
      [(i) => cluster.kill(i), (i) => cluster.restart(i)],
      [(i) => cluster.freeze(i), (i) => cluster.thaw(i)],
      [(i) => cluster.partition([i]), () => cluster.heal()],
    ];
    for (const [round, [strike, repair]] of faults.entries()) {
      const leader = await cluster.leader();
      await strike(leader);
      const next = await cluster.leader();
      expect(next).not.toBe(leader);
      await cluster.client({ endpoints: [cluster.endpoints[next]] }).kv.put("k", "");
      await repair(leader);
      const back = cluster.client({ endpoints: [cluster.endpoints[leader]] });
      expect((await back.kv.get("k")).kvs[0].version).toBe(round + 2);
    }
  });

  test("a partitioned member does not serve a transaction that only compares", async () => {
    const client = cluster.client();
    const { header } = await client.kv.put("k", "old");
    const lagging = (await cluster.leader()) === 0 ? 1 : 0;
    const alone = cluster.client({ endpoints: [cluster.endpoints[lagging]] });
    const isOld = { compare: [compare.modRevision("k", "=", header.revision)] };
    expect((await alone.kv.txn(isOld)).succeeded).toBe(true);
    cluster.partition([lagging]);
    await cluster.client({ endpoints: [cluster.endpoints[await cluster.leader()]] }).kv.put("k", "new");
    await expect(alone.kv.txn(isOld, { timeoutMs: 500 })).rejects.toThrow("deadline exceeded");
    cluster.heal();
    expect((await alone.kv.txn(isOld)).succeeded).toBe(false);
  });

  test("members can still be controlled once the cluster has users", async () => {
    const { auth } = cluster.client();
    await auth.addUser("root", "p");
    await auth.addRole("root");
    await auth.grantRole("root", "root");
    await auth.enable();
    const leader = await cluster.leader();
    await cluster.kill(leader);
    const next = await cluster.leader();
    expect(next).not.toBe(leader);
    const rootAt = (i: number): Client =>
      cluster.client({ endpoints: [cluster.endpoints[i]], username: "root", password: "p" });
    await rootAt(next).kv.put("k", "written while a member was down");
    await cluster.restart(leader);
    expect(await rootAt(leader).namespace("").get("k")).toBe("written while a member was down");
  });
});

test("a membership change that arrives just after the leader froze is made by the next leader", async () => {
  await using cluster = await Etcd.cluster(3, { memory: true, settings: { strictReconfigCheck: false } });
  const leader = await cluster.leader();
  // With one endpoint the client would not wait for a member that is just looking for a leader.
  const client = cluster.client({ endpoints: cluster.endpoints.filter((_, i) => i !== leader) });
  await client.kv.get("k");
  cluster.freeze(leader);
  await client.cluster.add(["http://127.0.0.1:1"], { learner: true });
  expect((await client.cluster.list()).members).toHaveLength(4);
});

test("two concurrent membership changes are applied one after the other", async () => {
  await using cluster = await Etcd.cluster(3, { memory: true, settings: { strictReconfigCheck: false } });
  const client = cluster.client({ endpoints: cluster.endpoints.slice(0, 1) });
  const { id } = (await client.cluster.add(["http://127.0.0.1:1"], { learner: true })).member;
  await Promise.all([
    client.cluster.remove(id, { timeoutMs: 5000 }),
    client.cluster.add(["http://127.0.0.1:2"], { timeoutMs: 5000 }),
  ]);
  expect((await client.cluster.list()).members).toHaveLength(4);
});

test("a member that was added and removed can be added again within the same second", async () => {
  vi.useFakeTimers({ toFake: ["Date"] });
  const cluster = await Etcd.cluster(1, { memory: true });
  try {
    const client = cluster.client();
    const add = () => client.cluster.add(["http://127.0.0.1:1"], { learner: true });
    await client.cluster.remove((await add()).member.id);
    expect((await add()).members).toHaveLength(2);
  } finally {
    await cluster.stop();
    vi.useRealTimers();
  }
});

test("the other members elect a leader at once when theirs is removed", async () => {
  const settings = { electionTimeoutMs: 5000, strictReconfigCheck: false };
  await using cluster = await Etcd.cluster(3, { memory: true, settings });
  const leader = await cluster.leader();
  const clientOf = (i: number) => cluster.client({ endpoints: [cluster.endpoints[i % 3]] });
  const { memberId } = (await clientOf(leader).kv.get("k")).header;
  await clientOf(leader + 1).cluster.remove(memberId);
  await clientOf(leader + 2).kv.put("k", "v", { timeoutMs: 4000 });
});

test("a killed member keeps its data on disk, and the directory is removed with the cluster", async () => {
  const cluster = await Etcd.cluster(1);
  const client = cluster.client();
  await client.kv.put("k", "v");
  await cluster.kill(0);
  await cluster.restart(0);
  expect((await client.kv.get("k")).count).toBe(1);
  const { folder } = cluster;
  expect(existsSync(folder)).toBe(true);
  await cluster.stop();
  expect(existsSync(folder)).toBe(false);
  await expect(client.kv.get("k")).rejects.toThrow("context canceled");
});

test("stopping the cluster ends a wait for a leader", async () => {
  const cluster = await Etcd.cluster(2, { memory: true });
  await cluster.kill(0);
  const waiting = cluster.leader();
  const rejected = expect(waiting).rejects.toThrow("the cluster was stopped before a majority followed");
  await cluster.stop();
  await rejected;
});

/** Resolves once a member that is being started serves the others. It then waits for them. */
async function untilMemberWaits(): Promise<void> {
  const serve = vi.spyOn(Listeners.prototype, "serve");
  await until(() => serve.mock.calls.length > 0);
  serve.mockRestore();
}

test("stopping the cluster stops a member that waits for its peers", async () => {
  const cluster = await Etcd.cluster(3);
  await Promise.all([0, 1, 2].map((i) => cluster.kill(i)));
  const waits = untilMemberWaits();
  const waiting = cluster.restart(0).catch(String);
  await waits;
  await cluster.stop();
  expect(existsSync(cluster.folder)).toBe(false);
  expect(await waiting).toBe("Error: member 0 was killed before it served");
});

test("stopping the cluster stops a restarting member, however long it takes to release its files", async () => {
  const cluster = await Etcd.cluster(2);
  await cluster.kill(1);
  const starter = Etcd as unknown as { launch: typeof Etcd.start };
  const { launch } = starter;
  const order: string[] = [];
  let letGo = (): void => {};
  const held = new Promise<void>((resolve) => {
    letGo = resolve;
  });
  const slow = vi.spyOn(starter, "launch").mockImplementation(async (...given) => {
    try {
      return await launch(...given);
    } finally {
      await held;
      order.push("member ended");
    }
  });
  const restarted = cluster.restart(0).catch(String);
  await until(() => slow.mock.calls.length > 0);
  slow.mockRestore();
  const stopping = cluster.stop().then(() => order.push("cluster stopped"));
  // A stop that does not wait would be over by the end of a whole other cluster.
  await (await Etcd.cluster(1)).stop();
  letGo();
  await stopping;
  expect(order).toEqual(["member ended", "cluster stopped"]);
  expect(await restarted).toBe("Error: member 0 was killed before it served");
});

test("a member that waits for its peers can be restarted, and still stops with the cluster", async () => {
  const cluster = await Etcd.cluster(2, { memory: true });
  await Promise.all([cluster.kill(0), cluster.kill(1)]);
  const restart = () => cluster.restart(0).catch(String);
  const waits = untilMemberWaits();
  const first = restart();
  await waits;
  const second = restart();
  expect(await first).toBe("Error: member 0 was started again before it served");
  await cluster.stop();
  expect(await second).toBe("Error: member 0 was killed before it served");
});

test("a server provides an in-process client", async () => {
  await using etcd = await Etcd.start(
    { listenPeerUrls: [], listenClientUrls: ["http://127.0.0.1:0"] },
    { memory: true },
  );
  const client = etcd.client();
  await client.kv.put("k", "v");
  expect(await client.namespace("").get("k")).toBe("v");
});

test("an invalid argument is rejected with the cause", async () => {
  await expect(Etcd.cluster(0)).rejects.toThrow("a cluster has a number of members, such as 3, not 0");
  const options = { memroy: true } as object;
  await expect(Etcd.cluster(1, options)).rejects.toThrow(
    'Etcd.cluster has no option "memroy"; it has memory, settings',
  );
  await expect(Etcd.start({}, options)).rejects.toThrow('Etcd.start has no option "memroy"; it has memory, ');
  await using cluster = await Etcd.cluster(1, { memory: true });
  expect(() => cluster.partition(0 as never)).toThrow("a group is a list of members, such as [0], not 0");
  expect(await cluster.leader()).toBe(0);
});

test("leases get unique ids even if the clock does not advance across a restart", async () => {
  vi.useFakeTimers({ toFake: ["Date"] });
  const cluster = await Etcd.cluster(1, { memory: true });
  try {
    const { lease } = cluster.client();
    await lease.grant(60);
    await cluster.restart(0);
    await lease.grant(60);
    expect((await lease.leases()).leases).toHaveLength(2);
  } finally {
    await cluster.stop();
    vi.useRealTimers();
  }
});

test("members and network clients work under fake timers", async () => {
  const cluster = await Etcd.cluster(3, { memory: true });
  vi.useFakeTimers({
    toFake: ["setTimeout", "setInterval", "setImmediate", "queueMicrotask", "performance"],
  });
  try {
    const client = cluster.client();
    await client.kv.put("a", "1");
    expect(await client.lock("l", async () => (await client.kv.get("a")).count)).toBe(1);
    await cluster.kill(await cluster.leader());
    await cluster.leader();
  } finally {
    await cluster.stop();
    vi.useRealTimers();
  }
});
