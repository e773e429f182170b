// Tests fair scheduling and the slow-request log with real members. Order is measured in revisions, not in
// time.

import { fromBinary } from "@bufbuild/protobuf";
import { afterEach, expect, test } from "vitest";
import { op } from "#client";
import { ZapShapedLogger } from "#observability";
import { clientspb, lockpb, messageBytes, rpcpb } from "#proto";
import { dial } from "#rpc";
import { Etcd } from "./etcd.js";

const open: { stop(): Promise<void> }[] = [];

afterEach(async () => {
  for (const one of open.splice(0)) await one.stop();
});

test.each(["leader", "follower"])(
  "a put overtakes the backlog that other connections have at the %s",
  async (role) => {
    const cluster = await Etcd.cluster(3, { memory: true });
    open.push(cluster);
    const endpoints = [cluster.endpoints[((await cluster.leader()) + Number(role === "follower")) % 3]];
    const [light, ...greedy] = Array.from({ length: 9 }, () => cluster.client({ endpoints }));
    for (const client of [light, ...greedy]) await client.kv.put("warm", "up");
    const value = Buffer.alloc(50_000);
    const flood = greedy.flatMap((client) =>
      Array.from({ length: 60 }, () => client.kv.put("greedy", value, { timeoutMs: 100_000 })),
    );
    await Promise.race(flood);
    const { header } = await light.kv.put("light", "x");
    const last = Math.max(...(await Promise.all(flood)).map((response) => response.header.revision));
    expect(last - header.revision).toBeGreaterThan(flood.length / 4);
  },
);

const ALONE = { listenPeerUrls: [], listenClientUrls: ["http://127.0.0.1:0"], logLevel: "error" as const };

/** Takes a lock through the Lock service, from the loopback address. Returns the revision of the response. */
async function lockAt(etcd: Etcd, name: string): Promise<number> {
  const connection = await dial({ address: { host: "127.0.0.1", port: etcd.clientPort() } });
  try {
    const request = messageBytes(lockpb.LockRequestSchema, { name: Buffer.from(name) });
    const response = await connection.unary("/v3lockpb.Lock/Lock", request);
    return Number(fromBinary(lockpb.LockResponseSchema, response).header?.revision);
  } finally {
    connection.close();
  }
}

test("a lock overtakes the large transactions of another client", async () => {
  const etcd = await Etcd.start(ALONE, { memory: true });
  open.push(etcd);
  const { kv } = etcd.client();
  await Promise.all(Array.from({ length: 500 }, (_, i) => kv.put(`big/${i}`, "x")));
  await lockAt(etcd, "warm");
  const sorted = op.get("big/", { prefix: true, limit: 1, sort: { by: "value" } });
  const success = [...Array.from({ length: 20 }, () => sorted), op.put("greedy", "x")];
  const flood = Array.from({ length: 150 }, () => kv.txn({ success }, { timeoutMs: 100_000 }));
  await Promise.race(flood);
  const locked = await lockAt(etcd, "light");
  const last = Math.max(...(await Promise.all(flood)).map((response) => response.header.revision));
  expect(last - locked).toBeGreaterThan(flood.length / 4);
});

/** Returns in how many event-loop iterations the responses arrive. Those of one iteration leave together. */
async function iterationsOf(responses: readonly Promise<unknown>[]): Promise<number> {
  let iteration = 0;
  let counting = setImmediate(function count() {
    iteration++;
    counting = setImmediate(count);
  });
  const arrivals = await Promise.all(responses.map((response) => response.then(() => iteration))).finally(
    () => clearImmediate(counting),
  );
  return new Set(arrivals).size;
}

test.each(["a throttle", "the NOSPACE alarm"])(
  "long transactions that %s has delayed take turns",
  async (cause) => {
    const cluster = await Etcd.cluster(3, { memory: true, settings: { electionTimeoutMs: 5000 } });
    open.push(cluster);
    const endpoint = cluster.endpoints[await cluster.leader()];
    const { kv } = cluster.client({ endpoints: [endpoint] });
    await Promise.all(Array.from({ length: 500 }, (_, i) => kv.put(`big/${i}`, "x")));
    const admin = await dial({ address: { host: "127.0.0.1", port: Number(endpoint.split(":").at(-1)) } });
    open.push({ stop: async () => admin.close() });
    if (cause === "a throttle") {
      const request = { limit: { address: "127.0.0.1", requestsPerSecond: 1 }, durationMs: 500n };
      await admin.unary("/etcdtspb.Clients/Throttle", messageBytes(clientspb.ThrottleRequestSchema, request));
    } else {
      const request = { action: rpcpb.AlarmRequest_AlarmAction.ACTIVATE, alarm: rpcpb.AlarmType.NOSPACE };
      await admin.unary("/etcdserverpb.Maintenance/Alarm", messageBytes(rpcpb.AlarmRequestSchema, request));
    }
    const sorted = op.get("big/", { prefix: true, limit: 1, sort: { by: "value" }, serializable: true });
    const success = Array.from({ length: 20 }, () => sorted);
    const flood = Array.from({ length: 60 }, () => kv.txn({ success }, { timeoutMs: 100_000 }));
    expect(await iterationsOf(flood)).toBeGreaterThan(flood.length / 10);
  },
);

test("a throttle for an address also delays the locks that it takes", async () => {
  const etcd = await Etcd.start(
    { ...ALONE, clientLimits: ["address=127.0.0.1;requests=4"] },
    { memory: true },
  );
  open.push(etcd);
  await Promise.all(Array.from({ length: 6 }, (_, i) => lockAt(etcd, `lock ${i}`)));
  const metrics = await (await fetch(`http://127.0.0.1:${etcd.clientPort()}/metrics`)).text();
  expect(metrics).toMatch(/^etcd_server_throttled_requests_total [1-9]/m);
});

test("the log line of a slow request names user, range and sizes, but no value", async () => {
  const lines: string[] = [];
  const logger = new ZapShapedLogger("warn", "json", { write: (line) => void lines.push(line) });
  const own = { listenPeerUrls: [], listenClientUrls: ["http://127.0.0.1:0"], bcryptCost: 4 };
  const etcd = await Etcd.start({ ...own, warningUnaryRequestDurationMs: 1e-6 }, { memory: true, logger });
  open.push(etcd);
  const { auth } = etcd.client();
  await auth.addUser("root", "pw");
  await auth.grantRole("root", "root");
  await auth.enable();
  const { kv } = etcd.client({ username: "root", password: "pw" });
  await kv.put("/billing/1", "a secret".repeat(10));
  await kv.get("/billing/", { prefix: true });
  const [put, range] = lines
    .filter((line) => line.includes("etcdserverpb.KV"))
    .map((line) => JSON.parse(line));
  expect(put).toMatchObject({ user: "root", "request content": 'key:"/billing/1"', "request size": 94 });
  expect(range).toMatchObject({
    msg: "request stats",
    "request content": 'key:"/billing/" range_end:"/billing0"',
  });
  expect(range["response size"]).toBeGreaterThan(90);
  expect(lines.join()).not.toContain("a secret");
});

test("an invalid --client-limits prevents the start", async () => {
  await expect(Etcd.start({ clientLimits: ["user=a;requests=lots"] }, { memory: true })).rejects.toThrow(
    'invalid --client-limits "user=a;requests=lots": a rate must be a number',
  );
});
