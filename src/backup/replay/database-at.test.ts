// Tests the database, the history and the arguments that a restore gets for a point. The scripts are those of
// `newRecording`, whose first full backup has index 7.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { SILENT, utf8 } from "#base";
import type { History } from "#cluster";
import { readDatabase } from "#offline";
import { Operation } from "#proto";
import { testDirectory } from "#testing";
import { historyLabelPath } from "../labels.js";
import { nameAt } from "../testkit.js";
import { withDatabaseAt } from "./database-at.js";
import {
  addNames,
  compress,
  NO_HASH_TEXT,
  newRecording,
  orMessage,
  overwrite,
  record,
  secondAt,
  stripHash,
} from "./testing/locations.js";
import { A, archive, B, ID_A, ID_B, ID_C, labeled, origin } from "./testing/names.js";
import type { RestorePoint } from "./types.js";

type Request = Parameters<typeof withDatabaseAt>[0];

interface Used {
  readonly path: string;
  readonly revision: number;
  readonly history: History | undefined;
  readonly amount: number;
  /** The number of temporary databases at that time. */
  readonly copies: number;
}

/** Returns the point, what the callback was given, and the warnings. No temporary file may remain. */
async function restore(snapshotPath: string, request: Partial<Request> = {}) {
  const scratchParent = testDirectory();
  const warnings: unknown[][] = [];
  const logger = { ...SILENT, warn: (...line: unknown[]) => void warnings.push(line) };
  const defaults = {
    scratchParent,
    skipHashCheck: false,
    bumpRevision: 0,
    newClusterId: "c",
    memberCount: 1,
  };
  const files = (): string[] => readdirSync(scratchParent, { recursive: true, encoding: "utf8" });
  let used: Used | undefined;
  const point = await withDatabaseAt(
    { ...defaults, snapshotPath, ...request },
    logger,
    async (path, history, amount) => {
      const copies = files().filter((name) => name.endsWith(".db")).length;
      used = { path, revision: readDatabase(path, (file) => file.lastRevision()), history, amount, copies };
    },
  ).finally(() => expect(files()).toEqual([]));
  return { point, used, warnings };
}

test("the newest state is replayed on one temporary database, and is pinned by its index", async () => {
  const { location, backups } = await record("begin put put segment");
  compress(location, backups[0]);
  expect(await restore(location, { bumpRevision: 9 })).toEqual({
    point: {
      revision: 3,
      timeMs: 3000,
      history: A,
      backup: `${backups[0]}.gz`,
      pinned: [location, "--history", A, "--at-revision", "3", "--at-index", "9"],
    },
    used: { path: expect.any(String), revision: 3, history: undefined, amount: 9, copies: 1 },
    warnings: [],
  });
});

test("entries that create no revision are replayed too", async () => {
  const { point, used } = await restore((await record("put begin elect segment")).location);
  expect([point.pinned.slice(-3), used?.copies]).toEqual([["2", "--at-index", "9"], 1]);
});

test.each<[RestorePoint, string[]]>([
  ["newest", []],
  [{ timeMs: 1000 }, []],
  [{ revision: 2 }, ["--at-revision", "2"]],
])("a full backup that is the state %j is used in place, and is pinned by its path", async (point, flags) => {
  const { location, backups } = await record("put lone");
  const path = join(location, backups[0]);
  expect(await restore(location, { point })).toEqual({
    point: { revision: 2, timeMs: 1000, backup: backups[0], pinned: [path, ...flags] },
    used: { path, revision: 2, amount: 0, copies: 0 },
    warnings: [],
  });
});

test("an earlier revision of a file gets its revoked leases back for a minute, with a warning", async () => {
  const recording = await newRecording("put");
  recording.apply(Operation.LeaseGrant, { ID: 1n, TTL: 600n });
  recording.apply(Operation.Put, { key: utf8("k"), lease: 1n });
  recording.apply(Operation.LeaseRevoke, { ID: 1n });
  await recording.begin();
  const file = join(recording.location, recording.backups[0]);
  expect(await restore(file, { point: { revision: 3 } })).toMatchObject({
    point: { revision: 3, timeMs: undefined },
    used: { revision: 3 },
    warnings: [
      [
        "only the keys are restored to this revision; users, roles and leases are those of the backup",
        { "backup-revision": 4, "leases-granted-again": 1, "their-ttl": "60s" },
      ],
    ],
  });
});

