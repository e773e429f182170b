// Tests with real members that one without data, which sees backups, joins only a cluster that has already served.

import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { Etcd, type EtcdSettings } from "#embed";
import { ZapShapedLogger } from "#observability";
import { identify, pollListed } from "#server";
import { freePort, testDirectory, until } from "#testing";
import { backupsIn } from "./backup-files.js";
import { runningMembers, withPeerClient } from "./recover/ask-peers.js";
import { restoreSnapshot } from "./restore.js";

const logger = new ZapShapedLogger("error", "json", { write: () => {} });
let [root, backupDir, initialCluster] = ["", "", ""];
let urls: string[];
let stopping: AbortController;
let starts: Promise<Etcd>[];

beforeEach(async () => {
  root = testDirectory();
  backupDir = join(root, "backups");
  mkdirSync(backupDir);
  [urls, starts, stopping] = [[], [], new AbortController()];
  while (urls.length < 3) urls.push(`http://127.0.0.1:${await freePort()}`);
  initialCluster = urls.map((url, i) => `m${i}=${url}`).join();
});

afterEach(stopAll);

async function stopAll(): Promise<void> {
  stopping.abort();
  stopping = new AbortController();
  await Promise.allSettled(starts.splice(0).map(async (starting) => (await starting).stop()));
}

function start(i: number, more: EtcdSettings = {}): Promise<Etcd> {
  const settings = {
    name: `m${i}`,
    dataDir: join(root, `d${i}`),
    initialCluster,
    listenPeerUrls: [urls[i]],
    initialAdvertisePeerUrls: [urls[i]],
    listenClientUrls: ["http://127.0.0.1:0"],
    heartbeatIntervalMs: 50,
    electionTimeoutMs: 500,
    backupDir,
    backupIntervalMs: 3000,
    ...more,
  };
  const starting = Etcd.start(settings, { logger, signal: stopping.signal });
  starts.push(starting);
  return starting;
}

/** Leaves the backup of a lost cluster, which has the key `k`. */
async function loseCluster(): Promise<void> {
  const alone = { dataDir: join(root, "lost"), initialCluster: `m0=${urls[0]}` };
  await (await start(0, { ...alone, backupDir: "" })).client().kv.put("k", "v");
  await stopAll();
  await start(0, alone);
  await until(() => readdirSync(backupDir).some((name) => name.endsWith(".db")));
  await stopAll();
}

async function restore(i: number): Promise<void> {
  const [{ name }] = await backupsIn(backupDir);
  const member = { name: `m${i}`, dataDir: join(root, `d${i}`), walDir: "", peerUrls: [urls[i]] };
  const source = { snapshotPath: join(backupDir, name), skipHashCheck: false, bumpRevision: 0 };
  await restoreSnapshot(
    { ...member, ...source, initialCluster, initialClusterToken: "etcd-cluster" },
    logger,
  );
}

/** Starts m0, which has no quorum, and waits until it responds to its peers. */
async function startAlone(more?: EtcdSettings): Promise<void> {
  start(0, more).catch(() => {});
  await expect
    .poll(async () => (await fetch(`${urls[0]}/members`)).json(), { timeout: 20_000 })
    .toHaveLength(3);
}

async function startFounders(): Promise<Etcd[]> {
  const members = await Promise.all([start(0), start(1)]);
  await members[0].client().kv.put("k", "v");
  await until(() => readdirSync(backupDir).some((name) => name.endsWith(".db")));
  return members;
}

const OTHERS: [string, () => Promise<unknown>, isJoined: boolean][] = [
  ["a restored member", () => loseCluster().then(() => restore(0).then(() => startAlone())), false],
  [
    "an empty member without a location",
    () => loseCluster().then(() => startAlone({ backupDir: "" })),
    false,
  ],
  [
    "an empty member whose location is not mounted",
    () => loseCluster().then(() => startAlone({ backupDir: testDirectory() })),
    false,
  ],
  ["the other founders", startFounders, true],
  ["the one founder that is left", async () => (await startFounders())[1].stop(), true],
  [
    "a restored quorum",
    async () => {
      await loseCluster();
      await Promise.all([restore(0), restore(1)]);
      await Promise.all([start(0), start(1)]);
    },
    true,
  ],
];

