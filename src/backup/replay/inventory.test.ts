// Tests when a location is described without the labels of its histories, and which gaps it is said to have.

import { expect, test, vi } from "vitest";
import { MemoryStore } from "../../sim/recovery/memory-store.js";
import { basePath, segmentPath } from "../archive/names.js";
import { backupName } from "../backup-files.js";
import { historyLabelPath, LABELS_DIRECTORY } from "../labels.js";
import { httpError } from "../store/testkit.js";
import { nameAt } from "../testkit.js";
import {
  filesOf,
  type Inventory,
  loadInventory,
  lossesIn,
  missingAfter,
  missingFiles,
  periodsOf,
  restricted,
} from "./inventory.js";
import { A, archive, B, C, ID_A, ID_B, inventoryWith as inventoryOfNames, origin } from "./testing/names.js";

function inventoryAfter(error: Error): Promise<Inventory> {
  const store = new MemoryStore();
  vi.spyOn(store, "list").mockImplementation(async (directory) => {
    if (directory === LABELS_DIRECTORY) throw error;
    return [];
  });
  return loadInventory(store);
}

test("labels that the user may not list cause a warning", async () => {
  expect((await inventoryAfter(httpError(403, "Access Denied"))).warning).toContain("Access Denied");
});

test("a file in the place of the labels' directory causes a warning", async () => {
  const { warning } = await inventoryAfter(Object.assign(new Error("not a directory"), { code: "ENOTDIR" }));
  expect(warning).toBe(
    "backups with different history IDs cannot be told apart, because their labels cannot be listed: not a directory",
  );
});

test("a listing of the labels that a retry may complete is an error", async () => {
  await expect(inventoryAfter(httpError(503, "SlowDown"))).rejects.toThrow("SlowDown");
});

/** The revisions of a directory's bases, and that of its only segment. Each is also an index and a minute. */
type Directory = [name: string, bases: number[], tip?: number];

async function inventoryWith(...directories: Directory[]): Promise<Inventory> {
  const store = new MemoryStore();
  const bootstrap = { id: "a".repeat(16), cause: "bootstrap", createdMs: 0, ancestors: [] };
  await store.write(historyLabelPath("c", bootstrap), []);
  for (const [id, bases, tip] of directories) {
    const directory = `archive-c/${id}`;
    for (const revision of bases) {
      const [timeMs, name] = [60_000 * revision, backupName("c", 60_000 * revision)];
      await store.write(name, []);
      await store.write(basePath(directory, { index: revision, revision, timeMs, name }), []);
    }
    if (tip === undefined) continue;
    const facts = { sequence: 1, first: bases[0] + 1, last: tip, revision: tip, timeMs: 60_000 * tip };
    await store.write(segmentPath(directory, { ...facts, checksum: "0".repeat(16), writer: "1" }), []);
  }
  return loadInventory(store);
}

// biome-ignore format: a table, one case a line
test.each<[string, Directory[], string, number]>([
  ["a backup is ahead of the segments", [["000001-new-aaaaaaaa", [2, 9], 5]], "", 0],
  ["the segments have stopped", [["000001-new-aaaaaaaa", [2, 9, 20], 5]], "9-20 5-9", 2],
  ["a backup was saved in a gap", [["000001-new-aaaaaaaa", [2, 9], 5], ["000002-gap-aaaaaaaa", [12], 14]], "9-12 5-9", 0],
  ["the segments were deleted", [["000001-new-aaaaaaaa", [2, 9]], ["000002-new-aaaaaaaa", [12], 14]], "9-12 2-9", 1],
  ["another history has begun", [["000001-new-aaaaaaaa", [2], 5], ["000002-new-bbbbbbbb", [12], 14]], "", 0],
])("the gaps and the missing files are reported if %s", async (_, directories, gaps, missing) => {
  const inventory = await inventoryWith(...directories);
  const found = periodsOf(inventory).filter(({ kind }) => kind === "gap");
  expect(found.map(({ from, to }) => `${from.revision}-${to.revision}`).join(" ")).toBe(gaps);
  expect(missingFiles(inventory)).toEqual(Array(missing).fill(expect.stringContaining("are missing before etcd-c-")));
});

