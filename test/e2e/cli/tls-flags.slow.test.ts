// Runs every kind of command as a process with TLS flags. bin/launch.js loads modules lazily, so they must be
// fully initialized in whatever order a command needs them.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Client } from "#client";
import { freePort, newMember, ownBin, type ProcessMember } from "../../support/index.js";
import { Authority } from "../client/certificates.js";

/** One of each group that ends by itself. */
const SHORT = [
  ...["put k v", "get k", "del k", "compaction 2", "lease list", "du", "diff a b", "export k", "alarm list"],
  ...["endpoint status", "endpoint hashkv", "member list", "defrag", "snapshot save saved.db", "doctor"],
  ...["lock l true", "role list", "user list", "auth status", "benchmark put --total 1", "top --count 1"],
];
/** These go on. They have begun when they print something. */
const LONG = ["watch k --rev 3", "elect e v", "console"];

const folder = mkdtempSync(join(tmpdir(), "etcd-tls-flags-"));
const children: ChildProcess[] = [];
let authority: Authority;
let endpoint: string;
let member: ProcessMember;

beforeAll(async () => {
  authority = await Authority.create("authority", 90);
  writeFileSync(join(folder, "ca.crt"), authority.cert);
  for (const [name, commonName] of Object.entries({ server: "server", client: "" })) {
    const { cert, key } = await authority.issue({ ips: ["127.0.0.1"], commonName, days: 90 });
    writeFileSync(join(folder, `${name}.crt`), cert);
    writeFileSync(join(folder, `${name}.key`), key);
  }
  member = await newMember("process").reservePorts();
  endpoint = `https://${member.endpoint}`;
  const files = "--cert-file server.crt --key-file server.key --trusted-ca-file ca.crt";
  const urls = ["--listen-client-urls", endpoint, "--advertise-client-urls", endpoint];
  await member.start([...urls, ...wordsOf(files)]);
});
afterAll(async () => {
  for (const child of children) child.kill("SIGKILL");
  await member?.destroy();
  rmSync(folder, { recursive: true });
});

/** Names of files are those of this test's directory. */
function wordsOf(text: string): string[] {
  return text.split(" ").map((word) => (/\.(?:crt|key|db)$/.test(word) ? join(folder, word) : word));
}

function run(program: string, words: string): ChildProcess & { output: string } {
  const child = spawn(process.execPath, [join(ownBin(), program), ...wordsOf(words)]);
  children.push(child);
  const running = Object.assign(child, { output: "" });
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (data) => {
      running.output += data;
    });
  return running;
}

const FLAGS = "--cacert ca.crt --cert client.crt --key client.key";

test("short etcdctl commands succeed with the TLS flags", async () => {
  const failed: string[] = [];
  for (const command of SHORT) {
    const child = run("etcdctl", `${command} --endpoints ${endpoint} ${FLAGS}`);
    const [code] = await once(child, "close");
    if (code !== 0) failed.push(`${command}: ${code}: ${child.output}`);
  }
  expect(failed).toEqual([]);
});

test.each(LONG)("etcdctl %s runs with the TLS flags", async (command) => {
  const child = run("etcdctl", `${command} --endpoints ${endpoint} ${FLAGS}`);
  await Promise.race([once(child.stdout!, "data"), once(child, "close")]);
  expect(child.output).not.toContain("Error");
  expect(child.exitCode).toBe(null);
  child.kill("SIGKILL");
});

test.each([
  [FLAGS, undefined],
  ["--cert client.crt --key client.key --insecure-skip-tls-verify", undefined],
  [`${FLAGS} --cert-file server.crt --key-file server.key`, {}],
  [`${FLAGS} --cert-file server.crt --key-file server.key --trusted-ca-file ca.crt`, { shows: true }],
])("etcd grpc-proxy start %s serves clients", async (flags, secure: { shows?: boolean } | undefined) => {
  const address = `127.0.0.1:${await freePort()}`;
  run("etcd", `grpc-proxy start --listen-addr ${address} --endpoints ${endpoint} ${flags}`);
  const shown = secure?.shows === true ? await authority.issue({}) : {};
  const client = new Client({
    endpoints: [address],
    tls: secure && { ca: authority.cert, ...shown },
    unreachableAfterMs: 60_000,
  });
  await client.kv.put("through", flags);
  client.close();
});
