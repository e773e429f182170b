// Tests what a reader says about small locations: their points, their parts, and how far their changes reach
// back. The scripts are those of `newRecording`, in which each put takes a second.

import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { testDirectory } from "#testing";
import { stemOf } from "../backup-files.js";
import { divergedLabelPath } from "../labels.js";
import { MINUTE, nameAt } from "../testkit.js";
import { type BackupReader, openBackups } from "./reader.js";
import {
  addNames,
  KEYS,
  NO_HASH_TEXT,
  orMessage,
  overwrite,
  record,
  secondAt,
  stripHash,
} from "./testing/locations.js";
import { A, archive, B, C, ID_A, ID_B, ID_C, labeled, origin } from "./testing/names.js";
import type { Beginning, RestorePoint } from "./types.js";

async function open(...args: Parameters<typeof openBackups>): Promise<BackupReader> {
  const reader = await openBackups(...args);
  onTestFinished(() => reader.close());
  return reader;
}

/** Returns each change as its revision, followed by @SECONDS if it has a time. */
async function changesOf(reader: BackupReader, from?: RestorePoint, to?: RestorePoint): Promise<string> {
  const changes: string[] = [];
  for await (const { revision, timeMs } of reader.changes(KEYS, from, to))
    changes.push(timeMs === undefined ? `${revision}` : `${revision}@${timeMs / 1000}`);
  return changes.join(" ");
}

test("a point is resolved to its revision, its time and its files", async () => {
  const recording = await record("begin put segment", { label: [ID_A, "bootstrap"] });
  const reader = await open(recording.location);
  const expected = { revision: 2, timeMs: 2000, history: A, historyId: ID_A, backup: recording.backups[0] };
  expect(await reader.resolve("newest")).toEqual(expected);
  expect(await reader.historyIdAt("newest")).toBe(ID_A);
});

test("the revision at the end of a backlog is found by a replay", async () => {
  const reader = await open((await record("begin put put backlog")).location);
  expect(await reader.resolve("newest")).toMatchObject({ revision: 3, timeMs: undefined });
});

test("a revision in a gap is read from the next backup", async () => {
  const { location, backups } = await record("begin put put lost base");
  expect(await (await open(location)).resolve({ revision: 2 })).toEqual({ revision: 2, backup: backups[1] });
});

test("a single file needs no SHA-256, has its own history ID, and is its own only part", async () => {
  const recording = await record("begin", { carried: ID_B });
  const reader = await open(stripHash(recording.location, recording.backups[0]));
  expect(await reader.historyIdAt("newest")).toBe(ID_B);
  expect(await reader.hasCopiesAt("newest")).toBe(false);
  expect(await reader.beginning("newest")).toEqual({ revision: 1, earlier: [], underOtherIds: [] });
  expect(await changesOf(reader, { revision: 1 })).toBe("");
  expect(reader.within(A)).toBe(reader);
});

test("a view of a directory has only that directory", async () => {
  const { location } = await record("begin put segment");
  addNames(location, ...archive(B, [100]));
  expect(await (await open(location)).within(A).resolve("newest")).toMatchObject({ revision: 2, history: A });
});

test("a view of a backup beside an archive has nothing of that archive", async () => {
  const { location, backups } = await record("begin put segment put lone");
  const view = (await open(location)).within(backups[1]);
  expect(await view.resolve({ revision: 2 })).toEqual({ revision: 2, backup: backups[1] });
});

test("a view of a backup has the whole span that it begins, or else only its own revisions", async () => {
  const script = "begin put lost base put segment put segment base put lost base put segment";
  const { location, backups } = await record(script);
  const reader = await open(location);
  const ends = [];
  for (const name of backups) ends.push(await reader.within(name).resolve("newest"));
  expect(ends).toMatchObject([
    { revision: 1, history: A, backup: backups[0] },
    { revision: 4, history: A, backup: backups[2] },
    { revision: 4, history: undefined, backup: backups[2] },
    { revision: 6, history: A, backup: backups[3] },
  ]);
  const view = reader.within(backups[1]);
  expect(await view.resolve({ revision: 3 })).toMatchObject({ history: A, backup: backups[1] });
  expect(await view.resolve({ revision: 1 })).toMatchObject({ history: undefined, backup: backups[1] });
  await expect(view.resolve({ revision: 5 })).rejects.toThrow("it is after the newest state");
});

// biome-ignore format: a table, one case a line
test.each<[string, boolean, string[]]>([
  ["nothing else", false, []],
  ["a backup of the same log", false, [nameAt(0)]],
  ["a label that calls the archive diverged", true, [divergedLabelPath("c", A)]],
  ["a diverged backup", true, [nameAt(0), divergedLabelPath("c", stemOf(nameAt(0)))]],
  ["a diverged archive of another cluster", false, [...archive(A, [0], "", "b"), divergedLabelPath("b", A)]],
])("whether a location that has %s shows several copies of the data: %s", async (_, expected, names) => {
  const location = testDirectory();
  addNames(location, ...archive(A, [5]), ...names);
  expect(await (await open(location)).hasCopiesAt({ revision: 5 })).toBe(expected);
});

test("a point reaches the revisions of its own span without a backup, and earlier ones through the first", async () => {
  const { location, backups } = await record("begin put put compact put lost base put lost base");
  const reader = await open(location);
  expect([await reader.reaches(3, { revision: 4 }), await reader.reaches(2, { revision: 4 })]).toEqual([
    true,
    false,
  ]);
  overwrite(location, backups[1]);
  expect(await (await open(location)).reaches(4, { revision: 4 })).toBe(true);
});

