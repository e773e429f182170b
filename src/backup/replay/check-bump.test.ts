// Tests the amounts that --bump-revision needs after an earlier restore, whose cluster has left an archive.

import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { expect, onTestFinished, test, vi } from "vitest";
import { testDirectory } from "#testing";
import { basePath } from "../archive/names.js";
import { backupName } from "../backup-files.js";
import { freshRevision } from "../fresh-revision.js";
import { backupLabelPath, historyLabelPath } from "../labels.js";
import { loadIdentities } from "../store/index.js";
import { MINUTE, nameAt } from "../testkit.js";
import { checkBump } from "./check-bump.js";
import { addNames, NO_HASH_TEXT, orMessage, overwrite, record, stripHash } from "./testing/locations.js";
import { A, archive, B, C, ID_A, ID_B, ID_C, inventoryWith, labeled, origin } from "./testing/names.js";
import { Recording } from "./testkit.js";

type Bump = Parameters<typeof checkBump>[0];

const REVISION = 100;
const [OLD, NEW] = ["a", "b"].map((letter) => letter.repeat(16));

/** Checks a restore of the first of two backups. The second has reached `served`, after a restore of the first. */
function check(
  served: number,
  hasIds: boolean,
  request: Partial<Bump> & Pick<Bump, "bumpRevision">,
  servedMs = 2e6,
) {
  const location = mkdtempSync(join(tmpdir(), "check-bump-"));
  onTestFinished(() => rmSync(location, { recursive: true }));
  const [first, second] = [1e6, servedMs].map((timeMs) => backupName("c", timeMs));
  const base = { name: second, index: 1, revision: served, timeMs: servedMs };
  const labels = [
    historyLabelPath("c", { id: OLD, cause: "bootstrap", ancestors: [], createdMs: 0 }),
    historyLabelPath("c", { id: NEW, cause: "restore", ancestors: [OLD], createdMs: servedMs }),
    backupLabelPath({ backup: first, id: OLD, spanMs: 0, nonce: "1" }),
  ];
  for (const name of [
    first,
    second,
    basePath("archive-c/000001-new-bbbbbbbb", base),
    ...(hasIds ? labels : []),
  ]) {
    mkdirSync(dirname(join(location, name)), { recursive: true });
    writeFileSync(join(location, name), "only the name is read");
  }
  const restore = { file: join(location, first), revision: REVISION, newClusterId: "c", memberCount: 1 };
  return checkBump({
    ...restore,
    isPinned: false,
    scratchParent: location,
    warn: expect.unreachable,
    ...request,
  });
}

test.each([
  ["without a history ID must pass its last revision", false, 10_000],
  ["with a history ID must also leave a hundredth for unrecorded writes", true, 10_100],
])("the bump after a cluster %s", async (_, hasIds, enough) => {
  const served = REVISION + 10_000;
  expect(await check(served, hasIds, { bumpRevision: enough })).toBe(enough);
  await expect(check(served, hasIds, { bumpRevision: enough - 1 })).rejects.toThrow(
    `clients have seen revision ${served}`,
  );
  expect(await check(served, hasIds, { bumpRevision: 0 })).toBe(0);
});

test("--auto-bump passes a revision that is ahead of the clock's by a billion", async () => {
  expect(await check(1e15, true, { bumpRevision: 0, autoBump: true })).toBe(1e15 + 1e9 - REVISION);
});

test("--auto-bump stays with the clock right after another restore, and the other members accept its amount", async () => {
  const startMs = Date.UTC(2030, 0);
  const served = freshRevision(0, startMs) + 5;
  const now = vi.spyOn(Date, "now").mockReturnValue(startMs + 3000);
  onTestFinished(() => now.mockRestore());
  const amount = await check(served, true, { bumpRevision: 0, autoBump: true }, startMs + 2000);
  expect(REVISION + amount).toBe(freshRevision(0, startMs + 3000));

  now.mockReturnValue(startMs + 60 * MINUTE);
  expect(await check(served, true, { bumpRevision: amount }, startMs + 2000)).toBe(amount);
  await expect(check(served, true, { bumpRevision: served + 1 - REVISION }, startMs + 2000)).rejects.toThrow(
    "may have seen later ones",
  );
});

test("the third member may join a restored cluster only while that has no history ID", async () => {
  const warn = vi.fn();
  const request = { bumpRevision: 50, memberCount: 3, isPinned: true, warn };
  expect(await check(1000, false, request)).toBe(50);
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining("unless this member joins others"));
  await expect(check(1000, true, request)).rejects.toThrow("restore every member with --bump-revision");
});

