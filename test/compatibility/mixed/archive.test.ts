// Tests --backup-continuous on clusters of three processes. A seeded load runs while members are killed,
// leadership moves, the history is compacted and the backup directory disappears. Then random revisions are
// restored. Each must equal the model, and etcd 3.7 must compute the hash that the running cluster had.
//
// CI runs one seed, and restores every fifth of its 100 revisions. This restores all of them:
//
//   ARCHIVE_SEEDS=20 npm run suite archive

import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { openStore, restoreBackup } from "#backup";
import { SeededRandom, SILENT } from "#base";
import { catalogOf, type History, listLocation } from "../../../src/backup/archive/index.js";
import { Maintenance } from "../../../src/proto/gen/etcdserverpb/rpc_pb.js";
import {
  have,
  type ProcessMember,
  referenceBin,
  referenceRelease,
  type TargetName,
  TestClient,
  TestCluster,
} from "../../support/index.js";
import { runTool } from "../interop/tool.js";
import { ArchiveLoad, type Content, contentOf } from "./archive-load.js";

const SEEDS = Array.from({ length: Number(process.env.ARCHIVE_SEEDS ?? 1) }, (_, i) => i + 1);
const RESTORES_EVERY = process.env.ARCHIVE_SEEDS === undefined ? 5 : 1;
const POINTS_PER_ROUND = 20;
const WAIT = { timeout: 120_000, interval: 100 };
const TIMEOUT_MS = 600_000;

interface Point {
  readonly revision: number;
  readonly hash: number;
  readonly content: Content;
}

let root: string;
let location: string;
let cluster: TestCluster | undefined;
let clients: TestClient[];

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "etcd-archive-"));
  location = join(root, "backups");
  mkdirSync(location);
  clients = [];
});

afterEach(async () => {
  for (const client of clients) client.close();
  await cluster?.destroy();
  rmSync(root, { recursive: true, force: true });
});

/** Returns a new client, because one whose member was killed waits before it reconnects. */
function connect(member: ProcessMember): TestClient {
  const client = new TestClient(member.endpoint);
  clients.push(client);
  return client;
}

async function makeLeader(target: ProcessMember): Promise<void> {
  const all = cluster!.members.map(connect);
  const own = connect(target);
  const leads = async (): Promise<boolean> => {
    const { header, leader } = await own.must(Maintenance.method.status, {});
    if (leader === header!.memberId) return true;
    // Every member but the leader rejects this.
    for (const client of all)
      await client.unary(Maintenance.method.moveLeader, { targetID: header!.memberId });
    return false;
  };
  await expect.poll(leads, WAIT).toBe(true);
}

function setAvailable(isAvailable: boolean): void {
  if (existsSync(location) === isAvailable) return;
  if (isAvailable) renameSync(`${location}.away`, location);
  else renameSync(location, `${location}.away`);
}

/** Returns the histories that have a full backup. */
async function histories(): Promise<History[]> {
  const store = openStore(location);
  const files = await listLocation(store).finally(() => store.close());
  return catalogOf(files).filter(({ bases }) => bases.length > 0);
}

async function writeUnderFaults(kinds: TargetName[], seed: number, rounds: number): Promise<Point[]> {
  const random = new SeededRandom(seed);
  // Frequent snapshots make a restarted member read from its WAL. With an even seed the leader also keeps so
  // few entries that a killed member needs a snapshot, which leaves a hole in its WAL.
  const flags = [
    `--backup-dir=${location}`,
    "--backup-continuous",
    "--backup-interval=5s",
    "--backup-keep=1000",
  ];
  flags.push("--snapshot-count=20", `--snapshot-catchup-entries=${seed % 2 === 0 ? 5 : 5000}`);
  cluster = await TestCluster.start(kinds);
  const ours = cluster.members.filter(({ name }) => name === "process");
  const go = cluster.members.find(({ name }) => name === "reference");
  for (const member of ours) {
    await member.stop();
    await member.start(flags);
    await expect.poll(histories, WAIT).toHaveLength(1);
  }
  const load = new ArchiveLoad(random, connect(ours[0]));
  const points: Point[] = [];
  for (let round = 0; round < rounds; round++) {
    const at = random.below(ours.length);
    const [victim, survivor] = [ours[at], ours[(at + 1) % ours.length]];
    await makeLeader(go ?? ours[random.below(ours.length)]);
    setAvailable(round % 4 !== 1 && random.below(3) > 0);
    load.client = connect(survivor);
    for (let point = 0; point < POINTS_PER_ROUND; point++) {
      if (point === POINTS_PER_ROUND / 2) await victim.kill();
      expect(await load.currentRevision()).toBe(load.revision);
      for (let steps = random.below(6); steps > 0; steps--) await load.step();
      // Between two puts, one revision stands for exactly one state of the leases, users and roles.
      await load.put();
      points.push({ revision: load.revision, hash: await load.hash(), content: structuredClone(load.model) });
      await load.put();
    }
    await victim.start(flags);
  }
  setAvailable(true);
  await expect.poll(async () => (await histories()).at(-1)?.spans[0].to.revision, WAIT).toBe(load.revision);
  for (const member of cluster.members) await member.kill();
  expect((await histories()).map(({ gaps }) => gaps)).toEqual([[]]);
  return points.filter((_, i) => i % RESTORES_EVERY === 0);
}

async function expectRestored({ revision, hash, content }: Point): Promise<void> {
  const dataDir = join(root, "restored");
  const peerUrl = "http://127.0.0.1:2380";
  const member = { name: "m", initialCluster: `m=${peerUrl}`, initialClusterToken: "t", peerUrls: [peerUrl] };
  const source = { snapshotPath: location, point: { revision }, skipHashCheck: false, bumpRevision: 0 };
  await restoreBackup({ ...member, ...source, dataDir, walDir: "" }, SILENT);
  const database = join(dataDir, "member/snap/db");
  expect(contentOf(database), `revision ${revision}`).toEqual(content);
  const { stdout, stderr } = await runTool(join(referenceBin(), "etcdutl"), [
    "hashkv",
    database,
    "-w",
    "json",
  ]);
  expect(JSON.parse(stdout || "{}"), stderr).toMatchObject({ hash, hashRevision: revision });
  rmSync(dataDir, { recursive: true });
}

// The etcdutl of 3.5 has no hashkv.
const withReference = test.runIf(have("reference") && referenceRelease() === "3.7");

withReference.each(SEEDS)(
  "random revisions are restored after kills, leader changes, compactions and outages, seed %i",
  async (seed) => {
    for (const point of await writeUnderFaults(["process", "process", "process"], seed, 5))
      await expectRestored(point);
  },
  TIMEOUT_MS,
);

withReference(
  "the archive is complete under a Go leader",
  async () => {
    for (const point of await writeUnderFaults(["process", "process", "reference"], 1, 2))
      await expectRestored(point);
  },
  TIMEOUT_MS,
);
