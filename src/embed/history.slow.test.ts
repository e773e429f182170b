// Tests the history ID with members in one process, on real disks and sockets: how a cluster gets one, and
// that the data of two histories never mixes.

import { once } from "node:events";
import {
  cpSync,
  createWriteStream,
  existsSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { restoreSnapshot } from "#backup";
import { DiskError, SILENT } from "#base";
import { ZapShapedLogger } from "#observability";
import { messageBytes, rpcpb } from "#proto";
import { OtherHistoryError, RemovedError } from "#server";
import { BboltBackend, NodeDisk } from "#storage";
import { freePort, until } from "#testing";
import { Etcd } from "./etcd.js";

const ALL = [0, 1, 2];
let root = "";
let urls: string[] = [];
let initialCluster = "";
const running = new Set<Etcd>();
const fatal = new Map();

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), "etcd-history-"));
  urls = [];
  for (const _ of ALL) urls.push(`http://127.0.0.1:${await freePort()}`);
  initialCluster = urls.map((url, i) => `m${i}=${url}`).join();
  fatal.clear();
});

afterEach(async () => {
  await stop([...running]);
  rmSync(root, { recursive: true, force: true });
});

/** Starts member `i` on its data directory in the set `volumes`. */
async function start(volumes: string, i: number, more = {}, signal?: AbortSignal) {
  const config = {
    name: `m${i}`,
    dataDir: join(root, `${volumes}${i}`),
    initialCluster,
    listenPeerUrls: [urls[i]],
    initialAdvertisePeerUrls: [urls[i]],
    listenClientUrls: ["http://127.0.0.1:0"],
    heartbeatIntervalMs: 50,
    electionTimeoutMs: 500,
    ...more,
  };
  const logger = new ZapShapedLogger("error", "json", { write: () => {} });
  const member = await Etcd.start(config, { logger, signal, onFatal: (error) => fatal.set(i, error) });
  running.add(member);
  return member;
}

const startAll = (volumes: string, places = ALL) => Promise.all(places.map((i) => start(volumes, i)));

async function stop(members: Etcd[]) {
  for (const member of members) running.delete(member);
  await Promise.all(members.map((member) => member.stop()));
}

/** Waits until all members have a history, and returns it. It must be the same on all. */
async function historyOf(members: Etcd[]) {
  const histories = () => members.map((member) => member["server"].history.current);
  await until(() => !histories().includes(null));
  expect(histories()).toEqual(members.map(() => histories()[0]));
  return histories()[0]!;
}

async function keysOf(member: Etcd) {
  const { kvs } = await member.client().kv.get("", { prefix: true });
  return kvs.map(({ key }) => Buffer.from(key).toString());
}

async function save(member: Etcd, name: string) {
  const path = join(root, name);
  await pipeline(async function* () {
    for await (const { blob } of member.client().maintenance.snapshot()) yield blob;
  }, createWriteStream(path));
  return path;
}

function restore(snapshotPath: string, volumes: string, i: number, walDir = "") {
  const member = { name: `m${i}`, peerUrls: [urls[i]], dataDir: join(root, `${volumes}${i}`), walDir };
  const cluster = { initialCluster, initialClusterToken: "etcd-cluster" };
  return restoreSnapshot(
    { ...member, ...cluster, snapshotPath, skipHashCheck: false, bumpRevision: 0 },
    SILENT,
  );
}

test("volumes that return after an empty bootstrap are not mixed with it", async () => {
  const first = await startAll("old");
  const old = await historyOf(first);
  expect(old).toMatchObject({ cause: "bootstrap", ancestors: [] });
  for (const key of ["old1", "old2", "old3"]) await first[0].client().kv.put(key, "v");
  await stop(first);
  const second = await startAll("empty");
  expect((await historyOf(second)).id).not.toBe(old.id);
  await second[2].client().kv.put("new", "v");
  await stop(second.slice(0, 2));

  const returned = await startAll("old", [0, 1]);
  expect(await keysOf(returned[0])).toEqual(["old1", "old2", "old3"]);
  await until(() => fatal.has(2));
  expect(fatal.get(2)).toBeInstanceOf(OtherHistoryError);
  expect(fatal.get(2).message).toContain(`m0 has history ID ${old.id}`);
  await stop([second[2]]);
  await expect(start("empty", 2)).rejects.toThrow(OtherHistoryError);
  expect(await historyOf([...returned, await start("old", 2)])).toEqual(old);
  expect([...fatal.keys()]).toEqual([2]);

  await stop([...running]);
  expect(await keysOf(await start("empty", 2, { forceNewCluster: true }))).toEqual(["new"]);
});

