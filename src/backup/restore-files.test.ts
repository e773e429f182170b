// Tests the data directory that a restore makes from a snapshot file, and its log. The members are those of
// etcd's documentation, so their IDs are the ones that the Go etcd prints. restore.test.ts restores from a location.

import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { beforeEach, expect, test } from "vitest";
import { EMPTY_BYTES, utf8, utf8Text } from "#base";
import { memberJson } from "#cluster";
import { compactedRevisionOf, metaNumber, OfflineError, readDatabase } from "#offline";
import { type BucketName, EntryType, messageBytes, rpcpb, withStandbyMark } from "#proto";
import { ownerOf } from "#server";
import { CommittedReader, type DatabaseChanges, metadataOfWal, NodeDisk, validSnapshots } from "#storage";
import { openDescriptors, testDirectory } from "#testing";
import { segmentPath } from "./archive/names.js";
import { checkRevision, type RestoreOptions, restoreBackup } from "./restore.js";
import { databaseWith, nameAt, recordingLogger, useSmallWal, withHash } from "./testkit.js";

const CLUSTER_ID = 0xef37ad9dc622a7c4n;
const IDS = [0x8211f1d0f64f3269n, 0x91bc3c398fb3c146n, 0xfd422379fda50e48n];
const URLS = [1, 2, 3].map((n) => `http://127.0.0.1:${n}2380`);
const INFRA_2 = {
  name: "infra2",
  peerUrls: [URLS[1]],
  initialCluster: URLS.map((url, i) => `infra${i + 1}=${url}`).join(),
  initialClusterToken: "etcd-cluster-1",
};

let root: string;
let dataDir: string;
let snapshotPath: string;
let logger: ReturnType<typeof recordingLogger>;

beforeEach(() => {
  root = testDirectory();
  [dataDir, snapshotPath] = [join(root, "data"), join(root, "snapshot.db")];
  logger = recordingLogger();
  useSmallWal();
});

/** Restores a snapshot at revision 2. @param content its further entries, or the whole file */
async function restore(changes: Partial<RestoreOptions> = {}, content: DatabaseChanges | Uint8Array = {}) {
  const file = content instanceof Uint8Array ? content : withHash(await databaseWith([EMPTY_BYTES], content));
  const options = {
    ...INFRA_2,
    snapshotPath,
    dataDir,
    walDir: "",
    skipHashCheck: false,
    bumpRevision: 0,
    ...changes,
  };
  writeFileSync(options.snapshotPath, file);
  return restoreBackup(options, logger);
}

const warnings = () => logger.lines.filter(({ level }) => level === "warn");
const entry = (bucket: BucketName, key: string, value = "") => ({
  bucket,
  key: utf8(key),
  value: utf8(value),
});
const memberEntry = (id: bigint, peerUrls = ["http://old:1"]) =>
  entry(
    "members",
    id.toString(16),
    memberJson({ id, name: "old", peerUrls, clientUrls: [], isLearner: true }),
  );

function restoredDatabase() {
  return readDatabase(join(dataDir, "member/snap/db"), (file) => {
    const keysIn = (bucket: BucketName): string[] => {
      const keys: string[] = [];
      file.scan(bucket, (key) => void keys.push(utf8Text(key)));
      return keys;
    };
    return {
      members: keysIn("members"),
      cleared: [...keysIn("members_removed"), ...keysIn("alarm")],
      meta: keysIn("meta"),
      applied: [metaNumber(file, "consistent_index"), metaNumber(file, "term")],
      confState: utf8Text(file.get("meta", utf8("confState"))!),
      revisions: [file.lastRevision(), Math.max(0, compactedRevisionOf(file))],
    };
  });
}

