// A rolling upgrade from real builds of the last releases, the way back, and the upgrade again, while clients
// write. After every step each member has every acknowledged write. In the end the continuous backup restores
// the state after every step.

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { utf8, utf8Text } from "#base";
import { rpcpb } from "#proto";
import { LAST_RELEASE, RELEASE_BEFORE } from "../../../scripts/last-release.mjs";
import { runOurs, runOurUtl } from "../../e2e/cli/in-process.js";
import {
  initialClusterOf,
  newMember,
  newPlaces,
  type ProcessMember,
  TestClient,
  TestCluster,
  urlOf,
} from "../../support/index.js";
import { runTool } from "../interop/tool.js";
import { buildRelease } from "../releases/checkout.js";

const RELEASES = [LAST_RELEASE.commit, RELEASE_BEFORE.commit];
/** The last release whose backups have no label. */
const V050 = "97b6ed83";
const { KV, Lease, Cluster, Maintenance } = rpcpb;
const EVERYTHING = { key: utf8("\0"), rangeEnd: utf8("\0") };
/** A member after these is a standby. */
const VOTERS = 3;
const WAIT = { timeout: 100_000, interval: 200 };

const root = mkdtempSync(join(tmpdir(), "etcd-test-upgrade-"));
const programOf = (release: string, name: string): string => join(root, release, "bin", name);
const serverOf = (release: string) => ({ command: [process.execPath, programOf(release, "etcd")] });

for (const release of [V050, ...RELEASES]) beforeAll(() => buildRelease(release, join(root, release)));
afterAll(() => rmSync(root, { recursive: true }));

interface Point {
  readonly revision: bigint;
  readonly hash: number;
}

// With so few entries kept, a restarted member needs a snapshot, which the other version may send.
const SNAPSHOTS = ["--snapshot-count=20", "--snapshot-catchup-entries=5"];

test.each(
  RELEASES.flatMap((release): [string, string, string[]][] => [
    // A standby is restarted with the voters' flags here, and must not have --auto-join.
    [release, "continuous backup and a standby", []],
    [
      release,
      "--auto-join, quotas and snapshots",
      ["--auto-join", "--prefix-quotas=key=100MB", ...SNAPSHOTS],
    ],
  ]),
)(
  "an upgrade from %s, a rollback and another upgrade lose nothing, with %s",
  async (release, what, flags) => {
    const released = serverOf(release);
    const runOldUtl: Etcdutl = (...args) =>
      runTool(process.execPath, [programOf(release, "etcdutl"), ...args]);
    const location = join(mkdtempSync(join(root, "run-")), "backups");
    mkdirSync(location);
    const backup = [`--backup-dir=${location}`, "--backup-continuous"];
    const cluster = await TestCluster.start([released, released, released], [...backup, ...flags]);
    const writers = new Writers(cluster);
    onTestFinished(() => writers.stop().finally(() => cluster.destroy()));
    if (what.includes("standby")) await addStandby(cluster, release, backup);
    const members = await memberIds(cluster.members[0]);
    await expect.poll(() => readdirSync(location).some((name) => name.endsWith(".db")), WAIT).toBe(true);
    await writers.start();

    const points: Point[] = [];
    for (const kind of ["process", released, "process"] as const) {
      for (const index of cluster.members.keys()) {
        await cluster.exchange(index, kind);
        points.push(await expectWhole(cluster, await writers.afterMore(20)));
        expect(await memberIds(cluster.members[index % VOTERS])).toEqual(members);
      }
      // An operator who has gone back has only the old tools.
      const last = points[points.length - 1];
      if (kind === released)
        await expect.poll(() => restoredHash(location, last, runOldUtl), WAIT).toBe(last.hash);
    }

    await writers.stop();
    points.push(await expectWhole(cluster, writers.acknowledged));
    for (const point of points) await expect.poll(() => restoredHash(location, point), WAIT).toBe(point.hash);
    for (const member of cluster.members) await member.stop();
    const { code, stderr } = await runOurUtl("snapshot", "verify", location);
    expect(code, stderr).toBe(0);
  },
);

test("the backups of 0.5.0 expire after an upgrade, except those of other data with the same cluster ID", async () => {
  const [location, elsewhere] = [1, 2].map(() => mkdtempSync(join(root, "backups-")));
  const backupsIn = (directory: string): string[] =>
    readdirSync(directory)
      .filter((name) => name.startsWith("etcd-") && !name.endsWith(".partial"))
      .sort();
  const [place] = await newPlaces(["m"]);
  const start = (kind: "process" | ReturnType<typeof serverOf>, directory: string) =>
    newMember(
      kind,
      [`--backup-dir=${directory}`, "--backup-interval=1s", "--backup-keep=3"],
      `${directory}.etcd`,
      place,
    ).start();
  for (const directory of [elsewhere, location]) {
    const old = await start(serverOf(V050), directory);
    onTestFinished(() => old.destroy());
    expect((await runOurs({ args: ["put", "key", directory, `--endpoints=${old.endpoint}`] })).code).toBe(0);
    const before = backupsIn(directory);
    await expect
      .poll(() => backupsIn(directory).filter((name) => !before.includes(name)).length, WAIT)
      .toBeGreaterThan(1);
    await old.stop();
  }
  const foreign = backupsIn(elsewhere).at(-1)!;
  const stranger = foreign.replace(/-\d{4}(?=\d{4}T)/, "-2020");
  renameSync(join(elsewhere, foreign), join(location, stranger));
  execFileSync("gzip", [join(location, backupsIn(location)[1])]);
  const compressed = `${stranger.replace("-2020", "-2021")}.gz`;
  writeFileSync(join(location, compressed), execFileSync("gzip", ["-c", join(location, stranger)]));
  const earlier = backupsIn(location);

  await using member = await start("process", location);
  await expect
    .poll(() => backupsIn(location).filter((name) => earlier.includes(name)), WAIT)
    .toEqual([stranger, compressed]);
  const doctor = async (): Promise<string> =>
    (await runOurs({ args: ["doctor", "-w", "json", "--patience=0s", `--endpoints=${member.endpoint}`] }))
      .stdout;
  expect(await doctor()).toContain("EtcdBackupsUnmanaged");
  for (const name of [stranger, compressed]) rmSync(join(location, name));
  await expect.poll(doctor, WAIT).not.toContain("EtcdBackupsUnmanaged");
});