/** Moves the database and the WAL between two directories of `root`, and leaves `history.json` behind. */
function moveData(from: string, to: string) {
  mkdirSync(join(root, to), { recursive: true });
  for (const name of ["snap", "wal"]) renameSync(join(root, from, name), join(root, to, name));
}

test("members that bootstrap again beside their former history file reject the former history", async () => {
  const first = await startAll("d");
  const old = await historyOf(first);
  const oldClaim = first[2]["server"].history.claim;
  await stop(first);
  for (const i of [0, 1]) moveData(`d${i}/member`, `aside${i}`);
  const pair = await startAll("d", [0, 1]);
  expect(pair.map((member) => member["server"].history.rejects(oldClaim))).toEqual([true, true]);
  await stop(pair);

  for (const i of [0, 1]) moveData(`d${i}/member`, `second${i}`);
  for (const i of [0, 1]) moveData(`aside${i}`, `d${i}/member`);
  expect(await historyOf(await startAll("d"))).toEqual(old);
});

test("data that is put back beside the file of a later bootstrap keeps its own history", async () => {
  initialCluster = `m0=${urls[0]}`;
  const run = async () => {
    const member = await start("d", 0);
    return historyOf([member]).finally(() => stop([member]));
  };
  const old = await run();
  moveData("d0/member", "old");
  expect((await run()).id).not.toBe(old.id);
  moveData("d0/member", "new");
  moveData("old", "d0/member");
  expect(await run()).toEqual(old);
});

/** Runs a cluster of one that puts `keys` and saves the backup `VOLUMES.db`. Returns its history. */
async function runAlone(volumes: string, ...keys: string[]) {
  initialCluster = `m0=${urls[0]}`;
  const member = await start(volumes, 0);
  const history = await historyOf([member]);
  for (const key of keys) await member.client().kv.put(key, "v");
  await save(member, `${volumes}.db`);
  await stop([member]);
  return history;
}

test("`snap` and `wal` keep their history without the file, and beside that of a later restore", async () => {
  const old = await runAlone("old");
  moveData("old0/member", "bare0/member");
  expect(await runAlone("bare")).toEqual(old);
  await restore(join(root, "old.db"), "restored", 0);
  await runAlone("restored");
  moveData("restored0/member", "aside");
  moveData("bare0/member", "restored0/member");
  expect(await runAlone("restored")).toEqual(old);
});

test.each([
  { what: "a backup of another bootstrap", from: "old.db", into: "new", part: "snap/db" },
  { what: "the WAL of another bootstrap", from: "new0/member/wal", into: "old", part: "wal" },
  { what: "a restored database", from: "restored0/member/snap", into: "new", part: "snap" },
])("$what is not mixed with the rest of a data directory", async ({ from, into, part }) => {
  await runAlone("old", "a");
  await runAlone("new", "p", "q", "r");
  await restore(join(root, "new.db"), "restored", 0);
  cpSync(join(root, from), join(root, `${into}0/member`, part), { recursive: true });
  await expect(start(into, 0)).rejects.toThrow(/do not belong together: the log in .* has history/);
});

test("members that are restored one by one get one new ID, and one with another backup stays out", async () => {
  const first = await startAll("old");
  const old = await historyOf(first);
  const earlier = await save(first[0], "earlier.db");
  await first[0].client().kv.put("k", "v");
  const later = await save(first[0], "later.db");
  await stop(first);

  for (const i of ALL) await restore(later, "restored", i);
  await restore(earlier, "mistaken", 2);
  const mistaken = expect(start("mistaken", 2)).rejects.toThrow("began with a backup of revision 1");
  const pair = await startAll("restored", [0, 1]);
  await mistaken;
  const restored = await historyOf([...pair, await start("restored", 2)]);
  expect(restored).toMatchObject({ cause: "restore", ancestors: [old.id] });
});

