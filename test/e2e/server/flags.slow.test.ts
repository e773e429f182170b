// Tests that flags of the `etcd` command take effect. It covers a sample of them, with one behavior each.

import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { request } from "node:http";
import { connect } from "node:http2";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Client, op } from "#client";
import { until } from "#testing";
import { Collector } from "../../../src/observability/tracing/testkit.js";
import { EtcdProcess, freePort, have, newMember, type ProcessMember } from "../../support/index.js";
import { useScratch } from "./scratch.js";

const scratch = useScratch();

/** A member that does not run yet. Those of one test share a data directory. */
function idleMember(): Promise<ProcessMember> {
  const idle = newMember("process", [], join(scratch.root, "d"));
  scratch.closers.push(() => idle.destroy());
  return idle.reservePorts();
}

async function member(...more: string[]): Promise<{ etcd: EtcdProcess; endpoint: string; client: Client }> {
  const idle = await idleMember();
  const etcd = await idle.launch(more).ready();
  const { endpoint } = idle;
  const client = new Client({ endpoints: [endpoint], maxUnaryRetries: 1 });
  scratch.closers.push(() => client.close());
  return { etcd, endpoint, client };
}

interface Answer {
  readonly status: number;
  readonly headers: NodeJS.Dict<string | string[]>;
  readonly body: string;
}

function get(
  where: { host?: string; port?: number; socketPath?: string },
  path: string,
  headers = {},
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const sent = request({ ...where, path, headers, agent: false }, (response) => {
      let body = "";
      response.setEncoding("utf8").on("data", (text: string) => {
        body += text;
      });
      response.on("end", () =>
        resolve({ status: response.statusCode ?? 0, headers: response.headers, body }),
      );
    });
    sent.on("error", reject);
    sent.end();
  });
}

const at = (endpoint: string) => ({ host: "127.0.0.1", port: Number(endpoint.split(":")[1]) });

test("--version and --help print their text, and an unknown flag is rejected", async () => {
  const version = new EtcdProcess(["--version"]);
  expect(await version.ended).toEqual({ code: 0, signal: null });
  const lines = version.stdout.split("\n");
  expect(lines[0]).toMatch(/^etcd Version: 3\.\d+\.\d+$/);
  expect(lines[1]).toMatch(/^Git SHA: /);
  expect(lines[2]).toMatch(/^Go Version: /);
  expect(lines[3]).toMatch(/^Go OS\/Arch: \w+\/\w+$/);
  const help = new EtcdProcess(["--help"]);
  expect((await help.ended).code).toBe(0);
  expect(help.stdout).toContain("--listen-client-urls");
  const unknown = new EtcdProcess(["--no-such-flag"]);
  expect((await unknown.ended).code).toBe(2);
  expect(unknown.stderr).toContain("flag provided but not defined: -no-such-flag");
});

test("--cors and --host-whitelist restrict origins and hosts", async () => {
  const { endpoint } = await member(
    "--cors",
    "http://good.example:8080",
    "--host-whitelist",
    "127.0.0.1,good.example",
  );
  const good = await get(at(endpoint), "/version", { origin: "http://good.example:8080" });
  expect(good).toMatchObject({
    status: 200,
    headers: { "access-control-allow-origin": "http://good.example:8080" },
  });
  const bad = await get(at(endpoint), "/version", { origin: "http://bad.example:8080" });
  expect(bad.headers["access-control-allow-origin"]).toBeUndefined();
  expect((await get(at(endpoint), "/version", { host: "good.example" })).status).toBe(200);
  expect((await get(at(endpoint), "/version", { host: "rebound.example" })).status).toBe(421);
});

test("--listen-metrics-urls, --listen-client-http-urls and --metrics=extensive take effect", async () => {
  const [metricsPort, httpPort] = [await freePort(), await freePort()];
  const { endpoint, client } = await member(
    ...["--listen-metrics-urls", `http://127.0.0.1:${metricsPort}`],
    ...["--listen-client-http-urls", `http://127.0.0.1:${httpPort}`],
    "--metrics=extensive",
  );
  await client.kv.put("k", "v");
  const metrics = await get({ host: "127.0.0.1", port: metricsPort }, "/metrics");
  expect(metrics.body).toContain('grpc_server_handling_seconds_count{grpc_method="Put"');
  expect((await get({ host: "127.0.0.1", port: metricsPort }, "/health")).status).toBe(200);
  expect((await get({ host: "127.0.0.1", port: metricsPort }, "/version")).status).toBe(404);
  expect((await get({ host: "127.0.0.1", port: httpPort }, "/version")).status).toBe(200);
  await expect(get(at(endpoint), "/version")).rejects.toThrow();
});

