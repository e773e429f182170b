// Runs the commands for a standby in docs/standby.md and by-hand.md as they are printed. The main site has one
// voter, and clients log in.

import { execFile } from "node:child_process";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { Client } from "#client";
import { metricsIn } from "#diagnosis";
import { until } from "#testing";
import { scriptsOf } from "../../ecosystem/kubernetes/guide.js";
import { EtcdProcess } from "../../support/etcd-process.js";
import { eventually, freePort, have, newMember, ownBin } from "../../support/index.js";
import { runOurs } from "../cli/in-process.js";

const GUIDE = resolve(import.meta.dirname, "../../../docs/standby.md");
const BY_HAND = resolve(import.meta.dirname, "../../../docs/by-hand.md");
const [ADD, START] = scriptsOf(BY_HAND, "Adding a standby by hand", 2);
const [DOCTOR] = scriptsOf(GUIDE, "Monitoring the lag", 1);
const [REHEARSE] = scriptsOf(GUIDE, "Rehearsing the takeover", 1);
const [RECOVER, CHECK] = scriptsOf(BY_HAND, "Taking over by hand", 2);
const [PROMOTE, REMOVE] = scriptsOf(BY_HAND, "Switching by hand", 2);
const PATH = `${ownBin()}:${process.env.PATH}`;

interface Standby {
  readonly id: string;
  readonly url: string;
  readonly dataDir: string;
  start(): Promise<EtcdProcess>;
}

async function run(script: string, endpoint: string, variables = {}): Promise<string> {
  const timeouts = { ETCDCTL_DIAL_TIMEOUT: "20s", ETCDCTL_COMMAND_TIMEOUT: "20s" };
  const env = { PATH, ETCDCTL_ENDPOINTS: endpoint, ETCDCTL_USER: "root:sesame", ...timeouts, ...variables };
  const { stdout, stderr } = await promisify(execFile)("sh", ["-euc", script], { env });
  return stdout + stderr;
}

async function addStandby(NAME: string, endpoint: string): Promise<Standby> {
  const DATA_DIR = mkdtempSync(join(tmpdir(), "etcd-standby-"));
  onTestFinished(() => rmSync(DATA_DIR, { recursive: true }));
  const [PEER_URL, CLIENT_URL] = [await freePort(), await freePort()].map(
    (port) => `http://127.0.0.1:${port}`,
  );
  const [added, settings] = (await run(ADD, endpoint, { NAME, PEER_URL })).split("\n\n");
  expect(added).toMatch(/^Member 73746279\w{8} added as standby/);
  const start = async (): Promise<EtcdProcess> => {
    const command = ["sh", "-aeuc", `${settings}exec ${START}`];
    const etcd = new EtcdProcess([], { command, env: { PATH, DATA_DIR, PEER_URL, CLIENT_URL } });
    onTestFinished(async () => void (await etcd.stop("SIGKILL")));
    await etcd.ready();
    return etcd;
  };
  return { id: added.split(" ")[1], url: CLIENT_URL, dataDir: DATA_DIR, start };
}

function rootAt(endpoint: string): Client {
  const client = new Client({ endpoints: [endpoint], username: "root", password: "sesame" });
  onTestFinished(() => client.close());
  return client;
}

async function lagAt(url: string): Promise<number | undefined> {
  return metricsIn(await (await fetch(`${url}/metrics`)).text()).etcd_server_standby_lag_seconds?.[0].value;
}

test("a standby takes over with users and leases, and the way back loses nothing", async () => {
  await using main = await newMember("embedded", ["--max-learners=2", "--bcrypt-cost=4"]).start();
  for (const command of ["user add root:sesame", "auth enable"])
    await runOurs({ args: [...command.split(" "), `--endpoints=${main.endpoint}`] });
  const client = rootAt(main.endpoint);
  const standby = await addStandby("s1", main.endpoint);
  const lease = await client.lease.grant(600);
  const before = await client.kv.put("leased", "kept", { lease: lease.id });
  await expect.poll(() => lagAt(main.clientUrl)).toBeGreaterThan(0);
  const learner = await standby.start();
  await expect.poll(() => lagAt(main.clientUrl)).toBe(0);
  // The embedded member reports another build than a process.
  const report = await run(`${DOCTOR.trim()} || true`, main.endpoint);
  expect(report).toMatch(/nothing found|warning/);
  expect(report).not.toMatch(/critical|promote|standby|not examined/);
  expect(await run("etcdctl endpoint health --cluster", main.endpoint)).not.toContain(standby.url);
  for (const command of ["endpoint status", "endpoint hashkv", "defrag"]) {
    const args = [...command.split(" "), "--cluster", "--user=root:sesame", `--endpoints=${main.endpoint}`];
    expect(await runOurs({ args })).toMatchObject({ code: 0, stdout: expect.stringContaining(standby.url) });
  }
  await learner.stop("SIGTERM");
  if (have("nftables")) {
    const COPY = `${standby.dataDir}-copy`;
    onTestFinished(() => rmSync(COPY, { recursive: true }));
    cpSync(standby.dataDir, COPY, { recursive: true });
    expect(await run(REHEARSE, main.endpoint, { COPY })).toMatch(/keys: 1, leases: 1.*now a cluster of one/s);
    await client.kv.get("leased");
  }
  await expect.poll(() => lagAt(main.clientUrl)).toBeGreaterThan(0);

  await main.stop();
  const certificates = "etcdctl certificates authority; etcdctl certificates member s1 127.0.0.1";
  const withoutBackups = RECOVER.replace(' --from "$BACKUPS"', "");
  await run(`mkdir "$DATA_DIR/tls"; cd "$DATA_DIR/tls"; ${certificates}; ${withoutBackups}`, standby.url, {
    DATA_DIR: standby.dataDir,
  });
  const survivor = await standby.start();
  expect(await run(CHECK, standby.url)).toContain("is healthy");
  expect(await lagAt(standby.url)).toBeUndefined();
  expect((await runOurs({ args: ["get", "leased", `--endpoints=${standby.url}`] })).stderr).toContain(
    "user name is empty",
  );

  const home = await addStandby("m1", standby.url);
  await home.start();
  const after = await rootAt(standby.url).kv.put("later", "kept");
  expect(after.header.revision).toBeGreaterThan(before.header.revision + 1);
  await expect.poll(() => lagAt(standby.url)).toBe(0);
  await run(PROMOTE, standby.url, { STANDBY_ID: home.id });
  // Members count as healthy once they have been connected for some seconds.
  await eventually("the removal", () => run(REMOVE, home.url, { OLD_ID: standby.id }));
  await until(() => survivor.hasEnded, "the removed member exits");
  const back = rootAt(home.url);
  expect((await back.cluster.list()).members).toMatchObject([{ name: "m1", isLearner: false }]);
  const values = () => Promise.all(["leased", "later"].map((key) => back.namespace("").get(key)));
  expect(await values()).toEqual(["kept", "kept"]);
  await back.lease.revoke(lease.id);
  expect(await values()).toEqual([undefined, "kept"]);
}, 180_000);

test.skipIf(!have("reference"))("the Go etcd adds a plain learner, and etcdctl says so", async () => {
  await using member = await newMember("reference").start();
  const flags = [`--endpoints=${member.endpoint}`, `--peer-urls=http://127.0.0.1:${await freePort()}`];
  expect(await runOurs({ args: ["member", "add", "s1", "--standby", ...flags] })).toMatchObject({
    code: 1,
    stdout: "",
    stderr: expect.stringMatching(/plain learner. Run `etcdctl member remove \w+`/),
  });
});
