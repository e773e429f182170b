// Tests the embedding API with a member in this process, which our client calls over real sockets.

import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { request } from "node:http";
import { connect, constants } from "node:http2";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { Client, compare, op } from "#client";
import { defaultConfig, type EtcdConfig } from "#config";
import { ZapShapedLogger } from "#observability";
import { healthpb } from "#proto";
import { until } from "#testing";
import { TestClient } from "../../test/support/index.js";
import { completeConfig } from "./config.js";
import type { EmbedOptions } from "./embed-options.js";
import { Etcd } from "./etcd.js";

let root: string;
let open: { close(): Promise<void> | void }[];
let lines: string[];

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "etcd-embed-"));
  open = [];
  lines = [];
});

afterEach(async () => {
  for (const one of open.reverse()) await one.close();
  rmSync(root, { recursive: true, force: true });
});

function configFor(name: string, changes: Partial<EtcdConfig> = {}): EtcdConfig {
  return {
    ...defaultConfig(),
    dataDir: join(root, name),
    listenPeerUrls: [],
    listenClientUrls: ["http://127.0.0.1:0"],
    ...changes,
  };
}

async function start(config: EtcdConfig, options: EmbedOptions = {}): Promise<Etcd> {
  const logger = new ZapShapedLogger("info", "json", { write: (line) => lines.push(line) });
  const etcd = await Etcd.start(config, { logger, ...options });
  open.push({ close: () => etcd.stop() });
  return etcd;
}

function clientOf(etcd: Etcd): Client {
  const client = new Client({ endpoints: [`127.0.0.1:${etcd.clientPort()}`] });
  open.push(client);
  return client;
}

function get(port: number, path: string): Promise<{ status: number; body: string }> {
  return new Promise((resolve, reject) => {
    const sent = request({ host: "127.0.0.1", port, path, agent: false }, (response) => {
      let body = "";
      response.setEncoding("utf8").on("data", (text: string) => {
        body += text;
      });
      response.on("end", () => resolve({ status: response.statusCode ?? 0, body }));
    });
    sent.on("error", reject);
    sent.end();
  });
}

const messages = (): unknown[] => lines.map((line) => JSON.parse(line).msg);

test("a member serves, stops, and has all its data after a restart", async () => {
  const config = configFor("a", { snapshotCount: 20 });
  const first = await start(config);
  const client = clientOf(first);
  for (let i = 0; i < 60; i++) await client.kv.put(`k${i}`, `v${i}`);
  await client.kv.delete("k0");
  client.close();
  await first.stop();

  const second = await start(config);
  const again = clientOf(second);
  expect((await again.kv.get("k", { prefix: true, countOnly: true })).count).toBe(59);
  expect((await again.kv.get("k59")).kvs[0].value).toEqual(new TextEncoder().encode("v59"));
  expect(messages()).toContain("saved snapshot");
});

test("a member can run in memory, with only its ports configured", async () => {
  const before = readdirSync(".");
  const etcd = await Etcd.start(
    { listenPeerUrls: [], listenClientUrls: ["http://127.0.0.1:0"], logLevel: "error" },
    { memory: true },
  );
  open.push({ close: () => etcd.stop() });
  const client = clientOf(etcd);
  await client.sync();
  for (let i = 0; i < 60; i++) await client.kv.put(`k${i}`, `v${i}`);
  expect((await client.kv.get("k", { prefix: true, countOnly: true })).count).toBe(60);
  expect(client.endpoints).toEqual([`http://127.0.0.1:${etcd.clientPort()}`]);
  await etcd.stop();
  expect(readdirSync(".")).toEqual(before);
});

test.each([
  [{ memory: true }, 'unknown setting "memory"; memory, logger and onFatal are options'],
  [{ "data-dir": "d" }, 'unknown setting "data-dir"; did you mean "dataDir"?'],
  [{ certFile: "a.pem" }, 'unknown setting "certFile"; did you mean "clientTls.certFile"?'],
  [{ peerAutoTls: true }, 'unknown setting "peerAutoTls"; did you mean "peerTls.autoTls"?'],
  [{ clientTls: { cert: "a.pem" } }, 'unknown setting "clientTls.cert"; did you mean "certFile"?'],
  [{ logLevel: "verbose" }, "unknown log level: verbose, supported values debug, info, warn, error, fatal"],
  [{ listenClientUrls: "http://127.0.0.1:0" }, "listenClientUrls must be an array, not a string"],
  [{ quotaBackendBytes: Number("2 GB") }, "quotaBackendBytes must be a number, not NaN"],
  [{ snapshotCount: "10" }, "snapshotCount must be a number, not a string"],
])("rejects settings that only JavaScript can pass: %j", async (settings, reason) => {
  await expect(Etcd.start(settings as object)).rejects.toThrow(reason);
});