test("the SHA-256 of a file is required, unless its check is skipped", async () => {
  const { location, backups } = await record("put lone");
  const file = stripHash(location, backups[0]);
  await expect(restore(file)).rejects.toThrow(NO_HASH_TEXT);
  overwrite(location, backups[0], Buffer.concat([readFileSync(file), Buffer.alloc(32)]));
  expect((await restore(file, { skipHashCheck: true })).point.revision).toBe(2);
});

test("a revision in a gap is not restored, although a later backup has its keys", async () => {
  const { location } = await record("begin put put lost base");
  await expect(restore(location, { point: { revision: 2 } })).rejects.toThrow("does not have revision 2");
});

test("a corrupt backup is reported with the last point before it", async () => {
  const { location, backups } = await record("begin put lost base");
  overwrite(location, backups[1]);
  await expect(restore(location)).rejects.toThrow(
    `${NO_HASH_TEXT}. The last point before it that can be restored is revision 1 at ${secondAt(1)}`,
  );
});

test("a time in the future is not reported as that of the state", async () => {
  const { location } = await record("put lone", { startMs: Date.parse("2999-12-31T23:59:59Z") });
  expect(await restore(location)).toMatchObject({
    point: { timeMs: undefined },
    warnings: [
      ["the time of this state is unknown: the backup says 3000-01-01T00:00:00Z, so a clock is wrong"],
    ],
  });
});

const FIRST_BACKUP = "etcd-c-19700101T000002Z.db";
const RESTORED = { id: ID_A, cause: "restore", ancestors: [ID_B], createdMs: 500 };
const CREATED = historyLabelPath("c", RESTORED);

// biome-ignore format: a table, one case a line
test.each<[string, string, string[], object | undefined]>([
  ["that of the archive, if the database has its parent's", ID_B, [origin(ID_B, "bootstrap", [], "b"), CREATED], RESTORED],
  ["none, if the database has it already", ID_A, [CREATED], undefined],
  ["that of the backup, as an upgrade if no label has its origin", ID_B, [origin(ID_B, "bootstrap"), labeled(FIRST_BACKUP, ID_C)[1]], { id: ID_C, cause: "upgrade", ancestors: [], createdMs: 0 }],
  ["none, if no label has one", ID_B, [], undefined],
])("the history that a restore is told is %s", async (_, carried, labels, expected) => {
  const { location } = await record("put begin", { carried });
  addNames(location, ...labels);
  expect((await restore(location)).used?.history).toEqual(expected);
});

// biome-ignore format: a table, one case a line
test.each<[string, string[], string]>([
  ["its history ID, if no other directory has that", [...archive("000000-new-00000000", [0]), ...labeled(nameAt(9), ID_A)], ID_A],
  ["its directory, if another has the same history ID", archive("000002-gap-aaaaaaaa", [9]), A],
])("an archive is pinned by %s", async (_, names, expected) => {
  const { location } = await record("put begin");
  addNames(location, origin(ID_A, "upgrade"), ...names);
  const { point } = await restore(location, { history: A });
  expect(point.pinned).toEqual([location, "--history", expected, "--at-revision", "2", "--at-index", "8"]);
});

test.each<[string, boolean, RestorePoint, boolean]>([
  ["the newest state of a location", false, "newest", false],
  ["a time", false, { timeMs: 2000 }, false],
  ["a revision", false, { revision: 2 }, false],
  ["a revision and an index", true, { revision: 2, index: 8 }, false],
  ["a file", true, "newest", true],
])("whether %s lets a member join others whose archive has stopped: %s", async (_, joins, point, isFile) => {
  const { location, backups } = await record("put begin");
  addNames(location, ...archive(B, [100]));
  const request = { point, bumpRevision: 50, memberCount: 3, history: isFile ? "" : A };
  const warnings = restore(isFile ? join(location, backups[0]) : location, request).then(
    (one) => one.warnings,
  );
  expect(String(await orMessage(warnings))).toContain(
    joins ? "unless this member joins others" : "use the arguments that their restore printed",
  );
});

test("a bump must pass the last revision of a backup only if the restore ends before that", async () => {
  const { location, backups } = await record("put put put lone");
  await expect(restore(location, { point: { revision: 2 }, bumpRevision: 1 })).rejects.toThrow(
    "--bump-revision 1 leads to revision 3, but the backups show that clients have seen revision 4",
  );
  const file = stripHash(location, backups[0]);
  expect((await restore(file, { bumpRevision: 1, skipHashCheck: true })).warnings).toEqual([]);
});
