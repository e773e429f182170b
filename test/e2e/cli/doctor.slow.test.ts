// Tests `etcdctl doctor` on 15 faults, which are injected into three clusters. src/diagnosis/findings.test.ts
// tests its other rules.

import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { create } from "@bufbuild/protobuf";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { Etcd } from "#embed";
import { PutRequest, rpcpb } from "#proto";
import { NodeDisk, openDatabaseFile, rewriteDatabase } from "#storage";
import { DiskBacklog } from "../../../src/replica/disk-backlog.js";
import {
  type EmbeddedMember,
  freePort,
  initialClusterOf,
  newMember,
  newPlaces,
  serverOf,
} from "../../support/index.js";
import { Authority } from "../client/certificates.js";
import { runOurs } from "./in-process.js";

interface Finding {
  readonly severity: string;
  readonly check: string;
  readonly member: string;
  readonly cause: string;
  readonly risk: string;
  readonly remedy: string;
  readonly command: string;
}

let folder: string;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "etcdctl-doctor-"));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function findingsAt(endpoint: string, ...flags: string[]): Promise<Finding[]> {
  const { stdout, stderr } = await runOurs({
    args: ["doctor", "-w", "json", "--patience=0s", `--endpoints=${endpoint}`, ...flags],
  });
  expect(stdout, stderr).toMatch(/^\{/);
  const { findings } = JSON.parse(stdout) as { findings: Finding[] };
  for (const { cause, risk, remedy } of findings) expect([cause, risk, remedy]).not.toContain("");
  return findings;
}

/** The findings as `check: member`, in alphabetical order. */
function namesOf(findings: readonly Finding[]): string[] {
  return findings
    .map(({ check, member }) => (member === "" ? check : `${check}: ${member.split(" ")[0]}`))
    .sort();
}

test("a healthy cluster has no findings, and a lost quorum is one finding that names the survivor", async () => {
  await using cluster = await Etcd.cluster(3, { memory: true });
  const [endpoint] = cluster.endpoints;
  expect(await runOurs({ args: ["doctor", "--endpoints", endpoint] })).toEqual({
    code: 0,
    stdout:
      "nothing found (members: 3)\ntolerance: the cluster tolerates 1 more failure\nreleases:  etcd-ts source on m0, m1, m2\n",
    stderr: "",
  });
  const json = await runOurs({ args: ["doctor", "-w", "json", "--endpoints", endpoint] });
  expect(JSON.parse(json.stdout)).toEqual({
    health: "healthy",
    members: 3,
    findings: [],
    gaps: [],
    failuresTolerated: 1,
    releases: ["m0", "m1", "m2"].map((member) => ({ member, release: "etcd-ts source" })),
  });
  await Promise.all([cluster.kill(1), cluster.kill(2)]);
  const found = () => findingsAt(endpoint, "--command-timeout=2s");
  // The survivor takes an election timeout to notice it.
  await expect.poll(async () => namesOf(await found())).toEqual(["quorum"]);
  const findings = await found();
  expect(findings[0].cause).toMatch(/m1 \(.*m2 \(/);
  expect(findings[0].remedy).toContain("recover from m0, which has the highest Raft index");
});

test("a member whose client URL leads to another member is not examined, unless it has a second one", async () => {
  const members = (await newPlaces(["m0", "m1"])).map((place) =>
    newMember("embedded", [], join(folder, `shared-${place.name}`), place),
  );
  await using first = members[0];
  await using second = members[1];
  await Promise.all(members.map((one) => one.start([`--advertise-client-urls=${first.clientUrl}`])));
  const gapsAt = async (endpoints: string) =>
    JSON.parse((await runOurs({ args: ["doctor", "-w", "json", `--endpoints=${endpoints}`] })).stdout).gaps;
  await first.client().kv.put("k", "v");
  expect(await gapsAt(first.endpoint)).toEqual([
    { what: "member", member: "m1", reason: expect.stringContaining("leads to another member") },
  ]);
  expect(await gapsAt(`${first.endpoint},${second.endpoint}`)).toEqual([]);
  const health = () =>
    runOurs({ args: ["endpoint", "health", "--cluster", `--endpoints=${first.endpoint}`] });
  expect((await health()).stderr).toContain("--cluster does not reach each of them");

  await second.stop();
  const own = second.clientUrl.replace("127.0.0.1", "localhost");
  await second.start([`--advertise-client-urls=${first.clientUrl},${own}`]);
  await expect.poll(() => gapsAt(first.endpoint)).toEqual([]);
});

test("an endpoint of another cluster is critical, and a second address of a member is not", async () => {
  await using one = await newMember("embedded", [], undefined, (await newPlaces(["a"]))[0]).start();
  await using other = await newMember("embedded", [], undefined, (await newPlaces(["b"]))[0]).start();
  const doctor = (second: string) =>
    runOurs({ args: ["doctor", "--patience=0s", `--endpoints=${one.endpoint},${second}`] });
  expect(await doctor(other.endpoint)).toMatchObject({
    code: 2,
    stdout: expect.stringContaining("critical: the endpoints belong to separate clusters"),
  });
  expect(await doctor(one.endpoint.replace("127.0.0.1", "localhost"))).toMatchObject({ code: 0 });
});

test("an unresponsive endpoint of no member is listed, and fails the check after a recovery", async () => {
  await using member = await newMember("embedded", [], join(folder, "recovered")).start();
  const dead = `127.0.0.1:${await freePort()}`;
  const doctor = () =>
    runOurs({ args: ["doctor", "--command-timeout=2s", `--endpoints=${dead},${member.endpoint}`] });
  const stdout = expect.stringContaining(`not examined: ${dead}`);
  await expect.poll(doctor).toMatchObject({ code: 0, stdout });
  await member.stop();
  await member.start(["--force-new-cluster"]);
  await expect.poll(doctor).toMatchObject({ code: 1, stdout });
});

test("a cluster that serves reads but commits nothing is found, even if nobody writes", async () => {
  const members = (await newPlaces(["m0", "m1"])).map((place) => newMember("embedded", [], undefined, place));
  await using first = members[0];
  await using _second = members[1];
  await Promise.all(members.map((one) => one.start()));
  await first.client().kv.put("k", "v");
  await Promise.all(members.map((one) => one.client().kv.get("k")));
  const dropping = vi.spyOn(DiskBacklog.prototype, "admitsAppend").mockReturnValue(false);
  onTestFinished(() => dropping.mockRestore());
  await expect
    .poll(async () => namesOf(await findingsAt(first.endpoint, "--command-timeout=2s")))
    .toContain("stuck writes");
  const metrics = () =>
    Promise.all(members.map(async (one) => (await fetch(`${one.clientUrl}/metrics`)).text()));
  await expect.poll(async () => (await metrics()).join()).toContain("\netcd_server_writes_stuck 1");
});

test("a member that has lost its newest write is found on an idle cluster, and one that lags is not", async () => {
  const members = (await newPlaces(["m0", "m1"])).map((place) => newMember("embedded", [], undefined, place));
  await using first = members[0];
  await using second = members[1];
  await Promise.all(members.map((one) => one.start()));
  const { kv } = first.client();
  let isWriting = true;
  const writers = Array.from({ length: 8 }, async () => {
    while (isWriting) await kv.put("k", "v");
  });
  const whileWriting = await findingsAt(first.endpoint).finally(() => {
    isWriting = false;
  });
  await Promise.all(writers);
  expect(namesOf(whileWriting)).not.toContain("data");

  await second.client().kv.get("k");
  const lost = new PutRequest();
  lost.key = Buffer.from("only here");
  serverOf(second.etcd).state.store.applyPut(lost, undefined);
  const causes = (await findingsAt(first.endpoint)).map(({ cause }) => cause);
  expect(causes).toContain("the members have different data at the same Raft index");
});

test("a hash that a load balancer has fetched from another member is not compared", async () => {
  await using cluster = await Etcd.cluster(3, { memory: true });
  const portOf = (index: number) => Number(cluster.endpoints[index].split(":").at(-1));
  const balancer = createServer((socket) =>
    socket.once("data", (head) => {
      const backend = connect(portOf(head.toString().startsWith("GET") ? 0 : 1), "127.0.0.1");
      backend.write(head);
      pipeline(socket, backend, socket, () => backend.destroy());
    }),
  );
  onTestFinished(() => void balancer.close());
  const port = await freePort();
  await once(balancer.listen(port, "127.0.0.1"), "listening");
  expect(await runOurs({ args: ["doctor", `--endpoints=127.0.0.1:${port}`] })).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/not examined: m0 .*data consistency .*leads to another member/),
  });
});