test("--max-concurrent-streams and --grpc-keepalive-min-time take effect", async () => {
  const { endpoint } = await member("--max-concurrent-streams", "7", "--grpc-keepalive-min-time", "1h");
  const session = connect(`http://${endpoint}`);
  scratch.closers.push(() => session.destroy());
  session.on("error", () => {});
  await until(() => session.remoteSettings?.maxConcurrentStreams === 7, "the setting arrives");
  let goaway = 0;
  session.on("goaway", (code) => {
    goaway = code;
  });
  for (let i = 0; i < 6 && goaway === 0; i++)
    await new Promise((resolve) => session.ping(() => resolve(undefined)));
  await until(() => goaway === 11, "GOAWAY with ENHANCE_YOUR_CALM");
});

test("--enable-distributed-tracing sends spans to the collector", async () => {
  const collector = await Collector.listen(0);
  scratch.closers.push(() => collector.close());
  const { client, etcd } = await member(
    "--enable-distributed-tracing",
    ...["--distributed-tracing-address", collector.address, "--distributed-tracing-sampling-rate", "1000000"],
    ...["--distributed-tracing-service-name", "store", "--distributed-tracing-instance-id", "m1"],
  );
  await client.kv.put("k", "v");
  await etcd.stop();
  expect(collector.spans).toContainEqual(
    expect.objectContaining({
      name: "etcdserverpb.KV/Put",
      resource: { "service.name": "store", "service.instance.id": "m1" },
    }),
  );
});

test("--log-level, --log-format and --log-outputs control the log", async () => {
  const file = join(scratch.root, "etcd.log");
  const idle = await idleMember();
  const more = ["--log-outputs", `stderr,${file}`, "--log-format", "console", "--log-level", "debug"];
  const etcd = await idle.launch(more).ready();
  await etcd.stop();
  expect(readFileSync(file, "utf8")).toBe(etcd.stderr);
  expect(etcd.stderr).toMatch(/^\S+Z\tinfo\t\S+\tready to serve client requests/m);
  const quiet = idle.launch(["--log-level", "error"]);
  const health = (): Promise<number> =>
    get(at(idle.endpoint), "/health").then(
      ({ status }) => status,
      () => 0,
    );
  await until(async () => (await health()) === 200, "it serves");
  await quiet.stop();
  expect(quiet.stderr).toBe("");
});

test("--wal-dir, --snapshot-count and --snapshot-catchup-entries take effect", async () => {
  const wal = join(scratch.root, "elsewhere");
  const { client, etcd } = await member(
    ...["--wal-dir", wal, "--snapshot-count", "5", "--snapshot-catchup-entries", "3"],
  );
  for (let i = 0; i < 20; i++) await client.kv.put("k", String(i));
  const compacted = (): unknown =>
    etcd.lines.find((line) => line.msg === "compacted Raft logs")?.["compact-index"];
  await until(() => compacted() !== undefined, "the log is cut");
  const snapshot = etcd.lines.find((line) => line.msg === "saved snapshot")?.["snapshot-index"];
  expect(compacted()).toBe(Number(snapshot) - 3);
  expect(readdirSync(wal).some((name) => name.endsWith(".wal"))).toBe(true);
  expect(existsSync(join(scratch.root, "d", "member", "wal"))).toBe(false);
  expect(readdirSync(join(scratch.root, "d", "member", "snap")).some((name) => name.endsWith(".snap"))).toBe(
    true,
  );
});

test("--auto-compaction-retention compacts old revisions", async () => {
  const { client, etcd } = await member("--auto-compaction-retention", "1s");
  for (let i = 0; i < 20; i++) await client.kv.put("k", String(i));
  const { revision } = (await client.kv.get("k")).header;
  await until(() => etcd.messages.includes("completed auto periodic compaction"), "a compaction");
  await until(
    () =>
      client.kv.get("k", { revision: revision - 10 }).then(
        () => false,
        () => true,
      ),
    "old revisions go",
  );
});

