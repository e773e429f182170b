// Tests which point the operator is offered after a file has turned out to be corrupt.

import { expect, test } from "vitest";
import { ArchiveError } from "../archive/index.js";
import { nameAt } from "../testkit.js";
import { lastPointText } from "./last-point.js";
import { BadBackupError } from "./segment-reader.js";
import { A, ID_A, ID_B, inventoryWith, labeled, origin, timeAt } from "./testing/names.js";
import { archiveOf } from "./testing/segments.js";

const START = "The last point before it that can be restored is";
const CORRUPT = new BadBackupError("corrupt");

/** Fakes the files of a location, in which the backup `failed` throws `error` and all others have revision 7. */
async function filesWith(failed: string, error: Error, ...script: string[]) {
  const { reader, inventory } = await archiveOf(...script);
  const startOf = async ({ backup }: { backup: string }) => {
    if (backup === failed) throw error;
    return { revision: 7 };
  };
  return { segments: reader, inventory, startOf, pathOf: (name: string) => `/backups/${name}` };
}

// biome-ignore format: a table, one case a line
test.each<[string, string[], number | undefined]>([
  ["the one before it, and no later one", [1, 2, 9].flatMap((minute) => labeled(nameAt(minute), ID_A)), 2],
  ["one of its parent", [...labeled(nameAt(2), ID_B), origin(ID_A, "restore", [ID_B])], 2],
  ["none of an unrelated history", [...labeled(nameAt(1), ID_A), ...labeled(nameAt(2), ID_B)], 1],
  ["none of another cluster", [nameAt(2, "d")], undefined],
])("a corrupt backup is replaced by %s", async (_, names, minute) => {
  const inventory = await inventoryWith(...labeled(nameAt(5), ID_A), ...names);
  const text = await lastPointText(await filesWith(nameAt(5), CORRUPT), inventory, nameAt(5), CORRUPT);
  expect(text).toBe(minute && `${START} revision 7 at ${timeAt(minute)}: name the file /backups/${nameAt(minute)}`);
});

// biome-ignore format: a table, one case a line
test.each<[string, string[], number | undefined, number]>([
  ["before a corrupt segment", ["put@1 backup", "put@2 put@3", "put@4 corrupt"], undefined, 3],
  ["before a segment that has failed in the replay", ["put@1 backup", "put@2", "put@3", "put@4"], 2, 2],
  ["from the backup of the route, even if earlier segments are lost", ["put@1 backup lost", "put@2", "put@3 corrupt"], undefined, 2],
])("the point is the last mark %s", async (_, script, failed, second) => {
  const files = await filesWith("", CORRUPT, ...script);
  const [{ bases, segments }] = files.inventory.histories;
  const failure = failed === undefined ? CORRUPT : new ArchiveError(segments[failed].path, "does not fit");
  expect(await lastPointText(files, files.inventory, bases[1].name, failure)).toBe(
    `${START} revision ${second + 1} at 1970-01-01T00:00:0${second}Z: ask for that revision, with --history ${A}`,
  );
});

test("the point is the base itself if the intact segments have no later mark", async () => {
  const files = await filesWith("", CORRUPT, "put@1 put@2 backup@3 put", "put@4 corrupt");
  const text = await lastPointText(files, files.inventory, files.inventory.backups[0].name, CORRUPT);
  expect(text).toContain("revision 3 at 1970-01-01T00:00:03Z");
});

test.each([
  ["a backup", nameAt(0), "put@1"],
  ["a segment", "", "put@1 unavailable"],
])("the search ends if the location fails at %s", async (_, failed, script) => {
  const files = await filesWith(failed, new Error("the destination is unavailable"), script);
  await expect(lastPointText(files, files.inventory, nameAt(0), CORRUPT)).rejects.toThrow("is unavailable");
});