test("a lost quorum and unresponsive endpoints are diagnosed even when no user can log in", async () => {
  await using cluster = await Etcd.cluster(3, { memory: true });
  const run = (args: string) =>
    runOurs({ args: [...args.split(" "), "--endpoints", cluster.endpoints.join()] });
  for (const command of ["user add root:x", "user grant-role root root", "auth enable"])
    expect(await run(command)).toMatchObject({ code: 0 });
  await Promise.all([cluster.kill(1), cluster.kill(2)]);
  const doctor = () => run("doctor --user root:x --patience=0s --command-timeout=2s --dial-timeout=500ms");
  const lost =
    /^critical: the cluster has lost quorum, because these members do not respond: 127\S+ \(.*\), 127\S+ \(.*\)\n/;
  await expect.poll(doctor).toMatchObject({ code: 2, stdout: expect.stringMatching(lost) });
  await cluster.kill(0);
  const { stdout, code } = await doctor();
  expect({ stdout, code }).toMatchObject({ code: 2, stdout: expect.stringMatching(lost) });
  expect(stdout).toContain("remedy:  restart the members that are down. ");
});

test("a wrong password and an invalid endpoint are not reported as faults of the cluster", async () => {
  await using member = await newMember("embedded").start();
  const endpoint = member.clientUrl;
  const run = (args: string) => runOurs({ args: [...args.split(" "), "--endpoints", endpoint] });
  for (const command of ["user add root:x", "user grant-role root root", "auth enable"])
    expect(await run(command)).toMatchObject({ code: 0 });
  expect(await run("doctor --user root:y")).toMatchObject({
    stdout: "",
    stderr: expect.stringContaining("authentication failed"),
  });
  expect(await runOurs({ args: ["doctor", "--endpoints=http://a:b"] })).toMatchObject({
    stdout: "",
    code: 2,
  });
});

