// Tests the lifecycle of the `etcd` process: how it starts, when it refuses to, and how it exits.

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { Client } from "#client";
import { until } from "#testing";
import { etcdCommand, have, newMember, type ProcessMember } from "../../support/index.js";

let root: string;
let members: ProcessMember[];

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "etcd-life-"));
  members = [];
});

afterEach(async () => {
  for (const member of members) await member.destroy();
  rmSync(root, { recursive: true, force: true });
});

async function memberIn(dataDir: string): Promise<ProcessMember> {
  const member = await newMember("process", [], dataDir).reservePorts();
  members.push(member);
  return member;
}

describe("shutdown on a signal", () => {
  test.each(["SIGTERM", "SIGINT"] as const)(
    "%s: requests in flight complete, and then the process exits by that signal",
    async (signal) => {
      const member = await memberIn(join(root, "d"));
      const etcd = await member.launch().ready();
      const client = new Client({ endpoints: [member.endpoint], maxUnaryRetries: 1 });
      const watcher = client.watch.create("k", { prefix: true });
      const watched = (async () => {
        for await (const _ of watcher);
      })().catch(() => {});
      const acknowledged: string[] = [];
      let refused = 0;
      const writers = Array.from({ length: 20 }, async (_, writer) => {
        for (let i = 0; refused === 0; i++) {
          const key = `k${writer}/${i}`;
          await client.kv.put(key, "v", { timeoutMs: 3000 }).then(
            () => acknowledged.push(key),
            () => refused++,
          );
        }
      });
      await until(() => acknowledged.length >= 100 || refused > 0);
      // A stop that takes too long ends by SIGKILL.
      expect(await etcd.stop(signal)).toEqual({ code: null, signal });
      await Promise.all(writers);
      client.close();
      await watched;
      expect(acknowledged.length).toBeGreaterThanOrEqual(100);
      expect(etcd.messages).toContain("closed etcd server");
      expect(etcd.lines.filter((line) => line.level === "error" || line.level === "fatal")).toEqual([]);

      const again = await member.launch().ready();
      const reader = new Client({ endpoints: [member.endpoint] });
      const { kvs } = await reader.kv.get("k", { prefix: true });
      reader.close();
      const there = new Set(kvs.map((kv) => new TextDecoder().decode(kv.key)));
      expect(acknowledged.filter((key) => !there.has(key))).toEqual([]);
      await again.stop();
    },
  );
});

describe("a member refuses to start", () => {
  test("on a data directory or an address that another process uses", async () => {
    const member = await memberIn(join(root, "d"));
    await member.launch().ready();
    const second = (await memberIn(join(root, "d"))).launch();
    expect(await second.ended).toEqual({ code: 1, signal: null });
    expect(second.fatalLine.msg).toBe("failed to start etcd");
    expect(second.fatalLine["error"]).toMatch(/^cannot access data directory: .*file already locked/);
    const third = (await memberIn(join(root, "e"))).launch([`--listen-client-urls=${member.clientUrl}`]);
    expect(await third.ended).toEqual({ code: 1, signal: null });
    expect(third.fatalLine["error"]).toBe(`listen tcp ${member.endpoint}: bind: address already in use`);
  });

  test.each([
    ["joining a cluster that does not respond", ["--initial-cluster-state", "existing"]],
    ["TLS without a key", ["--listen-client-urls", "https://127.0.0.1:0", "--cert-file", "/nowhere.pem"]],
  ])("%s", async (_, more) => {
    const member = await memberIn(join(root, "d"));
    const etcd = member.launch(more);
    expect((await etcd.ended).code).toBe(1);
    expect(etcd.stderr).toMatch(
      /cannot fetch cluster info|TLS key\/cert \(--cert-file, --key-file\) must be provided/,
    );
  });
});

