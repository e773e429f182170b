// Tests what a restore reports, and which state it takes from a location. offline/offline.slow.test.ts covers the files
// that it writes, and its failures.

import { createHash } from "node:crypto";
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { EMPTY_BYTES, SILENT, utf8 } from "#base";
import { hexId, memberJson } from "#cluster";
import { loadDatabase, membershipIn, readDatabase } from "#offline";
import { messageBytes, Operation, rpcpb, withStandbyMark } from "#proto";
import { historyOfDatabase } from "#server";
import { type DatabaseChanges, NodeDisk, openDatabaseFile, rewriteDatabase } from "#storage";
import { besideHashCheck } from "./hash-check.js";
import { Recording } from "./replay/testkit.js";
import { type RestoreOptions, restoreBackup } from "./restore.js";
import { useSmallWal } from "./testkit.js";
import { verifyLocation } from "./verify.js";

const [URL_1, URL_2] = ["http://127.0.0.1:1", "http://127.0.0.1:2"];
const DIRECTORY = "000001-new-00000001";

let root: string;
let recording: Recording;
let warnings: string[];

// The full backup has revision 3, whose key has a lease. The revisions 4 and 5 each have a segment.
beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), "restore-"));
  warnings = [];
  useSmallWal();
  recording = await Recording.open(join(root, "backups"), 1);
  recording.apply(Operation.LeaseGrant, { ID: 1n, TTL: 600n });
  recording.apply(Operation.Put, { key: utf8("a") });
  recording.apply(Operation.Put, { key: utf8("b"), lease: 1n });
  await recording.begin();
  for (const key of "cd") {
    recording.apply(Operation.Put, { key: utf8(key) });
    recording.mark();
    await recording.archive(false);
  }
});

afterEach(() => rmSync(root, { recursive: true }));

const databasePath = (): string => join(root, "data/member/snap/db");
const backupPath = (): string => join(recording.location, recording.backups[0]);

function restore(changes: Partial<RestoreOptions> = {}) {
  const member = { name: "m1", peerUrls: [URL_1], initialCluster: `m1=${URL_1}`, initialClusterToken: "t" };
  const paths = { snapshotPath: recording.location, dataDir: join(root, "data"), walDir: "" };
  const warn = (message: string, fields?: object): void =>
    void warnings.push(`${message} ${Object.values(fields ?? {})}`);
  const logger = Object.assign(Object.create(SILENT), { warn });
  return restoreBackup({ ...member, ...paths, skipHashCheck: false, bumpRevision: 0, ...changes }, logger);
}

/** Returns the options for a copy of the full backup that has further records. */
async function snapshotWith(...entries: NonNullable<DatabaseChanges["entries"]>[number][]) {
  const [source, snapshotPath] = [openDatabaseFile(backupPath()), join(root, "changed.db")];
  await rewriteDatabase(new NodeDisk(), source.records(), snapshotPath, { entries });
  source.close();
  return { snapshotPath, skipHashCheck: true };
}

function snapshotWithLearner(id: bigint, name: string) {
  const value = utf8(memberJson({ id, name, peerUrls: [URL_2], clientUrls: [], isLearner: true }));
  return snapshotWith({ bucket: "members", key: utf8(hexId(id)), value });
}

// biome-ignore format: a table, one case a line
test.each<[string, bigint, string, Partial<RestoreOptions>, string?]>([
  ["warns of a standby that it leaves out", withStandbyMark(2n), "m2", {}, "m2"],
  ["warns of a standby that has never started", withStandbyMark(2n), "", {}, "NAME"],
  ["does not warn of a standby that becomes a voter", withStandbyMark(2n), "m2", { initialCluster: `m1=${URL_1},m2=${URL_2}` }],
  ["leaves that warning to a caller who chooses the members", withStandbyMark(2n), "m2", { chooseMembers: async () => `m1=${URL_1}` }],
  ["does not warn of another learner", 2n, "m2", {}],
])("a restore %s", async (_, id, name, options, added = undefined) => {
  await restore({ ...(await snapshotWithLearner(id, name)), ...options });
  const command = `etcdctl member add ${added} --peer-urls ${URL_2} --standby`;
  expect(warnings).toEqual(added ? [expect.stringMatching(`has no standby.*${command}`)] : []);
});

test("a caller chooses the members from those of the backup", async () => {
  const chooseMembers: RestoreOptions["chooseMembers"] = async ([{ name, peerUrls }]) =>
    `m1=${URL_1},${name}=${peerUrls}`;
  await restore({ ...(await snapshotWithLearner(2n, "m2")), chooseMembers });
  const members = membershipIn(databasePath()).list();
  expect(members.map(({ name, isLearner }) => `${name} ${isLearner}`).sort()).toEqual([
    "m1 false",
    "m2 false",
  ]);
});

test.each(["CORRUPT", "NOSPACE"] as const)(
  "a restore warns of a %s alarm only if it affects the data",
  async (name) => {
    const key = messageBytes(rpcpb.AlarmMemberSchema, { memberID: 7n, alarm: rpcpb.AlarmType[name] });
    await restore(await snapshotWith({ bucket: "alarm", key, value: EMPTY_BYTES }));
    expect(warnings).toEqual(
      name === "CORRUPT" ? [expect.stringMatching(/during a CORRUPT alarm.* 7,/)] : [],
    );
  },
);

