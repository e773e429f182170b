// Tests the option `ttl` of `put`.

import { expect, test } from "vitest";
import { type Client, json, StatusCode, utf8Text } from "#client";
import { messageBytes, rpcpb } from "#proto";
import { until } from "#testing";
import { FakeCluster } from "../../../src/client/testkit.js";
import { startMember } from "./member.js";

let client: Client;

startMember("process", (started) => {
  ({ client } = started);
});

async function grantedTtlOf(key: string): Promise<number> {
  const [{ lease }] = (await client.kv.get(key)).kvs;
  return (await client.lease.timeToLive(lease)).grantedTtl;
}

test("the key expires, unless it is written again", async () => {
  const cache = client.namespace("cache/").as(json<number>());
  await cache.put("kept", 1, { ttl: 2 });
  await cache.put("kept", 2, { ttl: 600 });
  await cache.put("gone", 3, { ttl: 2 });
  await until(async () => (await cache.get("gone")) === undefined);
  expect({ value: await cache.get("kept"), ttl: await grantedTtlOf("cache/kept") }).toEqual({
    value: 2,
    ttl: 600,
  });
});

test("the other options of a put apply", async () => {
  await client.kv.put("options", "before");
  const { prevKv } = await client.kv.put("options", "", { ttl: 60, prevKv: true, ignoreValue: true });
  expect(utf8Text(prevKv!.value)).toBe("before");
  expect(await client.namespace("").get("options")).toBe("before");
  expect(await grantedTtlOf("options")).toBe(60);
});

test.each([
  { ttl: 0 },
  { ttl: 1.5 },
  { ttl: "5" },
  { ttl: 5, lease: 7n },
  { ttl: 5, ignoreLease: true },
  { ttl: 5, prevkv: true },
])("%o is rejected before anything is sent", async (options) => {
  const cluster = new FakeCluster();
  await expect(cluster.client().kv.put("a", "b", options as never)).rejects.toThrow(TypeError);
  expect(cluster.calls).toEqual([]);
});

test("one timeout covers the grant and the put", async () => {
  const cluster = new FakeCluster();
  const timeouts: number[] = [];
  cluster.handler = (_port, path, { timeoutMs }) => {
    timeouts.push(timeoutMs!);
    if (path.endsWith("/Put")) return new Uint8Array(0);
    const granted = messageBytes(rpcpb.LeaseGrantResponseSchema, { ID: 1n, TTL: 5n });
    const late = performance.now() + 100;
    return until(() => performance.now() > late).then(() => granted);
  };
  await cluster.client().kv.put("a", "b", { ttl: 5, timeoutMs: 60_000 });
  expect(timeouts[1]).toBeLessThan(60_000 - 100);
  await expect(client.kv.put("a", "b", { ttl: 5, signal: AbortSignal.abort() })).rejects.toMatchObject({
    code: StatusCode.Canceled,
  });
});
