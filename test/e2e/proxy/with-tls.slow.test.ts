// Tests the gateway, and the load balancers with the configurations in docs/proxies.md, in front of members with TLS.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createConnection } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { Client, type ClientConfig } from "#client";
import { startGateway } from "#proxy";
import { until } from "#testing";
import { MemberCheck } from "../../../src/proxy/member-check.js";
import { parseAddress } from "../../../src/proxy/tcp-gateway.js";
import { freePort, have, newMember, selectedTargets, TestCluster } from "../../support/index.js";
import { runOurs } from "../cli/in-process.js";

const PAGE = readFileSync(join(import.meta.dirname, "../../../docs/proxies.md"), "utf8");

let directory: string;
const path = (name: string): string => join(directory, name);
const filesOf = (name: string) => ({
  ca: path("ca.pem"),
  cert: path(`${name}.pem`),
  key: path(`${name}.key`),
});

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), "etcd-proxies-"));
  for (const line of [
    "authority",
    "member m 127.0.0.1",
    "member front 127.0.0.1",
    "client proxy --anonymous",
    "client app",
  ])
    expect(await runOurs({ args: ["certificates", "--dir", directory, ...line.split(" ")] })).toMatchObject({
      code: 0,
    });
  copyFileSync(path("proxy.key"), path("proxy.pem.key"));
});
afterAll(() => rmSync(directory, { recursive: true }));

function connect(port: number, config: Partial<ClientConfig> = {}): Client {
  const [ca, cert, key] = Object.values(filesOf("app")).map((file) => readFileSync(file));
  const client = new Client({ endpoints: [`https://localhost:${port}`], tls: { ca, cert, key }, ...config });
  onTestFinished(() => client.close());
  return client;
}

function freeze(pid: number): () => void {
  process.kill(pid, "SIGSTOP");
  return () => void process.kill(pid, "SIGCONT");
}

describe.each(selectedTargets())("the gateway's check of %s", (target) => {
  test.each(["TLS", "mTLS"])(
    "tells a running member with %s from a frozen or stopped one, quietly",
    async (kind) => {
      const member = newMember(target);
      onTestFinished(() => member.destroy());
      await member.reservePorts();
      const { ca, cert, key } = filesOf("m");
      await member.start([
        ...["listen", "advertise"].map((name) => `--${name}-client-urls=https://${member.endpoint}`),
        `--cert-file=${cert}`,
        `--key-file=${key}`,
        ...(kind === "mTLS" ? [`--trusted-ca-file=${ca}`, "--client-cert-auth"] : []),
      ]);
      const check = new MemberCheck(parseAddress(member.endpoint), false);
      onTestFinished(() => check.close());
      for (let i = 0; i < 20; i++) await until(async () => (await check.health()) === "serving");
      const thaw = freeze(member.pid);
      // A thread of the member may still respond after the signal was sent.
      await until(async () => (await check.health()) !== "serving");
      expect(await check.health().finally(thaw)).toBe("silent");
      await until(async () => (await check.health()) === "serving");
      await member.kill();
      await until(async () => (await check.health()) === "down");
      // Only the first attempts without TLS and without a certificate are logged.
      expect(member.log.match(/rejected connection/g)?.length).toBeLessThan(6);
    },
  );
});