test("settings that are left out or undefined have their defaults, in sections too", () => {
  const config = completeConfig({ name: undefined, clientTls: { certFile: "a.pem", keyFile: undefined } });
  const defaults = defaultConfig();
  expect(config).toEqual({ ...defaults, clientTls: { ...defaults.clientTls, certFile: "a.pem" } });
});

describe("the embedding API", () => {
  test("runs two independent members side by side", async () => {
    const [a, b] = [await start(configFor("a")), await start(configFor("b"))];
    expect(a.clientPort()).not.toBe(b.clientPort());
    const [toA, toB] = [clientOf(a), clientOf(b)];
    await toA.kv.put("name", "a");
    await toB.kv.put("name", "b");
    await toB.kv.put("name", "b2");
    expect((await toA.kv.get("name")).kvs[0].version).toBe(1);
    expect((await toB.kv.get("name")).kvs[0].version).toBe(2);
  });

  test("serves transactions, watches and leases to the client of this package", async () => {
    const client = clientOf(await start(configFor("a")));
    const watcher = client.watch.create("w");
    const seen: string[] = [];
    const done = (async () => {
      for await (const response of watcher) {
        for (const event of response.events)
          seen.push(`${event.type} ${new TextDecoder().decode(event.kv.value)}`);
        if (seen.length >= 2) break;
      }
    })();
    await client.kv.txn({ compare: [compare.version("w", "=", 0)], success: [op.put("w", "1")] });
    const { id } = await client.lease.grant(60);
    await client.kv.put("leased", "x", { lease: id });
    await client.kv.delete("w");
    await done;
    expect(seen).toEqual(["put 1", "delete "]);
    await client.lease.revoke(id);
    expect((await client.kv.get("leased")).count).toBe(0);
  });

  test("closes watches at once when it stops, serves nothing afterwards, and may be stopped twice", async () => {
    const etcd = await start(configFor("a"));
    const client = clientOf(etcd);
    await client.kv.put("x", "1");
    const watcher = client.watch.create("x");
    const ended = (async () => {
      for await (const _ of watcher);
    })().catch(() => {});
    await client.kv.put("x", "2");
    await Promise.all([etcd.stop(), etcd.stop()]);
    await expect(client.kv.get("x", { timeoutMs: 300 })).rejects.toThrow();
    client.close();
    await ended;
  });

  test("a stop does not wait for a client that watches the server's health", async () => {
    const etcd = await start(configFor("a"));
    const client = new TestClient(`127.0.0.1:${etcd.clientPort()}`);
    open.push(client);
    const watches = ["", "other"].map((service) =>
      client.serverStream(healthpb.Health.method.watch, { service }),
    );
    for (const watch of watches) await watch.message();
    await etcd.stop();
    // A call that is still open at the end of the grace period loses its connection and gets no such status.
    for (const watch of watches)
      expect((await watch.all()).status.message).toBe("etcdserver: server stopped");
  });

  test("a stop closes the connection of a JSON lease renewal, instead of adding an error line", async () => {
    const etcd = await start(configFor("a"));
    const url = `http://127.0.0.1:${etcd.clientPort()}/v3/lease/keepalive`;
    const renewal = request(url, { method: "POST" }).on("error", () => {});
    renewal.write('{"ID":1}');
    const [response] = await once(renewal, "response");
    let body = "";
    response.on("data", (chunk: Buffer) => (body += chunk));
    const ended = once(response, "end").then(
      () => "complete",
      (error) => error.code,
    );
    await etcd.stop();
    expect(await ended).toBe("ECONNRESET");
    expect(JSON.parse(body)).toMatchObject({ result: { ID: "1" } });
  });

  test("rejects a second member on the same data directory, and an address in use, and leaves nothing open", async () => {
    const first = await start(configFor("a"));
    await expect(start(configFor("a"))).rejects.toThrow(/cannot access data directory: .*already locked/);
    const taken = `http://127.0.0.1:${first.clientPort()}`;
    await expect(start(configFor("b", { listenClientUrls: [taken] }))).rejects.toThrow(
      `listen tcp 127.0.0.1:${first.clientPort()}: bind: address already in use`,
    );
    // The lock of b is free again.
    const second = await start(configFor("b"));
    await clientOf(second).kv.put("k", "v");
  });

  test.each([
    [
      "joining a cluster that does not respond",
      { initialClusterState: "existing" as const },
      /cannot fetch cluster info/,
    ],
    ["TLS", { listenClientUrls: ["https://127.0.0.1:0"] }, /TLS key\/cert/],
  ])("rejects %s", async (_, changes, reason) => {
    await expect(start(configFor("a", changes))).rejects.toThrow(reason);
  });

  test("logs the lines that tools wait for, and never a key or value", async () => {
    const etcd = await start(configFor("a", { snapshotCount: 5 }));
    const client = clientOf(etcd);
    for (let i = 0; i < 12; i++) await client.kv.put("secret-key", "secret-value");
    const { revision } = (await client.kv.get("secret-key")).header;
    await client.kv.compact(revision, { physical: true });
    await etcd.stop();
    for (const message of [
      "starting an etcd server",
      "starting local member",
      "published local member to cluster through raft",
      "ready to serve client requests",
      "serving client traffic insecurely; this is strongly discouraged!",
      "grpc service status changed",
      "finished scheduled compaction",
      "saved snapshot",
      "closed etcd server",
    ])
      expect(messages()).toContain(message);
    expect(messages().some((text) => /became leader at term/.test(String(text)))).toBe(true);
    expect(lines.join("")).not.toContain("secret");
    for (const line of lines) expect(["info", "warn"]).toContain(JSON.parse(line).level);
  });

  test("warns of slow applies and slow requests", async () => {
    const etcd = await start(configFor("a", { warningApplyDurationMs: 0, warningUnaryRequestDurationMs: 0 }));
    await clientOf(etcd).kv.put("k", "v");
    expect(messages()).toContain("apply request took too long");
    const slow = lines.map((line) => JSON.parse(line)).find((line) => line.msg === "request stats");
    expect(slow).toMatchObject({ level: "warn", "response type": "/etcdserverpb.KV/Put", "grpc-code": "OK" });
    expect(slow.steps).toMatch(/^agreement [0-9.]+ms, execution [0-9.]+ms$/);
  });
});