test("the database has the new members in place of the old ones, no alarms, and has applied the new WAL", async () => {
  const key = messageBytes(rpcpb.AlarmMemberSchema, { memberID: 7n, alarm: rpcpb.AlarmType.CORRUPT });
  const alarm = { bucket: "alarm", key, value: EMPTY_BYTES } as const;
  const entries = [
    memberEntry(7n),
    entry("members", "9", "no JSON"),
    entry("members_removed", "8", "removed"),
    alarm,
  ];
  expect(await restore({}, { entries })).toBeUndefined();
  expect(restoredDatabase()).toEqual({
    members: ["8211f1d0f64f3269", "91bc3c398fb3c146", "fd422379fda50e48"],
    cleared: [],
    meta: ["confState", "consistent_index", "term"],
    applied: [3, 1],
    confState: `{"voters":[${IDS}],"auto_leave":false}`,
    revisions: [2, 0],
  });
  expect(warnings()).toEqual([
    {
      level: "warn",
      message: "the snapshot was saved during a CORRUPT alarm, which the new cluster does not inherit",
      "member-id": 7n,
      remedy: "if that member saved the snapshot, restore one of another member, or an earlier one",
    },
  ]);
});

test("a WAL in another directory belongs to the named member, adds each member, and ends in a snapshot", async () => {
  const [disk, walDir] = [new NodeDisk(), join(root, "wal")];
  await restore({ walDir });
  expect(ownerOf((await metadataOfWal(disk, walDir))!)).toEqual({ clusterId: CLUSTER_ID, localId: IDS[1] });
  expect(await new CommittedReader(disk, walDir).read(1, 3, 1 << 20)).toMatchObject(
    [1, 2, 3].map((index) => ({ index, term: 1, type: EntryType.ConfChange })),
  );
  expect((await validSnapshots(disk, walDir)).at(-1)).toMatchObject({
    index: 3,
    term: 1,
    confState: { voters: IDS },
  });
  expect(readdirSync(dataDir, { recursive: true }).sort()).toEqual([
    "member",
    "member/snap",
    "member/snap/0000000000000001-0000000000000003.snap",
    "member/snap/db",
  ]);
});

test("a restore with a bump compacts at the new revision, and logs its steps in etcd's words", async () => {
  await restore({ bumpRevision: 100 });
  expect(restoredDatabase()).toMatchObject({ revisions: [102, 102], applied: [3, 1] });
  const paths = {
    path: snapshotPath,
    "data-dir": dataDir,
    "wal-dir": `${dataDir}/member/wal`,
    "snap-dir": `${dataDir}/member/snap`,
  };
  const added = {
    message: "added member",
    "cluster-id": CLUSTER_ID,
    "local-member-id": 0n,
    "added-peer-is-learner": false,
  };
  expect(logger.lines.map(({ level: _, ...line }) => line)).toEqual([
    { message: "restoring snapshot", ...paths },
    {
      message: "bumping latest revision",
      "latest-revision": 2,
      "bump-amount": 100,
      "new-latest-revision": 102,
    },
    { message: "marking revision compacted", revision: 102 },
    ...IDS.map((id, i) => ({ ...added, "added-peer-id": id, "added-peer-peer-urls": [URLS[i]] })),
    { message: "restored snapshot", ...paths },
  ]);
});

test("a restore warns if any member keeps its ID, and of a standby with all its URLs", async () => {
  const standby = memberEntry(withStandbyMark(7n), ["http://old:1", "http://old:2"]);
  await restore({}, { entries: [memberEntry(IDS[2]), standby] });
  expect(warnings()).toEqual([
    {
      level: "warn",
      message: "the new cluster has the ids of the old one",
      remedy:
        "if a member or data directory of the old cluster still exists, or clients such as Patroni remember its Raft term, restore with a different --initial-cluster-token",
    },
    {
      level: "warn",
      message: "the restored cluster has no standby, and the former one receives no more writes",
      remedy:
        "run `etcdctl member add old --peer-urls http://old:1,http://old:2 --standby`, and start it on an empty data directory",
    },
  ]);
});

test("with --skip-hash-check, a database whose page checksums are corrupt is restored with a warning", async () => {
  const database = await databaseWith([EMPTY_BYTES]);
  // The checksums are on the last page.
  database[database.length - 100] ^= 1;
  await restore({ skipHashCheck: true }, database);
  expect(warnings()).toContainEqual({
    level: "warn",
    message: "restoring values that may be corrupt",
    error: expect.stringContaining(snapshotPath),
  });
});

