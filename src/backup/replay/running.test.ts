// Tests which of a running cluster's histories are searched for a revision.

import { expect, test, vi } from "vitest";
import { MemoryStore } from "../../sim/recovery/memory-store.js";
import { basePath } from "../archive/names.js";
import { backupName, stemOf } from "../backup-files.js";
import { divergedLabelPath, historyLabelPath } from "../labels.js";
import { nameAt } from "../testkit.js";
import { type Inventory, loadInventory } from "./inventory.js";
import { assertNoCopyHas, withoutAncestors } from "./running.js";
import { BadBackupError } from "./segment-reader.js";
import { A, archive, B, C, ID_A, ID_B, ID_C, inventoryWith, labeled, origin } from "./testing/names.js";

const [PARENT, OWN, GONE] = ["a", "b", "c"].map((letter) => letter.repeat(16));

/** Lists the archives of a parent, from revision 10, and of its restored copy, from revision 50. */
async function inventoryFor(historyIds: string[]): Promise<Inventory> {
  const store = new MemoryStore();
  for (const [i, id] of [PARENT, OWN].entries()) {
    const [timeMs, ancestors] = [60_000 * (i + 1), i === 0 ? [] : [PARENT]];
    const base = { name: backupName("c", timeMs), index: 1, revision: [10, 50][i], timeMs };
    await store.write(
      historyLabelPath("c", { id, cause: ["bootstrap", "restore"][i], createdMs: timeMs, ancestors }),
      [],
    );
    await store.write(base.name, []);
    await store.write(basePath(`archive-c/00000${i + 1}-new-${id.slice(0, 8)}`, base), []);
  }
  return { ...(await loadInventory(store)), running: { clusterId: "c", historyIds } };
}

test.each([
  ["the archive of its own history has it", 50, ["bbbbbbbb"]],
  ["the first backup of its own history has not compacted it", 30, ["bbbbbbbb"]],
  ["only the parent has it", 29, ["aaaaaaaa", "bbbbbbbb"]],
])(
  "the parent of a restored cluster is searched for a revision, or not, if %s",
  async (_, revision, kept) => {
    const inventory = await inventoryFor([OWN, PARENT]);
    const files = { fullBackup: async () => ({ oldestRevision: 30, revision: 50 }) };
    const { histories } = await withoutAncestors(files, inventory, revision);
    expect(histories.map(({ id }) => id.slice(-8)).sort()).toEqual(kept);
  },
);

test("no backup of the oldest history at the location is opened, even if it has further ancestors", async () => {
  const inventory = await inventoryFor([OWN, PARENT, GONE]);
  const fullBackup = vi.fn(async (_name: string) => ({ oldestRevision: 30, revision: 50 }));
  expect(await withoutAncestors({ fullBackup }, inventory, 5)).toEqual(inventory);
  expect(fullBackup).toHaveBeenCalledExactlyOnceWith(backupName("c", 120_000));
});

/** Fakes full backups by their minutes. Each has a range of revisions, or fails. No other may be opened. */
function filesWith(backups: Record<number, [oldest: number, newest: number] | Error>) {
  const byName = new Map(Object.entries(backups).map(([minute, one]) => [nameAt(Number(minute)), one]));
  return {
    async fullBackup(name: string) {
      const found = byName.get(name) ?? new Error(`${name} was opened`);
      if (found instanceof Error) throw found;
      return { oldestRevision: found[0], revision: found[1] };
    },
  };
}

const CORRUPT = new BadBackupError("corrupt");
/** C was restored from B, and B from A. The last backups have no archive, and one of them has no history ID. */
const GENERATIONS = [
  ...[...archive(A, [10]), origin(ID_A, "bootstrap")],
  ...[...archive(B, [20, 30]), origin(ID_B, "restore", [ID_A])],
  ...[40, 50].flatMap((minute) => labeled(nameAt(minute), ID_C)),
  origin(ID_C, "restore", [ID_B]),
  nameAt(60),
];

// biome-ignore format: a table, one case a line
test.each<[string, Parameters<typeof filesWith>[0], string[]]>([
  ["its own oldest backup reaches back", { 40: [20, 40] }, []],
  ["that one is corrupt, and the next reaches back", { 40: CORRUPT, 50: [20, 50] }, []],
  ["the first span of its parent begins there", { 40: [21, 40] }, [B]],
  ["all its own backups are corrupt", { 40: CORRUPT, 50: CORRUPT }, [B]],
])("the older generations of a cluster are left out for a revision if %s", async (_, backups, expected) => {
  const running = { clusterId: "c", historyIds: [ID_C, ID_B, ID_A] };
  const inventory = { ...(await inventoryWith(...GENERATIONS)), running };
  const { histories } = await withoutAncestors(filesWith(backups), inventory, 20);
  expect(histories.map(({ id }) => id)).toEqual(expected);
});

test("a location that fails does not count as a corrupt backup", async () => {
  const inventory = await inventoryFor([OWN, PARENT]);
  await expect(withoutAncestors(filesWith({ 2: new Error("timeout") }), inventory, 5)).rejects.toThrow(
    "timeout",
  );
});

/** The archive has the revisions 10 to 30. A diverged copy has saved one backup, and so has an unrelated history. */
const COPIED = [
  ...archive(C, [5]),
  ...archive("000004-new-aaaaaaaa", [10], "11-30"),
  origin(ID_A, "bootstrap"),
  ...labeled(nameAt(40), ID_A),
  divergedLabelPath("c", stemOf(nameAt(40))),
  ...labeled(nameAt(50), ID_B),
];

// biome-ignore format: a table, one case a line
test.each<[string, boolean, [number, number] | Error]>([
  ["has only that revision", true, [20, 20]],
  ["has compacted it", false, [21, 25]],
  ["ends before it", false, [15, 19]],
  ["is corrupt", false, CORRUPT],
])("whether an archived revision is ambiguous if the backup of a diverged copy %s: %s", async (_, isAmbiguous, copy) => {
  const all = await inventoryWith(...COPIED);
  const inventory = { ...all, running: { clusterId: "c", historyIds: [ID_A] } };
  const check = assertNoCopyHas(filesWith({ 40: copy }), inventory, all.histories[1], 20);
  const choices = /^revision 20 is ambiguous.*: choose --history 000004-new-aaaaaaaa \([^)]*\) or the file \S+ \([^)]*\)$/;
  await (isAmbiguous ? expect(check).rejects.toThrow(choices) : expect(check).resolves.toBeUndefined());
});

test("the backups of a copy are not opened without a running cluster, or if its archive begins earlier", async () => {
  const all = await inventoryWith(...COPIED);
  await expect(assertNoCopyHas(filesWith({}), all, all.histories[1], 20)).resolves.toBeUndefined();
  const copy = "000002-new-aaaaaaaa";
  const names = [...archive(A, [10], "11-30"), ...archive(copy, [15]), divergedLabelPath("c", copy)];
  const inventory = { ...(await inventoryWith(...names)), running: { clusterId: "c", historyIds: [] } };
  await expect(
    assertNoCopyHas(filesWith({}), inventory, inventory.histories[0], 20),
  ).resolves.toBeUndefined();
});