function namesOf(parts: Beginning["earlier"]): string[] {
  return parts.map((part) => ("name" in part ? part.name : `${part.kind} ${part.from.revision}`));
}

test("the beginning lists what precedes it, and what related clusters had saved before they ended", async () => {
  const recording = await record("put compact begin", {
    history: C,
    startMs: 100 * MINUTE - 3000,
    label: [ID_C, "restore", ID_A],
  });
  addNames(
    recording.location,
    ...[...archive(A, [10, 40], "11-20 41-50"), origin(ID_A, "bootstrap"), nameAt(5)],
    ...[nameAt(60, "d"), ...labeled(nameAt(61, "e"), ID_A)],
    ...labeled(nameAt(62, "f"), ID_B),
    ...[nameAt(63, "1"), nameAt(100, "1")],
  );
  const reader = await open(recording.location, { clusterId: "c" });
  const { revision, earlier, underOtherIds } = await reader.beginning("newest");
  expect([revision, namesOf(earlier), namesOf(underOtherIds)]).toEqual([
    2,
    ["span 40", "span 10", nameAt(5)],
    [nameAt(61, "e"), nameAt(60, "d")],
  ]);
});

test("the beginning of a backup without an archive lists only what precedes it", async () => {
  const { location, backups } = await record("put lone put lone put lone");
  addNames(location, ...archive(A, [0]));
  const { earlier } = await (await open(location)).beginning({ timeMs: 2000 });
  expect(namesOf(earlier)).toEqual(["span 0", backups[0]]);
});

// The first backup has compacted revision 2 and ends at 4. The second ends at 6.
const TWO_BASES = "put compact put put begin put put segment base put segment";

// biome-ignore format: a table, one case a line
test.each<[string, string, RestorePoint | undefined, RestorePoint | undefined, string]>([
  ["by default begin after the compaction of the first backup", TWO_BASES, undefined, undefined, "3 4 5@6 6@7 7@8"],
  ["can begin at that compaction", TWO_BASES, { revision: 2 }, { revision: 5 }, "3 4 5@6"],
  ["can begin inside the backup", TWO_BASES, { revision: 3 }, { revision: 4 }, "4"],
  ["can begin inside the archive", TWO_BASES, { revision: 5 }, undefined, "6@7 7@8"],
  ["have their times, although a backup is ahead by an election", "begin put lost base put segment elect base", undefined, undefined, "2 3@3"],
  ["come from the span of their last revision", "begin put lost base put segment put lost base", undefined, { revision: 3 }, "2 3@3"],
  ["can end in a backlog", "begin put put backlog", undefined, undefined, "2 3"],
  ["can end inside a backlog", "begin put put backlog", undefined, { revision: 2 }, "2"],
  ["can lead from a lone backup into an archive", "put lone put begin put segment", { timeMs: 1000 }, undefined, "3 4@4"],
  ["can lead from an archive to a lone backup", "begin put segment put lone", { revision: 2 }, undefined, "3"],
])("the changes %s", async (_, script, from, to, expected) => {
  const { location } = await record(script);
  expect(await changesOf(await open(location), from, to)).toBe(expected);
});

test("the changes after a base need no older backup", async () => {
  const { location, backups } = await record(TWO_BASES);
  overwrite(location, backups[0]);
  expect(await changesOf(await open(location), { revision: 6 })).toBe("7@8");
});

test("changes that are neither archived nor in the next backup are rejected", async () => {
  const { location, backups } = await record("begin put put compact lost base");
  await expect(changesOf(await open(location), { revision: 1 })).rejects.toThrow(
    `the changes from revision 2 to 3 are in a gap: they are not archived, and are compacted in ${join(location, backups[1])}`,
  );
});

// biome-ignore format: a table, one case a line
test.each<[string, string[], string]>([
  ["another directory", archive(B, [9]), `revision 1 is in the archive directory ${A}, but the last change is in ${B}: choose one with --history`],
  ["another cluster", archive(A, [9], "", "d"), "revision 1 is of cluster c, but the last change is of cluster d: choose one with --cluster-id"],
])("changes do not continue into %s", async (_, names, expected) => {
  const location = testDirectory();
  addNames(location, ...archive(A, [1]), ...names);
  await expect(changesOf(await open(location), { revision: 1 })).rejects.toThrow(expected);
});

test("keys and changes both report a corrupt backup with the last point before it", async () => {
  const { location, backups } = await record("begin put lost base");
  const file = overwrite(location, backups[1]);
  const reader = await open(location);
  const expected =
    `cannot use the backup ${file}: ${NO_HASH_TEXT}. The last point before it that can be restored is ` +
    `revision 1 at ${secondAt(1)}: ask for that revision, with --history ${A}`;
  expect(await orMessage(reader.keysAt(KEYS, "newest").next())).toBe(expected);
  expect(await orMessage(changesOf(reader))).toBe(expected);
});

test("no database remains after keys or changes were read, and no directory after the reader is closed", async () => {
  const { location } = await record("put lone");
  const temporary = testDirectory();
  vi.stubEnv("TMPDIR", temporary);
  onTestFinished(() => void vi.unstubAllEnvs());
  const reader = await open(location);
  for await (const _ of reader.keysAt(KEYS, "newest")) break;
  await changesOf(reader);
  expect(readdirSync(temporary, { recursive: true })).toHaveLength(1);
  await reader.close();
  expect(readdirSync(temporary)).toEqual([]);
});