test("a bump warns of a later backup beside the file that it cannot read", async () => {
  const snapshot = gzipSync(withHash(await databaseWith([EMPTY_BYTES])));
  writeFileSync(join(root, nameAt(2)), "corrupt");
  await restore({ snapshotPath: join(root, `${nameAt(1)}.gz`), bumpRevision: 1 }, snapshot);
  expect(warnings()).toMatchObject([
    { message: expect.stringContaining(`is not checked against ${nameAt(2)}`) },
  ]);
  expect(readdirSync(root).sort()).toEqual(["data", `${nameAt(1)}.gz`, nameAt(2)]);
});

test("a bump only warns of higher revisions if the other members of this restore may have served them", async () => {
  const facts = {
    sequence: 0,
    first: 5,
    last: 5,
    revision: 500,
    timeMs: 300_000,
    checksum: "0".repeat(16),
    writer: "1",
  };
  const segment = join(root, segmentPath("archive-ef37ad9dc622a7c4/000001-new-00000001", facts));
  mkdirSync(dirname(segment), { recursive: true });
  writeFileSync(segment, "");
  await restore({ snapshotPath: join(root, nameAt(1)), bumpRevision: 100 });
  expect(warnings()).toMatchObject([{ message: expect.stringContaining("unless this member joins others") }]);
});

test.runIf(process.platform === "linux")("a restore leaves no file open", async () => {
  await restore();
  expect(openDescriptors(root)).toEqual([]);
});

// biome-ignore format: a table, one case a line
test.each<[string, Partial<RestoreOptions>, string]>([
  ["a name that the member list lacks", { name: "other" }, 'couldn\'t find local name "other" in the initial cluster configuration'],
  ["two members with one URL", { initialCluster: `infra1=${URLS[1]},infra2=${URLS[1]}` }, "duplicate url"],
  ["--history for a file", { history: "a" }, "--history and --cluster-id need a backup directory"],
  ["--cluster-id for a file", { clusterId: "c" }, "--history and --cluster-id need a backup directory"],
  ["a time for a file", { point: { timeMs: 0 } }, "records no times"],
])("a restore rejects %s, and leaves nothing behind", async (_, changes, message) => {
  const error = await restore(changes).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(OfflineError);
  expect([String(error), existsSync(dataDir)]).toEqual([expect.stringContaining(message), false]);
});

test("a file without a SHA-256 is rejected in etcd's words", async () => {
  await expect(restore({}, await databaseWith([]))).rejects.toThrow(
    "snapshot missing hash but --skip-hash-check=false",
  );
});

test("a WAL directory in the place of the database is rejected, and nothing is left behind", async () => {
  const walDir = join(dataDir, "member/snap");
  await expect(restore({ walDir })).rejects.toThrow(`expected "${walDir}" to be empty, got ["db"]`);
  expect(existsSync(dataDir)).toBe(false);
});

test.each(["data/member", "wal"])(
  "if %s appears during a restore, only that directory remains",
  async (name) => {
    const theirs = join(root, name);
    logger.info = (message) => {
      if (message !== "added member") return;
      mkdirSync(theirs, { recursive: true });
      writeFileSync(join(theirs, "file"), "theirs");
    };
    await expect(restore({ walDir: join(root, "wal") })).rejects.toThrow(
      `${theirs} has appeared during the restore, so nothing was restored. If a member has started there, stop it and ` +
        "disable its automatic restart. Then move that directory away, and restore again",
    );
    const left = readdirSync(root, { recursive: true }).filter((path) => path !== "data");
    expect(left.sort()).toEqual([name, `${name}/file`, "snapshot.db"].sort());
    expect(readFileSync(join(theirs, "file"), "utf8")).toBe("theirs");
  },
);

test("a revision must be below 2^53 - 1, and a bump may raise it to 9e15 at most", () => {
  checkRevision(2 ** 53 - 2, 0);
  expect(() => checkRevision(2 ** 53 - 1, 0)).toThrow(
    "the snapshot has a revision of 2^53 or more, which only the Go etcd supports",
  );
  checkRevision(1, 9e15 - 1);
  expect(() => checkRevision(2, 9e15 - 1)).toThrow(
    "a restore can raise the revision to at most 9000000000000000: use a smaller --bump-revision",
  );
});
