// Tests which files are chosen for a restore point, and what the operator is told if there are none. Only the
// names of the files are needed. In an archive, each index is also a revision and a minute.

import { expect, test } from "vitest";
import { formatTime } from "#base";
import { historyLabelPath } from "../labels.js";
import { MINUTE, nameAt } from "../testkit.js";
import {
  baseFor,
  choose,
  type InHistory,
  type Selection,
  select,
  spanBefore,
  unavailable,
} from "./choose.js";
import { newestArguments } from "./database-at.js";
import { type Route, rebased, routeAfter } from "./route.js";
import {
  A,
  archive,
  B,
  ID_A,
  ID_B,
  inventoryWith,
  labeled,
  origin,
  pointAt,
  timeAt,
} from "./testing/names.js";
import type { RestorePoint } from "./types.js";

const NOW_MS = 1000 * MINUTE;

/** The spans are 10 to 30, 40 to 50, and 60 to 70. */
const GAPPED = archive(A, [10, 20, 40, 60], "11-15 16-20 21-25 26-30 41-50 61-70");
/** The history B was restored from A, and has reused some of its revisions. */
const RESTORED = [
  ...archive(A, [10], "11-30"),
  ...archive(B, [20], "21-40"),
  historyLabelPath("c", { id: ID_A, cause: "bootstrap", ancestors: [], createdMs: 0 }),
  historyLabelPath("c", { id: ID_B, cause: "restore", ancestors: [ID_A], createdMs: 20 * MINUTE }),
];

test.each<[RestorePoint, number | undefined]>([
  ["newest", 60],
  [{ revision: 9 }, undefined],
  [{ revision: 10 }, 10],
  [{ revision: 19 }, 10],
  [{ revision: 20 }, 20],
  [{ revision: 30 }, 20],
  [{ revision: 31 }, undefined],
  [{ revision: 20, index: 10 }, 10],
  [{ revision: 30, index: 30 }, 20],
  [{ timeMs: 20 * MINUTE - 1 }, 10],
  [{ timeMs: 20 * MINUTE }, 20],
  [{ timeMs: 35 * MINUTE }, undefined],
  [{ timeMs: 50 * MINUTE }, 40],
])("the point %j is replayed from the base %s", async (point, expected) => {
  const choice = choose(await inventoryWith(...GAPPED), point, NOW_MS);
  expect(choice && baseFor(choice as InHistory, point).index).toBe(expected);
});

test.each([9, 31])("the entry %i, which no span has, is an error", async (index) => {
  const inventory = await inventoryWith(...GAPPED);
  expect(() => choose(inventory, { revision: 20, index }, NOW_MS)).toThrow(`does not have entry ${index} of`);
});

test.each([
  [-1, undefined],
  [0, nameAt(5)],
  [999, nameAt(5)],
  [1000, undefined],
])("a full backup stands for the second in its name, which is tested at %i ms", async (offsetMs, name) => {
  const inventory = await inventoryWith(nameAt(5), nameAt(6));
  const choice = choose(inventory, { timeMs: 5 * MINUTE + offsetMs }, NOW_MS);
  expect(choice).toEqual(name && { backup: expect.objectContaining({ name }) });
});

test.each([
  [5, `it is before the oldest state. The nearest point that can be restored is ${pointAt(10)}`],
  [35, "the segments with the entries 31 to 40 are missing before FILE. The nearest points"],
  [55, "the segments with the entries 51 to 60 are missing before FILE. The nearest points"],
  [75, `it is after the newest state. The nearest point that can be restored is ${pointAt(70)}`],
])("the error for revision %i names only the cause that applies to it", async (revision, expected) => {
  const { message } = unavailable(await inventoryWith(...GAPPED), { revision });
  expect(message.replace(/\S+\.seg/g, "FILE")).toContain(`does not have revision ${revision}: ${expected}`);
});

test("the error for a time between two full backups names both", async () => {
  const inventory = await inventoryWith(...[1, 2, 4, 5].map((minute) => nameAt(minute)));
  const [before, after] = [2, 4].map((minute) => `${formatTime(minute * MINUTE)} (${nameAt(minute)})`);
  expect(unavailable(inventory, { timeMs: 3 * MINUTE }).message).toBe(
    `memory does not have the state at ${formatTime(3 * MINUTE)}: it is in a gap. The nearest points that can be restored are ${before} and ${after}`,
  );
});

test("the span before a time is the last one that has ended by then", async () => {
  const inventory = await inventoryWith(...GAPPED);
  const ends = [30, 31, 55].map((minute) => spanBefore(inventory, minute * MINUTE)?.span.to.index);
  expect(ends).toEqual([undefined, 30, 50]);
});

