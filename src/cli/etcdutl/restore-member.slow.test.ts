// Tests `etcdutl snapshot restore --config-file`. The simulation starts the machines in any order
// (sim/recovery/restore.ts), and test/e2e/server/operating.slow.test.ts follows the manual with mTLS and RBAC.

import { execSync } from "node:child_process";
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { afterEach, beforeEach, expect, test } from "vitest";
import { inventoryOf } from "#backup";
import { loadIssuing } from "#certificates";
import { rpcpb, standbyAddRequest } from "#proto";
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

const BOTH = [0, 1];
const ALERT_EXPIRED = Uint8Array.of(21, 3, 3, 0, 2, 2, 45);
let formerId = 0n;
let listed = BOTH;

beforeEach(async () => {
  await setUp();
  listed = BOTH;
  mkdirSync(path("backups"));
  const main = await start(0, [0], {
    backupDir: path("backups"),
    backupContinuous: true,
    walDir: path("wal0"),
  });
  await expect.poll(async () => (await inventoryOf(path("backups"))).histories[0]?.spans.length).toBe(1);
  await main.call(rpcpb.Cluster.method.memberAdd, standbyAddRequest([urls[2]]));
  await main.kv.put("kept", "v");
  formerId = running.get(0)!["server"].booted.clusterId;
});
afterEach(tearDown);

function restore(i: number, autoJoin: boolean, ...args: string[]) {
  const settings = {
    name: `m${i}`,
    "data-dir": path(`d${i}`),
    "wal-dir": path(`wal${i}`),
    "backup-dir": path("backups"),
    "initial-advertise-peer-urls": urls[i],
    "initial-cluster": listed.map((n) => `m${n}=${urls[n]}`).join(),
    "auto-join": autoJoin,
  };
  writeFileSync(path("settings"), JSON.stringify(settings));
  return etcdutl("snapshot", "restore", "--config-file", path("settings"), ...args);
}

const resume = (i: number, autoJoin: boolean) => start(i, BOTH, { autoJoin, walDir: path(`wal${i}`) });

test("with --auto-join, one member is restored under a new cluster ID, and a second one is rejected", async () => {
  expect(await restore(0, true, "--timeout", "1ms")).toMatch(/is in use.*exit 1/s);
  expect(await restore(1, true)).toMatch(/running with data on m0.*exit 1/s);
  await stop(0);
  const output = await restore(0, true);
  expect(output).toMatch(/Restored revision 2.*On m1, do not restore.*exit 0/s);
  expect(output).toContain(`--peer-urls ${urls[2]} --standby`);
  expect(await restore(1, true)).toContain("exit 0");
  const client = await resume(0, true);
  expect((await client.kv.get("kept")).header.revision).toBeGreaterThan(1e9);
  expect(running.get(0)!["server"].booted.clusterId).not.toBe(formerId);
  await expect(resume(1, true)).rejects.toThrow(
    "m0 is running in a cluster that this member should be part of",
  );
  for (const name of ["d1", "wal1"]) rmSync(path(name), { recursive: true });
  await resume(1, true);
  expect(await keysOf(1)).toEqual(["kept"]);

  await stop(0, 1);
  const [, dataDir, walDir] = /kept in (\S+) and (\S+)\.\n/.exec(output)!;
  expect((await (await start(0, [0], { dataDir, walDir })).kv.get("kept")).header.revision).toBe(2);
});

test("without --auto-join, the printed command restores the others, and the member's user owns the files", async () => {
  await stop(0);
  const uid = process.geteuid!() || 4321;
  execSync(`chown ${uid} . && chown -R ${uid} d0 wal0*`, { cwd: root });
  const [printed] = /(?<=snapshot restore ).*(?= --config-file)/.exec(
    await restore(0, false, "--initial-cluster", `m0=${urls[0]},m1=${urls[1]}`),
  )!;
  expect(await restore(1, false, ...printed.replaceAll("'", "").split(" "))).toContain("exit 0");
  expect(execSync(`find d0 d1 wal* ! -user ${uid}`, { cwd: root, encoding: "utf8" })).toBe("");
  await Promise.all(BOTH.map((i) => resume(i, false)));
  expect(await keysOf(1)).toEqual(["kept"]);
});

test("a running member that only the backup lists prevents a restore, but not an explicit copy", async () => {
  listed = [1];
  expect(await restore(1, true)).toMatch(/running with data on m0.*exit 1/s);
  expect(readdirSync(path("d1"))).toEqual([]);
  expect(await restore(1, true, "--initial-cluster", `m1=${urls[1]}`)).toContain("exit 0");
  await stop(0);
  expect(await restore(1, true)).toContain(`does not include m0=${urls[0]}.`);
});

test("a process that rejects the request prevents a restore unless it is overridden, but a TCP proxy does not", async () => {
  await stop(0);
  for (const [way, reject] of Object.entries(REJECTIONS))
    expect(await beside(1, reject, () => restore(0, true)), way).toMatch(
      /may be running on m1 .*--ignore-unidentified.*exit 1/s,
    );
  for (const [way, proxy] of Object.entries(PROXIES))
    expect(await beside(1, proxy, () => restore(0, true)), way).toContain("exit 0");
  const ignoring = (i: number) => restore(i, true, "--ignore-unidentified");
  expect(await beside(1, REJECTIONS["HTTP 401"], () => ignoring(0))).toContain("exit 0");
  await resume(0, true);
  expect(await ignoring(1)).toMatch(/running with data on m0.*exit 1/s);
});

