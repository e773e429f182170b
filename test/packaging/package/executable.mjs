#!/usr/bin/env node
// Part of npm run suite release: makes the single executable load each kind of file that it contains besides its
// bundle. Those are its dependencies, native modules, worker threads and the web console. The executable is removed
// first, as in an upgrade.
//
// usage: executable.mjs [ETCD]    by default, the one in release/ for this machine

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { WebSocket } from "ws";
import { eventually, newMember } from "../../support/harness.mjs";

const RELEASE = resolve(import.meta.dirname, "../../../release");
const directory = fs.mkdtempSync(join(tmpdir(), "etcd-test-executable-"));
const path = (name) => join(directory, name);
const run = (program, ...args) => execFileSync(path(program), args, { encoding: "utf8", stdio: "pipe" });

function install() {
  if (process.argv[2] !== undefined) fs.copyFileSync(process.argv[2], path("etcd"));
  else {
    const archive = fs.readdirSync(RELEASE).find((name) => name.endsWith(`-linux-${process.arch}.tar.gz`));
    execFileSync("tar", ["-xzf", join(RELEASE, archive), "--strip-components=1", "-C", directory]);
  }
  fs.linkSync(path("etcd"), path("member"));
  for (const name of ["etcdctl", "etcdutl"]) {
    fs.rmSync(path(name), { force: true });
    fs.symlinkSync("etcd", path(name));
  }
}

async function check(what, action) {
  await action();
  console.log(`ok     the executable: ${what}`);
}

async function checkMember() {
  fs.mkdirSync(path("backups"));
  const recipient = await identityToRecipient(await generateX25519Identity());
  const flags = [
    "--enable-console",
    `--backup-dir=${path("backups")}`,
    "--backup-interval=1s",
    `--backup-recipients=${recipient}`,
  ];
  const member = await newMember({ command: [path("member")] }, flags).start();
  const ctl = (...args) => run("etcdctl", `--endpoints=${member.endpoint}`, "--command-timeout=60s", ...args);
  const hash = async () =>
    assert.ok((await fetch(`${member.clientUrl}/v3/maintenance/hash`, { method: "POST", body: "{}" })).ok);
  const maps = () => fs.readFileSync(`/proc/${member.pid}/maps`, "utf8");
  // Node loads each one from a file in memory.
  const nativeModules = () => new Set(maps().match(/\d+(?= +\/memfd:)/g)).size;
  try {
    fs.rmSync(path("member"));
    await check("large values, a hash and a snapshot, which need threads", async () => {
      const body = JSON.stringify({ key: "aw==", value: "AAAA".repeat(300_000) });
      for (let i = 0; i < 3; i++)
        assert.ok((await fetch(`${member.clientUrl}/v3/kv/put`, { method: "POST", body })).ok);
      await hash();
      ctl("snapshot", "save", path("saved.db"));
      assert.match(run("etcdutl", "snapshot", "status", path("saved.db"), "-w", "table"), /TOTAL KEYS/);
    });
    await check("threads that have ended leave no copy of a native module", async () => {
      const before = nativeModules();
      for (let i = 0; i < 3; i++) await hash();
      assert.equal(nativeModules(), before);
    });
    await check("native checksums and password hashes", () => {
      ctl("user", "add", "root:secret");
      // A native module from this checkout would have its own name.
      assert.deepEqual(maps().match(/\S+\.node$/gm), null);
      assert.ok(nativeModules() >= 2, maps());
    });
    await check("WebSockets", async () => {
      const socket = new WebSocket(`ws://${member.endpoint}/v3/watch`);
      await once(socket, "open");
      socket.terminate();
    });
    await check("the web console", async () =>
      assert.match(await (await fetch(`${member.clientUrl}/console/`)).text(), /<html/),
    );
    await check("encrypted backups", () =>
      eventually("a backup", () => fs.readdirSync(path("backups")).some((name) => name.endsWith(".age"))),
    );
  } finally {
    await member.destroy();
  }
}

function checkYaml() {
  fs.writeFileSync(path("etcd.yaml"), "initial-cluster-state: from-yaml\n");
  assert.throws(() => run("etcd", "--config-file", path("etcd.yaml")), /from-yaml/);
}

/** The SDK imports the reader of its credentials file as an ES module. */
async function checkS3() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const authorizations = [];
  server.on("request", ({ headers }, response) => {
    authorizations.push(headers.authorization);
    response.end("<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>");
  });
  fs.writeFileSync(
    path("credentials"),
    "[default]\naws_access_key_id = dummy\naws_secret_access_key = dummy\n",
  );
  for (const name of Object.keys(process.env)) if (name.startsWith("AWS_")) delete process.env[name];
  Object.assign(process.env, {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${server.address().port}`,
    AWS_SHARED_CREDENTIALS_FILE: path("credentials"),
    AWS_CONFIG_FILE: path("absent"),
    AWS_EC2_METADATA_DISABLED: "true",
  });
  const member = newMember({ command: [path("etcd")] }, ["--backup-url=s3://bucket/prefix"]);
  try {
    await member.start();
    await eventually("a request to S3", () => authorizations.length > 0);
    assert.match(authorizations[0], /Credential=dummy\//);
  } finally {
    await member.destroy();
    server.close().closeAllConnections();
  }
}

try {
  install();
  await checkMember();
  await check("a YAML file", checkYaml);
  await check("a signed request to S3", checkS3);
} finally {
  fs.rmSync(directory, { recursive: true });
}