test("the missing segments are named from the entry after the last one that is there", async () => {
  const { histories } = await inventoryWith(["000001-new-aaaaaaaa", [2, 9, 20], 5]);
  expect(missingAfter(histories[0], 5)).toBe(
    `the segments with the entries 6 to 9 are missing before ${backupName("c", 9 * 60_000)}`,
  );
});

test("a file is a backup in an unknown format only if it is large and the backup has no other file", async () => {
  const large = [nameAt(1), ...[1, 2, 3].map((minute) => `${nameAt(minute)}.zst`), "notes.txt"];
  const store = new MemoryStore(new Map(large.map((name) => [name, new Uint8Array(300)])));
  store.files.set(`${nameAt(4)}.sha256`, new Uint8Array(64));
  const { converted } = await loadInventory(store);
  expect(converted.map(({ name }) => name)).toEqual([`${nameAt(3)}.zst`, `${nameAt(2)}.zst`]);
});

test("an inventory that is restricted to some files has the spans of only those", async () => {
  const names = archive(A, [10, 20], "11-20 21-30");
  const inventory = await inventoryOfNames(...names, origin(ID_A, "bootstrap"));
  expect(filesOf(inventory)).toEqual([nameAt(20), nameAt(10), ...names.slice(2)]);
  const part = restricted(inventory, (name) => name !== nameAt(10) && name !== names[4]);
  expect(filesOf(part)).toEqual([nameAt(20), names[3], names[5]]);
  expect(periodsOf(part)).toMatchObject([{ historyId: ID_A, from: { index: 20 }, to: { index: 30 } }]);
});

const [SAME_ID, GAP] = ["000002-new-aaaaaaaa", "000002-gap-00000002"];
const IDS = [origin(ID_A, "bootstrap"), origin(ID_B, "restore", [ID_A])];
const FIRST = archive(A, [10], "11-20");

// biome-ignore format: a table, one case a line
test.each<[string, string[], string]>([
  ["a directory has a gap", archive(A, [10, 30], "11-20 31-40"), "span 30-40, gap 20-30, span 10-20"],
  ["a directory begins after a gap", [...FIRST, ...archive(GAP, [30], "31-40")], "span 30-40, gap 20-30, span 10-20"],
  ["that directory has no base", [...FIRST, ...archive(GAP, [], "31-35 36-38 39-40")], "gap 35-40, span 10-20"],
  ["that directory has only a lost base", [...FIRST, archive(GAP, [30])[1]], "span 10-20"],
  ["it is the first of its cluster", [...FIRST, ...archive(GAP, [30], "", "d")], "span 30-30, span 10-20"],
  ["it follows the second of two directories", [...archive(A, [1]), ...archive(B, [10, 25], "11-20"), ...archive("000003-gap-00000003", [30])], "span 30-30, gap 25-30, span 25-25, gap 20-25, span 10-20, span 1-1"],
  ["another cluster has a directory of the same name", [...archive(A, [1], "", "b"), ...archive(A, [10, 25], "11-20"), ...archive(GAP, [30])], "span 30-30, gap 25-30, span 25-25, gap 20-25, span 10-20, span 1-1"],
  ["it follows a backup that is ahead by no write", [...archive(A, [10, [21, 20, 21]], "11-20"), ...archive(GAP, [30])], "span 30-30, gap 20-30, span 20-20, span 10-20"],
  ["a history continues at the same revision", [...FIRST, ...archive(SAME_ID, [[21, 20, 21]]), ...IDS], "span 20-20, span 10-20"],
  ["a restored history begins at a later revision", [...FIRST, ...archive(B, [30]), ...IDS], "span 30-30, span 10-20"],
  ["two directories have no history ID", [...FIRST, ...archive(B, [30])], "span 30-30, span 10-20"],
  ["a later directory has earlier dates", [...archive(A, [30], "31-40"), ...archive(B, [10], "11-20")], "span 30-40, span 10-20"],
  ["two directories end at the same time", [...archive(A, [15], "16-20"), ...archive(B, [10], "11-20")], "span 15-20, span 10-20"],
  ["all files have the same date", archive(A, [[10, 10, 1], [30, 30, 1]], "11-20-20-1 31-40-40-1"), "span 30-40, gap 20-30, span 10-20"],
])("the periods are listed newest first if %s", async (_, names, expected) => {
  const periods = periodsOf(await inventoryOfNames(...names));
  expect(periods.map(({ kind, from, to }) => `${kind} ${from.revision}-${to.revision}`).join(", ")).toBe(expected);
});