/** Puts new keys with one lease, through every member in turn. */
class Writers {
  /** Each acknowledged put, as `key@revision`. */
  readonly acknowledged: string[] = [];
  private readonly clients = new Map<ProcessMember, TestClient>();
  private readonly puts: Promise<void>[] = [];
  private timer: NodeJS.Timeout | undefined;

  constructor(private readonly cluster: TestCluster) {}

  async start(): Promise<void> {
    const { ID } = await this.clientOf(this.cluster.members[0]).must(Lease.method.leaseGrant, { TTL: 3600n });
    // A fixed rate leaves CPU time for the member that is starting.
    this.timer = setInterval(() => this.puts.push(this.put(ID)), 20);
  }

  /** Waits for more writes, and returns all that have been acknowledged. */
  async afterMore(count: number): Promise<string[]> {
    const wanted = this.acknowledged.length + count;
    await expect.poll(() => this.acknowledged.length).toBeGreaterThanOrEqual(wanted);
    return [...this.acknowledged];
  }

  async stop(): Promise<void> {
    clearInterval(this.timer);
    await Promise.all(this.puts);
    for (const client of this.clients.values()) client.close();
  }

  private async put(lease: bigint): Promise<void> {
    const key = `key${this.puts.length}`;
    const client = this.clientOf(this.cluster.members[this.puts.length % VOTERS]);
    const outcome = await client.unary(KV.method.put, { key: utf8(key), lease }, { timeoutMs: 10_000 });
    if ("response" in outcome) this.acknowledged.push(`${key}@${outcome.response.header?.revision}`);
  }

  private clientOf(member: ProcessMember): TestClient {
    // A member that is being started has no port yet.
    if (member.pid === 0) member = this.cluster.members.find(({ pid }) => pid !== 0) ?? member;
    if (!this.clients.has(member)) this.clients.set(member, new TestClient(member.endpoint));
    return this.clients.get(member)!;
  }
}

/** Checks that every member has the writes and the same hash, and returns the point that was compared. */
async function expectWhole(cluster: TestCluster, acknowledged: readonly string[]): Promise<Point> {
  let point: Point | undefined;
  for (const member of cluster.members) {
    const client = new TestClient(member.endpoint);
    const { header, kvs } = await client.must(KV.method.range, EVERYTHING);
    const present = new Set(kvs.map(({ key, modRevision }) => `${utf8Text(key)}@${modRevision}`));
    expect(acknowledged.filter((write) => !present.has(write))).toEqual([]);
    const revision = point?.revision ?? header!.revision;
    const { hash } = await client.must(Maintenance.method.hashKV, { revision });
    client.close();
    point ??= { revision, hash };
    expect(hash).toBe(point.hash);
  }
  return point!;
}

async function addStandby(cluster: TestCluster, release: string, flags: readonly string[]): Promise<void> {
  const [place] = await newPlaces(["standby"]);
  const add = ["member", "add", place.name, "--standby", `--peer-urls=${urlOf(place, place.peerPort)}`];
  // A new cluster rejects changes for some seconds.
  await expect
    .poll(() => runOurs({ args: [...add, `--endpoints=${cluster.endpoints[0]}`] }), WAIT)
    .toMatchObject({ code: 0 });
  const initialCluster = initialClusterOf([...cluster.members.map((member) => member.place), place]);
  const standby = newMember(serverOf(release), flags, undefined, {
    ...place,
    initialCluster,
    state: "existing",
  });
  cluster.members.push(standby);
  await standby.start();
}

/** A member that auto-join had replaced would have a new ID. */
async function memberIds({ endpoint }: ProcessMember): Promise<bigint[]> {
  const client = new TestClient(endpoint);
  const { members } = await client.must(Cluster.method.memberList, { linearizable: true });
  client.close();
  return members.map(({ ID }) => ID).sort();
}

type Etcdutl = (...args: string[]) => Promise<{ stdout: string; stderr: string }>;

/** Returns the hash of a restored revision, or the error that the restore printed. */
async function restoredHash(
  location: string,
  { revision }: Point,
  etcdutl: Etcdutl = runOurUtl,
): Promise<number | string> {
  const dataDir = join(location, "../restored");
  rmSync(dataDir, { recursive: true, force: true });
  const restore = await etcdutl(
    "snapshot",
    "restore",
    location,
    `--at-revision=${revision}`,
    `--data-dir=${dataDir}`,
  );
  const { stdout } = await runOurUtl("hashkv", join(dataDir, "member/snap/db"), "-w", "json");
  return stdout === "" ? restore.stderr : JSON.parse(stdout).hash;
}
