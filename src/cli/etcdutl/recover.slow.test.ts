// Tests `etcdutl recover` with members in this process, on real disks and sockets. The simulation interrupts it
// (sim/recovery/lost-quorum.ts), and test/e2e/server/operating.slow.test.ts follows the manual with TLS.

import { execSync } from "node:child_process";
import { copyFileSync, cpSync, existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import type { Socket } from "node:net";
import { join } from "node:path";
import { TLSSocket } from "node:tls";
import { afterEach, beforeEach, expect, test } from "vitest";
import { inventoryOf } from "#backup";
import { loadIssuing } from "#certificates";
import { Etcd, RemovedError } from "#embed";
import { ZapShapedLogger } from "#observability";
import { rpcpb, standbyAddRequest } from "#proto";
import { become } from "#system";
import {
  beside,
  etcdutl,
  keysOf,
  PROXIES,
  path,
  REJECTIONS,
  root,
  running,
  setUp,
  start,
  stop,
  tearDown,
  urls,
} from "./testkit.js";

const BUMP = 1_000_000_000;

beforeEach(setUp);
afterEach(tearDown);

const recover = (directory: string, ...flags: string[]) =>
  etcdutl("recover", "--data-dir", path(directory), ...flags);

function abandon(output: string): void {
  execSync(/put the original back:\n((?: .*\n)+)/.exec(output)![1], { stdio: "pipe" });
}

test("the survivor serves alone at a new revision, keeps its original, and takes new members", async () => {
  const [all, walDir] = [[0, 1, 2], path("wal")];
  const [first] = await Promise.all(all.map((i) => start(i, all, i === 0 ? { walDir } : {})));
  await first.kv.put("kept", "v");
  const run = (...flags: string[]) => recover("d0", "--wal-dir", walDir, `--bump-revision=${BUMP}`, ...flags);
  expect(await run("--timeout", "1ms")).toMatch(/it is in use.*exit 1/s);
  await stop(0);
  expect(await recover("d0")).toMatch(/any --wal-dir.*exit 1/s);
  await running.get(1)!.client().kv.put("lost", "v");
  expect(await run()).toMatch(/have a leader.*m1 has later entries.*exit 1/s);
  await stop(1, 2);
  expect(await run("--dry-run")).toMatch(/revision 2 \(keys: 1.*would become.*exit 0/s);
  const output = await run();
  expect(output).toContain(`m0 is now a cluster of one at revision ${2 + BUMP}.`);
  expect(output).toMatch(/No backups were compared.*before you start the member, with --from/);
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
  expect(running.get(1)!["server"].replica.term).toBeGreaterThan(1_000_000);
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
    expect(running.get(1)!["server"].replica.term).toBeGreaterThan(1_000_000);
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
  await recover("d0", `--bump-revision=${BUMP}`);
  for (const name of ["interrupted", "continued"])
    copyFileSync(path("d0/member/snap/db"), path(`${name}/member/snap/recovered.db`));
  await expect(start(0, [0], { dataDir: path("continued") })).rejects.toThrow("has run on this data since");
  const member = await start(0, [0], { dataDir: path("interrupted") });
  expect((await member.kv.get("k")).header.revision).toBe(2 + BUMP);
});

test.each([
  { way: "by default", flags: [], isAbove: true },
  { way: "with --bump-revision", flags: ["--bump-revision=100"], isAbove: false },
])("a second recovery of the same data starts above the first: $isAbove $way", async ({ flags, isAbove }) => {
  await start(0, [0]);
  await stop(0);
  cpSync(path("d0"), path("copy"), { recursive: true });
  await recover("d0", ...flags);
  const seen = (await (await start(0, [0])).kv.put("k", "v")).header.revision;
  await stop(0);
  await recover("copy", ...flags);
  const { header } = await (await start(0, [0], { dataDir: path("copy") })).kv.get("k");
  expect(header.revision > seen).toBe(isAbove);
});

test.each([
  { id: "first", members: 2 },
  { id: "", members: 2 },
  { id: "second", members: 1 },
])("once the cluster has grown again, --once=$id leaves $members members", async ({ id, members }) => {
  await start(0, [0]);
  await stop(0);
  expect(await recover("d0", "--once=first", "--discard-original")).toMatch(
    /cluster of one at revision \d+\.\nexit 0/,
  );
  expect(readdirSync(path("d0/member")).join()).not.toContain("before-recovery");
  await (await start(0, [0])).cluster.add([urls[1]], { learner: true });
  await stop(0);
  expect(await recover("d0", `--once=${id}`)).toContain("exit 0");
  expect((await (await start(0, [0])).cluster.list()).members).toHaveLength(members);
});

test("a mistyped directory is not created", async () => {
  expect(await recover("typo")).toMatch(/typo.*exit 1/s);
  expect(existsSync(path("typo"))).toBe(false);
});

test("a process that rejects the request is an objection, also for --force-new-cluster, but a TCP proxy is none", async () => {
  await Promise.all([0, 1].map((i) => start(i, [0, 1])));
  await stop(0, 1);
  for (const [way, reject] of Object.entries(REJECTIONS))
    await beside(1, reject, async () => {
      expect(await recover("d0"), way).toMatch(/m1 at \S+ responds.*may be running.*--force.*exit 1/s);
      await expect(start(0, [0, 1], { forceNewCluster: true }), way).rejects.toThrow(
        /still answer: m1 .*cannot be asked.*--force-new-cluster-beside-others/,
      );
    });
  for (const [way, proxy] of Object.entries(PROXIES))
    await beside(1, proxy, async () => {
      expect(await recover("d0", "--dry-run"), way).toMatch(/m1 at \S+ cannot be reached.*exit 0/s);
      cpSync(path("d0"), path(way), { recursive: true });
      const forced = await start(0, [0, 1], { dataDir: path(way), forceNewCluster: true });
      expect((await forced.cluster.list()).members, way).toHaveLength(1);
      await stop(0);
    });
  cpSync(path("d0"), path("forced"), { recursive: true });
  await beside(1, REJECTIONS["HTTP 401"], async () => {
    expect(await recover("d0", "--force")).toMatch(/is now a cluster of one.*exit 0/s);
    const flags = { dataDir: path("forced"), forceNewCluster: true, forceNewClusterBesideOthers: true };
    expect((await (await start(0, [0, 1], flags)).cluster.list()).members).toHaveLength(1);
    await stop(0);
  });
});

test("an empty member that waits for its cluster is no objection", async () => {
  await Promise.all([0, 1].map((i) => start(i, [0, 1])));
  await stop(0, 1);
  const waiting = new AbortController();
  const settings = { name: "m1", autoJoin: true, initialCluster: `m0=${urls[0]},m1=${urls[1]}` };
  const addresses = { listenPeerUrls: [urls[1]], initialAdvertisePeerUrls: [urls[1]] };
  const started = Etcd.start(
    { ...settings, ...addresses, listenClientUrls: ["http://127.0.0.1:0"] },
    { memory: true, signal: waiting.signal, logger: new ZapShapedLogger("error", "json", { write() {} }) },
  ).then((member) => member.stop(), String);
  await expect.poll(async () => (await fetch(`${urls[1]}/members/auto-join`)).ok).toBe(true);
  expect(await recover("d0", "--dry-run")).toMatch(/running with other data, or none.*exit 0/s);
  expect((await (await start(0, [0, 1], { forceNewCluster: true })).cluster.list()).members).toHaveLength(1);
  waiting.abort();
  await started;
});

test("a member that fails the TLS handshake is an objection", async () => {
  await (await start(0, [0])).cluster.add([urls[1].replace("http", "https")], { learner: true });
  await stop(0);
  writeFileSync(path("settings"), `ETCD_DATA_DIR=${path("d0")}\nETCD_PEER_AUTO_TLS=true`);
  const identity = await (await loadIssuing()).selfSigned(["127.0.0.1"], new Date(Date.now() + 1e9));
  for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
    const reject = (socket: Socket): void => {
      const secure = new TLSSocket(socket, { ...identity, isServer: true, maxVersion });
      for (const event of ["secure", "error"]) secure.on(event, () => secure.destroy());
    };
    const output = await beside(1, reject, () => etcdutl("recover", "--config-file", path("settings")));
    expect(output, maxVersion).toMatch(/may be running.*exit 1/s);
  }
});

test("the settings name the backups, and the files keep their owner, as root and as that user", async () => {
  mkdirSync(path("backups"));
  const main = await start(0, [0], { backupDir: path("backups"), backupContinuous: true });
  await expect.poll(async () => (await inventoryOf(path("backups"))).histories[0]?.spans.length).toBe(1);
  await main.cluster.add([urls[1]], { learner: true });
  await start(1, [0, 1], { initialClusterState: "existing" });
  await stop(1);
  await main.kv.put("late", "v");
  await stop(0);
  const run = (directory: string, backups: string, ...flags: string[]) => {
    writeFileSync(path("settings"), `data-dir: ${path(directory)}\nbackup-dir: ${path(backups)}`);
    return etcdutl("recover", "--config-file", path("settings"), ...flags);
  };
  expect(await run("d1", "lost")).toMatch(/--no-backups.*exit 1/s);
  expect(await run("d1", "lost", "--no-backups", "--dry-run")).toMatch(/keys: 0.*exit 0/s);
  const flags = ["--data-dir", path("d1"), "--from", path("backups"), "--dry-run"];
  expect(await run("other", "lost", ...flags)).toMatch(/keys: 1.*exit 0/s);
  const uid = process.geteuid!() || 4321;
  // Backups that root has copied to the machine cannot be read by the member's user.
  execSync(`cp -a d1 copy && chown -R ${uid} . && cp -R backups copied && chmod -R go= copied`, {
    cwd: root,
  });
  expect(await run("d1", "copied", "--dry-run")).toMatch(/keys: 1.*has supplied.*exit 0/s);
  rmSync(path("copied"), { recursive: true });
  expect(await run("d1", "backups")).toMatch(/keys: 1.*is now a cluster of one.*exit 0/s);
  const resume = become({ uid, gid: uid, groups: [] });
  expect(await run("copy", "backups").finally(resume)).toMatch(/keys: 1.*is now a cluster of one.*exit 0/s);
  expect(execSync(`find . ! -user ${uid}`, { cwd: root, encoding: "utf8" })).toBe("");
});
