// Tests etcdctl commands against an etcd-ts member, in cases where etcd does less or writes different bytes.

import { create } from "@bufbuild/protobuf";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Client } from "#client";
import { Etcd } from "#embed";
import { rpcpb } from "#proto";
import { type EmbeddedMember, newMember } from "../../support/index.js";
import { type Outcome, runOurs } from "./in-process.js";

let etcd: EmbeddedMember;
let client: Client;

beforeAll(async () => {
  etcd = await newMember("embedded").start();
  client = new Client({ endpoints: [etcd.endpoint] });
});
afterAll(async () => {
  client.close();
  await etcd.destroy();
});

function run(args: readonly string[], stdin: string | Uint8Array = ""): Promise<Outcome> {
  return runOurs({ args, stdin, env: { ETCDCTL_ENDPOINTS: ` HTTP://${etcd.endpoint} ,` } });
}

test("a transaction keeps bytes that are not UTF-8, with and without quotes", async () => {
  const lines = ['put a "M\xfcller \\xff"', "put b M\xfcller", "put c 'M\xfcller'"];
  const stored = await run(["txn"], Buffer.from(`\n${lines.join("\n")}\n\n\n`, "latin1"));
  expect(stored).toEqual({ code: 0, stdout: "SUCCESS\n\nOK\n\nOK\n\nOK\n", stderr: "" });
  const { kvs } = await client.kv.get("a", { rangeEnd: "d" });
  const values = kvs.map(({ value }) => Buffer.from(value).toString("latin1"));
  expect(values).toEqual(["M\xfcller \xff", "M\xfcller", "M\xfcller"]);
  const compared = await run(
    ["txn"],
    Buffer.from('val("b") = "M\xfcller"\n\nget b --keys-only\n\n\n', "latin1"),
  );
  expect(compared.stdout).toMatch(/^SUCCESS\n/);
});

test("only ASCII whitespace separates the words of a transaction", async () => {
  expect(await run(["txn"], "\nput city 東京\u3000駅\nput price 10\u00a0€\n\n\n")).toMatchObject({ code: 0 });
  const values = ["city", "price"].map(async (key) => (await client.kv.get(key)).kvs[0].value);
  expect((await Promise.all(values)).map((value) => Buffer.from(value).toString())).toEqual([
    "東京\u3000駅",
    "10\u00a0€",
  ]);
});

test("conditions of a transaction may have backquotes, in which nothing is escaped", async () => {
  await client.kv.put("config", '{"path":"C:\\\\new"}');
  const compared = await run(["txn"], 'val(`config`) = `{"path":"C:\\\\new"}`\n\n\n\n');
  expect(compared).toEqual({ code: 0, stdout: "SUCCESS\n", stderr: "" });
});

test("a name that is not UTF-8 is rejected", async () => {
  const refused = await run(["user", "get", "M\udcfcller"]);
  expect(refused).toMatchObject({ code: 128, stderr: 'Error: "M\ufffdller" has bytes that are not UTF-8\n' });
});

test("adding a member too early fails with the time to retry", async () => {
  const cluster = await Etcd.cluster(2, { memory: true });
  try {
    const args = ["member", "add", "m2", "--peer-urls=http://127.0.0.1:1"];
    const refused = await runOurs({ args, env: { ETCDCTL_ENDPOINTS: cluster.endpoints.join(",") } });
    expect(refused.stderr).toMatch(
      /connected for 5 seconds: wait.*\nError: etcdserver: unhealthy cluster\n$/s,
    );
  } finally {
    await cluster.stop();
  }
});

test("a lock is released when its command cannot be started", async () => {
  const outcome = await run(["lock", "--ttl=60", "deploy", "no-such-command-here"]);
  const reason = 'Error: exec: "no-such-command-here": executable file not found in $PATH\n';
  expect(outcome).toEqual({ code: 1, stdout: "", stderr: reason });
  expect((await client.kv.get("deploy/", { prefix: true })).count).toBe(0);
});

test("the health of one endpoint is reported even if another one rejects the login", async () => {
  await using member = await newMember("embedded").start();
  const up = member.clientUrl;
  const at = (line: string): Promise<Outcome> => runOurs({ args: ["--endpoints", up, ...line.split(" ")] });
  for (const line of ["user add root:x", "auth enable"]) expect(await at(line)).toMatchObject({ code: 0 });
  const args = [
    "--endpoints",
    `127.0.0.1:1,${up}`,
    "--user=root:x",
    "--dial-timeout=3s", // for a login on a busy machine, too
    "endpoint",
    "health",
  ];
  const { code, stdout, stderr } = await runOurs({ args });
  expect([code, stdout]).toEqual([1, expect.stringMatching(`^${up} is healthy: `)]);
  expect(stderr).toMatch(/^127\.0\.0\.1:1 is unhealthy: .*\nError: unhealthy cluster\n$/m);
});