test.each([3, 4, 5])(
  "revision %i is restored, with the arguments that give the same state again",
  async (revision) => {
    const { index, timeMs } = recording.marks[revision - 3];
    const pinned = [
      recording.location,
      "--history",
      DIRECTORY,
      "--at-revision",
      `${revision}`,
      "--at-index",
      `${index}`,
    ];
    for (const point of [{ revision }, { timeMs }, { revision, index }]) {
      const restored = await restore({ point });
      expect(restored).toMatchObject({ revision, pinned, history: DIRECTORY, backup: recording.backups[0] });
      expect(restored?.timeMs).toBe("index" in point ? undefined : timeMs);
      expect(loadDatabase(databasePath())).toMatchObject({ revision, keys: revision - 1 });
      rmSync(join(root, "data"), { recursive: true });
    }
    expect(warnings).toEqual([]);
  },
);

test("the history ID in the labels is written to the database, and names the state for the other members", async () => {
  const [id, parent] = ["00000001aaaaaaaa", "b".repeat(16)];
  recording.label(id, "restore", parent);
  const onBump = vi.fn();
  const restored = await restore({ bumpRevision: 100, onBump });
  expect(restored?.pinned.slice(1, 5)).toEqual(["--history", id, "--at-revision", "5"]);
  expect(readDatabase(databasePath(), historyOfDatabase)).toMatchObject({
    id,
    cause: "restore",
    ancestors: [parent],
  });
  expect(loadDatabase(databasePath()).revision).toBe(105);
  expect(onBump).toHaveBeenCalledExactlyOnceWith(100);
});

test("an earlier revision of a full backup is restored with a warning", async () => {
  const restored = await restore({ snapshotPath: backupPath(), point: { revision: 2 } });
  expect(restored).toMatchObject({
    revision: 2,
    history: undefined,
    pinned: [backupPath(), "--at-revision", "2"],
  });
  expect(loadDatabase(databasePath())).toMatchObject({ revision: 2, keys: 1 });
  expect(warnings).toEqual([
    expect.stringMatching(/^only the keys are restored to this revision.* 3,0,60s$/),
  ]);
});

test("a bump of a single file must pass the revisions that the archive beside it shows", async () => {
  await expect(restore({ snapshotPath: backupPath(), bumpRevision: 1 })).rejects.toThrow(
    "leads to revision 4, but the backups show that clients have seen revision 5: restore every member with --bump-revision 3",
  );
  await restore({ snapshotPath: backupPath(), bumpRevision: 3 });
  expect(loadDatabase(databasePath()).revision).toBe(6);
});

test("a WAL directory that exists is rejected", async () => {
  const walDir = join(root, "wal");
  mkdirSync(walDir);
  await expect(restore({ walDir })).rejects.toThrow(`wal-dir ${JSON.stringify(walDir)} exists`);
});

test("a verification counts the files, and warns of a backup that it cannot read", async () => {
  const converted = recording.backups[0].replace("2026", "2025").concat(".zst");
  writeFileSync(join(recording.location, converted), readFileSync(backupPath()));
  const warn = vi.fn();
  const periods = [{ kind: "span", from: { revision: 3 }, to: { revision: 5 } }];
  expect(await verifyLocation(recording.location, { warn })).toMatchObject({
    backups: 1,
    segments: 2,
    periods,
  });
  expect(warn).toHaveBeenCalledExactlyOnceWith(`${converted} is in an unknown format, and is not verified`);
  await expect(verifyLocation(backupPath(), {})).rejects.toThrow("is not a backup directory or S3 prefix");
});

test("a verification reports a missing segment, and a corrupt one that no route reaches", async () => {
  const [first, second] = recording.segments.map((name) => join(recording.location, name));
  rmSync(first);
  writeFileSync(second, "corrupt");
  const lines = (await verifyLocation(recording.location, {}).then(String, String)).split("\n");
  expect(lines).toEqual([
    expect.stringMatching(/failed verification:$/),
    expect.stringContaining(recording.segments[1]),
    expect.stringContaining(`are missing before ${recording.segments[1]}`),
  ]);
});

test("a snapshot whose SHA-256 is checked in a thread is restored only if that matches", async () => {
  const value = new Uint8Array(65 << 20);
  const { snapshotPath } = await snapshotWith({ bucket: "meta", key: utf8("padding"), value });
  const database = readFileSync(snapshotPath);
  appendFileSync(snapshotPath, new Uint8Array(32));
  await expect(restore({ snapshotPath })).rejects.toThrow("expected sha256");
  expect(existsSync(join(root, "data/member"))).toBe(false);
  const fail = () => expect.unreachable("the work has failed");
  await expect(besideHashCheck(snapshotPath, fail)).rejects.toThrow("expected sha256");

  writeFileSync(snapshotPath, database);
  appendFileSync(snapshotPath, createHash("sha256").update(database).digest());
  await expect(besideHashCheck(snapshotPath, fail)).rejects.toThrow("the work has failed");
  await restore({ snapshotPath });
  expect(loadDatabase(databasePath())).toMatchObject({ revision: 3, keys: 2 });
});
