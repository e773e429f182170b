// Tests how a `BackupSource` reaches the points that the names of an archive's files do not show. The scripts are
// those of `newRecording`, in which each put takes a second.

import { join } from "node:path";
import { expect, test } from "vitest";
import { stemOf } from "../backup-files.js";
import { divergedLabelPath } from "../labels.js";
import { nameAt } from "../testkit.js";
import type { SourceOptions } from "./source.js";
import {
  addNames,
  MISNAMED,
  MISNAMED_TEXT,
  NO_HASH_TEXT,
  openSource,
  orMessage,
  overwrite,
  record,
  type ScriptOptions,
  secondAt,
} from "./testing/locations.js";
import { A, archive, B, ID_A, ID_B } from "./testing/names.js";
import type { RestorePoint } from "./types.js";

const LATER_MS = 100_000;
const NEAREST = "The nearest point that can be restored is";
const BOTH_NEAREST = "The nearest points that can be restored are";

const inA = (revision: number, second: number): string =>
  `revision ${revision} at ${secondAt(second)} (archive directory ${A})`;

/** Returns the route or the error, and then the warnings. */
async function outcomeAt(
  path: string,
  point: RestorePoint,
  options: SourceOptions = {},
  isForKeys = true,
): Promise<unknown[]> {
  const { source, warnings } = await openSource(path, options, { isForKeys });
  return [await orMessage(source.routeTo(point)), ...warnings];
}

/** Returns the route to a revision that a full backup holds itself. */
function alone(backup: string, revision: number, timeMs?: number): object {
  return { backup, segments: [], index: 0, revision, isOpenEnded: false, timeMs };
}

test("a single file has the revisions from its compaction to its last", async () => {
  const { location, backups } = await record("put compact put put lone");
  const file = join(location, backups[0]);
  const { source } = await openSource(file);
  const points: RestorePoint[] = ["newest", ...[1, 2, 4, 5].map((revision) => ({ revision }))];
  const outcomes: unknown[] = [];
  for (const point of points) outcomes.push(await orMessage(source.routeTo(point)));
  expect(outcomes).toEqual([
    alone(file, 4),
    `${file}: required revision has been compacted: this file has the revisions 2 to 4, not 1`,
    alone(file, 2),
    alone(file, 4),
    `${file}: required revision is a future revision: this file has the revisions 2 to 4, not 5`,
  ]);
});

test("full backups without an archive have their own revisions, of which only the last has a time", async () => {
  const { location, backups } = await record("put put lone put put compact put lone");
  const { source } = await openSource(location);
  const outcomes: unknown[] = [];
  for (const revision of [7, 6, 5, 4, 3]) outcomes.push(await orMessage(source.routeTo({ revision })));
  expect(outcomes).toEqual([
    `${location} does not have revision 7: it is after the newest state. ${NEAREST} revision 6 (${backups[1]})`,
    alone(backups[1], 6, 6000),
    alone(backups[1], 5),
    `${location} does not have revision 4: it is in a gap. ${BOTH_NEAREST} revision 3 (${backups[0]}) and revision 5 (${backups[1]})`,
    alone(backups[0], 3, 2000),
  ]);
});

// biome-ignore format: a table, one case a line
test.each<[string, string, number, string]>([
  ["before the archive", "begin", 0, `before the oldest state. ${NEAREST} ${inA(1, 1)}`],
  ["after a confirmed end", "begin put segment", 9, `after the newest state. ${NEAREST} ${inA(2, 2)}`],
  ["among writes that no quorum has confirmed", "begin put segment put put stale", 3, `in a gap. ${BOTH_NEAREST} ${inA(2, 2)} and ${inA(4, 4)}`],
  ["among writes without marks", "begin put segment put put backlog", 3, `after the newest state. ${NEAREST} ${inA(2, 2)}`],
])("a time %s is rejected with the nearest states whose times are known", async (_, script, second, expected) => {
  const { location } = await record(script);
  expect(await outcomeAt(location, { timeMs: 1000 * second })).toEqual([
    `${location} does not have the state at ${secondAt(second)}: it is ${expected}`,
  ]);
});

test("if the last segment is corrupt, a later time is rejected by its name, with a warning", async () => {
  const { location, segments } = await record("begin put segment");
  overwrite(location, segments[0]);
  expect(await outcomeAt(location, { timeMs: 9000 })).toEqual([
    expect.stringContaining(`${NEAREST} ${inA(2, 2)}`),
    expect.stringContaining(
      `the end of the archive directory ${A} may be later than its name says: archive file ${segments[0]}`,
    ),
  ]);
});

const IN_ARCHIVE = expect.objectContaining({
  history: expect.objectContaining({ id: A }),
  isOpenEnded: true,
});

// biome-ignore format: a table, one case a line
test.each<[string, string, string[], unknown]>([
  ["is searched in a backlog, whose name may understate it", "begin put put backlog", [nameAt(9)], IN_ARCHIVE],
  ["is rejected if the last entry has a mark", "begin put segment", [], expect.stringContaining("it is after the newest state")],
  ["is not searched if there are several directories", "begin put put backlog", archive(B, [[1, 1, 9]]), expect.stringContaining("does not have revision 3")],
  ["is ambiguous if another cluster ran at the same time", "begin put put backlog", [nameAt(0, "d"), nameAt(9, "d")], expect.stringMatching(/^revision 3 is ambiguous.*: choose --cluster-id c /)],
  ["is rejected if the archive has no base", "put lone", archive(A, [], "1-2"), expect.stringContaining("has no full backup yet")],
])("a revision after the end of the archive %s", async (_, script, names, expected) => {
  const { location } = await record(script);
  addNames(location, ...names);
  expect(await outcomeAt(location, { revision: 3 })).toEqual([expected]);
});

