#!/usr/bin/env node
// Warms V8's code cache during the build, so that the programs start fast. It exercises the bundled programs,
// and bin/launch.js saves the code that V8 compiles for them. The workload is a two-member cluster in which
// each member leads once, every common kind of call, and a member restart.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { Client, compare, op } from "../dist/client/index.js";

/** This takes seconds normally, but can take minutes on a busy machine. */
const TIMEOUT_MS = 300_000;
const bin = resolve(import.meta.dirname, "../bin");
const directory = mkdtempSync(join(tmpdir(), "etcd-rehearsal-"));
const ports = await freePorts(6);
const members = [0, 1].map((i) => {
  const [plain, tls, peer] = ports.slice(3 * i);
  const [client, peerUrl] = [`http://127.0.0.1:${plain}`, `https://127.0.0.1:${peer}`];
  return {
    name: `m${i}`,
    client,
    listen: `${client},https://127.0.0.1:${tls}`,
    peer: peerUrl,
    tls: `127.0.0.1:${tls}`,
  };
});
const signal = AbortSignal.timeout(TIMEOUT_MS);
/** This variable makes bin/launch.js add to the code cache of earlier runs. */
const env = { ...process.env, ETCD_TS_REHEARSAL: "" };
let processes = members.map((member) => start(member, members));

try {
  for (const { client } of members) await healthy(client);
  for (const member of members) await lead(member);
  for (const command of ["put k v", "get k", "get k -w json", "del k", "member list -w table"])
    run("etcdctl", "--endpoints", members[0].client, ...command.split(" "));
  const backup = join(directory, "backup.db");
  run("etcdctl", "--endpoints", members[0].client, "snapshot", "save", backup);
  run("etcdutl", "snapshot", "status", backup, "-w", "table");
  await stop();
  const alone = { ...members[0], name: "alone" };
  for (let starts = 0; starts < 2; starts++) {
    processes = [start(alone, [alone])];
    await healthy(alone.client);
    await grpc({ endpoints: [alone.client] });
    await stop();
  }
} catch (error) {
  console.error(`rehearse: ${error.message}`);
  process.exitCode = 1;
} finally {
  for (const member of processes) member.kill("SIGKILL");
  rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
}

/** Each member saves its code cache when it exits. The last one to exit overwrites the others'. */
async function stop() {
  for (const member of processes) {
    member.kill();
    if (member.exitCode === null) await once(member, "exit");
  }
}

function start({ name, client, listen, peer }, cluster) {
  const flags = {
    name,
    "data-dir": join(directory, name),
    "listen-client-urls": listen,
    "advertise-client-urls": client,
    "listen-peer-urls": peer,
    "initial-advertise-peer-urls": peer,
    "initial-cluster": cluster.map((member) => `${member.name}=${member.peer}`).join(),
    "log-level": "error",
  };
  const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
  args.push("--auto-tls", "--peer-auto-tls");
  return spawn(process.execPath, [join(bin, "etcd"), ...args], { stdio: "inherit", env });
}

/** All ports stay bound until the last one is known, so that none is returned twice. */
async function freePorts(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const found = servers.map((server) => server.address().port);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return found;
}

async function healthy(url) {
  for (;;) {
    signal.throwIfAborted();
    if (processes.some(({ exitCode }) => exitCode !== null))
      throw new Error("a member exited before it was ready");
    const response = await fetch(`${url}/health`, { signal }).catch(() => undefined);
    if (response?.ok) return;
    await new Promise((done) => setTimeout(done, 50));
  }
}

/** Makes a member the leader, and sends every kind of call to it and to its follower. */
async function lead(member) {
  for (const other of members) {
    const { leader, header } = await statusOf(member);
    if (leader === header.memberId) break;
    if (other === member) continue;
    const client = new Client({ endpoints: [other.client] });
    await client.maintenance.moveLeader(header.memberId);
    client.close();
  }
  for (const { client } of members) await json(client);
  for (const { client } of members) await grpc({ endpoints: [client] });
  await grpc({ endpoints: [`https://${member.tls}`], tls: { insecureSkipVerify: true } });
}

async function statusOf({ client: url }) {
  const client = new Client({ endpoints: [url] });
  try {
    return await client.maintenance.status();
  } finally {
    client.close();
  }
}

/** @param {import("../dist/client/index.js").ClientConfig} config */
async function grpc(config) {
  const client = new Client(config);
  const watcher = client.watch.create("r", { prefix: true, prevKv: true });
  const { id } = await client.lease.grant(60);
  await client.lease.keepAliveOnce(id);
  for (let i = 0; i < 20; i++) await client.kv.put(`r${i}`, "v", { lease: id });
  await client.kv.get("r", { prefix: true, limit: 5 });
  await client.kv.txn({
    compare: [compare.version("r1", ">", 0)],
    success: [op.put("r1", "w"), op.get("r1")],
    failure: [op.delete("r1")],
  });
  await client.kv.delete("r", { prefix: true });
  await client.lease.revoke(id);
  await client.cluster.list();
  await client.maintenance.hashKV();
  watcher.close();
  client.close();
}

async function json(url) {
  const call = async (path, body, token) => {
    const headers = token === undefined ? {} : { authorization: token };
    const response = await fetch(`${url}/v3/${path}`, {
      method: "POST",
      body: JSON.stringify(body),
      headers,
      signal,
    });
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    return response.json();
  };
  const user = { name: "root", password: "p" };
  const key = "aw==";
  await call("auth/user/add", user);
  await call("auth/role/add", { name: "root" });
  await call("auth/user/grant", { user: "root", role: "root" });
  await call("auth/enable", {});
  const { token } = await call("auth/authenticate", user);
  const { ID } = await call("lease/grant", { TTL: 60 }, token);
  await call("lease/keepalive", { ID }, token);
  await call("kv/put", { key, value: "dg==", lease: ID }, token);
  await call("kv/range", { key }, token);
  const compared = { key, target: "VERSION", result: "GREATER", version: 0 };
  await call("kv/txn", { compare: [compared], success: [{ request_range: { key } }] }, token);
  await call("kv/deleterange", { key }, token);
  await call("lease/revoke", { ID }, token);
  await call("maintenance/status", {}, token);
  await call("auth/disable", {}, token);
  await call("auth/user/delete", { name: "root" });
  await call("auth/role/delete", { role: "root" });
}

function run(program, ...args) {
  const options = { stdio: ["ignore", "ignore", "inherit"], timeout: TIMEOUT_MS, env };
  execFileSync(process.execPath, [join(bin, program), ...args], options);
}
