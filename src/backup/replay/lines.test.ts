// Tests the evidence by which the backups at one location are taken for those of different clusters or logs.

import { expect, test } from "vitest";
import type { History } from "../archive/index.js";
import { stemOf } from "../backup-files.js";
import { divergedLabelPath, labelsOf, NO_LABELS } from "../labels.js";
import { MINUTE, nameAt } from "../testkit.js";
import type { Inventory } from "./inventory.js";
import {
  areDistinct,
  areUnrelated,
  choicesText,
  hasBackup,
  hasUnknownOrigin,
  isBeyond,
  type Line,
  linesOf,
  mayHaveForked,
  rivalsOf,
  shareHistory,
  successorsOf,
} from "./lines.js";
import {
  A,
  archive as archiveNames,
  ID_A,
  ID_B,
  ID_C,
  inventoryWith,
  labeled,
  origin,
} from "./testing/names.js";
import type { RestorePoint } from "./types.js";

const HOUR = 3_600_000;
const LINEAGE = { id: "a".repeat(16), ancestors: [] };

/** Returns a line of full backups without a history ID, which lasts for the first half of an hour. */
function lineAt(hour: number, fields: Partial<Line> = {}): Line {
  const times = { startMs: hour * HOUR, endMs: (hour + 0.5) * HOUR };
  const unknown = { lineage: undefined, lastIndex: undefined, history: undefined };
  return { clusterId: "c", ...times, ...unknown, hasDiverged: false, backups: [], ...fields };
}

/** Returns an archive that can restore the revisions from `first` to `last`. */
function archive(first: number, last: number, cause: History["cause"] = "new"): History {
  const [from, to] = [first, last].map((revision) => ({ index: revision, revision, timeMs: 0 }));
  return { id: `${first}`, clusterId: "c", cause, bases: [], segments: [], spans: [{ from, to }], gaps: [] };
}

test.each([
  ["is empty", archive(1, 9), archive(1, 20), true],
  ["ends before the earlier one begins", archive(50, 90), archive(10, 49), true],
  ["ends where the earlier one begins", archive(50, 90), archive(10, 50), false],
  ["begins inside the earlier one", archive(1, 90), archive(40, 99), false],
  ["is empty, as the earlier one has always been", archive(1, 1), archive(1, 20), false],
  ["follows a gap", archive(50, 90), archive(10, 49, "gap"), false],
])(
  "without history IDs, revisions decide whether a later archive is unrelated: it %s",
  (_, a, b, expected) => {
    const [earlier, later] = [lineAt(1, { history: a }), lineAt(2, { history: b })];
    expect(areUnrelated(NO_LABELS, earlier, later)).toBe(expected);
    expect(areUnrelated(NO_LABELS, later, earlier)).toBe(expected);
  },
);

function isRivalForNewest(other: Line, line: Line, labels = NO_LABELS): boolean {
  return rivalsOf({ labels } as Inventory, [other, line], line, "newest").includes(other);
}

test.each<[string, Partial<Line>, number, boolean]>([
  ["the same history ID and a higher index", { lineage: LINEAGE }, 11, true],
  ["the same history ID and the same index", { lineage: LINEAGE }, 10, false],
  ["no history ID and a higher index", {}, 11, true],
  ["no history ID and a higher index in an archive", { history: archive(2, 5) }, 11, false],
])("an earlier line may be the newest, or not, with %s", (_, both, lastIndex, expected) => {
  expect(isRivalForNewest(lineAt(1, { ...both, lastIndex }), lineAt(2, { ...both, lastIndex: 10 }))).toBe(
    expected,
  );
});

test.each([
  [-1, true],
  [0, false],
])(
  "a backup that is labelled as having no history ID is rivalled by one that has, %i ms later",
  (laterMs, expected) => {
    const backup = { name: "etcd-c-19700101T023000Z.db", clusterId: "c", madeAt: 2.5 * HOUR, bytes: 1 };
    const line = lineAt(2, { backups: [backup] });
    const label = { path: "", clusterId: "c", backup: backup.name, id: undefined, spanMs: 0, nonce: "1" };
    const other = lineAt(1, { lineage: LINEAGE, endMs: line.endMs + laterMs });
    expect(isRivalForNewest(other, line, { ...NO_LABELS, backups: [label] })).toBe(expected);
    expect(isRivalForNewest(other, line)).toBe(false);
  },
);

const OWN = { lineage: LINEAGE };
const CHILD = { lineage: { id: ID_B, ancestors: [ID_A] } };
const STRANGER = { lineage: { id: ID_C, ancestors: [] } };
const ARCHIVED = { history: archive(2, 5) };
const DIVERGED = { hasDiverged: true };
const TIME = { timeMs: 0 };

