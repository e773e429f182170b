// Tests which files are accepted as full backups, what is copied from them, and which logs they can belong to.

import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { EMPTY_BYTES, utf8, utf8Text } from "#base";
import { Entry, EntryType, Operation } from "#proto";
import { HAS_PROC, openDescriptors, testDirectory } from "#testing";
import { FullBackup } from "./full-backup.js";
import { RelevantKeys } from "./relevant-keys.js";
import { Replayer } from "./replayer.js";
import { Scratch } from "./scratch.js";
import { overwrite, record } from "./testing/locations.js";
import { Recording } from "./testkit.js";

let root: string;
let scratch: Scratch;
let backup: FullBackup;

// The backup ends in term 2. Its revisions 2 to 4 put a, b and c, and revision 5 puts d and e.
beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), "full-backup-"));
  scratch = new Scratch(root);
  const recording = await Recording.open(root, 1);
  recording.term = 2;
  for (const key of "abc") recording.apply(Operation.Put, { key: utf8(key) });
  const success = [..."de"].map((key) => ({
    request: { case: "requestPut" as const, value: { key: utf8(key) } },
  }));
  recording.apply(Operation.Txn, { success });
  await recording.begin();
  backup = await FullBackup.open(join(root, recording.backups[0]), scratch, [], "required");
});

afterAll(() => {
  scratch.close();
  rmSync(root, { recursive: true });
});

test.each<[string, number, string | undefined, string]>([
  ["all keys by default", 9, undefined, "abcde"],
  ["no later revision", 3, undefined, "ab"],
  ["only the relevant keys, and one record of the last revision", 5, "b", "bd"],
  ["one record of the revision at which it is cut", 4, "a", "ac"],
  ["the first record, if that is the last revision's", 2, "z", "a"],
])("a copy has %s", async (_, revision, wanted, expected) => {
  const path = scratch.path();
  const relevant =
    wanted === undefined ? undefined : new RelevantKeys({ key: utf8(wanted), rangeEnd: EMPTY_BYTES });
  await backup.copyTo(path, revision, relevant);
  const copy = await Replayer.open(path);
  const keys = [...copy.keys({ key: utf8("a"), rangeEnd: utf8("z") })].map(({ key }) => utf8Text(key));
  await copy.close();
  expect([keys.join(""), copy.revision]).toEqual([expected, Math.min(revision, 5)]);
});

test.each<[string, number, number, "write" | "empty" | "change", boolean]>([
  ["its last entry in the same term", 0, 2, "write", false],
  ["its last entry in a later term", 0, 3, "empty", true],
  ["a write in the same term after it", 1, 2, "write", false],
  ["an election after it", 1, 3, "empty", false],
  ["a forced membership change after it", 1, 3, "change", false],
  ["a later term that begins with a write", 1, 3, "write", true],
  ["an earlier term after it", 1, 1, "empty", true],
  ["only earlier entries", -1, 1, "write", false],
])("a backup is compared with a log that has %s", (_, offset, term, kind, isContradicted) => {
  const type = kind === "change" ? EntryType.ConfChange : EntryType.Normal;
  const entry = new Entry(term, backup.index + offset, type, kind === "empty" ? EMPTY_BYTES : utf8("data"));
  expect(backup.isContradictedBy([entry])).toBe(isContradicted);
});

test.each([
  ["missing", "required", "it has no SHA-256 at its end"],
  ["missing", "optional", "revision 5"],
  ["wrong", "optional", "it is corrupt, because its SHA-256 does not match"],
  ["wrong", "ignored", "revision 5"],
] as const)("a file whose SHA-256 is %s, where it is %s, gives: %s", async (fault, hash, expected) => {
  const path = scratch.path();
  const database = readFileSync(backup.path).subarray(0, -32);
  writeFileSync(path, Buffer.concat([database, Buffer.alloc(fault === "wrong" ? 32 : 0)]));
  const opening = FullBackup.open(path, scratch, [], hash);
  expect(await opening.then((opened) => `revision ${opened.revision}`, String)).toContain(expected);
  // The operator's own file is never deleted.
  await opening.then((opened) => opened.discard(), String);
  expect(readFileSync(path).length).toBeGreaterThan(0);
});

test("a backup has the index, the term and the revisions of its database", async () => {
  const { location, backups } = await record("put elect put compact put lone");
  const opened = await FullBackup.open(join(location, backups[0]), scratch, [], "required");
  expect(opened).toMatchObject({ index: 12, term: 2, oldestRevision: 3, revision: 4, historyId: undefined });
});

test("no log contradicts a backup that does not record its term", async () => {
  const recording = await Recording.open(testDirectory(), 1);
  recording.term = 0;
  recording.elect();
  await recording.begin();
  const opened = await FullBackup.open(
    join(recording.location, recording.backups[0]),
    scratch,
    [],
    "required",
  );
  expect(opened.isContradictedBy([new Entry(3, opened.index, EntryType.Normal, utf8("data"))])).toBe(false);
});

test("the decoded copy of a compressed backup exists until it is discarded", async () => {
  const file = overwrite(testDirectory(), "backup.db.gz", gzipSync(readFileSync(backup.path)));
  const opened = await FullBackup.open(file, scratch, [], "required");
  expect([opened.source, existsSync(opened.path)]).toEqual([file, true]);
  opened.discard();
  expect([existsSync(file), existsSync(opened.path)]).toEqual([true, false]);
  expect(() => opened.discard()).not.toThrow();
});

test("a decoded copy that is no database is deleted, and the error names only the source", async () => {
  const parent = testDirectory();
  const own = new Scratch(parent);
  onTestFinished(own.close);
  const file = overwrite(testDirectory(), "backup.db.gz", gzipSync("no database"));
  await expect(FullBackup.open(file, own, [], "ignored")).rejects.toThrow(
    `cannot use the backup ${file}: database image ${file} is damaged at byte 0: no valid meta page`,
  );
  expect(readdirSync(parent, { recursive: true })).toHaveLength(1);
});

test("the error for a wrong SHA-256 does not list the bytes of the hashes", async () => {
  const file = overwrite(testDirectory(), "backup.db", readFileSync(backup.path).fill(1, 100, 200));
  await expect(FullBackup.open(file, scratch, [], "required")).rejects.toMatchObject({
    message: `cannot use the backup ${file}: it is corrupt, because its SHA-256 does not match`,
  });
});

test.runIf(HAS_PROC)("no file stays open after a copy", async () => {
  await backup.copyTo(scratch.path(), 5, undefined);
  expect(openDescriptors(root)).toEqual([]);
});

test("a missing file is reported with the code of the system's error", async () => {
  const file = join(root, "missing.db");
  await expect(FullBackup.open(file, scratch, [], "required")).rejects.toMatchObject({
    file,
    code: "ENOENT",
  });
});