test.each(
  OTHERS.flatMap(([others, prepare, isJoined]) =>
    (["new", "existing"] as const).map((state) => ({ others, prepare, isJoined, state })),
  ),
)("beside $others, an empty member with the state $state joins: $isJoined", async (row) => {
  await row.prepare();
  // The election timeout determines how long the member waits for the others.
  const impatient = row.isJoined ? {} : { heartbeatIntervalMs: 10, electionTimeoutMs: 50 };
  const starting = start(2, { initialClusterState: row.state, ...impatient });
  if (row.isJoined) return void expect((await (await starting).client().kv.get("k")).count).toBe(1);
  // A cluster of empty members has no version yet, which a member that joins checks first.
  await expect(starting).rejects.toThrow(row.state === "new" ? "has backups" : /has backups|incompatible/);
  // A restore needs an empty directory.
  expect(readdirSync(join(root, "d2"))).toEqual([]);
});

/** Starts the empty m2 beside m0, which is the only one of the two restored members that runs. */
async function startBeforeQuorum(more: EtcdSettings): Promise<{ starting: Promise<Etcd> }> {
  await loseCluster();
  await Promise.all([restore(0), restore(1)]);
  await startAlone();
  const warn = vi.spyOn(logger, "warn");
  onTestFinished(() => warn.mockRestore());
  const starting = start(2, more);
  const isWaiting = () => warn.mock.calls.some(([message]) => message.startsWith("waiting for the other"));
  await Promise.race([starting, until(isWaiting)]);
  return { starting };
}

test.each(["new", "existing"] as const)(
  "with the state %s, an empty member waits for a restored quorum that is starting",
  async (initialClusterState) => {
    const { starting } = await startBeforeQuorum({ initialClusterState });
    // The others compare their hashes with every member before they serve, so a silent port would delay them.
    await expect(fetch(`${urls[2]}/members/hashkv`)).rejects.toMatchObject({
      cause: { code: "ECONNREFUSED" },
    });
    // So a restore can follow even after SIGKILL.
    expect(readdirSync(join(root, "d2"))).toEqual([]);
    await start(1);
    expect((await (await starting).client().kv.get("k")).count).toBe(1);
  },
);

test("a member that waits for a quorum prevents no restore or recovery, unlike the one with data", async () => {
  const { starting } = await startBeforeQuorum({ initialClusterState: "existing" });
  starting.catch(() => {});
  const list = urls.map((url, i) => ({ name: `m${i}`, peerUrls: [url] }));
  await withPeerClient(
    () => ({}),
    async (ask) => {
      expect(await runningMembers(ask, list, 1n)).toEqual([{ ...list[0], failure: undefined }]);
      expect(await identify(ask, [urls[2]])).toMatchObject({ state: "unreachable" });
      // A leader with --auto-join would replace a member that it sees as empty.
      expect((await pollListed(ask, list[2], list)).state).toBe("unreachable");
    },
  );
});

test("a member that waits for a quorum can be stopped, and leaves its directory empty", async () => {
  const { starting } = await startBeforeQuorum({ initialClusterState: "existing" });
  stopping.abort(new Error("stopped by the test"));
  await expect(starting).rejects.toThrow("stopped by the test");
  expect(readdirSync(join(root, "d2"))).toEqual([]);
});

test("a member that is restored while it waits starts with that data", async () => {
  const { starting } = await startBeforeQuorum({ heartbeatIntervalMs: 20, electionTimeoutMs: 200 });
  // Without m1, there is a quorum only if m2 has its restored log.
  await restore(2);
  expect((await (await starting).client().kv.get("k")).count).toBe(1);
});

test("a member that no other responds to does not wait", async () => {
  await loseCluster();
  await expect(start(2, { electionTimeoutMs: 50_000 })).rejects.toThrow("has backups");
});

test.each(["new", "existing"] as const)(
  "with the state %s, a member that cannot list its location joins a cluster that has served",
  async (initialClusterState) => {
    await startFounders();
    const member = await start(2, { initialClusterState, backupDir: join(root, "missing") });
    expect((await member.client().kv.get("k")).count).toBe(1);
  },
);
