// Tests `etcdutl recover` with members in this process, on real disks and sockets. The simulation interrupts it
// (sim/recovery/lost-quorum.ts), and test/e2e/server/operating.test.ts follows the manual with TLS.

import { execSync } from "node:child_process";
import { copyFileSync, cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { inventoryOf } from "#backup";
import { Etcd, RemovedError } from "#embed";
import { ZapShapedLogger } from "#observability";
import { rpcpb, standbyAddRequest } from "#proto";
import { freePort, until } from "#testing";
import { runEtcdutl } from "./run.js";

const BUMP = 1_000_000_000;
let root = "";
let urls: string[] = [];
const running = new Map<number, Etcd>();

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), "etcd-recover-"));
  urls = [];
  for (let i = 0; i < 3; i++) urls.push(`http://127.0.0.1:${await freePort()}`);
});

afterEach(async () => {
  await stop(...running.keys());
  rmSync(root, { recursive: true, force: true });
});

const path = (name: string) => join(root, name);

async function start(i: number, list: number[], more = {}) {
  const config = {
    name: `m${i}`,
    dataDir: path(`d${i}`),
    initialCluster: list.map((n) => `m${n}=${urls[n]}`).join(),
    listenPeerUrls: [urls[i]],
    initialAdvertisePeerUrls: [urls[i]],
    listenClientUrls: ["http://127.0.0.1:0"],
    heartbeatIntervalMs: 50,
    electionTimeoutMs: 500,
    ...more,
  };
  const member = await Etcd.start(config, { logger: new ZapShapedLogger("error", "json", { write() {} }) });
  running.set(i, member);
  await until(() => member["server"].history.current !== null);
  return member.client();
}

async function stop(...places: number[]) {
  await Promise.all(places.map((i) => running.get(i)?.stop()));
  for (const i of places) running.delete(i);
}

async function recover(directory: string, ...flags: string[]) {
  let text = "";
  const write = (chunk: string | Uint8Array) => {
    text += chunk;
  };
  const code = await runEtcdutl(["recover", "--data-dir", path(directory), ...flags], {
    out: write,
    err: write,
  });
  return `${text}exit ${code}`;
}

function abandon(output: string): void {
  execSync(/put the original back:\n((?: .*\n)+)/.exec(output)![1], { stdio: "pipe" });
}

async function keysOf(i: number) {
  const { kvs } = await running.get(i)!.client().kv.get("", { prefix: true });
  return kvs.map(({ key }) => Buffer.from(key).toString());
}