test("the newest state is named by its archive and revision, or else by its file", async () => {
  expect(newestArguments(await inventoryWith(...GAPPED))).toEqual([
    "memory",
    "--history",
    A,
    "--at-revision",
    "70",
  ]);
  expect(newestArguments(await inventoryWith(...GAPPED, nameAt(80)))).toEqual([`memory/${nameAt(80)}`]);
});

// biome-ignore format: a table, one case a line
test.each<[string, string[], string]>([
  ["its last segments follow a gap", archive(A, [10], "11-20 31-40"), `The newest point that can be restored is ${pointAt(20)}: ask for that revision, with --history ${A}`],
  ["its archive has no base", [...archive(A, [], "11-20"), nameAt(5)], `has no full backup yet. The newest full backup is ${nameAt(5)}`],
  ["it is in an unknown format", [nameAt(5), `${nameAt(6)}.zst`], `${nameAt(6)}.zst, is in an unknown format: convert it back. For an older state`],
  ["a backup is dated in the future", [nameAt(5), nameAt(9000)], `Choose the file ${nameAt(9000)} or the file ${nameAt(5)}`],
  ["an archive that ends in the future hides a backup", [...archive(A, [10], "11-9000"), nameAt(20)], `Choose --history ${A} or the file ${nameAt(20)}`],
  ["two clusters write at the same time", [nameAt(5), nameAt(6, "d"), nameAt(7)], "is ambiguous, because memory has the backups of several clusters"],
])("no older state is passed off as the newest if %s", async (_, names, expected) => {
  const inventory = await inventoryWith(...names);
  expect(() => choose(inventory, "newest", NOW_MS)).toThrow(expected);
});

test("an archive that ends in the future is the newest if it hides no backup", async () => {
  const inventory = await inventoryWith(...archive(A, [10, 20], "11-9000"), nameAt(5));
  expect(choose(inventory, "newest", NOW_MS)).toMatchObject({ history: { id: A } });
});

test("a reused revision is ambiguous, except for a running cluster, which means its nearest history", async () => {
  const all = await inventoryWith(...RESTORED);
  expect(() => choose(all, { revision: 25 }, NOW_MS)).toThrow("has it for several clusters");
  const own = select(all, { running: { clusterId: "c", historyIds: [ID_B, ID_A] } });
  expect(choose(own, { revision: 25 }, NOW_MS)).toMatchObject({ history: { id: B } });
  expect(choose(own, { revision: 15 }, NOW_MS)).toMatchObject({ history: { id: A } });
});

// biome-ignore format: a table, one case a line
test.each<[string, Selection, string[]]>([
  ["nothing", {}, [nameAt(50, "d"), nameAt(20), nameAt(10)]],
  ["a cluster ID in any spelling", { clusterId: "0x00D" }, [nameAt(50, "d")]],
  ["a cluster ID with leading zeros", { clusterId: "00d" }, [nameAt(50, "d")]],
  ["a history ID", { history: ID_A }, [nameAt(10)]],
  ["a directory", { history: B }, [nameAt(20)]],
  ["a running cluster", { running: { clusterId: "c", historyIds: [ID_A] } }, [nameAt(10)]],
  ["a running cluster without a history ID", { running: { clusterId: "c", historyIds: [] } }, [nameAt(20), nameAt(10)]],
  ["a running cluster with a new token", { running: { clusterId: "d", historyIds: [ID_A] } }, [nameAt(50, "d"), nameAt(10)]],
  ["a cluster ID beside a running cluster", { clusterId: "d", running: { clusterId: "c", historyIds: [ID_A] } }, [nameAt(50, "d")]],
  ["a history beside a running cluster", { history: B, running: { clusterId: "c", historyIds: [ID_A] } }, [nameAt(20)]],
])("a selection by %s leaves the backups that match it", async (_, selection, expected) => {
  const { backups } = select(await inventoryWith(...RESTORED, nameAt(50, "d")), selection);
  expect(backups.map(({ name }) => name)).toEqual(expected);
});

// biome-ignore format: a table, one case a line
test.each<[string, string[], Selection, RegExp]>([
  ["the location is empty", [], {}, /^memory contains no backups$/],
  ["the cluster ID is unknown", RESTORED, { clusterId: "e" }, /no backups of cluster e: "etcdctl backup list" shows what is there$/],
  ["the history is unknown", RESTORED, { history: "x" }, /no backups for --history x: .*copy that directory to this machine$/],
  ["the running cluster has other data", RESTORED, { running: { clusterId: "c", historyIds: ["f"] } }, /have the history ID b+, and the cluster has f\./],
  ["the only backup is in an unknown format", [`${nameAt(5)}.zst`], {}, /convert it back$/],
])("a selection that leaves nothing says why if %s", async (_, names, selection, expected) => {
  const inventory = await inventoryWith(...names);
  expect(() => select(inventory, selection)).toThrow(expected);
});