test("backups of one revision with other leases or roles begin different logs", async () => {
  initialCluster = `m0=${urls[0]}`;
  const member = await start("old", 0);
  const backups = [await save(member, "first.db")];
  await member.client().lease.grant(600);
  backups.push(await save(member, "lease.db"));
  await member.client().auth.addRole("r");
  backups.push(await save(member, "role.db"), await save(member, "same.db"));
  await stop([member]);
  const bases: string[] = [];
  for (const [i, backup] of backups.entries()) {
    await restore(backup, `restored${i}`, 0);
    const restored = await start(`restored${i}`, 0);
    bases.push(restored["server"].history["record"].base);
    await stop([restored]);
  }
  expect(bases.map((base) => bases.indexOf(base))).toEqual([0, 1, 2, 2]);
});

test("a member whose restore has kept an alarm stays out of a cluster whose restore has cleared it", async () => {
  const first = await startAll("old");
  const backup = await save(first[0], "backup.db");
  await stop(first);
  for (const i of ALL) await restore(backup, "restored", i);
  const backend = await BboltBackend.open({
    disk: new NodeDisk(),
    path: join(root, "restored2/member/snap/db"),
    inProcess: true,
  });
  const alarm = messageBytes(rpcpb.AlarmMemberSchema, { memberID: 7n, alarm: rpcpb.AlarmType.NOSPACE });
  backend.put("alarm", alarm, new Uint8Array());
  await backend.commit();
  await backend.close();
  const kept = expect(start("restored", 2)).rejects.toThrow("NOSPACE alarm");
  await startAll("restored", [0, 1]);
  await kept;
});

test("a member whose backup is from before a compaction stays out of a cluster that has it", async () => {
  const first = await startAll("old");
  const { kv } = first[0].client();
  const { revision } = (await kv.put("k", "v")).header;
  const before = await save(first[0], "before.db");
  await kv.compact(revision);
  const after = await save(first[0], "after.db");
  await stop(first);
  for (const i of ALL) await restore(i === 2 ? before : after, "restored", i);
  const other = expect(start("restored", 2)).rejects.toThrow(`compacted at ${revision}`);
  await startAll("restored", [0, 1]);
  await other;
});

test("the volume of a forced member does not stop a restored quorum that has no ID yet", async () => {
  const first = await startAll("old");
  await historyOf(first);
  const backup = await save(first[0], "backup.db");
  await stop(first);
  await stop([await start("old", 0, { forceNewCluster: true })]);
  for (const i of [1, 2]) await restore(backup, "restored", i);
  const pair = await startAll("restored", [1, 2]);

  const forced = (await start("old", 0))["server"].history;
  await until(() => forced["loggedAt"].size > 0 || fatal.size > 0);
  for (const member of pair) await member.client().kv.put("k", "v");
  expect(fatal.size).toBe(0);
});

