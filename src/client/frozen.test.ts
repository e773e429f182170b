// Tests the failover from a frozen member, whose connections stay open although it never responds.

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { StatusCode } from "#proto";
import type { Client } from "./client.js";
import { FakeCluster } from "./testkit.js";
import { CallFailure, type CallSettings } from "./transport.js";

let cluster: FakeCluster;
let client: Client;

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
  cluster = new FakeCluster();
  client = cluster.client([1, 2, 3], { callTimeoutMs: undefined });
  for (let i = 0; i < 4; i++) await client.kv.get("a");
});

afterEach(() => {
  client.close();
  vi.useRealTimers();
});

/** Freezes the member that gets the next call, and returns the result of the call when it comes. */
function freezeNext(call: () => Promise<unknown>): { port: number; result: string | undefined } {
  const before = cluster.calls.length;
  for (const port of [1, 2, 3]) cluster.frozen.add(port);
  const seen: { port: number; result: string | undefined } = { port: 0, result: undefined };
  call().then(
    () => {
      seen.result = "ok";
    },
    (error: Error) => {
      seen.result = error.message;
    },
  );
  seen.port = Number(cluster.calls[before].split(" ")[0]);
  for (const port of [1, 2, 3]) if (port !== seen.port) cluster.frozen.delete(port);
  return seen;
}

test("a read is served by another member within its deadline", async () => {
  const read = freezeNext(() => client.kv.get("a", { timeoutMs: 20_000 }));
  await vi.advanceTimersByTimeAsync(2600);
  expect(read.result).toBe("ok");
});

test("a write is not retried, because it may have been applied, and later calls go to other members", async () => {
  const write = freezeNext(() => client.kv.put("a", "b"));
  await vi.advanceTimersByTimeAsync(2600);
  expect(write.result).toBe(undefined);
  cluster.calls.length = 0;
  for (let i = 0; i < 6; i++) await client.kv.put("a", "b");
  expect(cluster.calls.some((call) => call.startsWith(`${write.port} Put`))).toBe(false);
});

test("a retried write is cancelled on the frozen member, so that it is not applied there later", async () => {
  const tries: CallSettings[] = [];
  cluster.handler = (_port, path, settings) => {
    if (path.endsWith("Put")) tries.push(settings);
    return tries.length > 1 || path.endsWith("Check") ? new Uint8Array(0) : new Promise(() => {});
  };
  const write = client.kv.put("a", "b", { repeatable: true });
  await vi.advanceTimersByTimeAsync(0);
  const [frozen] = cluster.calls.slice(-1)[0].split(" ");
  cluster.frozen.add(Number(frozen));
  await vi.advanceTimersByTimeAsync(2600);
  await write;
  expect(tries).toHaveLength(2);
  expect(tries[0].signal?.aborted).toBe(true);
});

test("watches move away from a frozen member", async () => {
  client.watch.create("a");
  await vi.advanceTimersByTimeAsync(0);
  const [stream] = cluster.streams;
  stream.respond({ created: true, watchId: 0n, header: { revision: 10n } });
  cluster.frozen.add(stream.port);
  await vi.advanceTimersByTimeAsync(2600);
  expect(stream.canceled).toBe(true);
  expect(cluster.streams[1].port).not.toBe(stream.port);
  expect(cluster.streams[1].creations[0].startRevision).toBe(11n);
});

test("watches move to a member that the client discovered later", async () => {
  const late = cluster.client([1]);
  late.watch.create("a");
  await vi.advanceTimersByTimeAsync(0);
  late.setEndpoints(["127.0.0.1:1", "127.0.0.1:2"]);
  cluster.frozen.add(1);
  await vi.advanceTimersByTimeAsync(2600);
  expect(cluster.streams.map(({ port }) => port)).toEqual([1, 2]);
  late.close();
});

test("nothing moves while no other member responds, nor away from a member that is merely idle", async () => {
  client.watch.create("a");
  await vi.advanceTimersByTimeAsync(0);
  const [stream] = cluster.streams;
  await vi.advanceTimersByTimeAsync(10_000);
  for (const port of [1, 2, 3]) cluster.frozen.add(port);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(stream.canceled).toBe(false);
  expect(cluster.streams).toHaveLength(1);
});

test("a member behind a proxy is used again when it responds itself, not when the proxy does", async () => {
  let isGone = true;
  cluster.handler = (port, path) => {
    if (port !== 1 || !isGone) return new Uint8Array(0);
    if (!/Check|MemberList/.test(path)) return new Promise(() => {});
    return new CallFailure(StatusCode.Unavailable, "503 Service Unavailable");
  };
  const reads = Promise.all([1, 2, 3].map(() => client.kv.get("a")));
  await vi.advanceTimersByTimeAsync(3000);
  await reads;
  isGone = false;
  await vi.advanceTimersByTimeAsync(5000);
  cluster.calls.length = 0;
  for (let i = 0; i < 3; i++) await client.kv.get("a");
  expect(cluster.calls).toContain("1 Range");
});

test("an idle client sends no requests", async () => {
  cluster.calls.length = 0;
  await vi.advanceTimersByTimeAsync(60_000);
  expect(cluster.calls).toEqual([]);
});
