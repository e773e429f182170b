// Tests the decisions of a recovery, and the database that it leaves. The member is made by a restore and never
// runs, and the other members are fakes. cli/etcdutl/recover.slow.test.ts has running members.

import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { SeededRandom, SILENT } from "#base";
import { hexId } from "#cluster";
import { defaultConfig } from "#config";
import { compactedRevisionOf, loadDatabase, membershipIn, metaNumber, readDatabase } from "#offline";
import { type Entry, HardState, Operation } from "#proto";
import { RECOVERY_TERMS } from "#replica";
import { type StoppedMember, withStoppedMember } from "#server";
import { NodeDisk, openMemberDatabase } from "#storage";
import { ManualClock } from "#testing";
import { MemoryStore } from "../../sim/recovery/memory-store.js";
import { Recording } from "../replay/testkit.js";
import { restoreSnapshot } from "../restore.js";
import { useSmallWal } from "../testkit.js";
import type { AskPeers } from "./ask-peers.js";
import { listForRecovery } from "./backups.js";
import { type RecoverOptions, type RecoverPorts, recoverMember } from "./recover.js";
import { entryOf, put, segmentOf, UNREACHABLE } from "./testkit.js";

const BUMP = 1000;
const PORTS = { disk: new NodeDisk(), clock: new ManualClock(), logger: SILENT, walSegmentBytes: 8192 };
const WITH_LEADER = {
  peerStatus: async () => ({ last: 3, lastTerm: 1, hasLeader: true, isVoter: true }),
} as unknown as AskPeers;

let root: string;
let dataDir: string;
let random: SeededRandom;

// The member is one of three. It has revision 1 and two users, and its WAL ends in a snapshot at entry 3.
beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), "recover-"));
  dataDir = join(root, "data");
  random = new SeededRandom(1);
  useSmallWal();
  const recording = await Recording.open(root, 1);
  await recording.begin();
  const initialCluster = [1, 2, 3].map((n) => `m${n}=http://127.0.0.1:${n}`).join();
  const member = { name: "m1", peerUrls: ["http://127.0.0.1:1"], initialCluster, initialClusterToken: "t" };
  const snapshot = { snapshotPath: join(root, recording.backups[0]), skipHashCheck: false, bumpRevision: 0 };
  await restoreSnapshot({ ...member, ...snapshot, dataDir, walDir: "" }, SILENT);
});

afterEach(() => rmSync(root, { recursive: true }));

function recover(options: Partial<RecoverOptions> = {}, ports: Partial<RecoverPorts> = {}) {
  return recoverMember(
    { dataDir, walDir: "", bumpRevision: BUMP, ...options },
    { ...PORTS, random, ask: UNREACHABLE, ...ports },
  );
}

function withMember<T>(use: (member: StoppedMember) => Promise<T>): Promise<T> {
  const openBackend = (directory: string) => openMemberDatabase(directory, { ...PORTS, inProcess: true });
  return withStoppedMember({ ...PORTS, random, config: { ...defaultConfig(), dataDir }, openBackend }, use);
}

function append(commit: number, ...entries: Entry[]): Promise<void> {
  return withMember(async ({ log }) => void (await log.wal.save(new HardState(5, 0n, commit), entries)));
}

/** Returns backups with one segment, whose entries each create a revision. */
async function archiveOf(previous: Entry, ...entries: Entry[]) {
  const clusterId = await withMember(async ({ log }) => hexId(log.clusterId));
  const segment = segmentOf(`archive-${clusterId}/000001-new-aaaaaaaa`, previous, ...entries);
  return listForRecovery(new MemoryStore(new Map([segment])), []);
}

function databaseIn(directory: string) {
  const path = join(directory, "member/snap/db");
  const meta = readDatabase(path, (file) => ({
    index: metaNumber(file, "consistent_index"),
    term: metaNumber(file, "term"),
    compacted: compactedRevisionOf(file),
  }));
  const members = membershipIn(path).list();
  return { ...loadDatabase(path), ...meta, members: members.map(({ name }) => name).sort() };
}

test.each<[string, Partial<RecoverOptions>, AskPeers, string]>([
  ["no peer responds", {}, UNREACHABLE, "recovered"],
  ["it is a dry run", { isDryRun: true }, UNREACHABLE, "dry run"],
  ["the others have a leader", {}, WITH_LEADER, "rejected"],
  ["a dry run finds a leader", { isDryRun: true }, WITH_LEADER, "rejected"],
  ["it is forced in spite of a leader", { isForced: true }, WITH_LEADER, "recovered"],
  ["a dry run is forced", { isForced: true, isDryRun: true }, WITH_LEADER, "dry run"],
])("a recovery changes the member only if it says so, when %s", async (_, options, ask, outcome) => {
  const recovery = await recover(options, { ask });
  expect(recovery).toMatchObject({ outcome, revision: 1 + BUMP });
  expect(recovery.objections).toHaveLength(ask === WITH_LEADER ? 1 : 0);
  expect(databaseIn(dataDir).members).toEqual(outcome === "recovered" ? ["m1"] : ["m1", "m2", "m3"]);
  expect(recovery.original !== undefined).toBe(outcome === "recovered");
  expect(readdirSync(join(dataDir, "member/snap")).join()).not.toContain("tmp");
});

