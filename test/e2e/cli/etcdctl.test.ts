// Tests where our etcdctl deliberately differs from that of etcd 3.5.30.

import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { CallFailure, type Connector, StatusCode } from "#client";
import { Etcd } from "#embed";
import { messageBytes, rpcpb } from "#proto";
import { testDirectory } from "#testing";
import { FakeCluster } from "../../../src/client/testkit.js";
import { have, newMember, ownBin } from "../../support/index.js";
import { type Outcome, runOurs } from "./in-process.js";

describe("commands that moved to etcdutl", () => {
  test.each([
    ["status", ["snapshot", "status", "backup.db", "-w", "json"]],
    ["restore", ["snapshot", "restore", "backup.db", "--data-dir", "data"]],
  ])("snapshot %s fails, so that no script assumes success", async (name, args) => {
    expect(await runOurs({ args })).toEqual({
      stdout: "",
      stderr: `Error: "etcdctl snapshot ${name}" has moved: use "etcdutl snapshot ${name}" instead\n`,
      code: 1,
    });
  });
});

test("a transaction is accepted without its final empty line, but not with a truncated last line", async () => {
  const run = async (stdin: string): Promise<[code: number, calls: string[]]> => {
    const cluster = new FakeCluster();
    const { code } = await runOurs({ args: ["--endpoints=127.0.0.1:1", "txn"], stdin }, cluster);
    return [code, cluster.calls];
  };
  expect(await run('value("a") = "b"\n\nput c d\n\nget a\n')).toEqual([0, ["1 Txn"]]);
  expect(await run('value("a") = "b"\n\nput c d\n\nput a val')).toEqual([3, []]);
});

test("an empty password on standard input is rejected", async () => {
  const { stderr, code } = await runOurs({
    args: ["user", "passwd", "u", "--interactive=false"],
    stdin: "\n",
  });
  expect([stderr, code]).toEqual(["Error: empty password\n", 128]);
});

test("a negative message size limit means the default, as 0 does", async () => {
  const args = [
    "--endpoints=127.0.0.1:1",
    "--max-request-bytes=-1",
    "--max-recv-bytes=-1",
    "compaction",
    "1",
  ];
  const limits: unknown[] = [];
  const cluster = new FakeCluster();
  const connect = cluster.connect.bind(cluster);
  cluster.connect = (target, settings) => {
    const { maxSendBytes, maxReceiveBytes } = settings as Parameters<Connector["connect"]>[1];
    limits.push(maxSendBytes, maxReceiveBytes);
    return connect(target, settings);
  };
  expect(await runOurs({ args }, cluster)).toMatchObject({ code: 0 });
  expect(limits).toEqual([2 * 1024 * 1024, 0x7fffffff]);
});

describe("an invalid endpoint does not keep the others from responding", () => {
  const cause = "(address nowhere: missing port in address)\n";
  test.each([
    ["compaction 1", "compacted revision 1\n", "", 0],
    ["endpoint status", "127.0.0.1:1, 0, ", `Failed to get the status of endpoint nowhere ${cause}`, 1],
    ["endpoint hashkv", "127.0.0.1:1, 0, ", `Failed to get the hash of endpoint nowhere ${cause}`, 1],
    ["defrag", "Finished defragmenting etcd member[127.0.0.1:1]", cause, 1],
  ])("%s", async (line, stdout, stderr, code) => {
    const args = ["--endpoints=nowhere,127.0.0.1:1,", ...line.split(" ")];
    expect(await runOurs({ args }, new FakeCluster())).toEqual({
      stdout: expect.stringContaining(stdout) as string,
      stderr: expect.stringContaining(stderr) as string,
      code,
    });
  });
});

test.each([[["lock", "l"]], [["elect", "e", "me"]]])(
  "%j exits on a signal even while no server responds",
  async (args) => {
    const { stderr, code } = await runOurs({
      args: ["--endpoints", "127.0.0.1:1", ...args],
      signal: AbortSignal.abort("SIGINT"),
    });
    expect({ stderr, code }).toEqual({ stderr: "Error: context canceled\n", code: 1 });
  },
);

test.each(["lease", "key", "connection"])("lock runs a command, and then loses its %s", async (loss) => {
  await using cluster = await Etcd.cluster(1);
  const [client, file] = [cluster.client(), join(testDirectory(), "go-on")];
  const work = `echo started; until [ -e "$0" ]; do sleep 0.1; done; echo done`;
  // A grandchild keeps the output open for as long as it runs.
  const script = process.platform === "linux" ? `(${work}) & wait` : work;
  const args = [
    "--endpoints",
    cluster.endpoints[0],
    "lock",
    "--ttl=600",
    "l",
    "--",
    "sh",
    "-c",
    script,
    file,
  ];
  let lock: Promise<Outcome> | undefined;
  await new Promise<void>((onOutput) => {
    lock = runOurs({ args, onOutput });
  });
  const [{ key, lease }] = (await client.kv.get("l/", { prefix: true })).kvs;
  if (loss === "lease") await client.lease.revoke(lease);
  else if (loss === "key") await client.kv.delete(key);
  else await cluster.kill(0).then(() => cluster.restart(0));
  if (loss === "connection") writeFileSync(file, "");
  expect(await lock).toMatchObject(
    loss === "connection"
      ? { code: 0, stdout: "started\ndone\n" }
      : { code: 1, stderr: expect.stringContaining("Error: the lock was lost") },
  );
});