test("a user who may not compare the data is told so, also by the exit code", async () => {
  const [place] = await newPlaces(["m0"]);
  await using member = await newMember("embedded", [], undefined, place).start();
  const run = (args: string) => runOurs({ args: [...args.split(" "), "--endpoints", member.clientUrl] });
  const users = ["user add root:x", "user grant-role root root", "user add monitor:x", "auth enable"];
  for (const command of users) expect(await run(command)).toMatchObject({ code: 0 });
  const refused = await run("doctor --quiet --user monitor:x");
  expect(refused).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/^not examined: m0 .*pass --user root/m),
  });
  expect(await run("doctor --quiet --user monitor:x --compare-data=false")).toMatchObject({
    code: 0,
    stdout: "",
  });
  expect(await run("doctor --quiet --user root:x")).toMatchObject({ code: 0, stdout: "" });
});

test("a member that serves its metrics at another URL passes, and is examined fully if the doctor is given that URL", async () => {
  const metricsUrl = `http://127.0.0.1:${await freePort()}`;
  await using member = await newMember("embedded", [`--listen-client-http-urls=${metricsUrl}`]).start();
  // A compaction at the current revision must not keep the data from being compared.
  const { header } = await member.client().kv.put("k", "v");
  await member.client().kv.compact(header.revision);
  const doctor = (...flags: string[]) =>
    runOurs({ args: ["doctor", `--endpoints=${member.endpoint}`, ...flags] });
  const incomplete =
    /^incomplete: .*\ntolerance: .*\nreleases: +unknown on default\nnot examined: default .*--metrics-endpoints\)\n$/;
  expect(await doctor()).toEqual({ code: 0, stdout: expect.stringMatching(incomplete), stderr: "" });
  expect(await doctor("--quiet")).toEqual({ code: 0, stdout: "", stderr: "" });
  expect(await doctor("--quiet", `--metrics-endpoints=${member.endpoint}`)).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(incomplete),
  });
  expect(await doctor(`--metrics-endpoints=${metricsUrl}`)).toEqual({
    code: 0,
    stdout: expect.stringMatching(/^nothing found \(members: 1\)\n.*\nreleases: +etcd-ts /),
    stderr: "",
  });
});