describe("metrics", () => {
  /** What etcd 3.7 exposes on one member without peers, beside the families of Go's runtime. */
  const names = readFileSync(new URL("./testdata/metrics.txt", import.meta.url), "utf8")
    .split("\n")
    .filter((line) => line !== "" && !line.startsWith("#"))
    // These are read from /proc.
    .filter(
      (line) => process.platform === "linux" || !/^(os_fd|process_(\w+_fds|virtual|network))/.test(line),
    );

  test("have the index and the term of the last entry", async () => {
    const etcd = await start(configFor("a"));
    const client = clientOf(etcd);
    await client.kv.put("k", "v");
    const { raftIndex, raftTerm } = await client.maintenance.status();
    const { body } = await get(etcd.clientPort(), "/metrics");
    expect(body.match(/^etcd_server_last_entry_.*/gm)).toEqual([
      `etcd_server_last_entry_index ${raftIndex}`,
      `etcd_server_last_entry_term ${raftTerm}`,
    ]);
  });

  test("have etcd's names, types and labels", async () => {
    const etcd = await start(configFor("a", { metrics: "extensive" }), {
      logger: new ZapShapedLogger("error", "json", { write: () => {} }),
    });
    const client = clientOf(etcd);
    await client.kv.put("k", "v");
    await client.kv.get("k");
    await client.lease.grant(100);
    const port = etcd.clientPort();
    for (const path of ["/health", "/readyz"]) expect((await get(port, path)).status).toBe(200);
    const { body } = await get(port, "/metrics");
    const types = new Map([...body.matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(([, name, type]) => [name, type]));
    const missing: string[] = [];
    for (const line of names) {
      const [name, type, labels = ""] = line.split(" ");
      if (types.get(name) !== type) missing.push(`${name} ${type}: ${types.get(name)}`);
      const sample = body.split("\n").find((row) => new RegExp(`^${name}(_bucket)?[{ ]`).test(row)) ?? "";
      for (const label of labels.split(",").filter((one) => one !== ""))
        if (!sample.includes(`${label}="`)) missing.push(`${name}: no label ${label} in ${sample}`);
    }
    expect(missing).toEqual([]);
    for (const row of [
      'etcd_server_apply_duration_seconds_count{op="Put",success="true",version="v3"} 1',
      'etcd_server_request_duration_seconds_count{success="true",type="Put"} 1',
      'etcd_server_range_duration_seconds_count{success="true"} 1',
      'grpc_server_handling_seconds_count{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 1',
      "etcd_debugging_lease_ttl_total_sum 100",
      "etcd_server_has_leader 1",
    ])
      expect(body.split("\n")).toContain(row);
    const bounds = (name: string) =>
      [...body.matchAll(new RegExp(`^${name}_bucket\\{success="true",.*le="([^"]+)"`, "gm"))].map(
        ([, le]) => le,
      );
    expect(bounds("etcd_server_range_duration_seconds").slice(0, 2)).toEqual(["0.0001", "0.0002"]);
    expect(bounds("etcd_server_range_duration_seconds").at(-2)).toBe("52.4288");
  });

  test("omit the per-method histogram unless it is enabled", async () => {
    const etcd = await start(configFor("a"), { memory: true });
    expect((await get(etcd.clientPort(), "/metrics")).body).not.toContain("grpc_server_handling_seconds");
  });
});

test("a snapshot that its client has aborted is not logged as sent", async () => {
  const etcd = await start(configFor("a"));
  await clientOf(etcd).kv.put("k", "x".repeat(1_000_000));
  const session = connect(`http://127.0.0.1:${etcd.clientPort()}`);
  open.push({ close: () => session.destroy() });
  // It takes no more than the 64 KB that HTTP/2 begins with.
  const call = session.request({
    ":method": "POST",
    ":path": "/etcdserverpb.Maintenance/Snapshot",
    "content-type": "application/grpc",
  });
  call.end(Buffer.alloc(5));
  await once(call, "response");
  call.close(constants.NGHTTP2_CANCEL);
  await until(() => messages().includes("failed to send database snapshot to client"));
  expect(messages()).not.toContain("successfully sent database snapshot to client");
});

test("a write under the NOSPACE alarm does not reach the Raft log", async () => {
  const etcd = await start(configFor("full"));
  const client = clientOf(etcd);
  const alarm = async (action: string): Promise<number> => {
    const body = JSON.stringify({ action, alarm: "NOSPACE" });
    await fetch(`http://127.0.0.1:${etcd.clientPort()}/v3/maintenance/alarm`, { method: "POST", body });
    return (await client.maintenance.status()).raftIndex;
  };
  const before = await alarm("ACTIVATE");
  const success = [op.put("k", "v")];
  for (const write of [client.kv.put("k", "v"), client.kv.txn({ success }), client.lease.grant(60)])
    await expect(write).rejects.toThrow("database space exceeded");
  expect((await client.maintenance.status()).raftIndex).toBe(before);
  await client.kv.delete("k");
  await alarm("DEACTIVATE");
  await client.kv.put("k", "v");
});

test("a physical compaction that comes too late is rejected once the earlier one has deleted everything", async () => {
  const client = clientOf(await start(configFor("compact", { compactionSleepIntervalMs: 200 })));
  for (let i = 0; i < 50; i++) await client.kv.put("k", String(i));
  const order: string[] = [];
  const first = client.kv.compact(50, { physical: true }).then(() => order.push("deleted"));
  await client.kv.put("k", "behind it");
  await expect(client.kv.compact(50, { physical: true })).rejects.toThrow("has been compacted");
  order.push("refused");
  await first;
  expect(order).toEqual(["deleted", "refused"]);
});

test("a member reclaims free space before it serves clients, if there is enough to reclaim", async () => {
  const first = await start(configFor("defrag"));
  const client = clientOf(first);
  for (let i = 0; i < 10; i++) await client.kv.put("large", "x".repeat(1_000_000));
  const { header } = await client.kv.put("small", "kept");
  await client.kv.delete("large");
  await client.kv.compact(header.revision + 1, { physical: true });
  const { dbSize } = await client.maintenance.status();
  await first.stop();
  lines = [];
  const second = await start(configFor("defrag", { bootstrapDefragThresholdMegabytes: 1 }));
  expect(lines.join("")).toMatch(/"msg":"defragmenting before the member starts"/);
  const after = clientOf(second);
  const status = await after.maintenance.status();
  expect(dbSize).toBeGreaterThan(5_000_000);
  expect(status.dbSize).toBeLessThan(2_000_000);
  expect((await after.kv.get("small")).kvs).toHaveLength(1);
});
