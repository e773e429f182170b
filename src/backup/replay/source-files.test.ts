// Tests how a `BackupSource` opens, checks, keeps and removes files. The scripts are those of `newRecording`, whose
// first full backup has index 7.

import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { expect, onTestFinished, test, vi } from "vitest";
import { EMPTY_BYTES, utf8 } from "#base";
import { Operation } from "#proto";
import { testDirectory } from "#testing";
import { LABELS_DIRECTORY } from "../labels.js";
import { DirectoryStore } from "../store/directory-store.js";
import { loadIdentities } from "../store/index.js";
import { BadBackupError } from "./segment-reader.js";
import { BackupSource, isLocation } from "./source.js";
import {
  compress,
  MISNAMED,
  MISNAMED_TEXT,
  NO_HASH_TEXT,
  newRecording,
  openSource,
  orMessage,
  overwrite,
  record,
  secondAt,
  stripHash,
} from "./testing/locations.js";
import { A } from "./testing/names.js";
import type { RestorePoint } from "./types.js";

const INSTEAD = "The archive is replayed on an older backup instead";

test("of all local paths, only a directory is a location", async () => {
  const directory = testDirectory();
  const paths = [directory, overwrite(directory, "file"), join(directory, "missing")];
  expect(await Promise.all(paths.map((path) => isLocation(path)))).toEqual([true, false, false]);
  await expect(openSource(paths[2])).rejects.toMatchObject({ code: "ENOENT" });
});

test("only a location can be restricted to a history", async () => {
  const { location, backups } = await record("begin");
  expect((await openSource(location, { history: A })).warnings).toEqual([]);
  const file = join(location, backups[0]);
  await expect(openSource(file, { history: A })).rejects.toThrow(
    `--history and --cluster-id need a backup directory or S3 prefix, but ${file} is a file`,
  );
});

test("the store is closed if a location has no backups", async () => {
  const close = vi.spyOn(DirectoryStore.prototype, "close");
  onTestFinished(() => close.mockRestore());
  await expect(openSource(testDirectory())).rejects.toThrow("contains no backups");
  expect(close).toHaveBeenCalledOnce();
});

test("labels that cannot be listed cause a warning, and no warning is repeated", async () => {
  const { location } = await record("begin");
  overwrite(location, LABELS_DIRECTORY);
  const { source, warnings } = await openSource(location);
  source.warn(warnings[0]);
  expect(warnings).toEqual([expect.stringContaining("their labels cannot be listed")]);
  (await BackupSource.open(location, {}, { hash: "required", isForKeys: false })).close();
});

test.each([
  ["every segment", false, [true, true, true, true, true]],
  ["only the segment after each base, if it makes one pass", true, [true, false, true, false, true]],
])("a source keeps %s", async (_, isOnePass, expected) => {
  const { location } = await record(
    "begin put segment put segment base put segment put segment put base put segment",
  );
  const { source } = await openSource(location, {}, { isOnePass });
  const [{ segments }] = source.inventory!.histories;
  for (const file of segments) await source.segments.marksOf(file);
  rmSync(join(location, "archive-c"), { recursive: true });
  const marks = await Promise.all(segments.map((file) => orMessage(source.segments.marksOf(file))));
  expect(marks.map((one) => Array.isArray(one))).toEqual(expected);
});

test("the private keys decrypt both the full backups and the segments", async () => {
  const identity = await generateIdentity();
  const { location } = await record("begin put segment", { recipient: await identityToRecipient(identity) });
  const identities = await loadIdentities([overwrite(location, "key", identity)]);
  const { source } = await openSource(location, { identities });
  const route = await source.routeTo("newest");
  expect([(await source.startOf(route)).revision, route.revision]).toEqual([1, 2]);
});

test("a SHA-256 can be optional for a single file, but not for a scheduled backup", async () => {
  const { location, backups } = await record("put lone");
  const file = stripHash(location, backups[0]);
  expect(await (await openSource(file)).source.routeTo("newest")).toMatchObject({ revision: 2 });
  await expect((await openSource(location)).source.routeTo("newest")).rejects.toMatchObject({
    message: `cannot use the backup ${file}: ${NO_HASH_TEXT}`,
  });
});

test("only the decoded copy of the last full backup is kept, until the source is closed", async () => {
  const { location, backups } = await record("put lone put lone");
  for (const name of backups) compress(location, name);
  const { source, scratchParent } = await openSource(location);
  const first = await source.fullBackup(`${backups[0]}.gz`);
  expect(await source.fullBackup(`${backups[0]}.gz`)).toBe(first);
  const second = await source.fullBackup(`${backups[1]}.gz`);
  expect([first, second].map(({ path }) => existsSync(path))).toEqual([false, true]);
  source.close();
  expect(readdirSync(scratchParent)).toEqual([]);
});

test.each([
  ["is corrupt is not read again", "corrupt", expect.stringContaining(NO_HASH_TEXT)],
  ["has failed for another reason is read again", MISNAMED, expect.objectContaining({ revision: 2 })],
])("a full backup that %s", async (_, content, expected) => {
  const { location, backups } = await record("put lone");
  const original = readFileSync(join(location, backups[0]));
  const { source } = await openSource(location);
  overwrite(location, backups[0], content);
  await expect(source.fullBackup(backups[0])).rejects.toThrow();
  overwrite(location, backups[0], original);
  expect(await orMessage(source.fullBackup(backups[0]))).toEqual(expected);
});

