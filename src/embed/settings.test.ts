// Tests that each setting has its effect, as seen by a client of members in this process.

import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { afterEach, expect, test } from "vitest";
import { Client } from "#client";
import type { EtcdConfig } from "#config";
import { ZapShapedLogger } from "#observability";
import { healthpb } from "#proto";
import { TestClient } from "../../test/support/index.js";
import { Etcd } from "./etcd.js";

const open: { close(): Promise<void> | void }[] = [];

afterEach(async () => {
  for (const one of open.splice(0).reverse()) await one.close();
});

async function start(config: Partial<EtcdConfig>): Promise<{ etcd: Etcd; client: Client }> {
  const logger = new ZapShapedLogger("error", "json", { write: () => {} });
  const own = { listenPeerUrls: [], listenClientUrls: ["http://127.0.0.1:0"] };
  const etcd = await Etcd.start({ ...own, ...config }, { memory: true, logger });
  const client = new Client({ endpoints: [`127.0.0.1:${etcd.clientPort()}`] });
  open.push({ close: () => etcd.stop() }, client);
  return { etcd, client };
}

test("initialClusterToken: members of other clusters have other ids, whatever their URLs", async () => {
  const ids: bigint[] = [];
  for (const initialClusterToken of ["one", "two", "one"]) {
    const { client } = await start({ initialClusterToken });
    ids.push((await client.cluster.list()).members[0].id);
  }
  expect(ids[0]).toBe(ids[2]);
  expect(ids[0]).not.toBe(ids[1]);
});

test("maxConcurrentStreams is announced to clients, and 0 means the default", async () => {
  const announced = async (config: Partial<EtcdConfig>): Promise<number> => {
    const { etcd } = await start(config);
    const session = connectHttp2(`http://127.0.0.1:${etcd.clientPort()}`);
    open.push({ close: () => session.destroy() });
    const [settings] = await once(session, "remoteSettings");
    return settings.maxConcurrentStreams;
  };
  expect(await announced({ maxConcurrentStreams: 7 })).toBe(7);
  expect(await announced({ maxConcurrentStreams: 0 })).toBe(await announced({}));
});

test("a count or size of 0 means the default, as on the command line", async () => {
  const defaults = {
    authTokenTtlMs: 300_000,
    backendBatchLimit: 10_000,
    compactionBatchLimit: 1000,
    maxRequestBytes: 1.5 * 1024 ** 2,
    quotaBackendBytes: 2 * 1024 ** 3,
    selfSignedCertValidityYears: 1,
    snapshotCount: 10_000,
  };
  const { etcd, client } = await start(Object.fromEntries(Object.keys(defaults).map((name) => [name, 0])));
  expect(etcd.config).toMatchObject(defaults);
  expect((await client.maintenance.status()).dbSizeQuota).toBe(defaults.quotaBackendBytes);
  await client.kv.put("k", new Uint8Array(defaults.maxRequestBytes - 1024));
  await expect(client.kv.put("k", new Uint8Array(defaults.maxRequestBytes))).rejects.toThrow(
    "request is too large",
  );
  for (const value of ["1", "2"]) await client.kv.put("k", value);
  await client.kv.compact(3, { physical: true, timeoutMs: 5000 });
});

test("maxLearners limits the number of learners", async () => {
  const { client } = await start({ maxLearners: 2 });
  for (const port of [1, 2]) await client.cluster.add([`http://127.0.0.1:${port}`], { learner: true });
  await expect(client.cluster.add(["http://127.0.0.1:3"], { learner: true })).rejects.toThrow(
    "etcdserver: too many learner members in cluster",
  );
});

test("electionTimeoutMs: a lease lives for at least one and a half election timeouts", async () => {
  const { client } = await start({ electionTimeoutMs: 4000 });
  expect((await client.lease.grant(1)).ttl).toBe(6);
});

test("initialElectionTickAdvance decides whether a single member leads at once or after an election timeout", async () => {
  const order: string[] = [];
  await Promise.all(
    [false, true].map(async (initialElectionTickAdvance) => {
      await start({ initialElectionTickAdvance, electionTimeoutMs: 2500 });
      order.push(initialElectionTickAdvance ? "advanced" : "patient");
    }),
  );
  expect(order).toEqual(["advanced", "patient"]);
});