const backupOf = (minute: number, clusterId = "c") => ({
  name: nameAt(minute, clusterId),
  clusterId,
  madeAt: minute * MINUTE,
  bytes: 1,
});

test.each([
  ["a base", [10, 20, 50], 50],
  ["a segment", [10], 25],
])("the line of an archive lasts from its first file to its last, which is %s", async (_, bases, end) => {
  const lines = linesOf(await inventoryWith(...archiveNames(A, bases, "11-15 16-20 21-25")));
  expect(lines).toMatchObject([
    { startMs: 10 * MINUTE, endMs: end * MINUTE, lastIndex: end, hasDiverged: false },
  ]);
});

test("a label marks one directory or backup of one cluster as diverged", async () => {
  const inventory = await inventoryWith(
    ...archiveNames(A, [10]),
    ...archiveNames(A, [10], "", "d"),
    ...[20, 30].map((minute) => nameAt(minute)),
    ...[A, stemOf(nameAt(20))].map((name) => divergedLabelPath("c", name)),
  );
  expect(linesOf(inventory).map(({ hasDiverged }) => hasDiverged)).toEqual([true, false, false, true]);
});

test.each<[(number | undefined)[], number[][]]>([
  [[10, 20, 20], [[3, 2, 1]]],
  [
    [10, 30, 20],
    [[3], [2, 1]],
  ],
  [
    [15, 10, 20],
    [[3, 2], [1]],
  ],
  [
    [30, undefined, 20],
    [[3, 2], [1]],
  ],
])("backups with the indexes %j form lines in which no index falls", async (indexes, expected) => {
  const names = indexes.flatMap((index, i) => labeled(nameAt(i + 1), ID_A, index));
  const lines = linesOf(await inventoryWith(...names));
  expect(lines.map(({ backups }) => backups.map(({ madeAt }) => madeAt / MINUTE))).toEqual(expected);
});

test("a line has each of its own backups, and no other", () => {
  const line = lineAt(0, { backups: [backupOf(2), backupOf(1)] });
  expect([1, 2, 3].map((minute) => hasBackup(line, backupOf(minute)))).toEqual([true, true, false]);
});

// biome-ignore format: a table, one case a line
test.each<[string, number, boolean, Partial<Line>, Partial<Line>]>([
  ["two archives", 60_000, false, ARCHIVED, ARCHIVED],
  ["two archives", 60_001, true, ARCHIVED, ARCHIVED],
  ["the archives of two clusters", 60_001, false, { ...ARCHIVED, clusterId: "d" }, ARCHIVED],
  ["backups with two history IDs", 999, false, OWN, CHILD],
  ["backups with two history IDs", 1000, true, OWN, CHILD],
  ["an archive and its child's backups", 1000, true, { ...OWN, ...ARCHIVED }, CHILD],
  ["backups and their child's archive", 1000, true, OWN, { ...CHILD, ...ARCHIVED }],
  ["backups and an archive with one history ID", 60_001, false, OWN, { ...OWN, ...ARCHIVED }],
])("whether %s that overlap by %i ms are rivals for a running cluster's newest state: %s", (_, overlapMs, expected, earlier, later) => {
  const line = lineAt(2, later);
  const other = lineAt(1, { ...earlier, endMs: line.startMs + overlapMs });
  const inventory = { labels: NO_LABELS, running: { clusterId: "c", historyIds: [] } } as unknown as Inventory;
  expect(rivalsOf(inventory, [other, line], line, "newest")).toEqual(expected ? [other] : []);
  expect(rivalsOf(inventory, [other, line], line, { revision: 3 })).toEqual([]);
});