test("with a user, status, hashes and defragmentation reach every endpoint that is up", async () => {
  await using member = await newMember("embedded").start();
  const up = member.clientUrl;
  const at = (endpoints: string, line: string): Promise<Outcome> =>
    runOurs({ args: ["--endpoints", endpoints, "--dial-timeout=3s", ...line.split(" ")] });
  for (const line of ["user add root:x", "auth enable"])
    expect(await at(up, line)).toMatchObject({ code: 0 });
  for (const line of ["endpoint status", "endpoint hashkv", "defrag"]) {
    const { code, stdout, stderr } = await at(`127.0.0.1:1,${up}`, `--user=root:x ${line}`);
    expect([line, code, stdout]).toEqual([line, 1, expect.stringContaining(up)]);
    expect(stderr).toMatch(/^Failed to .*127\.0\.0\.1:1\b/m);
    // As in etcd, if there is no other one.
    expect(await at("127.0.0.1:1", `--user=root:x ${line}`)).toMatchObject({ code: 2, stdout: "" });
  }
});

test("leadership is moved also when an endpoint before the leader's is down", async () => {
  const up = etcd.endpoint;
  const { header } = await client.maintenance.status();
  const move = (endpoints: string): Promise<Outcome> =>
    runOurs({ args: ["move-leader", header.memberId.toString(16), "--endpoints", endpoints] });
  expect(await move(`127.0.0.1:1,${up}`)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^Leadership transferred /),
  });
  expect((await move("127.0.0.1:1")).code).toBe(1);
});

test("the command of a lock gets arguments and variables with any bytes", async () => {
  const env = { ETCDCTL_ENDPOINTS: etcd.endpoint, DIR: "it's M\udcfcller" };
  const script = 'printf "%s|" "$DIR" "$(dirname "$ETCD_LOCK_KEY")" "$@"';
  const all = Array.from({ length: 128 }, (_, i) => String.fromCharCode(0xdc80 + i)).join("");
  const args = ["lock", "\udcff", "--", "sh", "-c", script, "sh", "$x\n", `${all}'\n`, "é"];
  const bytes = Array.from({ length: 128 }, (_, i) => String.fromCharCode(0x80 + i)).join("");
  const stdout = `it's M\xfcller|\xff|$x\n|${bytes}'\n|\xc3\xa9|`;
  expect(await runOurs({ args, env })).toEqual({ code: 0, stdout, stderr: "" });
});

test("check perf cleans up when it is interrupted", async () => {
  const interrupt = new AbortController();
  const args = ["--endpoints", etcd.endpoint, "check", "perf"];
  const check = runOurs({ args, signal: interrupt.signal });
  const keys = async (): Promise<number> =>
    (await client.kv.get("/etcdctl-check-perf/", { prefix: true, countOnly: true })).count;
  await expect.poll(keys).toBeGreaterThan(0);
  interrupt.abort("SIGINT");
  expect((await check).stdout).toMatch(/(?:PASS|FAIL)\n$/);
  expect(await keys()).toBe(0);
});

test("endpoint status in the fields format prints each name once", async () => {
  const names = (await run(["endpoint", "status", "-w", "fields"])).stdout.match(/^"\w+"/gm) ?? [];
  expect(names).toContain('"RaftTerm"');
  expect(new Set(names).size).toBe(names.length);
});

test("doctor has no findings for a healthy member, and reports an alarm with its remedy", async () => {
  expect(await run(["doctor"])).toEqual({
    code: 0,
    stdout: expect.stringContaining("nothing found (members: 1)\n"),
    stderr: "",
  });
  expect(await run(["doctor", "--quiet"])).toEqual({ code: 0, stdout: "", stderr: "" });
  const { ID: memberID } = (
    await client.call(rpcpb.Cluster.method.memberList, create(rpcpb.MemberListRequestSchema))
  ).members[0];
  const alarm = { memberID, alarm: rpcpb.AlarmType.NOSPACE };
  const request = (action: rpcpb.AlarmRequest_AlarmAction) =>
    create(rpcpb.AlarmRequestSchema, { ...alarm, action });
  await client.call(rpcpb.Maintenance.method.alarm, request(rpcpb.AlarmRequest_AlarmAction.ACTIVATE));
  expect((await client.maintenance.status()).errors).toEqual([`memberID:${memberID} alarm:NOSPACE`]);
  const sick = await run(["doctor"]);
  expect(sick.code).toBe(2);
  expect(sick.stdout).toMatch(
    /^critical: default .*: the NOSPACE alarm is still active.*\n {2}risk: .*\n {2}remedy: .*\n {2}command: etcdctl alarm disarm\n/,
  );
  const { findings } = JSON.parse((await run(["doctor", "-w", "json"])).stdout) as {
    findings: { check: string }[];
  };
  expect(findings.map(({ check }) => check)).toEqual(["alarm"]);
  await client.call(rpcpb.Maintenance.method.alarm, request(rpcpb.AlarmRequest_AlarmAction.DEACTIVATE));
});