describe.skipIf(!have("mount"))("a full disk", () => {
  let disk: string;

  beforeEach(() => {
    disk = join(root, "disk");
    mkdirSync(disk);
  });

  afterEach(async () => {
    for (const member of members) await member.destroy();
    // The `fallocate` of a killed member may still have a WAL segment open.
    execFileSync("umount", ["--lazy", disk]);
  });

  function mount(options: string): void {
    execFileSync("mount", ["-t", "tmpfs", "-o", options, "none", disk]);
  }

  async function fill(client: Client): Promise<{ acknowledged: number; refusal: string }> {
    for (let i = 0; ; i++) {
      const error = await client.kv.put(`k${i}`, "x".repeat(200_000), { timeoutMs: 60_000 }).then(
        () => undefined,
        (reason: unknown) => String(reason),
      );
      if (error !== undefined) return { acknowledged: i, refusal: error };
    }
  }

  test("without space for another WAL segment, writes are rejected and reads continue", async () => {
    mount("size=100m");
    const member = await memberIn(join(disk, "d"));
    const etcd = await member.launch().ready();
    const client = new Client({ endpoints: [member.endpoint], maxUnaryRetries: 1 });
    const { acknowledged, refusal } = await fill(client);
    expect(refusal, etcd.stderr).toContain("etcdserver: mvcc: database space exceeded");
    expect((await client.kv.get("k", { prefix: true, countOnly: true })).count).toBe(acknowledged);
    await client.kv.delete("k", { prefix: true });
    client.close();
    const line = etcd.lines.find((one) => one.level === "error");
    expect(line).toMatchObject({
      msg: expect.stringContaining("the disk is full"),
      path: expect.stringContaining("/member/wal/"),
    });
    expect(line?.["remedy"]).toContain("free space on this disk");
    expect(await etcd.stop()).toEqual({ code: null, signal: "SIGTERM" });
  });

  test("without space for the database writes are rejected, and once space is freed the alarm clears and no data is lost", async () => {
    mount("size=190m");
    const member = await memberIn(join(disk, "d"));
    const etcd = await member.launch().ready();
    const client = new Client({ endpoints: [member.endpoint], maxUnaryRetries: 1 });
    const { acknowledged, refusal } = await fill(client);
    expect(refusal, etcd.stderr).toContain("etcdserver: mvcc: database space exceeded");
    mount("remount,size=400m");
    await until(async () => (await client.maintenance.alarms()).alarms.length === 0, "the alarm ends");
    await client.kv.put("after", "");
    client.close();
    await etcd.stop();
    const again = await member.launch().ready();
    const reader = new Client({ endpoints: [member.endpoint] });
    const { count } = await reader.kv.get("k", { prefix: true, countOnly: true });
    reader.close();
    expect(count).toBeGreaterThanOrEqual(acknowledged);
    await again.stop();
  });

  const BACKUPS = ["--backup-continuous", "--backup-interval=1s"];

  async function putMegabytes(endpoint: string, count: number): Promise<void> {
    const client = new Client({ endpoints: [endpoint], maxUnaryRetries: 1 });
    for (let i = 0; i < count; i++) await client.kv.put(`k${i}`, "x".repeat(1e6), { timeoutMs: 60_000 });
    client.close();
  }

  test("backups on the file system of the data fail at the reserve, and writes go on", async () => {
    mount("size=400m");
    mkdirSync(join(disk, "backup"));
    const member = await memberIn(join(disk, "d"));
    const etcd = await member.launch([...BACKUPS, `--backup-dir=${join(disk, "backup")}`]).ready();
    await putMegabytes(member.endpoint, 10);
    await until(() => etcd.messages.includes("failed to save a backup"));
    const failure = etcd.lines.find(({ msg }) => msg === "failed to save a backup");
    expect(failure?.["error"]).toContain("its last 192 MiB are reserved");
    await putMegabytes(member.endpoint, 25);
  });

  test("backups to a full directory resume after a restart with a lower --backup-keep", async () => {
    mount("size=15m");
    const member = await memberIn(join(root, "d"));
    const all = [...BACKUPS, `--backup-dir=${disk}`];
    const plain = await member.launch().ready();
    await putMegabytes(member.endpoint, 3);
    await plain.stop();
    const full = await member.launch(all).ready();
    await until(() => full.messages.includes("failed to save a backup"));
    await full.stop();
    const lowered = await member.launch([...all, "--backup-keep=2"]).ready();
    await until(() => lowered.messages.includes("saved a backup"));
    expect(lowered.lines.find(({ msg }) => msg === "saved a backup")?.["deleted"]).toBeGreaterThan(0);
  });
});

test("a flood of client connections leaves the member the file descriptors that it needs for its data", async () => {
  const limited = ["sh", "-c", 'ulimit -n 250; exec "$0" "$@"', ...etcdCommand("process")];
  const member = await newMember({ command: limited }).start();
  const [host, port] = member.endpoint.split(":");
  const sockets = Array.from({ length: 300 }, () => connect(Number(port), host).on("error", () => {}));
  await until(() => sockets.filter(({ closed }) => closed).length >= 200, "the others are closed");
  const client = new Client({ endpoints: [member.endpoint] });
  for (const socket of sockets) socket.destroy();
  await client.kv.put("k", "v");
  client.close();
  await member.destroy();
});