// biome-ignore format: a table, one case a line
test.each([
  { source: "has another CA, and the settings do not list it", hasOtherCA: true, isListed: false, isRestored: true },
  { source: "has another CA, but the settings list it", hasOtherCA: true, isListed: true, isRestored: false },
  { source: "has another CA, which --cacert names", hasOtherCA: true, isListed: false, isRestored: false, isTrusted: true },
  { source: "is not listed, but fails the handshake for another reason", hasOtherCA: false, isListed: false, isRestored: false },
])("the running member of the snapshot $source", async ({ hasOtherCA, isListed, isRestored, isTrusted }) => {
  urls[0] = urls[0].replace("http", "https");
  const { cluster } = running.get(0)!.client();
  await cluster.update(running.get(0)!["server"].booted.localId, [urls[0]]);
  await stop(0);
  const identity = await (await loadIssuing()).selfSigned(["127.0.0.1"], new Date(Date.now() + 1e9));
  const respond = (socket: Socket): void => {
    if (hasOtherCA) new TLSSocket(socket, { ...identity, isServer: true }).on("error", () => {}).resume();
    else socket.resume().end(ALERT_EXPIRED);
  };
  listed = isListed ? BOTH : [1];
  const snapshot = [path("d0/member/snap/db"), "--skip-hash-check"];
  writeFileSync(path("ca.crt"), identity.cert);
  if (isTrusted) snapshot.push("--cacert", path("ca.crt"));
  const output = await beside(0, respond, () => restore(1, true, ...snapshot));
  expect(output).toMatch(isRestored ? /exit 0$/ : /may be running on m0.*exit 1$/s);
  // No step may advise stopping the cluster from which a copy was made.
  expect(/\bm0\b/.test(output), output).toBe(!isRestored);
});

test("a voter that only the replaced data lists is not left out silently", async () => {
  await stop(0);
  listed = [0];
  expect(await restore(0, false)).toContain("exit 0");
  await restore(0, false, "--initial-cluster", `m0=${urls[0]},m1=${urls[1]}`);
  expect(await restore(0, false)).toMatch(/voters differ.*member's data: .*m1=.*exit 1/s);
  writeFileSync(path("d0/member/snap/db"), "corrupt");
  expect(await restore(0, false)).toContain("exit 0");
});

test("a machine that only the settings list does not become a voter", async () => {
  await stop(0);
  for (const i of BOTH) expect(await restore(i, false)).toMatch(/voters differ.*--initial-cluster.*exit 1/s);
  expect(await restore(0, false, "--initial-cluster", `m0=${urls[0]}`)).toContain(
    `does not include m1=${urls[1]}.`,
  );
  await resume(0, false);
  expect(await keysOf(0)).toEqual(["kept"]);
});

test("a voter that the settings omit is restored too, even after the first has started", async () => {
  await stop(0);
  const grown = ["--initial-cluster", `m0=${urls[0]},m1=${urls[1]}`];
  await restore(0, false, ...grown, "--data-dir", path("grown"), "--wal-dir=");
  listed = [0];
  const source = [path("grown/member/snap/db"), "--skip-hash-check"];
  expect(await restore(0, false, ...source)).toMatch(/voters differ.*the backup: .*m1=.*exit 1/s);
  const output = await restore(0, false, ...source, ...grown);
  expect(output).toContain("On m1, stop etcd");
  expect(output).toContain("Start all members. On m0, run: systemctl start etcd");
  const [printed] = /(?<=snapshot restore ).*(?= --config-file)/.exec(output)!;
  const first = resume(0, false);
  await expect.poll(async () => (await fetch(`${urls[0]}/members`)).ok, { timeout: 20_000 }).toBe(true);
  listed = BOTH;
  expect(await restore(1, false, ...printed.replaceAll("'", "").split(" "))).toContain("exit 0");
  await Promise.all([first, resume(1, false)]);
  expect(await keysOf(1)).toEqual(["kept"]);
});

test("a restore that fails, or goes elsewhere, leaves the member's data in place", async () => {
  await stop(0);
  const files = () => ["d0", "wal0"].map((name) => readdirSync(path(name)));
  const before = files();
  expect(await restore(0, true, "--at-revision", "99")).toMatch(/99.*exit 1/s);
  expect(await restore(0, true, "")).toContain("the argument is empty");
  expect(await restore(0, true, "--data-dir", path("d0"))).toContain("not empty");
  expect(await restore(0, true, "--data-dir", path("drill"))).toContain("another --wal-dir");
  expect(await restore(0, true, "--data-dir", path("drill"), "--wal-dir=")).toContain("exit 0");
  expect(await etcdutl("snapshot", "restore", path("backups"), "--data-dir", path("plain"))).toMatch(
    /has no standby.*--standby.*exit 0/s,
  );
  expect(files()).toEqual(before);
});