// biome-ignore format: a table, one case a line
test.each<[string, Selection]>([
  ["a cluster ID", { clusterId: "c" }],
  ["a history ID", { history: ID_A }],
])("a selection by %s leaves out the others' backups in an unknown format", async (_, selection) => {
  const [own, other] = [`${nameAt(6)}.zst`, `${nameAt(7, "d")}.zst`];
  const all = await inventoryWith(...labeled(nameAt(5), ID_A), ...labeled(own, ID_A), other);
  expect(select(all, selection).converted.map(({ name }) => name)).toEqual([own]);
});

test("an operator whose cluster has other data is told how to copy keys from the backups", async () => {
  const inventory = await inventoryWith(...labeled(nameAt(5), ID_A));
  expect(() => select(inventory, { running: { clusterId: "c", historyIds: [ID_B] } })).toThrow(
    `the backups in memory are not of this cluster's data: they have the history ID ${ID_A}, and the cluster has ${ID_B}. ` +
      'To copy keys from them, use "etcdctl export --from" and "etcdctl import"',
  );
});

test("a revision is not taken for the time of a full backup", async () => {
  expect(choose(await inventoryWith(nameAt(5)), { revision: 5 * MINUTE }, NOW_MS)).toBeUndefined();
});

test("a time is ambiguous if two clusters have saved a backup in that second", async () => {
  const inventory = await inventoryWith(nameAt(5), nameAt(5, "d"));
  const dates = `${timeAt(5)} to ${timeAt(5)}`;
  expect(() => choose(inventory, { timeMs: 5 * MINUTE }, NOW_MS)).toThrow(
    `the state at ${timeAt(5)} is ambiguous, because memory has it for several clusters, history IDs or archive directories: ` +
      `choose --cluster-id c (cluster c, ${dates}) or --cluster-id d (cluster d, ${dates})`,
  );
});

test.each<[string, number, RestorePoint, number]>([
  ["a later span", 0, "newest", 20],
  ["an earlier span", 1, { revision: 25 }, 40],
])("the base for a point is never taken from %s", async (_, span, point, expected) => {
  const [history] = (await inventoryWith(...GAPPED)).histories;
  expect(baseFor({ history, span: history.spans[span] }, point).index).toBe(expected);
});

test("a base at the very end of a span is used for the newest state", async () => {
  const choice = choose(await inventoryWith(...archive(A, [10, 20], "11-20")), "newest", NOW_MS);
  expect(baseFor(choice as InHistory, "newest").index).toBe(20);
});

test("the span before a time is found by its date, and not by the order of the directories", async () => {
  const inventory = await inventoryWith(...archive(A, [40], "41-50"), ...archive(B, [10], "11-20"));
  expect(spanBefore(inventory, 60 * MINUTE)?.history.id).toBe(A);
});

const missing = (first: number, last: number): string =>
  `the segments with the entries ${first} to ${last} are missing before FILE`;
const inA = (minute: number): string => `${pointAt(minute)} (archive directory ${A})`;
const withoutBase = (id: string): string => `the archive directory ${id} has no full backup yet`;

// biome-ignore format: a table, one case a line
test.each<[string, string[], number, string]>([
  ["at the start of a gap", GAPPED, 31, `${missing(31, 40)}. The nearest points that can be restored are ${inA(30)} and ${inA(40)}`],
  ["at the end of a gap", GAPPED, 39, `${missing(31, 40)}. The nearest points that can be restored are ${inA(30)} and ${inA(40)}`],
  ["in archives without a base", [...archive(A, [], "1-5"), ...archive(B, [], "6-9")], 3, `${withoutBase(A)}; ${withoutBase(B)}`],
  ["between an archive and an unopened backup", [...archive(A, [10], "11-20"), nameAt(30)], 25, `it is after the newest state. The nearest point that can be restored is ${inA(20)}`],
])("the error for a revision %s names what is missing and the other points", async (_, names, revision, expected) => {
  const { message } = unavailable(await inventoryWith(...names), { revision });
  expect(message.replace(/\S+\.seg/g, "FILE")).toBe(`memory does not have revision ${revision}: ${expected}`);
});