describe("in front of three members with mTLS", () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    const { cert, key } = filesOf("m.peer");
    const flags = [
      `--peer-trusted-ca-file=${path("ca.peer.pem")}`,
      `--peer-cert-file=${cert}`,
      `--peer-key-file=${key}`,
    ];
    cluster = await TestCluster.start(["process", "process", "process"], flags, filesOf("m"));
  });
  afterAll(() => cluster.destroy());

  test("the gateway disconnects the clients of a frozen member, and no others", async () => {
    const gateway = await startGateway({ listenAddress: "127.0.0.1:0", endpoints: cluster.endpoints });
    onTestFinished(() => gateway.close());
    const lost: number[] = [];
    for (const i of [0, 1, 2]) {
      // These clients do not notice the silence by themselves.
      const client = connect(gateway.port, { silentAfterMs: 0, keepaliveMs: 0 });
      client.watch.create("key");
      await client.kv.get("key");
      void (async () => {
        for await (const { type } of client.status()) if (type === "disconnected") lost.push(i);
      })();
    }
    onTestFinished(freeze(cluster.members[0].pid));
    await until(() => lost.length > 0);
    await connect(gateway.port).kv.get("key", { serializable: true });
    expect(lost).toEqual([0]);
  });

  const BALANCERS = [
    { language: "haproxy", command: "haproxy -db -f config", whole: (block: string) => block },
    {
      language: "nginx",
      command: "nginx -e stderr -p . -c config",
      whole: (block: string) => {
        const kinds = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
        const paths = kinds.map((kind) => `${kind}_temp_path ${kind};`).join(" ");
        return `daemon off; master_process off; pid pid; events {} http { access_log off; ${paths}\n${block}}`;
      },
    },
    {
      language: "caddyfile",
      command: "caddy run --adapter caddyfile --config config",
      whole: (block: string) => `{\nadmin off\nauto_https off\ndefault_bind 127.0.0.1\n}\n${block}`,
    },
  ];

  async function startBalancer({ language, command, whole }: (typeof BALANCERS)[number]): Promise<number> {
    const port = await freePort();
    const block = new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, "s")
      .exec(PAGE)![1]
      .replaceAll("/etc/etcd", directory)
      .replace(/ :?23790/, ` 127.0.0.1:${port}`)
      .replace("etcd.example.com:23790", `localhost:${port}`)
      .replaceAll(/10\.0\.0\.(\d):2379/g, (_, number) => cluster.endpoints[number - 1]);
    writeFileSync(path("config"), whole(block));
    const [program, ...args] = command.split(" ");
    const env = { PATH: process.env["PATH"], HOME: directory };
    const child = spawn(program, args, { cwd: directory, env, stdio: ["ignore", "ignore", "pipe"] });
    const closed = once(child, "close");
    let log = "";
    child.stderr.on("data", (chunk) => {
      log += chunk;
    });
    onTestFinished(async () => {
      child.kill("SIGKILL");
      await closed;
    });
    await until(async () => {
      if (child.exitCode !== null) throw new Error(log);
      const socket = createConnection(port, "127.0.0.1");
      return once(socket, "connect").then(
        () => socket.destroy() && true,
        () => false,
      );
    });
    return port;
  }

  test.skipIf(!have("balancers")).each(BALANCERS)(
    "the $language block serves calls and streams, also without one member",
    async (balancer) => {
      const port = await startBalancer(balancer);
      const client = connect(port);
      const key = balancer.language;
      const versions: number[] = [];
      const watcher = client.watch.create(key, { startRevision: 1 });
      void (async () => {
        for await (const { events } of watcher) versions.push(...events.map(({ kv }) => kv.version));
      })();
      const { id: lease } = await client.lease.grant(60);
      await client.kv.put(key, Buffer.alloc(1_400_000), { lease });
      expect((await client.kv.get(key)).kvs[0].value.length).toBe(1_400_000);
      expect((await client.lease.keepAliveOnce(lease)).ttl).toBeGreaterThan(0);
      const anonymous = connect(port, { tls: { ca: readFileSync(path("ca.pem")) }, callTimeoutMs: 500 });
      await expect(anonymous.kv.get(key)).rejects.toThrow();

      await cluster.members[0].stop();
      onTestFinished(async () => void (await cluster.members[0].start()));
      for (let i = 0; i < 6; i++) await client.kv.put(key, "small", { repeatable: true });
      const { version } = (await client.kv.get(key)).kvs[0];
      await until(() => versions.length >= version);
      expect(versions).toEqual(Array.from({ length: version }, (_, i) => i + 1));
    },
  );
});