test("backendBatchLimit and backendBatchIntervalMs set how often the database commits", async () => {
  const commits: number[] = [];
  for (const config of [{}, { backendBatchLimit: 1 }, { backendBatchIntervalMs: 1 }]) {
    const { etcd, client } = await start(config);
    for (let i = 0; i < 100; i++) await client.kv.put("k", String(i));
    const text = await (await fetch(`http://127.0.0.1:${etcd.clientPort()}/metrics`)).text();
    commits.push(Number(/^etcd_disk_backend_commit_duration_seconds_count (\d+)$/m.exec(text)?.[1]));
  }
  expect(commits[1]).toBeGreaterThan(2 * commits[0]);
  expect(commits[2]).toBeGreaterThan(2 * commits[0]);
});

test("watchProgressNotifyIntervalMs sets the interval of progress notifications", async () => {
  const { client } = await start({ watchProgressNotifyIntervalMs: 100 });
  const watcher = client.watch.create("k", { progressNotify: true });
  let notices = 0;
  for await (const { events } of watcher) if (events.length === 0 && ++notices === 3) break;
  expect(notices).toBe(3);
});

test("compactionBatchLimit and compactionSleepIntervalMs set how fast a compaction deletes", async () => {
  const order: string[] = [];
  const compact = async (name: string, config: Partial<EtcdConfig>): Promise<void> => {
    const { client } = await start(config);
    for (let i = 0; i < 100; i++) await client.kv.put("k", String(i));
    await client.kv.compact(100, { physical: true });
    order.push(name);
  };
  await Promise.all([
    compact("slow", { compactionBatchLimit: 10, compactionSleepIntervalMs: 200 }),
    compact("fast", {}),
  ]);
  expect(order).toEqual(["fast", "slow"]);
});

test("grpcKeepaliveIntervalMs and grpcKeepaliveTimeoutMs: clients are pinged, and disconnected if they do not respond", async () => {
  const { etcd } = await start({ grpcKeepaliveIntervalMs: 100, grpcKeepaliveTimeoutMs: 100 });
  const port = etcd.clientPort();
  const session = connectHttp2(`http://127.0.0.1:${port}`);
  open.push({ close: () => session.destroy() });
  for (let pings = 0; pings < 3; pings++) await new Promise((resolve) => session.once("ping", resolve));
  const silent = connect(port, "127.0.0.1");
  // The client's preface, and an empty SETTINGS frame.
  silent.write(`PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n${"\0".repeat(3)}\x04${"\0".repeat(5)}`, "latin1");
  await new Promise((resolve) => silent.resume().once("close", resolve));
  expect(session.closed).toBe(false);
});

test("with the gate StopGRPCServiceOnDefrag, the health service reports NOT_SERVING during a defragmentation", async () => {
  const { SERVING, NOT_SERVING } = healthpb.HealthCheckResponse_ServingStatus;
  for (const StopGRPCServiceOnDefrag of [true, false]) {
    const { etcd, client } = await start({ featureGates: { StopGRPCServiceOnDefrag } });
    const observer = new TestClient(`127.0.0.1:${etcd.clientPort()}`);
    open.push(observer);
    const watch = observer.serverStream(healthpb.Health.method.watch, {});
    const seen = [(await watch.message()).status];
    await client.maintenance.defragment();
    if (StopGRPCServiceOnDefrag) seen.push((await watch.message()).status, (await watch.message()).status);
    expect(seen).toEqual(StopGRPCServiceOnDefrag ? [SERVING, NOT_SERVING, SERVING] : [SERVING]);
    expect(watch.waiting).toBe(0);
  }
});

test("enableConsole serves the page with its security policy, and denies member samples to other sites", async () => {
  const { etcd } = await start({ enableConsole: true });
  const url = `http://127.0.0.1:${etcd.clientPort()}/console/`;
  // The source has no compressed files.
  const page = await fetch(url, { headers: { "Accept-Encoding": "identity" } });
  expect(page.headers.get("content-security-policy")).toMatch(/^default-src 'none'; script-src 'self';/);
  expect(await page.text()).toContain("<title>etcd console</title>");
  const { members } = (await (await fetch(`${url}samples`)).json()) as { members: object[] };
  expect(members).toMatchObject([
    { failure: "", metrics: { etcd_server_is_leader: [{ value: 1 }] }, samples: [{ puts: 0 }] },
  ]);
  expect((await fetch(`${url}samples`, { headers: { Origin: "http://example.com" } })).status).toBe(403);
  const { etcd: without } = await start({});
  expect((await fetch(`http://127.0.0.1:${without.clientPort()}/console/`)).status).toBe(404);
  await expect(start({ enableConsole: true, enableGrpcGateway: false })).rejects.toThrow(
    "--enable-console needs --enable-grpc-gateway",
  );
});