test("a revision before the archive is taken from its first backup, even if it ends in a backlog", async () => {
  const { location, backups } = await record("put put begin put backlog");
  expect(await outcomeAt(location, { revision: 2 })).toEqual([alone(backups[0], 2)]);
});

test("the backup after a gap serves the keys of a revision in that gap, but no restore", async () => {
  const { location, backups } = await record("begin put put lost base put segment base");
  expect(await outcomeAt(location, { revision: 2 })).toEqual([alone(backups[1], 2)]);
  expect(await outcomeAt(location, { revision: 2 }, {}, false)).toEqual([
    expect.stringContaining("does not have revision 2: the segments with the entries 8 to 9 are missing"),
  ]);
});

test("a base that ends before a revision is not opened for it", async () => {
  const { location, backups } = await record("begin");
  overwrite(location, backups[0]);
  expect(await outcomeAt(location, { revision: 2 })).toEqual([
    expect.stringContaining("it is after the newest state"),
  ]);
});

test("the newest corrupt backup causes a warning if another has the revision, and otherwise an error", async () => {
  const { location, backups } = await record("put lone put compact lone put lone");
  overwrite(location, backups[0]);
  const newest = overwrite(location, backups[2]);
  const fault = `cannot use the backup ${newest}: ${NO_HASH_TEXT}`;
  expect(await outcomeAt(location, { revision: 3 })).toEqual([
    alone(backups[1], 3, 3000),
    `${fault}. Another backup has this revision`,
  ]);
  expect(await outcomeAt(location, { revision: 2 })).toEqual([
    expect.stringContaining(`${fault}. The last point before it`),
  ]);
});

test("the backups before one that reaches back to a revision are not opened", async () => {
  const { location, backups } = await record("put lone put compact lone");
  overwrite(location, backups[0]);
  expect(await outcomeAt(location, { revision: 3 })).toEqual([alone(backups[1], 3, 3000)]);
});

test("an older backup does not replace one that is not known to be corrupt", async () => {
  const { location, backups } = await record("put lone put lone");
  const file = overwrite(location, backups[1], MISNAMED);
  expect(await outcomeAt(location, { revision: 2 })).toEqual([`cannot read ${file}: ${MISNAMED_TEXT}`]);
});

type Label = ScriptOptions["label"];

const FIRST: Label = [ID_A, "bootstrap"];
const RESTORED: Label = [ID_B, "restore", ID_A];
const RUNNING = { running: { clusterId: "c", historyIds: [ID_B, ID_A] } };
const AMBIGUOUS = expect.stringMatching(/^revision 2 is ambiguous, because \S+ has it for several/);
const IN_LATER = alone("etcd-c-19700101T000141Z.db", 2, LATER_MS + 1000);

// biome-ignore format: a table, one case a line
test.each<[string, Label, Label, SourceOptions, unknown]>([
  ["ambiguous after a restore", FIRST, RESTORED, {}, AMBIGUOUS],
  ["ambiguous after a disk was rolled back", FIRST, FIRST, {}, AMBIGUOUS],
  ["ambiguous after a new cluster has started empty", undefined, [ID_B, "bootstrap"], {}, AMBIGUOUS],
  ["that of the later one after an upgrade", undefined, [ID_B, "upgrade"], {}, IN_LATER],
  ["that of the later one for a running cluster", FIRST, FIRST, { running: { clusterId: "c", historyIds: [ID_A] } }, IN_LATER],
])("a revision that two full backups have is %s", async (_, earlier, later, options, expected) => {
  const { location } = await record("put put lone", { label: earlier });
  await record("put lone", { location, startMs: LATER_MS, label: later });
  expect(await outcomeAt(location, { revision: 2 }, options)).toEqual([expected]);
});

test("the full backups of two clusters make a revision ambiguous, unless one is running", async () => {
  const { location, backups } = await record("put lone", { clusterId: "d", label: FIRST });
  await record("put put compact lone", { location, startMs: LATER_MS, label: RESTORED });
  expect(await outcomeAt(location, { revision: 2 })).toEqual([AMBIGUOUS]);
  expect(await outcomeAt(location, { revision: 2 }, RUNNING)).toEqual([alone(backups[0], 2, 1000)]);
});

test("a running cluster prefers its own full backup to the archive of its parent", async () => {
  const { location } = await record("begin put segment", { label: FIRST });
  await record("put lone", { location, startMs: LATER_MS, label: RESTORED });
  expect(await outcomeAt(location, { revision: 2 }, RUNNING)).toEqual([IN_LATER]);
});

test("an archived revision is ambiguous for a running cluster if a diverged copy has it too", async () => {
  const { location } = await record("begin put segment", { label: FIRST });
  const { backups } = await record("put lone", { location, startMs: LATER_MS, label: FIRST });
  addNames(location, divergedLabelPath("c", stemOf(backups[0])));
  expect(await outcomeAt(location, { revision: 2 }, RUNNING)).toEqual([AMBIGUOUS]);
});