test("a member whose WAL has no entry after its snapshot continues after that snapshot", async () => {
  await recover();
  expect(databaseIn(dataDir)).toMatchObject({ index: 4, term: 1 + RECOVERY_TERMS, revision: 1 + BUMP });
});

test("a recovery keeps the uncommitted entries, compacts at the new revision, and saves the original", async () => {
  await append(4, put(4), put(5));
  const { facts, original } = await recover();
  expect(facts).toMatchObject({ last: { index: 5, term: 2 }, revision: 3, keys: 2, users: 2, leases: 0 });
  expect(facts.peers.map(({ member }) => member.name).sort()).toEqual(["m2", "m3"]);
  const raised = { revision: 3 + BUMP, compacted: 3 + BUMP };
  expect(databaseIn(dataDir)).toMatchObject({ ...raised, keys: 2, index: 6, term: 5 + RECOVERY_TERMS });
  const { history } = await withMember(async ({ record }) => record);
  expect(history).toMatchObject({ cause: "force-new-cluster", parentIndex: 4 });
  expect(original).toBe(`member/before-recovery-${history?.id}`);

  dataDir = join(dataDir, original!);
  expect(await withMember(async ({ log }) => log.contents.entries.map(({ index }) => index))).toEqual([4, 5]);
  expect(databaseIn(dataDir).members).toEqual(["m1", "m2", "m3"]);
});

test("a recovery without a bump compacts nothing", async () => {
  await append(5, put(4), put(5));
  await recover({ bumpRevision: 0 });
  expect(databaseIn(dataDir).revision).toBe(3);
  expect(databaseIn(dataDir).compacted).toBeLessThan(1);
});

test("a repeated recovery changes nothing, and names the original while that exists", async () => {
  const { original, revision } = await recover();
  const before = databaseIn(dataDir);
  expect(await recover()).toMatchObject({ outcome: "already recovered", original, revision, objections: [] });
  rmSync(join(dataDir, original!), { recursive: true });
  expect(await recover()).toMatchObject({ outcome: "already recovered", original: undefined });
  expect(databaseIn(dataDir)).toEqual(before);
});

test("a recovered member is recovered again if something speaks against its data", async () => {
  await recover();
  const backups = await listForRecovery(new MemoryStore(), []);
  expect((await recover({}, { backups })).outcome).toBe("rejected");
  const forced = await recover({ isForced: true }, { backups });
  expect(forced).toMatchObject({ outcome: "recovered", revision: 1 + 2 * BUMP });
});

// The WAL has the entries 4 to 6 of term 2, of which only the first is known to be committed.
test.each<[string, Entry[], number, number]>([
  ["that is shorter than the WAL adds nothing", [put(5)], 0, 3],
  ["that is longer than the WAL adds its entries", [put(5), put(6), put(7)], 1, 4],
  ["of a later term replaces the end of the WAL", [put(5, 3)], 1, 2],
])("an archive %s", async (_, archived, entriesFromArchive, keys) => {
  await append(4, put(4), put(5), put(6));
  const { outcome, facts } = await recover({}, { backups: await archiveOf(put(4), ...archived) });
  expect([outcome, facts.entriesFromArchive]).toEqual(["recovered", entriesFromArchive]);
  const index = Math.max(6, archived.at(-1)!.index) + 1;
  expect(databaseIn(dataDir)).toMatchObject({ keys, index, revision: 1 + keys + BUMP });
  const { history } = await withMember(async ({ record }) => record);
  expect(history?.parentIndex).toBe(archived.at(-1)!.index);
});

test("an archive beyond a gap is an objection, and a forced recovery passes its revisions", async () => {
  await append(4, put(4));
  const backups = await archiveOf(put(8), put(9));
  expect((await recover({}, { backups })).objections).toEqual([
    expect.stringContaining("have later entries"),
  ]);
  await recover({ isForced: true }, { backups });
  expect(databaseIn(dataDir)).toMatchObject({ keys: 1, revision: 7 + BUMP });
});

test("a CORRUPT alarm of the member is an objection, and a forced recovery clears it", async () => {
  const memberID = await withMember(async ({ log }) => log.localId);
  const alarm = Operation.Alarm.encode({ action: 1, memberID, alarm: 2 });
  await append(4, entryOf(4, 2, Operation.Alarm.field, alarm));
  expect(await recover()).toMatchObject({ outcome: "rejected", facts: { isCorrupt: true } });
  await recover({ isForced: true });
  expect(await recover()).toMatchObject({ outcome: "already recovered", facts: { isCorrupt: false } });
});

test("a bump beyond the exact revisions is rejected", async () => {
  await expect(recover({ bumpRevision: 9e15 })).rejects.toThrow("use a smaller --bump-revision");
  expect((await recover({ bumpRevision: 9e15 - 1, isDryRun: true })).revision).toBe(9e15);
});

test.each(["snap", "wal"])("a data directory without member/%s is rejected, and stays so", async (name) => {
  const path = join(dataDir, "member", name);
  rmSync(path, { recursive: true });
  await expect(recover()).rejects.toThrow("found no member with a WAL");
  expect(existsSync(path)).toBe(false);
});
