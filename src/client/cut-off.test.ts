// Tests how the client avoids a partitioned member, which responds but cannot serve.

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ErrNoLeader, ErrTimeout, ErrUserEmpty, type RpcError } from "#proto";
import type { Client } from "./client.js";
import type { ConnectionStatus } from "./status.js";
import { FakeCluster } from "./testkit.js";
import { CallFailure } from "./transport.js";

let cluster: FakeCluster;
let client: Client;
/** Ports of members without a leader. */
const leaderless = new Set<number>();
/** Calls that wait for a leader. */
let waiting: ((response: Uint8Array) => void)[];

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
  leaderless.clear();
  waiting = [];
  cluster = new FakeCluster();
  // Like etcd: it rejects those who insist on a leader, and lets the others wait until there is one.
  cluster.handler = (port, _path, { metadata }) => {
    if (!leaderless.has(port)) return new Uint8Array(0);
    if (metadata["hasleader"] === "true") return failureOf(ErrNoLeader);
    return new Promise((resolve) => waiting.push(resolve));
  };
  client = cluster.client([1, 2, 3], { callTimeoutMs: undefined });
  for (let i = 0; i < 4; i++) await client.kv.get("a");
});

afterEach(() => {
  client.close();
  vi.useRealTimers();
});

function failureOf({ code, message }: RpcError): CallFailure {
  return new CallFailure(code, message);
}

/** The members that have got the calls of `work`, without questions of the client. */
async function served(work: () => Promise<unknown>): Promise<string[]> {
  cluster.calls.length = 0;
  await work();
  return cluster.calls.filter((call) => !/Check|MemberList/.test(call));
}

test("writes go at once to a healthy member, and the partitioned one is tried only once", async () => {
  leaderless.add(2);
  const calls = await served(async () => {
    for (let i = 0; i < 9; i++) await client.kv.put("a", "b");
  });
  expect(calls).toHaveLength(10);
  expect(calls.filter((call) => call.startsWith("2"))).toEqual(["2 Put"]);
});

test("a client that may not list the members also avoids the partitioned one", async () => {
  const { handler } = cluster;
  cluster.handler = (port, path, ...rest) =>
    path.endsWith("MemberList") ? failureOf(ErrUserEmpty) : handler(port, path, ...rest);
  leaderless.add(2);
  const calls = await served(async () => {
    for (let i = 0; i < 9; i++) {
      await client.kv.put("a", "b");
      await vi.advanceTimersByTimeAsync(300);
    }
  });
  expect(calls.filter((call) => call.startsWith("2"))).toEqual(["2 Put"]);
  leaderless.clear();
  await vi.advanceTimersByTimeAsync(300);
  expect(await served(() => Promise.all([1, 2, 3].map(() => client.kv.put("a", "b"))))).toContain("2 Put");
});

test("status reports which member cannot serve and why, and reports its recovery", async () => {
  const seen: ConnectionStatus[] = [];
  const follow = (async () => {
    for await (const status of client.status()) seen.push(status);
  })();
  leaderless.add(2);
  for (let i = 0; i < 3; i++) await client.kv.put("a", "b");
  await vi.advanceTimersByTimeAsync(0);
  expect(seen.at(-1)).toMatchObject({ type: "disconnected", endpoint: "127.0.0.1:2" });
  expect(seen.at(-1)?.cause?.message).toBe("etcdserver: no leader");
  leaderless.clear();
  for (const answer of waiting) answer(new Uint8Array(0));
  await vi.advanceTimersByTimeAsync(0);
  expect(seen.at(-1)).toMatchObject({ type: "connected", endpoint: "127.0.0.1:2" });
  const calls = await served(() => Promise.all([1, 2, 3].map(() => client.kv.put("a", "b"))));
  expect(calls.sort()).toEqual(["1 Put", "2 Put", "3 Put"]);
  client.close();
  await follow;
});

test("calls wait for a leader, and report its absence when they time out", async () => {
  for (const port of [1, 2, 3]) leaderless.add(port);
  const late = expect(client.kv.put("a", "b")).rejects.toThrow(
    "no endpoint can serve 127.0.0.1:1: etcdserver: no leader; 127.0.0.1:2: etcdserver: no leader",
  );
  await vi.advanceTimersByTimeAsync(6000);
  await late;
});

test("requests that need no leader are served without one", async () => {
  for (const port of [1, 2, 3]) leaderless.add(port);
  cluster.handler = (port, path, { metadata }) => {
    if (leaderless.has(port) && metadata["hasleader"] === "true") return failureOf(ErrNoLeader);
    return path.endsWith("MemberList") ? new Promise(() => {}) : new Uint8Array(0);
  };
  await client.kv.get("a", { serializable: true });
  await client.maintenance.status();
  const refused = expect(client.kv.put("a", "b", { requireLeader: true }));
  const isTold = refused.rejects.toMatchObject({ row: ErrNoLeader });
  await vi.advanceTimersByTimeAsync(100);
  await isTold;
  await client.kv.get("a", { serializable: true });
});

test("a watch moves away from a member that has lost its leader", async () => {
  client.watch.create("a");
  await vi.advanceTimersByTimeAsync(0);
  const [stream] = cluster.streams;
  stream.respond({ created: true, watchId: 0n, header: { revision: 10n } });
  leaderless.add(stream.port);
  await vi.advanceTimersByTimeAsync(2600);
  expect(stream.canceled).toBe(true);
  expect(cluster.streams[1].port).not.toBe(stream.port);
  expect(cluster.streams[1].creations[0].startRevision).toBe(11n);
});

test("a member whose calls time out is probed, and avoided unless it passes the probe", async () => {
  cluster.handler = (port, path) => {
    if (port !== 2) return new Uint8Array(0);
    return path.endsWith("Put") ? failureOf(ErrTimeout) : new Promise(() => {});
  };
  const results = await Promise.allSettled([1, 2, 3].map(() => client.kv.put("a", "b")));
  expect(results.filter(({ status }) => status === "rejected")).toHaveLength(1);
  await vi.advanceTimersByTimeAsync(2600);
  const calls = await served(async () => {
    for (let i = 0; i < 6; i++) await client.kv.put("a", "b");
  });
  expect(calls.filter((call) => call.startsWith("2"))).toEqual([]);
});