test("--unsafe-no-fsync disables fsync", async () => {
  const syncs = async (endpoint: string): Promise<number> => {
    const { body } = await get(at(endpoint), "/metrics");
    return Number(/^etcd_disk_wal_fsync_duration_seconds_count (\d+)$/m.exec(body)?.[1]);
  };
  const unsafe = await member("--unsafe-no-fsync");
  await unsafe.client.kv.put("k", "v");
  expect(await syncs(unsafe.endpoint)).toBe(0);
  await unsafe.etcd.stop();
  const safe = await member();
  await safe.client.kv.put("k", "v");
  expect(await syncs(safe.endpoint)).toBeGreaterThan(0);
});

test("--quota-backend-bytes limits the database size", async () => {
  const { client, endpoint } = await member("--quota-backend-bytes", String(256 * 1024));
  let refusal = "";
  for (let i = 0; i < 400 && refusal === ""; i++) {
    refusal = await client.kv.put(`k${i}`, "x".repeat(10_000)).then(
      () => "",
      (error: unknown) => String(error),
    );
  }
  expect(refusal).toContain("etcdserver: mvcc: database space exceeded");
  await until(async () => (await get(at(endpoint), "/health")).body.includes("NOSPACE"), "the alarm");
});

test("--max-request-bytes and --max-txn-ops limit requests", async () => {
  const { client } = await member("--max-request-bytes", "20000", "--max-txn-ops", "2");
  await expect(client.kv.put("k", "x".repeat(21_000))).rejects.toThrow("etcdserver: request is too large");
  const success = ["a", "b", "c"].map((key) => op.put(key, "v"));
  await expect(client.kv.txn({ success })).rejects.toThrow("etcdserver: too many operations in txn request");
});

test("--socket-reuse-port lets a port be shared", async () => {
  const { endpoint, etcd: first } = await member("--socket-reuse-port");
  const warning = first.messages.find((message) => message.includes("--socket-reuse-port"));
  if (process.platform !== "linux") return expect(warning).toContain("has no effect");
  expect(warning).toBe(undefined);
  await member(
    `--data-dir=${scratch.root}/d2`,
    `--listen-client-urls=http://${endpoint}`,
    "--socket-reuse-port",
  );
  await first.stop();
  expect((await get(at(endpoint), "/version")).status).toBe(200);
});

test.runIf(have("memlock"))("--memory-mlock locks the database file in memory", async () => {
  const { client, etcd: filled } = await member();
  for (let i = 0; i < 50; i++) await client.kv.put(`k${i}`, "x".repeat(10_000));
  client.close();
  await filled.stop();
  const file = join(scratch.root, "d", "member", "snap", "db");
  const { etcd: locked } = await member("--memory-mlock");
  const maps = readFileSync(`/proc/${locked.child.pid}/smaps`, "utf8").split(/\n(?=[0-9a-f]+-)/);
  const map = maps.find((one) => one.split("\n")[0].endsWith(file)) ?? "";
  const lockedBytes = 1024 * Number(/^Locked:\s+(\d+) kB$/m.exec(map)?.[1]);
  expect(lockedBytes).toBeGreaterThan(500_000);
  expect(lockedBytes).toBeGreaterThanOrEqual(statSync(file).size);
});

test("a member listens on a unix socket, even if a killed member left one behind", async () => {
  const socket = join(scratch.root, "etcd.sock");
  const flags = ["--listen-client-urls", `unix://${socket}`, "--advertise-client-urls", `unix://${socket}`];
  const idle = await idleMember();
  for (let life = 0; life < 2; life++) {
    const etcd = await idle.launch(flags).ready();
    expect((await get({ socketPath: socket }, "/version")).status).toBe(200);
    await etcd.stop("SIGKILL");
    expect(existsSync(socket)).toBe(true);
  }
});

test("environment variables configure a member", async () => {
  const { endpoint, flags, peerUrl } = await idleMember();
  const unnamed = flags.filter((flag) => !flag.startsWith("--name="));
  const env = { ETCD_NAME: "from-the-environment", ETCD_SNAPSHOT_COUNT: "7" };
  const etcd = new EtcdProcess([...unnamed, `--initial-cluster=${env.ETCD_NAME}=${peerUrl}`], { env });
  scratch.closers.push(() => etcd.stop("SIGKILL"));
  await etcd.ready();
  const client = new Client({ endpoints: [endpoint] });
  scratch.closers.push(() => client.close());
  expect((await client.cluster.list()).members[0].name).toBe("from-the-environment");
  expect(etcd.lines.find((line) => line.msg === "starting an etcd server")).toMatchObject({
    "snapshot-count": 7,
  });
});