test("lock exits on a signal even if its cluster has lost quorum", async () => {
  await using cluster = await Etcd.cluster(2, { memory: true });
  const interrupt = new AbortController();
  const args = ["--endpoints", cluster.endpoints[0], "--command-timeout=1s", "lock", "--ttl=600", "l"];
  let lock: Promise<Outcome> | undefined;
  await new Promise<void>((onOutput) => {
    lock = runOurs({ args, signal: interrupt.signal, onOutput });
  });
  await cluster.kill(1);
  interrupt.abort("SIGINT");
  expect(await lock).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/Error: context deadline exceeded\n$/) as string,
  });
});

test("a rejected certificate is reported once and immediately, and the command continues", async () => {
  const cluster = new FakeCluster();
  const connect = cluster.connect.bind(cluster);
  let refusals = 0;
  const cause = "certificate serial 03 revoked";
  const detail = `connection error: desc = "transport: authentication handshake failed: transport: ${cause}"`;
  cluster.connect = (target, settings) =>
    refusals++ < 3
      ? Promise.reject(new CallFailure(StatusCode.Unavailable, detail, true))
      : connect(target, settings);
  const { stderr, code } = await runOurs({ args: ["--endpoints=127.0.0.1:1", "compaction", "1"] }, cluster);
  expect(JSON.parse(stderr)).toMatchObject({ level: "warn", peer: "127.0.0.1:1", error: detail });
  expect(code).toBe(0);
});

test("make-mirror survives a lost connection, and fails when the source cancels its watch", async () => {
  const clusters = new FakeCluster();
  const kv = { key: Buffer.from("k"), modRevision: 2n };
  const responses = [{ response: { case: "responseRange" as const, value: { kvs: [kv] } } }];
  const written = messageBytes(rpcpb.TxnResponseSchema, { succeeded: true, responses });
  // The mirror counts the source's keys and looks for the copy. Then its write fails.
  clusters.handler = (port) => {
    if (clusters.calls.length === 3)
      return new CallFailure(StatusCode.Unavailable, "the connection was lost");
    return port === 2 ? written : new Uint8Array(0);
  };
  const args = ["--endpoints=127.0.0.1:1", "make-mirror", "--rev=2", "127.0.0.1:2"];
  const mirror = runOurs({ args }, clusters);
  await expect.poll(() => clusters.streams.length).toBe(1);
  const [stream] = clusters.streams;
  stream.respond({ created: true, header: { revision: 1n } });
  stream.respond({ header: { revision: 2n }, events: [{ kv }] });
  await expect.poll(() => clusters.calls).toEqual(["1 Range", ...Array(4).fill("2 Txn")]);
  stream.observer.onEnd(new CallFailure(StatusCode.Canceled, "the watch was canceled"));
  expect((await mirror).code).toBe(1);
});

test.each([
  [["--help", "get"], "Reads a key, a prefix or a range\n", ""],
  [["--endpoints", "a:1", "--help", "lease"], "Grants, renews, lists and revokes leases\n", ""],
  [
    ["--help", "--endpoints", "a:1"],
    "Reads and writes the keys of an etcd cluster, and administers it.\n",
    "",
  ],
  [["help", "nope", "get"], "", "Unknown help topic [`nope` `get`]\n"],
])("%j prints help", async (args, stdout, stderr) => {
  const outcome = await runOurs({ args });
  expect(outcome.code).toBe(0);
  expect([outcome.stdout, outcome.stderr].map((text) => text.replace(/\n[\s\S]*/, "\n"))).toEqual([
    stdout,
    stderr,
  ]);
});

test.each(["0", "-1s"])("--dial-timeout=%s sets no limit", async (limit) => {
  await using etcd = await newMember("embedded").start();
  const endpoint = `--endpoints=${etcd.endpoint}`;
  const put = await runOurs({ args: [endpoint, `--dial-timeout=${limit}`, "put", "k", "v"] });
  expect(put).toEqual({ stdout: "OK\n", stderr: "", code: 0 });
});

describe("completion", () => {
  test.runIf(have("bash"))("bash completes with the candidates that the tool prints", () => {
    const script = `
      etcdctl() { '${process.execPath}' '${join(ownBin(), "etcdctl")}' "$@"; }
      eval "$(etcdctl completion bash)"
      COMP_WORDS=(etcdctl member pro); COMP_CWORD=2; _etcdctl; echo "\${COMPREPLY[@]}"`;
    expect(execFileSync("bash", ["-c", script], { encoding: "utf8" })).toBe("promote\n");
  });

  test.each([
    [["completion"], "accepts 1 arg(s), received 0"],
    [["completion", "csh"], 'invalid argument "csh" for "etcdctl completion"'],
  ])("%j is rejected", async (args, message) => {
    expect(await runOurs({ args })).toEqual({ stdout: "", stderr: `Error: ${message}\n`, code: 1 });
  });
});