// biome-ignore format: a table, one case a line
test.each<[string, boolean, RestorePoint, Line, Line, Line[]]>([
  ["an earlier descendant, for the newest state", true, "newest", lineAt(2, OWN), lineAt(1, CHILD), []],
  ["an earlier descendant, for a time", false, TIME, lineAt(2, OWN), lineAt(1, CHILD), []],
  ["a parent with more entries", false, "newest", lineAt(2, { ...CHILD, lastIndex: 1 }), lineAt(1, { ...OWN, lastIndex: 2 }), []],
  ["a line without a history ID that has more entries", false, "newest", lineAt(2, { ...OWN, lastIndex: 1 }), lineAt(1, { lastIndex: 2 }), []],
  ["an archive of the same history with more entries", true, "newest", lineAt(2, { ...OWN, lastIndex: 1 }), lineAt(1, { ...OWN, ...ARCHIVED, lastIndex: 2 }), []],
  ["a diverged copy", true, "newest", lineAt(2, OWN), lineAt(1, { ...OWN, ...DIVERGED }), []],
  ["the original of a diverged copy", true, "newest", lineAt(2, { ...OWN, ...DIVERGED }), lineAt(1, OWN), []],
  ["another cluster that ends as this one starts", true, TIME, lineAt(2), lineAt(1.5, { clusterId: "d" }), []],
  ["another cluster that ran earlier", false, TIME, lineAt(2), lineAt(1, { clusterId: "d" }), [lineAt(0, { clusterId: "e" })]],
  ["another cluster that ran later", false, TIME, lineAt(2), lineAt(3, { clusterId: "d" }), []],
  ["another cluster between two lines of this one", true, TIME, lineAt(2), lineAt(1, { clusterId: "d" }), [lineAt(0)]],
  ["an earlier unrelated history", true, "newest", lineAt(2, OWN), lineAt(1, STRANGER), []],
  ["a later unrelated history, for a time", false, TIME, lineAt(2, OWN), lineAt(3, STRANGER), []],
  ["a later unrelated history, for a revision", true, { revision: 3 }, lineAt(2, OWN), lineAt(3, STRANGER), []],
  ["an unrelated history that begins before this one ends", true, TIME, lineAt(2, OWN), lineAt(2.25, STRANGER), []],
  ["a later empty cluster without a history ID", false, TIME, lineAt(2, { history: archive(1, 9) }), lineAt(3, { history: archive(1, 20) }), []],
  ["an unrelated history between this one and its parent", false, "newest", lineAt(2, CHILD), lineAt(1, STRANGER), [lineAt(0, OWN)]],
  ["an unrelated history that is as old as the parent", true, "newest", lineAt(2, CHILD), lineAt(1, STRANGER), [lineAt(1, OWN)]],
  ["an unrelated history that follows only its own kind", true, "newest", lineAt(2, OWN), lineAt(1, STRANGER), [lineAt(0, STRANGER)]],
])("whether the operator may mean %s: %s", (_, expected, point, line, other, rest) => {
  const rivals = rivalsOf({ labels: NO_LABELS } as Inventory, [...rest, other, line], line, point);
  expect(rivals.includes(other)).toBe(expected);
});

const BASES = [1, 2, 3].map((index) => ({ path: "", name: nameAt(index), index, revision: 1, timeMs: 0 }));
const WITH_BASES = { history: { ...archive(1, 1), bases: BASES } };

// biome-ignore format: a table, one case a line
test.each<[string, boolean, Partial<Line>, Partial<Line>, string[]]>([
  ["its newest base is labelled as having none", true, WITH_BASES, OWN, labeled(nameAt(3), undefined)],
  ["only an older base is", false, WITH_BASES, OWN, labeled(nameAt(2), undefined)],
  ["its labels name two IDs", false, WITH_BASES, OWN, [ID_A, ID_B].flatMap((id) => labeled(nameAt(3), id))],
  ["it has got an ID since", false, { ...WITH_BASES, ...CHILD }, OWN, labeled(nameAt(3), undefined)],
  ["it has no base", false, ARCHIVED, OWN, labeled(nameAt(3), undefined)],
  ["the earlier line has none either", false, WITH_BASES, {}, labeled(nameAt(3), undefined)],
])("an earlier line may rival an archive without a history ID: if %s, that is %s", (_, expected, own, earlier, labels) => {
  expect(isRivalForNewest(lineAt(1, earlier), lineAt(2, own), labelsOf(labels))).toBe(expected);
});

// biome-ignore format: a table, one case a line
test.each<[string, boolean, string[]]>([
  ["an earlier relative", true, [...labeled(nameAt(5), ID_B), origin(ID_B, "restore", [ID_A])]],
  ["a later cluster without a history ID", true, [nameAt(20, "d")]],
  ["a later cluster in an unknown format", true, [`${nameAt(20, "d")}.zst`]],
  ["a later history that began with existing data", true, [...labeled(nameAt(20), ID_B), origin(ID_B, "upgrade")]],
  ["a later history that began empty", false, [...labeled(nameAt(20), ID_B), origin(ID_B, "bootstrap")]],
  ["a later history of unknown descent", false, labeled(nameAt(20), ID_B)],
  ["an earlier cluster without a history ID", false, [nameAt(5, "d")]],
  ["a cluster that ran at the same time", false, [nameAt(10, "d")]],
])("whether %s may share the clients of a backup: %s", async (_, expected, names) => {
  const inventory = await inventoryWith(...labeled(nameAt(10), ID_A), ...names);
  const found = successorsOf(inventory, nameAt(10)).map(({ backups }) => backups[0].name);
  expect(new Set(found)).toEqual(new Set(expected ? [nameAt(10), names[0]] : [nameAt(10)]));
});

test("a backup without a history ID shares the clients of its own line", async () => {
  expect(successorsOf(await inventoryWith(nameAt(10)), nameAt(10))).toHaveLength(1);
});