test("the survivor serves alone at a new revision, keeps its original, and takes new members", async () => {
  const [all, walDir] = [[0, 1, 2], path("wal")];
  const [first] = await Promise.all(all.map((i) => start(i, all, i === 0 ? { walDir } : {})));
  await first.kv.put("kept", "v");
  const run = (...flags: string[]) => recover("d0", "--wal-dir", walDir, ...flags);
  expect(await run("--timeout", "1ms")).toMatch(/it is in use.*exit 1/s);
  await stop(0);
  expect(await recover("d0")).toMatch(/any --wal-dir.*exit 1/s);
  await running.get(1)!.client().kv.put("lost", "v");
  expect(await run()).toMatch(/have a leader.*m1 has later entries.*exit 1/s);
  await stop(1, 2);
  expect(await run("--dry-run")).toMatch(/revision 2 \(keys: 1.*would become.*exit 0/s);
  const output = await run();
  expect(output).toContain(`m0 is now a cluster of one at revision ${2 + BUMP}.`);
  expect(output).toContain(`etcdctl member add m1 --peer-urls ${urls[1]} --learner`);
  const repeated = await run();
  expect(repeated).toContain("(keys: 1,");
  expect(repeated).toContain(`m0 is already a cluster of one at revision ${2 + BUMP}.`);

  const survivor = await start(0, all, { walDir });
  expect((await survivor.kv.put("new", "v")).header.revision).toBe(3 + BUMP);
  await expect(survivor.kv.get("kept", { revision: 3 })).rejects.toThrow("compacted");
  await expect(start(1, all)).rejects.toThrow(RemovedError);
  expect(await recover("d1")).toMatch(/m0 runs in a cluster that was recovered.*has removed it.*exit 1/s);
  await survivor.cluster.add([urls[1]]);
  const added = await start(1, [0, 1], { dataDir: path("added"), initialClusterState: "existing" });
  expect((await added.kv.get("new")).kvs[0].modRevision).toBe(3 + BUMP);
  expect(await keysOf(1)).toEqual(["kept", "new"]);

  await stop(0, 1);
  abandon(output);
  expect(() => abandon(output)).toThrow("mkdir");
  await Promise.all([start(0, all, { walDir }), start(2, all)]);
  expect(await keysOf(0)).toEqual(["kept", "lost"]);
});

test("a learner takes over with users, leases and archived writes; without --from, their backups are kept", async () => {
  const backups = { backupDir: path("backups"), backupContinuous: true };
  mkdirSync(backups.backupDir);
  const main = await start(0, [0], backups);
  const { id: lease } = await main.lease.grant(600);
  await main.kv.put("leased", "v", { lease });
  await main.auth.addUser("alice", "secret");
  await expect.poll(async () => (await inventoryOf(backups.backupDir)).histories[0]?.spans.length).toBe(1);
  await main.cluster.add([urls[1]], { learner: true });
  await start(1, [0, 1], { initialClusterState: "existing" });
  await stop(1);
  await main.kv.put("late", "v");
  await stop(0);
  cpSync(path("d1"), path("lagging"), { recursive: true });
  cpSync(path("d1"), path("forced"), { recursive: true });

  expect(await recover("d1", "--from", root)).toMatch(/no backups of this cluster.*exit 1/s);
  expect(await recover("d1", "--from", "")).toContain("--from is empty");
  expect(await recover("d1")).toContain("exit 0");
  const tooLate = await recover("d1", "--from", backups.backupDir);
  expect(tooLate).toMatch(/Objection: This member was recovered without.*exit 1/s);
  abandon(tooLate);
  expect(await recover("d1", "--from", backups.backupDir)).toMatch(
    /leases: 1, users: 1.*has supplied.*exit 0/s,
  );
  const standby = await start(1, [0, 1]);
  expect(await keysOf(1)).toEqual(["late", "leased"]);
  expect(running.get(1)!["server"].state.auth.users.names()).toEqual(["alice"]);
  await standby.lease.revoke(lease);
  expect(await keysOf(1)).toEqual(["late"]);

  expect(await recover("lagging")).toContain("exit 0");
  expect(await recover("lagging", "--from", backups.backupDir)).toContain("an earlier recovery went without");
  for (const name of ["lagging", "forced"]) {
    await stop(1);
    const backupDir = path(`${name}-backups`);
    cpSync(backups.backupDir, backupDir, { recursive: true });
    await start(1, [0, 1], {
      ...backups,
      backupDir,
      dataDir: path(name),
      forceNewCluster: name === "forced",
    });
    await expect
      .poll(() => readdirSync(join(backupDir, ".histories")).join())
      .toMatch(/diverged-\w+-000001-new/);
  }
});

test("the next steps keep a standby a standby, and do not start the old site after a takeover", async () => {
  await (await start(0, [0])).call(rpcpb.Cluster.method.memberAdd, standbyAddRequest([urls[1]]));
  await start(1, [0, 1], { initialClusterState: "existing" });
  await stop(1);
  await stop(0);
  const ofVoter = await recover("d0");
  expect(ofVoter).toContain(`member add m1 --peer-urls ${urls[1]} --standby`);
  expect(ofVoter).not.toContain(`${urls[1]} --learner`);
  for (const output of [await recover("d1"), await recover("d1")]) {
    expect(output).toMatch(/data directories in place.*Add members at this site.*exit 0/s);
    expect(output).not.toMatch(/auto-join|member add m0/);
  }
});

test("a start finishes an interrupted recovery, unless the data has gone on", async () => {
  await (await start(0, [0])).kv.put("k", "v");
  await stop(0);
  for (const name of ["interrupted", "continued"]) cpSync(path("d0"), path(name), { recursive: true });
  await (await start(0, [0], { dataDir: path("continued") })).kv.put("later", "v");
  await stop(0);
  await recover("d0");
  for (const name of ["interrupted", "continued"])
    copyFileSync(path("d0/member/snap/db"), path(`${name}/member/snap/recovered.db`));
  await expect(start(0, [0], { dataDir: path("continued") })).rejects.toThrow("has run on this data since");
  const member = await start(0, [0], { dataDir: path("interrupted") });
  expect((await member.kv.get("k")).header.revision).toBe(2 + BUMP);
});

test("a mistyped directory is not created", async () => {
  expect(await recover("typo")).toMatch(/typo.*exit 1/s);
  expect(existsSync(path("typo"))).toBe(false);
});