test.each([
  [8, 1],
  [7, 2],
])(
  "a backup is rejected if its archive expects index %i and revision %i instead",
  async (index, revision) => {
    const { location, backups } = await record("begin");
    const { source } = await openSource(location);
    const base = { ...source.inventory!.histories[0].bases[0], index, revision };
    await expect(source.startOf({ backup: backups[0], base })).rejects.toThrow(
      `the backup ${join(location, backups[0])} does not belong to its archive: it has index 7 and revision 1, ` +
        `but ${base.path} expects ${index} and ${revision}. Put the original file back, or move this one away`,
    );
  },
);

test.each<[RestorePoint, number]>([
  ["newest", 2],
  [{ revision: 2 }, 1],
])("the route to %j moves from its corrupt backup to the nearest older one", async (point, corrupt) => {
  const { location, backups } = await record("begin put segment base put segment base");
  const file = overwrite(location, backups[corrupt]);
  const { source, warnings } = await openSource(location);
  expect((await source.intact(await source.routeTo(point))).backup).toBe(backups[corrupt - 1]);
  expect(warnings).toEqual([`cannot use the backup ${file}: ${NO_HASH_TEXT}. ${INSTEAD}`]);
});

test.each([
  ["a gap lies between them", "begin put lost base", "corrupt", NO_HASH_TEXT],
  ["the newer one is not known to be corrupt", "begin put segment base", MISNAMED, MISNAMED_TEXT],
])("a route does not move to an older backup if %s", async (_, script, content, expected) => {
  const { location, backups } = await record(script);
  overwrite(location, backups[1], content);
  const { source } = await openSource(location);
  await expect(source.intact(await source.routeTo("newest"))).rejects.toThrow(expected);
});

test("a backup is not copied for a log that has another term at its index", async () => {
  const { location, backups } = await record("begin put base");
  await record("begin elect put segment", { location });
  const { source } = await openSource(location);
  const route = await source.routeTo("newest");
  await expect(source.copyFor(route)).rejects.toThrow(
    `the backup ${join(location, backups[1])} is of another log than its archive, as after a disk was rolled back. ` +
      `It may have writes that the cluster has lost. Move it and ${route.base!.path} away`,
  );
});

test("only the first segment is compared with a backup, and only a corrupt one is passed over", async () => {
  const { location, segments } = await record("begin put segment elect put segment put segment");
  const { source } = await openSource(location);
  const route = await source.routeTo("newest");
  expect(await source.intact(route)).toBe(route);
  const first = overwrite(location, segments[0]);
  expect(await (await openSource(location)).source.intact(route)).toBe(route);
  const { source: failing } = await openSource(location);
  rmSync(first);
  mkdirSync(first);
  await expect(failing.intact(route)).rejects.toThrow(`cannot read ${first}`);
});

test("an error is explained only if it concerns one file of a location", async () => {
  const { location, backups } = await record("put lone");
  const [other, corrupt] = [new Error("timeout"), new BadBackupError("corrupt")];
  const file = join(location, backups[0]);
  expect(await (await openSource(file)).source.explained(corrupt, file)).toBe(corrupt);
  const { source } = await openSource(location);
  expect(await source.explained(other, backups[0])).toBe(other);
  expect(await source.explained(corrupt, backups[0])).toMatchObject({
    message: `corrupt. The last point before it that can be restored is revision 2 at ${secondAt(1)}: name the file ${file}`,
  });
  source.releaseBackup();
  overwrite(location, backups[0], MISNAMED);
  expect(await source.explained(corrupt, backups[0])).toMatchObject({
    message: `corrupt. The search for an earlier point failed too: cannot read ${file}: ${MISNAMED_TEXT}`,
  });
});

test.each<[string, boolean, RestorePoint]>([
  ["is its last entry", false, "newest"],
  ["comes after its last mark", true, { revision: 4 }],
])("a replay for a range has the key of a deletion outside of it that %s", async (_, putsMore, point) => {
  const recording = await newRecording("put put begin");
  recording.apply(Operation.DeleteRange, { key: utf8("/a/2") });
  if (putsMore) recording.apply(Operation.Put, { key: utf8("/more") });
  recording.mark();
  await recording.archive();
  const { source } = await openSource(recording.location);
  const range = { key: utf8("/other"), rangeEnd: EMPTY_BYTES };
  expect(await source.withStateAt(await source.routeTo(point), range, async (_, index) => index)).toBe(10);
});

test("a working copy is deleted after its use, even if that fails", async () => {
  const { source } = await openSource((await record("begin")).location);
  let path = "";
  const use = source.withStateAt(await source.routeTo("newest"), undefined, async (copy) => {
    path = copy.path;
    throw new Error(`exists: ${existsSync(path)}`);
  });
  await expect(use).rejects.toThrow("exists: true");
  expect(existsSync(path)).toBe(false);
});