test.each([
  ["upgrade", true],
  ["force-new-cluster", true],
  ["bootstrap", false],
  ["restore", false],
])("whether the origin is unknown if the oldest ancestor began with %s: %s", (cause, expected) => {
  const labels = labelsOf([origin(ID_B, expected ? "bootstrap" : "upgrade"), origin(ID_A, cause)]);
  const descendant = lineAt(1, { lineage: { id: "d".repeat(16), ancestors: [ID_C, ID_B, ID_A] } });
  expect([lineAt(1, OWN), descendant].map((line) => hasUnknownOrigin(labels, line))).toEqual([
    expected,
    expected,
  ]);
});

test("each line is offered by the simplest argument that selects only it", () => {
  const spans = [1, 4, 7].flatMap((first) => archive(first, first + 1).spans);
  const lines = [
    lineAt(0, { clusterId: "d" }),
    lineAt(0, { ...OWN, history: { ...archive(1, 2), id: A, spans }, lastIndex: 9 }),
    lineAt(0, { ...OWN, backups: [backupOf(30), backupOf(0)], lastIndex: 7 }),
    lineAt(0, CHILD),
    lineAt(0, { history: { ...archive(1, 2), spans: [] }, lastIndex: 5 }),
  ];
  const dates = "1970-01-01T00:00:00Z to 1970-01-01T00:30:00Z";
  expect(choicesText(lines).split(" or ")).toEqual([
    `--cluster-id d (cluster d, ${dates})`,
    `--history ${A} (cluster c, ${dates}, up to revision 8)`,
    `the file ${nameAt(30)} (cluster c, ${dates}, up to entry 7)`,
    `--history ${ID_B} (cluster c, ${dates})`,
    `--history 1 (cluster c, ${dates}, up to entry 5)`,
  ]);
  expect(choicesText([lineAt(0, { backups: [backupOf(30)] }), lineAt(0, OWN)])).toContain(
    `the file ${nameAt(30)}`,
  );
});

// biome-ignore format: a table, one case a line
test.each<[string, Partial<Line>, Partial<Line>, string]>([
  ["one history ID", OWN, OWN, "share forked"],
  ["one history ID, and an archive", { ...OWN, ...ARCHIVED }, OWN, "share"],
  ["one history ID, and a diverged archive", { ...OWN, ...ARCHIVED, ...DIVERGED }, OWN, "share forked"],
  ["one history ID in two clusters", { ...OWN, clusterId: "d" }, OWN, "share"],
  ["a parent and its child", OWN, CHILD, "share distinct"],
  ["two siblings", CHILD, { lineage: { id: ID_C, ancestors: [ID_A] } }, "share distinct"],
  ["no common ancestor", CHILD, STRANGER, "distinct unrelated"],
  ["only one history ID", OWN, {}, ""],
  ["no history ID", {}, {}, "forked"],
  ["no history ID, and only one archive", ARCHIVED, {}, ""],
  ["no history ID, and an archive without a span", ARCHIVED, { history: { ...archive(1, 1), spans: [] } }, ""],
])("the relation of two lines with %s does not depend on their order", (_, a, b, expected) => {
  const relationOf = (one: Line, other: Line): string[] => {
    const facts = { share: shareHistory(one, other), distinct: areDistinct(one, other), forked: mayHaveForked(one, other), unrelated: areUnrelated(NO_LABELS, one, other) };
    return Object.entries(facts).flatMap(([name, holds]) => (holds ? name : []));
  };
  const [first, second] = [lineAt(1, a), lineAt(2, b)];
  expect([relationOf(first, second).join(" "), relationOf(second, first).join(" ")]).toEqual([expected, expected]);
  expect(mayHaveForked(first, first)).toBe(false);
});

test.each([
  [1, true],
  [0, false],
])(
  "whether a line without an ID is unrelated to a bootstrap %i ms after its end: %s",
  (laterMs, expected) => {
    const earlier = lineAt(1);
    const bootstrap = {
      ...LINEAGE,
      path: "",
      clusterId: "c",
      cause: "bootstrap",
      createdMs: earlier.endMs + laterMs,
    };
    expect(areUnrelated({ ...NO_LABELS, histories: [bootstrap] }, earlier, lineAt(2, OWN))).toBe(expected);
  },
);

test.each<[string, boolean, string, number | undefined]>([
  ["a higher index", true, ID_A, 11],
  ["the same index", false, ID_A, 10],
  ["an unknown index", false, ID_A, undefined],
  ["a higher index in another history", false, ID_B, 11],
])("whether a backup with %s is beyond a line: %s", (_, expected, id, index) => {
  const labels = labelsOf(labeled(nameAt(5), id, index));
  expect(isBeyond(labels, backupOf(5), lineAt(1, { ...OWN, lastIndex: 10 }))).toBe(expected);
});