// biome-ignore format: a table, one case a line
test.each<[string, string[], object]>([
  ["two directories end at the same time", [...archive(A, [10], "11-20"), ...archive(B, [[21, 21, 20]])], { history: { id: B } }],
  ["an archive has no segment yet", archive(A, [10]), { span: { to: { index: 10 } } }],
  ["an older directory precedes it", [...archive(A, [10], "11-20"), ...archive(B, [30], "31-40")], { history: { id: B } }],
  ["a backup in an unknown format is not later", [...archive(A, [10], "11-20"), `${nameAt(20)}.zst`], { history: { id: A } }],
  ["a backup is as old as an archive that ends in the future", [...archive(A, [[10, 10, 20]], "11-9000"), `${nameAt(20)}.gz`], { history: { id: A } }],
])("the newest state is found if %s", async (_, names, expected) => {
  expect(choose(await inventoryWith(...names), "newest", NOW_MS)).toMatchObject(expected);
});

const ROLLED_BACK = [...labeled(nameAt(5), ID_A, 90), ...labeled(nameAt(7), ID_A, 70)];

// biome-ignore format: a table, one case a line
test.each<[string, string[], string]>([
  ["an earlier backup has more entries", ROLLED_BACK, "the newest state is ambiguous, because memory has backups that do not follow one another, as after a wrong clock or a disk that was rolled back: choose the file"],
  ["a descendant is dated earlier too", [...ROLLED_BACK, ...labeled(nameAt(3), ID_B), origin(ID_B, "restore", [ID_A])], "has the backups of several clusters, history IDs or archive directories: choose"],
  ["an earlier directory has more entries", [...archive(A, [[90, 90, 5]]), ...archive("000002-new-aaaaaaaa", [10]), origin(ID_A, "bootstrap")], "has backups that do not follow one another"],
  ["an earlier backup in an unknown format has more entries", [...labeled(`${nameAt(5)}.zst`, ID_A, 90), ...labeled(nameAt(7), ID_A, 70)], `${nameAt(5)}.zst, is in an unknown format`],
  ["a clock is wrong", [nameAt(5), nameAt(9000)], `the newest state in memory is not known, because a clock is wrong: it has files that are dated ${timeAt(9000)}. Choose`],
])("the newest state is unknown if %s", async (_, names, expected) => {
  const inventory = await inventoryWith(...names);
  expect(() => choose(inventory, "newest", NOW_MS)).toThrow(expected);
});

test("an incomplete newest state is reported with the latest end of a span, if there is one", async () => {
  const broken = archive(B, [30], "31-35 36-40 51-60");
  const inventory = await inventoryWith(...archive(A, [10], "11-20"), ...broken);
  expect(() => choose(inventory, "newest", NOW_MS)).toThrow(
    `the newest state in memory is incomplete: the segments with the entries 41 to 50 are missing before ${broken.at(-1)}. ` +
      `The newest point that can be restored is ${pointAt(40)}: ask for that revision, with --history ${B}`,
  );
  const empty = await inventoryWith(...archive(A, [], "11-20"));
  expect(() => choose(empty, "newest", NOW_MS)).toThrow(/has no full backup yet$/);
});

function textOf(route: Route | undefined): string | undefined {
  return (
    route && `${route.base?.index} to ${route.index} by ${route.segments.map(({ last }) => last).join()}`
  );
}

test("the route after a base ends at the next base of its span, or else with the span", async () => {
  const [history] = (await inventoryWith(...GAPPED)).histories;
  const routes = history.bases.map((base) => routeAfter(history, base));
  expect(routes.map(textOf)).toEqual([
    "10 to 20 by 15,20,25",
    "20 to 30 by 25,30",
    "40 to 50 by 50",
    "60 to 70 by 70",
  ]);
  expect(routes.map(({ revision }) => revision)).toEqual([20, undefined, undefined, undefined]);
});

test("a route can start at an earlier base, unless a gap lies between them", async () => {
  const [history] = (await inventoryWith(...GAPPED)).histories;
  const [first, second, third] = history.bases;
  const whole = routeAfter(history, second);
  expect(textOf(rebased(whole, first))).toBe("10 to 30 by 15,20,25,30");
  expect(textOf(rebased({ ...whole, index: 20, segments: [] }, first))).toBe("10 to 20 by 15,20");
  expect(rebased(routeAfter(history, third), first)).toBeUndefined();
  // Entries that create no revision are not needed for a route to a revision.
  const idle = { ...routeAfter(history, third), index: 40, segments: [], revision: 30, isOpenEnded: true };
  expect(textOf(rebased(idle, first))).toBe("10 to 30 by 15,20,25,30");
  expect(rebased({ ...idle, revision: 31 }, first)).toBeUndefined();
  expect(rebased({ ...idle, isOpenEnded: false }, first)).toBeUndefined();
});