test("a --wal-dir from another bootstrap, or from before a restore, is not applied to the database", async () => {
  initialCluster = `m0=${urls[0]}`;
  const on = (data: string, wal: string) => start(data, 0, { walDir: join(root, `${wal}-wal`) });
  for (const volumes of ["empty", "old"]) {
    const member = await on(volumes, volumes);
    await historyOf([member]);
    await member.client().kv.put(volumes, "v");
    await save(member, `${volumes}.db`);
    await stop([member]);
  }
  await expect(on("empty", "old")).rejects.toThrow(
    /the log in .* has history ID .* but the database .* has history ID/,
  );
  await restore(join(root, "old.db"), "restored", 0, join(root, "restored-wal"));
  await expect(on("restored", "old")).rejects.toThrow("has just been restored");

  for (const volumes of ["old", "restored", "restored"]) {
    const member = await on(volumes, volumes);
    await historyOf([member]);
    expect(await keysOf(member)).toEqual(["old"]);
    await stop([member]);
  }
  await expect(on("restored", "old")).rejects.toThrow("but the database");
  await expect(on("old", "restored")).rejects.toThrow(
    /has history ID \w+ \(restore .* has history ID \w+ \(bootstrap /,
  );
});

test("a database and its --wal-dir may be put back beside the file of a later bootstrap", async () => {
  initialCluster = `m0=${urls[0]}`;
  const on = (data: string, wal: string) => start(data, 0, { walDir: join(root, `${wal}-wal`) });
  const histories = [];
  for (const volumes of ["old", "new"]) {
    histories.push(await historyOf([await on(volumes, volumes)]));
    await stop([...running]);
  }
  renameSync(join(root, "new0/member/history.json"), join(root, "old0/member/history.json"));
  expect(await historyOf([await on("old", "old")])).toEqual(histories[0]);
});

test("a restored WAL may replace the segments in a --wal-dir", async () => {
  initialCluster = `m0=${urls[0]}`;
  const walDir = join(root, "wal");
  const first = await start("old", 0, { walDir });
  const old = await historyOf([first]);
  const backup = await save(first, "backup.db");
  await first.client().kv.put("later", "v");
  await stop([first]);
  await restore(backup, "restored", 0, join(root, "staged"));
  const segment = "0000000000000000-0000000000000000.wal";
  renameSync(join(root, "staged", segment), join(walDir, segment));
  const restored = await start("restored", 0, { walDir });
  expect(await keysOf(restored)).toEqual([]);
  expect(await historyOf([restored])).toMatchObject({ cause: "restore", ancestors: [old.id] });
});

test("a WAL may move between its data directory and a --wal-dir around a --force-new-cluster", async () => {
  initialCluster = `m0=${urls[0]}`;
  const [walDir, inside] = [join(root, "wal"), join(root, "d0/member/wal")];
  const first = await start("d", 0, { walDir });
  await historyOf([first]);
  await stop([first]);
  renameSync(walDir, inside);
  const forced = await start("d", 0, { forceNewCluster: true });
  const history = await historyOf([forced]);
  await stop([forced]);
  renameSync(inside, walDir);
  expect(await historyOf([await start("d", 0, { walDir })])).toEqual(history);
});

test("a member that has lost its data volume keeps the history of its --wal-dir", async () => {
  initialCluster = `m0=${urls[0]}`;
  const walDir = join(root, "wal");
  const first = await start("first", 0, { walDir });
  const history = await historyOf([first]);
  await first.client().kv.put("kept", "v");
  await stop([first]);
  const second = await start("second", 0, { walDir });
  expect([await historyOf([second]), await keysOf(second)]).toEqual([history, ["kept"]]);
});

test("a member whose file is lost or corrupt takes the ID of its cluster again", async () => {
  const members = await startAll("d");
  const history = await historyOf(members);
  await stop(members);
  rmSync(join(root, "d0/member/history.json"));
  writeFileSync(join(root, "d1/member/history.json"), "{");
  for (const i of [0, 1]) rmSync(join(root, `d${i}/member/wal/history.json`));
  expect(await historyOf(await startAll("d"))).toEqual(history);
});

test("a former member still learns that --force-new-cluster has removed it", async () => {
  const members = await startAll("d");
  const old = await historyOf(members);
  await stop(members);
  const alone = await start("d", 0, { forceNewCluster: true });
  expect(await historyOf([alone])).toMatchObject({ cause: "force-new-cluster", ancestors: [old.id] });
  await expect(start("d", 1)).rejects.toThrow(RemovedError);

  // It remembers that, until the operator abandons the recovery.
  await stop([alone]);
  await expect(start("d", 1)).rejects.toThrow(RemovedError);
  rmSync(join(root, "d1/member/removed"));
  expect(await historyOf(await startAll("d", [1, 2]))).toEqual(old);
});

test.each(["after", "before"])(
  "a majority that bootstraps on empty disks %s the force stops for good",
  async (when) => {
    const members = await startAll("d");
    await historyOf(members);
    await members[2].client().kv.put("real", "v");
    await stop(members);
    const force = { forceNewCluster: true, forceNewClusterBesideOthers: true };
    if (when === "after") await stop([await start("d", 2, force)]);
    await startAll("empty", [0, 1]);
    const survivor = await start("d", 2, when === "after" ? {} : force);
    await until(() => fatal.has(0) && fatal.has(1));
    expect(await keysOf(survivor)).toEqual(["real"]);
    await stop([...running]);
    await Promise.all([0, 1].map((i) => expect(start("empty", i)).rejects.toThrow(RemovedError)));
  },
);

test("a follower from before a restore does not stop the restored member, but stops an empty one", async () => {
  const [alone, both] = [`m0=${urls[0]}`, `m0=${urls[0]},m1=${urls[1]}`];
  initialCluster = alone;
  const first = await start("d", 0);
  await historyOf([first]);
  await first.client().cluster.add([urls[1]]);
  await historyOf([first, await start("d", 1, { initialCluster: both, initialClusterState: "existing" })]);
  await restore(await save(first, "backup.db"), "restored", 0);
  await stop([first]);
  const restored = await start("restored", 0);
  const hasReplaced = vi.spyOn(restored["server"].history, "hasReplaced");
  await until(() => hasReplaced.mock.calls.length > 0 || fatal.size > 0);
  await restored.client().kv.put("k", "v");
  expect(fatal.size).toBe(0);

  await stop([restored]);
  await Promise.allSettled([start("empty", 0)]);
  await until(() => fatal.has(0));
  expect(fatal.get(0).message).toContain("its disk was lost");
});

test("a running learner does not block --force-new-cluster, and learns of its removal", async () => {
  initialCluster = `m0=${urls[0]}`;
  const first = await start("d", 0);
  await first.client().cluster.add([urls[1]], { learner: true });
  initialCluster += `,m1=${urls[1]}`;
  await start("d", 1, { initialClusterState: "existing" });
  await stop([first]);
  await start("d", 0, { forceNewCluster: true });
  await until(() => fatal.has(1));
  expect(fatal.get(1)).toBeInstanceOf(RemovedError);
});

/** Makes every write of a history file fail with `error`, until the returned function is called. */
function failHistoryWrites(error: Error) {
  const { open } = NodeDisk.prototype;
  const spy = vi.spyOn(NodeDisk.prototype, "open").mockImplementation(function (
    this: NodeDisk,
    path,
    ...rest
  ) {
    return path.endsWith("history.json.tmp") ? Promise.reject(error) : open.call(this, path, ...rest);
  });
  onTestFinished(() => spy.mockRestore());
  return () => spy.mockRestore();
}

test("--force-new-cluster serves on a full disk, and begins its history once there is space", async () => {
  const members = await startAll("d");
  const old = await historyOf(members);
  await members[0].client().kv.put("kept", "v");
  await stop(members);
  const freeSpace = failHistoryWrites(new DiskError("ENOSPC", "write", "history.json.tmp"));
  const alone = await start("d", 0, { forceNewCluster: true });
  expect([await keysOf(alone), alone["server"].history.current]).toEqual([["kept"], null]);
  freeSpace();
  expect(await historyOf([alone])).toMatchObject({ cause: "force-new-cluster", ancestors: [old.id] });
});

test("a --force-new-cluster that ends after its removals does not continue the former history", async () => {
  const more = { walDir: join(root, "wal") };
  const members = await Promise.all(ALL.map((i) => start("d", i, i === 0 ? more : {})));
  const old = await historyOf(members);
  await stop(members);
  const recover = failHistoryWrites(new Error("interrupted"));
  await expect(start("d", 0, { ...more, forceNewCluster: true })).rejects.toThrow("interrupted");
  recover();
  expect(await historyOf([await start("d", 0, more)])).toMatchObject({ ancestors: [old.id] });
  await expect(start("d", 1)).rejects.toThrow(RemovedError);
});

test("restored members learn that the first of them has removed them with --force-new-cluster", async () => {
  const members = await startAll("d");
  const backup = await save(members[0], "backup.db");
  await stop(members);
  for (const i of ALL) await restore(backup, "restored", i);
  await start("restored", 0, { forceNewCluster: true });
  await Promise.all([1, 2].map((i) => expect(start("restored", i)).rejects.toThrow(RemovedError)));
});

test("an abandoned forced volume does not stop the cluster that has replaced its member", async () => {
  const members = await startAll("d");
  await historyOf(members);
  const { localId } = members[0]["server"].booted;
  await stop(members);
  await stop([await start("d", 0, { forceNewCluster: true })]);
  const pair = await Promise.all([1, 2].map((i) => start("d", i, { strictReconfigCheck: false })));
  await pair[0].client().cluster.remove(localId);
  await pair[0].client().cluster.add([urls[0]], { learner: true });

  const forced = (await start("d", 0))["server"].history;
  await until(() => forced["loggedAt"].size > 0 || fatal.size > 0);
  for (const member of pair) await member.client().kv.put("k", "v");
  expect(fatal.size).toBe(0);
  // The leader must not get its hashes either, or it would raise a CORRUPT alarm.
  expect(forced.rejects(pair[0]["server"].history.claim)).toBe(true);
});

test("a new member with a low --snapshot-count is not taken for a restored one after a restart", async () => {
  const more = { snapshotCount: 1 };
  const stopping = new AbortController();
  const alone = start("d", 0, more, stopping.signal);
  // It lists the other members once it has applied the bootstrap entries.
  const listed = async () => (await fetch(`${urls[0]}/members`)).json();
  await expect.poll(listed, { timeout: 20_000 }).toHaveLength(3);
  stopping.abort();
  await expect(alone).rejects.toThrow();
  const members = await Promise.all(ALL.map((i) => start("d", i, more)));
  expect(await historyOf(members)).toMatchObject({ cause: "bootstrap" });
});

test("of the members that start with --force-new-cluster together, at most one serves", async () => {
  await stop(await startAll("d"));
  const starts = await Promise.allSettled(ALL.map((i) => start("d", i, { forceNewCluster: true })));
  const errors = starts.flatMap((one) => (one.status === "rejected" ? [String(one.reason)] : []));
  expect(errors.length).toBeGreaterThanOrEqual(2);
  for (const error of errors) expect(error).toContain("these still answer");
});

test("--force-new-cluster at the address of a lost member does not take itself for that member", async () => {
  const members = await startAll("d");
  await members[0].client().kv.put("k", "v");
  await stop(members);
  const forced = await start("d", 1, { dataDir: join(root, "d0"), forceNewCluster: true });
  expect(await keysOf(forced)).toEqual(["k"]);
});

test("--force-new-cluster also asks the members that only the WAL names", async () => {
  const members = await startAll("d");
  await stop([members[0]]);
  rmSync(join(root, "d0/member/snap/db"));
  await expect(start("d", 0, { forceNewCluster: true })).rejects.toThrow("these still answer");
});

test("--force-new-cluster on a copy from before the cluster grew asks the members that --auto-join lists", async () => {
  const autoJoin = true;
  await stop([await start("d", 0, { initialCluster: `m0=${urls[0]}` })]);
  cpSync(join(root, "d0"), join(root, "copy0"), { recursive: true });
  const [first] = await Promise.all(ALL.map((i) => start("d", i, { autoJoin })));
  await stop([first]);
  await expect(start("copy", 0, { autoJoin, forceNewCluster: true })).rejects.toThrow(
    /still answer: m1 .* m2 /,
  );
});

test("a learner without its database can be forced", async () => {
  initialCluster = `m0=${urls[0]}`;
  const first = await start("d", 0);
  await first.client().kv.put("k", "v");
  await first.client().cluster.add([urls[1]], { learner: true });
  initialCluster += `,m1=${urls[1]}`;
  await stop([await start("d", 1, { initialClusterState: "existing" })]);
  await stop([first]);
  rmSync(join(root, "d1/member/snap/db"));
  expect(await keysOf(await start("d", 1, { forceNewCluster: true }))).toEqual(["k"]);
});

test.each([
  { flag: "is ignored while it stays in the settings", prepare: async () => {}, members: 2 },
  {
    flag: "acts again after a start without it",
    prepare: async () => stop(await startAll("d", [0, 1])),
    members: 1,
  },
  {
    flag: "acts again once its mark is deleted",
    prepare: async () => rmSync(join(root, "d0/member/forced")),
    members: 1,
  },
])("--force-new-cluster $flag", async ({ prepare, members }) => {
  const force = () => start("d", 0, { forceNewCluster: true });
  initialCluster = `m0=${urls[0]}`;
  await stop([await start("d", 0)]);
  const forced = await force();
  const history = await historyOf([forced]);
  await forced.client().cluster.add([urls[1]]);
  initialCluster += `,m1=${urls[1]}`;
  await stop([forced, await start("d", 1, { initialClusterState: "existing" })]);
  await prepare();

  const starting = force();
  if (members > 1) {
    // The other member stays down until this one has opened its WAL, as after a power failure.
    await expect.poll(async () => (await fetch(`${urls[0]}/version`)).ok, { timeout: 20_000 }).toBe(true);
    await start("d", 1);
  }
  const restarted = await starting;
  expect((await restarted.client().cluster.list()).members).toHaveLength(members);
  expect((await historyOf([restarted])).id === history.id).toBe(members > 1);
});

test("the override of --force-new-cluster leaves the others running only at another address, and its advice says so", async () => {
  const members = await startAll("d");
  await historyOf(members);
  await stop([members[2]]);
  cpSync(join(root, "d2"), join(root, "copy2"), { recursive: true });
  await expect(start("d", 2, { forceNewCluster: true })).rejects.toThrow("they exit when they reach");

  const override = { forceNewCluster: true, forceNewClusterBesideOthers: true };
  const elsewhere = [`http://127.0.0.1:${await freePort()}`];
  const copy = await start("copy", 2, {
    ...override,
    initialCluster: `m2=${elsewhere[0]}`,
    listenPeerUrls: elsewhere,
    initialAdvertisePeerUrls: elsewhere,
  });
  await copy.client().kv.put("copy", "");
  await members[0].client().kv.put("original", "");
  expect([await keysOf(copy), await keysOf(members[1])]).toEqual([["copy"], ["original"]]);
  expect(fatal.size).toBe(0);

  await start("d", 2, override);
  await until(() => fatal.size === 2);
  expect([...fatal.values()]).toEqual([expect.any(RemovedError), expect.any(RemovedError)]);
});

/** Has the flag of this member rejected twice, with five minutes in between. */
async function rejectForMinutes(i: number) {
  const force = () => start("d", i, { forceNewCluster: true });
  await expect(force()).rejects.toThrow("these still answer");
  const earlier = new Date(Date.now() - 5 * 60_000);
  utimesSync(join(root, `d${i}/member/forced-waiting`), earlier, earlier);
  await expect(force()).rejects.toThrow("these still answer");
}

test("a --force-new-cluster that a running quorum keeps rejecting does not wait for its outage", async () => {
  const force = () => start("d", 0, { forceNewCluster: true });
  const [first, ...others] = await startAll("d");
  await stop([first]);
  await rejectForMinutes(0);
  await stop(others);
  await expect(force()).rejects.toThrow("is left over");
});

test("a --force-new-cluster that another forced member keeps rejecting does not wait for its restart", async () => {
  const force = (i: number) => start("d", i, { forceNewCluster: true });
  await stop(await startAll("d"));
  const chosen = await force(0);
  await rejectForMinutes(1);
  await stop([chosen]);
  await expect(force(1)).rejects.toThrow("is left over");
});

test.each([
  { by: "a quorum, briefly", down: [0], isWaiting: true },
  { by: "a minority", down: [0, 1], isWaiting: false },
])(
  "--force-new-cluster that was rejected by $by works once those have stopped",
  async ({ down, isWaiting }) => {
    const force = () => start("d", 0, { forceNewCluster: true });
    const members = await startAll("d");
    await stop(down.map((i) => members[i]));
    for (let starts = 0; starts < 3; starts++) await expect(force()).rejects.toThrow("these still answer");
    expect(existsSync(join(root, "d0/member/forced-waiting"))).toBe(isWaiting);
    await stop([...running]);
    expect((await (await force()).client().cluster.list()).members).toHaveLength(1);
  },
);

test("--force-new-cluster that a quorum has rejected does not take one lost request for its loss", async () => {
  const force = () => start("d", 0, { forceNewCluster: true });
  const [first, ...others] = await startAll("d");
  await stop([first]);
  await expect(force()).rejects.toThrow("these still answer");
  const real = await fetch(`${urls[1]}/members`, { headers: { connection: "close" } });
  const [headers, body] = [
    { "X-Etcd-Cluster-ID": real.headers.get("X-Etcd-Cluster-ID")! },
    await real.text(),
  ];
  await stop(others);
  let requests = 0;
  const listen = () => flaky.listen(Number(new URL(urls[1]).port), "127.0.0.1");
  const flaky = createServer((_, response) => {
    if (requests++ > 0) return void response.writeHead(200, headers).end(body);
    // The port is closed for the rest of the first poll.
    flaky.close().closeAllConnections();
    setTimeout(listen, 300);
  });
  await once(listen(), "listening");
  onTestFinished(() => flaky.close().closeAllConnections());
  await expect(force()).rejects.toThrow("these still answer");
  expect(requests).toBeGreaterThan(1);
});

test("--force-new-cluster is also ignored on a member that has joined with it", async () => {
  initialCluster = `m0=${urls[0]}`;
  const first = await start("d", 0);
  await first.client().cluster.add([urls[1]], { learner: true });
  initialCluster += `,m1=${urls[1]}`;
  const force = () => start("d", 1, { initialClusterState: "existing", forceNewCluster: true });
  await stop([await force()]);
  await force();
  expect((await first.client().cluster.list()).members).toHaveLength(2);
});