test("mismatched members, diverged data and alarms are found, and the command for the learner works as printed", async () => {
  const members: EmbeddedMember[] = [];
  const places = await newPlaces(["m1", "m2", "m3"]);
  const start = async (...flags: string[]): Promise<EmbeddedMember> => {
    const i = members.length;
    const initialCluster = initialClusterOf(places.slice(0, i + 1));
    const place = { ...places[i], initialCluster, state: i > 0 ? "existing" : "new" } as const;
    const member = newMember(
      "embedded",
      ["--max-learners=2", "--strict-reconfig-check=false"],
      undefined,
      place,
    );
    members.push(member);
    if (i > 0) await members[0].client().cluster.add([member.peerUrl], { learner: i === 2 });
    return member.start(flags);
  };
  try {
    const first = await start();
    const second = await start("--quota-backend-bytes=1000000000");
    await start();
    const client = first.client();
    await client.cluster.add([`http://127.0.0.1:${await freePort()}`], { learner: true });
    // A write that only one member has, and one behind it that all have.
    const lost = new PutRequest();
    lost.key = Buffer.from("only here");
    serverOf(second.etcd).state.store.applyPut(lost, undefined);
    await client.kv.put("everywhere", "1");
    const { header } = await client.maintenance.status();
    for (const alarm of [rpcpb.AlarmType.NOSPACE, rpcpb.AlarmType.CORRUPT]) {
      const request = { action: rpcpb.AlarmRequest_AlarmAction.ACTIVATE, memberID: header.memberId, alarm };
      await client.call(rpcpb.Maintenance.method.alarm, create(rpcpb.AlarmRequestSchema, request));
    }
    const endpoint = first.endpoint;
    const findings = await findingsAt(endpoint);
    const { member: unstarted } = findings.find(({ check }) => check === "unstarted")!;
    const cluster = ["learner: m3", "quotas", `unstarted: ${unstarted}`];
    expect(namesOf(findings)).toEqual(["alarm: m1", "alarm: m1", ...cluster]);

    const { command } = findings.find(({ check }) => check === "learner")!;
    const promotion = await runOurs({ args: [...command.split(" ").slice(1), "--endpoints", endpoint] });
    expect(promotion).toMatchObject({ code: 0, stderr: "" });
    expect(namesOf(await findingsAt(endpoint))).not.toContain("learner: m3");
  } finally {
    await Promise.all(members.map((member) => member.destroy()));
  }
});

/** A data directory with a long history: nothing was compacted since its first revision. */
async function longHistory(): Promise<string> {
  const dataDir = join(folder, "long");
  // For doctor the peer URL is one of a network. It is never used, as there is no other member.
  const peer = "http://[::ffff:127.0.0.1]:1";
  const flags = [`--initial-advertise-peer-urls=${peer}`, `--initial-cluster=default=${peer}`];
  const member = await newMember("embedded", flags, dataDir).start();
  await member.client().kv.put("first", "1");
  await member.stop();
  const path = join(dataDir, "member/snap/db");
  const source = openDatabaseFile(path);
  await rewriteDatabase(new NodeDisk(), source.records(), path, { emptyRevision: 2_000_000 });
  source.close();
  return dataDir;
}

test("an expiring certificate, a nearly full quota, a long history, missing backups and a useless address are found", async () => {
  const dataDir = await longHistory();
  const authority = await Authority.create();
  const { cert, key } = await authority.issue({ ips: ["127.0.0.1"], days: 5 });
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const quotaBackendBytes = 1_000_000;
  const member = await newMember("embedded", [], dataDir).reservePorts();
  const endpoint = `https://${member.endpoint}`;
  await member.start([
    ...[`--listen-client-urls=${endpoint}`, `--advertise-client-urls=${endpoint}`],
    ...[`--cert-file=${file("cert.pem", cert)}`, `--key-file=${file("key.pem", key)}`],
    ...[`--quota-backend-bytes=${quotaBackendBytes}`, `--backup-dir=${join(folder, "missing")}`],
  ]);
  try {
    const client = member.client();
    for (let i = 0; (await client.maintenance.status()).dbSize < 0.85 * quotaBackendBytes; i++)
      await client.kv.put(`k${i}`, Buffer.alloc(20_000));
    const found = async (): Promise<string[]> =>
      namesOf(await findingsAt(endpoint, "--cacert", file("ca.pem", authority.cert)));
    await expect
      .poll(found)
      .toEqual([
        "addresses: default",
        "backup",
        "certificate: default",
        "history",
        "peer URL: default",
        "quota: default",
      ]);
  } finally {
    await member.stop();
  }
});

test.each([100, 2100, 100_000])(
  "the advised compaction keeps the history while live values of %i bytes fill the database",
  async (bytes) => {
    await using member = await newMember("embedded").start();
    const { kv, maintenance } = member.client();
    const keys = Array.from({ length: 300_000 / bytes }, (_, i) => `k${i}`);
    const writeAndCompact = async () => {
      await Promise.all(keys.map((key) => kv.put(key, Buffer.alloc(bytes))));
      await maintenance.defragment();
      return compact((await maintenance.status()).header.revision);
    };
    const compact = (revision: number) =>
      runOurs({
        args: ["compaction", String(revision), "--if-worthwhile", `--endpoints=${member.endpoint}`],
      });
    expect(await writeAndCompact()).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("live keys take"),
    });
    await kv.get("k0", { revision: 2 });
    expect(await writeAndCompact()).toMatchObject({ code: 0 });
    await expect(kv.get("k0", { revision: 2 })).rejects.toThrow("compacted");
    expect(await compact(2)).toMatchObject({ code: 0, stdout: "revision 2 was already compacted\n" });
  },
);
