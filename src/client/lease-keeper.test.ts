// Tests when a lease counts as lost. The server counts the TTL from when it receives a renewal, so the client
// must count from when it sent it.

import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { rpcpb, StatusCode } from "#proto";
import { type Client, Session } from "./client.js";
import type { EtcdError } from "./errors.js";
import { FakeCluster, type FakeStream } from "./testkit.js";
import { CallFailure } from "./transport.js";

let cluster: FakeCluster;
let client: Client;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
  cluster = new FakeCluster();
  client = cluster.client([1, 2], { callTimeoutMs: undefined });
});

afterEach(() => {
  client.close();
  vi.useRealTimers();
});

function granted(ttl: number): Uint8Array {
  const response = { ID: 7n, TTL: BigInt(ttl) };
  return toBinary(rpcpb.LeaseGrantResponseSchema, create(rpcpb.LeaseGrantResponseSchema, response));
}

function renewed(ttl: number): Uint8Array {
  const response = { ID: 7n, TTL: BigInt(ttl) };
  return toBinary(rpcpb.LeaseKeepAliveResponseSchema, create(rpcpb.LeaseKeepAliveResponseSchema, response));
}

function renewals(stream: FakeStream): bigint[] {
  return stream.messages.map((message) => fromBinary(rpcpb.LeaseKeepAliveRequestSchema, message).ID);
}

/** When the lease ends, in milliseconds from now; undefined while it lives. */
function endOf(ended: Promise<EtcdError | undefined>): { at: number | undefined } {
  const start = performance.now();
  const end: { at: number | undefined } = { at: undefined };
  void ended.then(() => {
    end.at = performance.now() - start;
  });
  return end;
}

test("a lease that this client granted has its TTL before the first renewal", async () => {
  cluster.handler = () => granted(60);
  const { id } = await client.lease.grant(60);
  cluster.down.add(1).add(2);
  cluster.lost.get(1)?.();
  cluster.lost.get(2)?.();
  const end = endOf(client.lease.keepAlive(id).ended);
  await vi.advanceTimersByTimeAsync(59_000);
  expect(end.at).toBe(undefined);
  await vi.advanceTimersByTimeAsync(1000);
  expect(end.at).toBeGreaterThan(59_000);
  expect(end.at).toBeLessThanOrEqual(60_000);
});

test("a lease that is resumed shortly before it expires is renewed", async () => {
  cluster.handler = () => granted(10);
  const { id } = await client.lease.grant(10);
  client.lease.keepAlive(id).close();
  await vi.advanceTimersByTimeAsync(9900);
  const end = endOf(client.lease.keepAlive(id).ended);
  await vi.advanceTimersByTimeAsync(300);
  const stream = cluster.streams.at(-1)!;
  expect(renewals(stream)).toEqual([id]);
  stream.observer.onMessage(renewed(10));
  await vi.advanceTimersByTimeAsync(3000);
  expect(end.at).toBe(undefined);
});

test("the TTL counts from when the renewal was sent, not from its response", async () => {
  const end = endOf(client.lease.keepAlive(7n).ended);
  await vi.advanceTimersByTimeAsync(0);
  expect(renewals(cluster.streams[0])).toEqual([7n]);
  await vi.advanceTimersByTimeAsync(3000);
  cluster.streams[0].observer.onMessage(renewed(10));
  cluster.down.add(1).add(2);
  cluster.lost.get(1)?.();
  cluster.lost.get(2)?.();
  cluster.streams[0].observer.onEnd(new CallFailure(StatusCode.Unavailable, "reset"));
  await vi.advanceTimersByTimeAsync(7000);
  expect(end.at).toBeLessThanOrEqual(10_000);
});

test("a renewal without a response is retried on another member within the TTL", async () => {
  const end = endOf(client.lease.keepAlive(7n).ended);
  await vi.advanceTimersByTimeAsync(0);
  const [first] = cluster.streams;
  first.observer.onMessage(renewed(3));
  cluster.frozen.add(first.port);
  await vi.advanceTimersByTimeAsync(2400);
  expect(first.canceled).toBe(true);
  expect(cluster.streams[1].port).not.toBe(first.port);
  expect(renewals(cluster.streams[1])).toEqual([7n]);
  expect(end.at).toBe(undefined);
});

test("a session gets a lease whose TTL had not elapsed when the response arrived", async () => {
  let grants = 0;
  cluster.handler = (_port, path) => {
    if (path.endsWith("/LeaseGrant") && ++grants === 1) vi.advanceTimersByTime(4000);
    return granted(3);
  };
  const { lost } = await Session.create(client, { ttl: 3 });
  expect(grants).toBe(2);
  await vi.advanceTimersByTimeAsync(3000);
  expect(lost.aborted).toBe(true);
});

test("a lease whose renewal is denied does not block the renewal of the others", async () => {
  for (const id of [7n, 8n]) client.lease.keepAlive(id);
  await vi.advanceTimersByTimeAsync(0);
  expect(renewals(cluster.streams[0])).toEqual([7n, 8n]);
  cluster.streams[0].observer.onEnd(
    new CallFailure(StatusCode.InvalidArgument, "etcdserver: permission denied"),
  );
  await vi.advanceTimersByTimeAsync(600);
  expect(renewals(cluster.streams[1])).toEqual([8n, 7n]);
});