test("without an archive, the bump must pass the later full backups of the same history", async () => {
  const location = mkdtempSync(join(tmpdir(), "check-bump-"));
  onTestFinished(() => rmSync(location, { recursive: true }));
  const recording = await Recording.open(location, 1);
  const revisions: number[] = [];
  for (let i = 0; i < 3; i++) {
    recording.run(0);
    recording.run(0);
    await recording.backUp(false);
    revisions.push(recording.revision);
  }
  recording.label(OLD, "bootstrap");
  const restore = (i: number, bumpRevision: number): Promise<number> =>
    checkBump({
      file: join(location, recording.backups[i]),
      revision: revisions[i],
      bumpRevision,
      newClusterId: "c1",
      memberCount: 1,
      isPinned: false,
      scratchParent: location,
      warn: expect.unreachable,
    });
  const lead = revisions[2] - revisions[0];
  await expect(restore(0, lead - 1)).rejects.toThrow(`clients have seen revision ${revisions[2]}:`);
  expect(await restore(0, lead)).toBe(lead);
  // The newest backup needs no evidence, so it does not matter that the others cannot be read.
  for (const name of recording.backups) writeFileSync(join(location, name), "corrupt");
  expect(await restore(2, 1)).toBe(1);
});

const DEFAULTS = { revision: REVISION, bumpRevision: 50, newClusterId: "c", memberCount: 1, isPinned: false };

/** Returns the amount or the error, and then the warnings. */
async function outcomeOf(file: string, request: Partial<Bump>, listed?: string[]): Promise<unknown[]> {
  const warnings: string[] = [];
  const bump = { ...DEFAULTS, file, scratchParent: tmpdir(), warn: (text: string) => warnings.push(text) };
  const amount = await orMessage(
    checkBump({ ...bump, ...request }, listed && (await inventoryWith(...listed))),
  );
  return [amount, ...warnings];
}

/** Checks a restore of the backup of minute 1 beside other files, by their names alone. */
function outcomeBeside(names: string[], request: Partial<Bump> = {}, nowMs = 1e9): Promise<unknown[]> {
  const now = vi.spyOn(Date, "now").mockReturnValue(nowMs);
  const outcome = outcomeOf(`memory/${nameAt(1)}`, request, [nameAt(1), ...names]);
  return outcome.finally(() => now.mockRestore());
}

function problem(seen: number | string, amount: number, bumped = 150): string {
  return (
    `--bump-revision 50 leads to revision ${bumped}, but the backups show that clients have seen revision ${seen}: ` +
    `restore every member with --bump-revision ${amount}`
  );
}

const RESTORED = [labeled(nameAt(1), ID_A)[1], origin(ID_B, "restore", [ID_A])];
const UPGRADED = [...archive(C, [400], "", "d"), origin(ID_C, "upgrade", [], "d")];

// biome-ignore format: a table, one case a line
test.each<[string, string[], Partial<Bump>, unknown[]]>([
  ["the highest revision of all archives", [...archive(A, [200]), ...archive(B, [160, 300], "161-170")], {}, [problem(300, 250)]],
  ["the margin after a restored cluster", [...RESTORED, ...archive(B, [150])], {}, [problem("150, and may have seen later ones", 100)]],
  ["a margin that is larger than the amount", [...RESTORED, ...archive(B, [10_100])], {}, [problem(10_100, 10_100)]],
  ["a margin of at most ten million", [...RESTORED, ...archive(B, [[9, 5e9, 9]])], {}, [problem(5e9, 5e9 + 1e7 - REVISION)]],
  ["only a warning for a cluster that may be unrelated", UPGRADED, {}, [50, `${problem(400, 350)}, unless cluster d has other clients`]],
  ["an error if that cluster has the new cluster's ID", UPGRADED, { newClusterId: "d" }, [problem(400, 350)]],
  ["an error if it has the backup's cluster ID", [...archive(C, [400]), origin(ID_C, "upgrade")], { newClusterId: "e" }, [problem(400, 350)]],
  ["an error if it shares the backup's history", [...UPGRADED, labeled(nameAt(1), ID_C)[1]], {}, [problem(400, 350)]],
  ["an error if no label shows its origin", archive(C, [400], "", "d"), {}, [problem(400, 350)]],
  ["a warning for a backup in an unknown format", [`${nameAt(9)}.zst`], {}, [50, `--bump-revision is not checked against ${nameAt(9)}.zst: it is in an unknown format`]],
])("the check of an amount gives %s", async (_, names, request, expected) => {
  expect(await outcomeBeside(names, request)).toEqual(expected);
});

const JOINS = [
  50,
  `${problem(200, 150)}, unless this member joins others that were restored with the same arguments`,
];
const UNPINNED = [
  `${problem(200, 150)}. To join members that are already restored, use the arguments that their restore printed`,
];
const OTHERS = archive(B, [150], "151-200");