test("only the lost backups after the start of their own directory's first span are missing", async () => {
  const own = archive(A, [5, [9, 9, 8], 9, 30, 100], "10-100");
  const other = archive(B, [150, 200], "201-300");
  const kept = [nameAt(9), nameAt(200)];
  const names = [...own, ...other].filter((name) => name.startsWith("archive-") || kept.includes(name));
  expect(missingFiles(await inventoryOfNames(...names))).toEqual([
    `the full backup ${nameAt(30)}, to which ${own[8]} refers, is missing`,
    `the full backup ${nameAt(100)}, to which ${own[9]} refers, is missing`,
  ]);
});

const IDLE = archive(A, [], "11-10");
const NO_BASE = `the archive directory ${A} has no full backup yet`;
const LOST = archive(A, [9, 10]).slice(2);
const lostText = (name: string, problem: string): string =>
  `the full backup ${name}, which the archive directory ${A} needs, ${problem}`;

// biome-ignore format: a table, one case a line
test.each<[string, string[], string[]]>([
  ["it is empty, and another has gone further", [...IDLE, ...archive(B, [5]), ...archive(C, [6, 20], "7-8")], []],
  ["it is empty, and another has gone as far", [...IDLE, ...archive(B, [10])], [NO_BASE]],
  ["it is empty, and only another cluster has gone further", [...IDLE, ...archive(B, [20], "", "d")], [NO_BASE]],
  ["its last empty segment is the latest file", [...archive(A, [], "11-10 11-10-10-11 11-10-10-30"), ...archive(B, [20])], [NO_BASE]],
  ["it has only an unknown file", [`archive-c/${A}/notes.txt`, ...archive(B, [20])], [NO_BASE]],
  ["it has entries", [...archive(A, [], "6-10 11-10"), ...archive(B, [20])], [NO_BASE]],
  ["another has gone further, and has lost its oldest backup", [...IDLE, ...archive(B, [15, 20]).slice(1)], []],
  ["it has lost its backups", [...IDLE, ...LOST, ...archive(B, [15, 20]).slice(1)], [lostText(nameAt(10), "is missing")]],
  ["it has no segment, and only an older backup was converted", [...LOST, `${nameAt(9)}.zst`], [lostText(nameAt(10), "is missing")]],
  ["its backup was converted", [...LOST, `${nameAt(10)}.zst`], [lostText(`${nameAt(10)}.zst`, "is in an unknown format: convert it back")]],
])("a directory without a span is reported, or not, if %s", async (_, names, expected) => {
  expect(missingFiles(await inventoryOfNames(...names))).toEqual(expected);
});

test("a gap that begins at a base ends at the next one", async () => {
  expect(missingFiles(await inventoryOfNames(...archive(A, [10, 20])))).toEqual([
    `the segments with the entries 11 to 20 are missing before ${nameAt(20)}`,
  ]);
});

// biome-ignore format: a table, one case a line
test.each<[string, string[], number]>([
  ["a directory begins after a gap", [...FIRST, ...archive(GAP, [30], "31-40")], 1],
  ["the gap has entries, but no writes", [...FIRST, ...archive(GAP, [[21, 20, 21]])], 0],
  ["another directory has the gap's entries", [...FIRST, ...archive(GAP, [], "13-15 16-18")], 0],
  ["a restored history begins at a later revision", [...FIRST, ...archive(B, [30]), ...IDS], 0],
])("the number of gaps that fail a verification if %s", async (_, names, count) => {
  expect(lossesIn(periodsOf(await inventoryOfNames(...names)))).toHaveLength(count);
});