// biome-ignore format: a table, one case a line
test.each<[string, string[], Partial<Bump>, number, unknown[]]>([
  ["may join if their archive is two minutes old", OTHERS, {}, 2 * MINUTE, JOINS],
  ["must name one state if it is older", OTHERS, {}, 2 * MINUTE + 1, UNPINNED],
  ["may then join with such arguments", OTHERS, { isPinned: true }, 2 * MINUTE + 1, JOINS],
  ["may join if only an earlier archive has stopped", [...archive(A, [160]), ...OTHERS], {}, 0, JOINS],
  ["is rejected if the others cannot be a quorum", OTHERS, { memberCount: 2 }, 0, [problem(200, 150)]],
  ["is rejected if they have another cluster ID", OTHERS, { newClusterId: "d" }, 0, [problem(200, 150)]],
  ["is rejected if any archive begins below the bumped revision", [...archive(A, [149], "150-160"), ...OTHERS], {}, 0, [problem(200, 150)]],
])("a member whose peers may already be running %s", async (_, names, request, ageMs, expected) => {
  expect(await outcomeBeside(names, { memberCount: 3, ...request }, 200 * MINUTE + ageMs)).toEqual(expected);
});

test.each([
  ["100 for each millisecond since 2025", 1000, 100_000 - REVISION],
  ["one revision if the backup has just reached that", 1, 1],
  ["the backup's lead if the clock is a second behind", -999, 100_001],
  ["a billion if the clock is a year behind", -365 * 24 * 60 * MINUTE, 1e9],
])("--auto-bump adds up to %s", async (_, sinceMs, expected) => {
  const request = { bumpRevision: 0, autoBump: true };
  expect(await outcomeBeside([], request, Date.parse("2025-01-01T00:00:00Z") + sinceMs)).toEqual([expected]);
});

test.each([
  ["has another name", "s3://bucket/snapshot.db"],
  ["is not listed", `s3://bucket/${nameAt(2)}`],
])("a file that %s is not compared with the backups beside it", async (_, file) => {
  expect(await outcomeOf(file, {}, [nameAt(1), ...OTHERS])).toEqual([50]);
});

test("a symbolic link is checked as the backup that it stands for, unlike a copy", async () => {
  const [location, elsewhere] = [testDirectory(), testDirectory()];
  addNames(location, nameAt(1), "copy.db", ...OTHERS);
  symlinkSync(join(location, nameAt(1)), join(elsewhere, "latest.db"));
  expect(await outcomeOf(join(elsewhere, "latest.db"), {})).toEqual([problem(200, 150)]);
  expect(await outcomeOf(join(location, "copy.db"), {})).toEqual([50]);
});

test.each([
  ["a file", "latest.db", (file: string) => `the location of ${file}`],
  ["a location", nameAt(1), dirname],
])("%s that cannot be examined only causes a warning", async (_, name, evidenceOf) => {
  const file = join(testDirectory(), "missing", name);
  const warning = `--bump-revision is not checked against ${evidenceOf(file)}: `;
  expect(await outcomeOf(file, {})).toEqual([50, expect.stringContaining(warning)]);
});

test("a later backup that cannot be verified gives way to the one before it", async () => {
  const { location, backups } = await record("put lone put put lone put lone");
  const file = stripHash(location, backups[2]);
  expect(await outcomeOf(join(location, backups[0]), { revision: 2, bumpRevision: 1 })).toEqual([
    expect.stringContaining("clients have seen revision 4:"),
    `--bump-revision is not checked against ${backups[2]}: cannot use the backup ${file}: ${NO_HASH_TEXT}`,
  ]);
});

test("a restore to an earlier revision of a backup must pass that backup's own last revision", async () => {
  const { location, backups } = await record("put lone put put lone");
  const [file, request] = [join(location, backups[1]), { revision: 2, bumpRevision: 1, isRewound: true }];
  expect(await outcomeOf(file, request)).toEqual([expect.stringContaining("clients have seen revision 4:")]);
  // An older backup is no evidence, even if the file cannot be read again.
  for (const name of backups) overwrite(location, name);
  expect(await outcomeOf(file, request)).toEqual([1, expect.stringContaining(`against ${backups[1]}:`)]);
});

test("the age of a full backup does not show that the other members have stopped", async () => {
  const { location, backups } = await record("put lone put compact put lone");
  const request = { revision: 2, bumpRevision: 1, memberCount: 3 };
  expect(await outcomeOf(join(location, backups[0]), request)).toEqual([
    1,
    expect.stringContaining("unless this member joins others"),
  ]);
});

test("later backups that are encrypted are read with the private keys of the restore", async () => {
  const identity = await generateIdentity();
  const recipient = await identityToRecipient(identity);
  const { location } = await record("put put lone", { recipient });
  const identities = await loadIdentities([overwrite(location, "key", identity)]);
  const request = { revision: 1, bumpRevision: 1, identities };
  expect(await outcomeOf(overwrite(location, nameAt(0)), request)).toEqual([
    expect.stringContaining("clients have seen revision 3:"),
  ]);
});
