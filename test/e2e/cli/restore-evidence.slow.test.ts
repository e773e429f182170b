// Tests that a restore, a verification and a history claim only what the backups prove: which time was reached,
// whose data it is, and what was left out.

import fs, {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterAll, afterEach, describe, expect, test, vi } from "vitest";
import { inventoryOf, openBackups } from "#backup";
import { formatTime, utf8, utf8Text } from "#base";
import { Operation } from "#proto";
import { HISTORY_KEY, parseHistory } from "#server";
import { openDatabaseFile } from "#storage";
import { divergedLabelPath, LABELS_DIRECTORY } from "../../../src/backup/labels.js";
import { Recording, type RecordingOptions, START_MS } from "../../../src/backup/replay/testkit.js";
import { DirectoryStore } from "../../../src/backup/store/directory-store.js";
import { type Outcome, runOurUtl } from "./in-process.js";

const HOUR_MS = 3_600_000;
const [A, B, C] = ["a", "b", "c"].map((digit) => digit.repeat(16));
const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

const root = mkdtempSync(join(tmpdir(), "restore-evidence-"));
let count = 0;
const newPath = (): string => join(root, String(++count));
afterAll(() => rmSync(root, { recursive: true, force: true }));
afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

async function restore(...args: string[]): Promise<Outcome> {
  const dataDir = newPath();
  const outcome = await runOurUtl("snapshot", "restore", ...args, "--data-dir", dataDir);
  expect(existsSync(dataDir)).toBe(outcome.code === 0);
  return outcome;
}

function put(recording: Recording): void {
  recording.apply(Operation.Put, { key: utf8("k") });
}

async function flush(recording: Recording): Promise<string> {
  recording.mark();
  await recording.archive(false);
  return formatTime(recording.marks.at(-1)!.timeMs);
}

/** Returns a cluster with a full backup at `revision`, and one archived write after it. */
async function begin(location: string, options: RecordingOptions = {}, revision = 2): Promise<Recording> {
  const recording = await Recording.open(location, 1, options);
  while (recording.revision < revision) put(recording);
  await recording.begin();
  put(recording);
  await flush(recording);
  return recording;
}

describe("a restore to a time", () => {
  const asked = formatTime(START_MS + HOUR_MS / 2);
  const reached = formatTime(START_MS + 2000);
  const restart = (recording: Recording): void =>
    recording.apply(Operation.ClusterMemberAttrSet, { memberID: 1n });

  test("prints the time that is certain, also if the cluster was idle or restarted", async () => {
    const recording = await begin(newPath());
    recording.timeMs += HOUR_MS;
    restart(recording);
    put(recording);
    const next = await flush(recording);
    const { stdout } = await restore(recording.location, "--at", asked);
    expect(stdout).toContain(`Restored revision 3, the state at ${reached}, from`);
    expect(stdout).toContain(`The next entry in the archive was recorded at ${next}.`);
    expect(stdout).not.toContain(asked);
  });

  test("accepts the time in the name of an idle cluster's newest backup, which no segment has reached", async () => {
    const recording = await begin(newPath());
    recording.timeMs += HOUR_MS + 500;
    recording.mark();
    await recording.backUp();
    const named = formatTime(recording.timeMs - 500);
    const { stdout } = await restore(recording.location, "--at", named);
    expect(stdout).toContain(`Restored revision 3, the state at ${named}, from`);
  });

  const LATE_MARKS: Record<string, (recording: Recording) => Promise<unknown>> = {
    "only after a restart": async (recording) => {
      restart(recording);
      await flush(recording);
    },
    "a restart, which lost their times": async (recording) => {
      // The only voter starts: one mark covers the old writes and its election, in two segments.
      await flush(recording);
      recording.timeMs -= 1000;
      recording.elect();
      recording.mark();
      put(recording);
      await flush(recording);
    },
    "a member that had fallen behind": async (recording) => {
      recording.mark();
      Object.assign(recording.marks.at(-1)!, { isLate: true });
      await recording.archive(false);
    },
    "archived late": async (recording) => {
      put(recording);
      recording.mark();
      recording.timeMs += HOUR_MS;
      put(recording);
      await flush(recording);
    },
  };

  test.each(Object.keys(LATE_MARKS))(
    'is rejected if the next writes are dated too late: "%s"',
    async (cause) => {
      const recording = await begin(newPath());
      put(recording);
      recording.timeMs += HOUR_MS;
      await LATE_MARKS[cause](recording);
      const { code, stderr } = await restore(recording.location, "--at", asked);
      expect([code, stderr]).toEqual([1, expect.stringContaining(cause)]);
      expect(stderr).toContain(`to be earlier is revision 3 at ${reached}. The next one`);
      expect((await restore(recording.location, "--at", reached)).stdout).toContain("Restored revision 3,");
    },
  );

  test("is rejected if the clock was ahead, and a time in the future is never printed as reached", async () => {
    const startMs = Date.now() - HOUR_MS;
    const recording = await begin(newPath(), { startMs });
    recording.timeMs += 24 * HOUR_MS;
    put(recording);
    await flush(recording);
    expect((await restore(recording.location, "--at", "10m")).stderr).toContain("a clock that was ahead");
    const newest = await restore(recording.location);
    expect(newest.stdout).toContain("Restored revision 4 from");
    expect(newest.stderr).toContain("so a clock is wrong");
  });

  test("is rejected if later files show that the clock was ahead", async () => {
    const recording = await begin(newPath());
    for (const stepMs of [24 * HOUR_MS, -23 * HOUR_MS]) {
      recording.timeMs += stepMs;
      put(recording);
      await flush(recording);
    }
    expect((await restore(recording.location, "--at", asked)).code).toBe(1);
  });

  /** Revision 4 is written an hour after revision 3. The clock is then set back for revision 5 and a full backup. */
  async function withClockSetBack(startMs: number): Promise<Recording> {
    const recording = await begin(newPath(), { startMs });
    for (const stepMs of [HOUR_MS, -2 * HOUR_MS]) {
      recording.timeMs += stepMs;
      put(recording);
      await flush(recording);
    }
    await recording.backUp();
    return recording;
  }

  test("is rejected if a clock that was set back has made the archive pass that time twice", async () => {
    const recording = await withClockSetBack(START_MS);
    recording.timeMs += 3 * HOUR_MS;
    put(recording);
    const corrected = await flush(recording);
    const { location } = recording;
    for (const time of [reached, asked]) {
      const { code, stderr } = await restore(location, "--at", time);
      expect([code, stderr]).toEqual([1, expect.stringMatching(/set back.* revision 3 .* revision 5 /)]);
    }
    expect((await restore(location, "--at", corrected)).stdout).toContain("Restored revision 6,");
    expect((await restore(location, "--at-revision=3")).code).toBe(0);
  });

  test("is accepted after a full backup of a member whose clock is ahead of the writer's", async () => {
    const recording = await begin(newPath());
    recording.marks.push({ ...recording.marks.at(-1)!, timeMs: recording.timeMs + HOUR_MS });
    await recording.backUp();
    recording.marks.pop();
    put(recording);
    const time = await flush(recording);
    expect((await restore(recording.location, "--at", time)).stdout).toContain("Restored revision 4,");
  });

  test("has no later write from the full backup of a member whose clock is behind the writer's", async () => {
    const recording = await begin(newPath());
    for (const second of [2, 3]) {
      put(recording);
      recording.mark();
      recording.marks.push({ ...recording.marks.at(-1)!, timeMs: START_MS + second * 1000 });
      await recording.backUp();
      recording.marks.pop();
    }
    put(recording);
    await flush(recording);
    for (const revision of [3, 4, 5]) {
      const time = formatTime(START_MS + (revision - 1) * 1000);
      const { stdout } = await restore(recording.location, "--at", time);
      expect(stdout).toContain(`Restored revision ${revision},`);
    }
  });

  test("is accepted after a clock was set back, if the earlier dates are still in the future", async () => {
    const recording = await withClockSetBack(Date.now() - HOUR_MS / 2);
    recording.timeMs += 1.25 * HOUR_MS;
    put(recording);
    const time = await flush(recording);
    expect((await restore(recording.location, "--at", time)).stdout).toContain("Restored revision 6,");
  });

  /** A member without a quorum archives a write of an hour later under the time of the previous segment. */
  async function endWithoutQuorum(hasMark: boolean): Promise<{ location: string; written: string }> {
    const recording = await begin(newPath());
    const confirmedMs = recording.timeMs;
    recording.timeMs += HOUR_MS;
    put(recording);
    recording.mark();
    await recording.archive(false, { timeMs: confirmedMs, hasMarks: hasMark });
    return { location: recording.location, written: formatTime(recording.timeMs) };
  }

  test("does not give writes that were archived without a quorum the time of the state before them", async () => {
    const { location, written } = await endWithoutQuorum(true);
    expect((await restore(location, "--at", asked)).stderr).toContain(
      `are revision 3 at ${reached} (archive directory 000001-new-00000001) and revision 4 at ${written}`,
    );
    const { stdout } = await restore(location);
    expect(stdout).toContain(`Restored revision 4, written by ${written}, from`);
    expect(stdout).toContain(`The archive is known to be complete only up to ${reached}.`);
  });

  test("gives such writes no time if their member has recorded none", async () => {
    const { location } = await endWithoutQuorum(false);
    expect((await restore(location, "--at", asked)).stderr).toContain(`is revision 3 at ${reached}`);
    for (const point of [[], ["--at-revision=4"]])
      expect((await restore(location, ...point)).stdout).toContain("Restored revision 4 from");
  });

  test("is rejected if a later full backup is ahead of the segments", async () => {
    const recording = await begin(newPath());
    put(recording);
    recording.timeMs += HOUR_MS;
    recording.mark();
    await recording.backUp();
    expect((await restore(recording.location, "--at", asked)).stderr).toContain("it is in a gap");
  });
});

describe("at a location with several clusters", () => {
  const later = (hours: number, digits: string): RecordingOptions => ({
    history: `00000${hours + 1}-new-${digits.slice(0, 8)}`,
    startMs: START_MS + hours * HOUR_MS,
  });

  test("a time or revision that only one of two concurrent clusters has needs --cluster-id", async () => {
    const { location } = await begin(newPath());
    const staging = await begin(location, { clusterId: "c2" });
    put(staging);
    for (const point of [`--at=${await flush(staging)}`, "--at-revision=4"]) {
      expect((await restore(location, point)).stderr).toMatch(
        /choose --cluster-id c2 .* or --cluster-id c1 /,
      );
      expect((await restore(location, point, "--cluster-id=c2")).code).toBe(0);
    }
  });

  test("an empty cluster that replaced the real one is not taken for it", async () => {
    const real = await begin(newPath(), later(0, A));
    const { location } = real;
    real.label(A, "bootstrap");
    const empty = await begin(location, later(1, B), 5);
    empty.label(B, "bootstrap");
    for (const point of [[], ["--at-revision=6"], [`--at=${formatTime(empty.timeMs)}`]]) {
      expect((await restore(location, ...point)).stderr).toMatch(
        /ambiguous.*--history 000002-new-bbbbbbbb .* or --history 000001-new-aaaaaaaa /,
      );
    }
    expect((await restore(location, `--at=${formatTime(real.timeMs)}`)).code).toBe(0);
    expect((await restore(location, "--history", A)).stdout).toContain(`--history ${A} --at-revision 3`);
    (await begin(location, later(2, C), 3)).label(C, "restore", A);
    expect((await restore(location)).stdout).toContain(`--history ${C} --at-revision 4`);
  });

  test("an empty cluster is recognized without history IDs, and without an archive", async () => {
    const { location } = await begin(newPath());
    await begin(location, later(1, B), 1);
    expect((await restore(location)).stderr).toContain("is ambiguous");

    const plain = newPath();
    const old = await Recording.open(plain, 1);
    const empty = await Recording.open(plain, 1, later(1, B));
    for (const recording of [old, empty]) {
      recording.mark();
      await recording.backUp(false);
    }
    expect((await restore(plain)).code).toBe(0);
    empty.label(B, "bootstrap");
    expect((await restore(plain)).stderr).toMatch(`--history ${B} (cluster c1,`);
    expect((await restore(plain, "--history", B)).stdout).toContain(empty.backups[0]);
  });

  test.each([
    ["bootstrap", 1],
    ["upgrade", 0],
  ])(
    "after backups that are labeled without an ID, a restore of a later %s exits with %i",
    async (cause, code) => {
      const location = newPath();
      const [mixed, next] = [
        await Recording.open(location, 1),
        await Recording.open(location, 1, later(1, B)),
      ];
      for (const recording of [mixed, next]) {
        recording.mark();
        await recording.backUp(false);
      }
      mixed.labelWithoutId();
      next.label(B, cause);
      expect((await restore(location)).code).toBe(code);
      // The cluster has labeled those backups again, so they are its own.
      mixed.label(B, cause);
      expect((await restore(location)).code).toBe(0);
    },
  );

  test.each([true, false])(
    "a later cluster that has not got its ID yet is not taken for the earlier one (archive: %s)",
    async (isArchived) => {
      const real = await begin(newPath(), later(0, A));
      real.label(A, "bootstrap");
      const empty = await Recording.open(real.location, 1, later(1, B));
      put(empty);
      empty.mark();
      await (isArchived ? empty.begin() : empty.backUp(false));
      empty.labelWithoutId();
      expect((await restore(real.location)).stderr).toMatch(/ambiguous.* or --history 000001-new-aaaaaaaa /);
      expect((await restore(real.location, "--history", A)).stdout).toContain("Restored revision 3,");
      empty.label(B, "restore", A);
      expect((await restore(real.location)).stdout).toContain(empty.backups[0]);
    },
  );

  test.each([true, false])(
    "a restore records the history that only the labels know as its parent (archive: %s)",
    async (isArchived) => {
      const recording = await Recording.open(newPath(), 1, later(0, B));
      recording.mark();
      await (isArchived ? recording.begin() : recording.backUp(false));
      put(recording);
      if (isArchived) await flush(recording);
      recording.label(B, "restore", A);
      const dataDir = newPath();
      await runOurUtl("snapshot", "restore", recording.location, "--data-dir", dataDir);
      const file = openDatabaseFile(join(dataDir, "member/snap/db"));
      const found: unknown[] = [];
      file.scan("meta", (key, value) => {
        if (utf8Text(key) === HISTORY_KEY) found.push(parseHistory(value));
      });
      file.close();
      expect(found).toEqual([{ id: B, ancestors: [A], cause: "restore", createdMs: START_MS }]);
    },
  );

  test.each([
    ["restore", "c2", 1],
    ["force-new-cluster", "c1", 1],
    ["upgrade", "c1", 1],
    ["force-new-cluster", "c2", 0],
    ["upgrade", "c2", 0],
  ])(
    "--bump-revision below a later %s of cluster %s, whose parent is unknown, is reported and exits with %i",
    async (cause, clusterId, exitCode) => {
      const upgraded = await begin(newPath(), later(0, A));
      const { location } = upgraded;
      upgraded.label(A, "upgrade");
      (await begin(location, { ...later(1, B), clusterId }, 13)).label(B, cause);
      const { code, stderr } = await restore(location, "--history", A, ...bumpBy(10));
      expect([code, stderr]).toEqual([exitCode, expect.stringContaining("have seen revision 14")]);
    },
  );

  /** Saves a full backup without an archive, of the history `id`, which was restored from A. */
  async function saveAlone(location: string, id: string, hours: number, revision: number): Promise<string> {
    const recording = await Recording.open(location, 1, later(hours, id));
    while (recording.revision < revision) put(recording);
    recording.mark();
    await recording.backUp(false);
    if (id === A) recording.label(A, "bootstrap");
    else recording.label(id, "restore", A);
    return recording.backups[0];
  }

  test("without an archive, a revision is searched in each history, and two of them need --history", async () => {
    const location = newPath();
    const parent = await saveAlone(location, A, 0, 6);
    const child = await saveAlone(location, B, 1, 4);
    expect((await restore(location, "--at-revision=4")).stderr).toMatch(`ambiguous`);
    expect((await restore(location, "--at-revision=4", "--history", B)).stdout).toContain(child);
    expect((await restore(location, "--at-revision=5")).stdout).toContain(parent);
    expect((await restore(location)).stdout).toContain(child);
  });

  test("without an archive, the newest state is ambiguous if a restored copy ran beside the original", async () => {
    const location = newPath();
    for (const [hours, id] of [A, B, A, B].entries()) await saveAlone(location, id, hours, 2);
    expect((await restore(location)).stderr).toMatch(
      new RegExp(`ambiguous.*--history ${B} .* or --history ${A} `),
    );
  });

  test("a full backup that is dated in the future is not taken for the newest", async () => {
    const location = newPath();
    const ahead = await saveAlone(location, A, (Date.now() - START_MS) / HOUR_MS + 24, 2);
    expect((await restore(location)).code).toBe(0);
    const current = await saveAlone(location, A, 0, 3);
    expect((await restore(location)).stderr).toContain(`Choose the file ${ahead} or the file ${current}`);
  });

  test("a full backup that was dated ahead does not hide later writes once its date has passed", async () => {
    const location = newPath();
    const older = await saveAlone(location, A, 0, 3);
    const current = await saveAlone(location, A, 1, 5);
    expect((await restore(location)).stdout).toContain(current);
    const ahead = await saveAlone(location, A, 2, 2);
    for (const selection of [[], ["--history", A]]) {
      const { stderr } = await restore(location, ...selection);
      expect(stderr).toMatch(new RegExp(`choose the file ${ahead} .* entry 8\\) or the file ${current} `));
      expect(stderr).not.toContain(older);
    }
    expect((await restore(location, "--at-revision=5")).stdout).toContain(current);
    renameSync(join(location, current), join(location, `${current}.zst`));
    rmSync(join(location, older));
    expect((await restore(location)).stderr).toContain("is in an unknown format");
  });

  test("without history IDs, a backup with fewer entries than an earlier one is not taken for the newest", async () => {
    const location = newPath();
    for (const hours of [0, 1]) {
      const recording = await Recording.open(location, 1, later(hours, A));
      if (hours === 0) put(recording);
      recording.mark();
      await recording.backUp(false);
      recording.labelWithoutId();
    }
    expect((await restore(location)).stderr).toContain("is ambiguous");
  });

  test("a history is not taken for newer than one that was restored from it", async () => {
    const location = newPath();
    await saveAlone(location, A, 1, 2);
    await saveAlone(location, B, 0, 3);
    expect((await restore(location)).stderr).toContain(`or --history ${B} `);
  });

  test.each([
    { revision: 2, hasDiverged: false, code: 1 },
    { revision: 9, hasDiverged: true, code: 1 },
    { revision: 9, hasDiverged: false, code: 0 },
  ])("a second archive of one history may be that of a disk that was rolled back: %o", async (row) => {
    const real = await begin(newPath(), later(0, A), 5);
    const { location } = real;
    real.label(A, "bootstrap");
    await begin(location, later(1, A), row.revision);
    if (row.hasDiverged) writeFileSync(join(location, divergedLabelPath("c1", "000001-new-aaaaaaaa")), "");
    const { code, stderr } = await restore(location);
    expect([code, stderr.includes("or --history 000001-new-aaaaaaaa")]).toEqual([row.code, row.code === 1]);
    expect((await restore(location, "--history=000001-new-aaaaaaaa")).stdout).toContain(
      "Restored revision 6,",
    );
  });

  test("without an archive, a diverged backup is offered beside the later ones", async () => {
    const location = newPath();
    const lost = await saveAlone(location, A, 0, 3);
    await saveAlone(location, A, 1, 5);
    writeFileSync(join(location, divergedLabelPath("c1", lost.replace(".db", ""))), "");
    for (const point of [[], ["--at-revision=3"]])
      expect((await restore(location, ...point)).stderr).toContain(`the file ${lost}`);
  });

  test("a running cluster gets its own history, then its parent's, and never an unrelated one", async () => {
    const parent = await begin(newPath(), later(0, A));
    const { location } = parent;
    parent.label(A, "bootstrap");
    const own = await Recording.open(location, 1, { ...later(1, B), clusterId: "c2" });
    while (own.revision < 3) put(own);
    // Without this compaction, the cluster's own full backup would have revision 2 too.
    own.apply(Operation.Compaction, { revision: 3n });
    await own.begin();
    put(own);
    await flush(own);
    own.label(B, "restore", A);
    const reader = await openBackups(location, { running: { clusterId: "c2", historyIds: [B, A] } });
    const found = [await reader.resolve({ revision: 3 }), await reader.resolve({ revision: 2 })];
    await reader.close();
    expect(found.map(({ historyId }) => historyId)).toEqual([B, A]);
    await expect(openBackups(location, { running: { clusterId: "c1", historyIds: [C] } })).rejects.toThrow(
      "not of this cluster's data",
    );
  });

  test("labels that cannot be listed cause a warning", async () => {
    const { location } = await begin(newPath());
    writeFileSync(join(location, LABELS_DIRECTORY), "");
    const { code, stderr } = await restore(location);
    expect([code, stderr]).toEqual([
      0,
      expect.stringContaining("different history IDs cannot be told apart"),
    ]);
  });

  test("--bump-revision must pass the revisions of an earlier restore", async () => {
    const { location } = await begin(newPath(), later(0, A));
    await begin(location, { ...later(1, B), clusterId: "c2" }, 13);
    const bump = (amount: number): Promise<Outcome> =>
      restore(location, "--cluster-id=c1", `--bump-revision=${amount}`, "--mark-compacted");
    expect((await bump(10)).stderr).toContain(
      "have seen revision 14: restore every member with --bump-revision 21",
    );
    expect(await bump(21)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("--bump-revision 21 --mark-compacted ..."),
    });
  });

  const bumpBy = (amount: number): string[] => [`--bump-revision=${amount}`, "--mark-compacted"];

  async function autoBump(...source: string[]): Promise<number> {
    const { stdout, stderr } = await restore(...source, "--auto-bump");
    const amount = Number(/--bump-revision (\d+) --mark-compacted/.exec(stdout)?.[1]);
    for (const log of [stderr, (await restore(...source, ...bumpBy(amount))).stderr])
      expect(log).toMatch(new RegExp(`"new-latest-revision": ?${3 + amount}\\b`));
    return amount;
  }

  test("--auto-bump passes an earlier restore that has left no backup", async () => {
    const location = newPath();
    const file = join(location, await saveAlone(location, A, 0, 3));
    const now = vi.spyOn(Date, "now").mockReturnValue(Date.UTC(2030, 0));
    const first = await autoBump(file);
    now.mockReturnValue(Date.UTC(2030, 0) + HOUR_MS);
    expect(await autoBump(location)).toBe(first + 360e6);
    expect((await restore(file, "--auto-bump", ...bumpBy(1))).stderr).toContain("mutually exclusive");
  });

  test("--auto-bump passes the later backups, even if the clock is behind", async () => {
    const location = newPath();
    const file = join(location, await saveAlone(location, A, 0, 3));
    await saveAlone(location, B, 1, 14);
    vi.spyOn(Date, "now").mockReturnValue(0);
    expect(await autoBump(file)).toBe(1e9 + 11);
  });

  test("without an archive, --bump-revision must pass the later full backups, unless the file is alone", async () => {
    const [location, elsewhere] = [newPath(), newPath()];
    const name = await saveAlone(location, A, 0, 3);
    await saveAlone(location, B, 1, 14);
    const file = join(location, name);
    for (const source of [[file], [file, "--at-revision=3"], [location, "--history", A]]) {
      const { code, stderr } = await restore(...source, ...bumpBy(10));
      expect([code, stderr]).toEqual([1, expect.stringMatching(/seen revision 14: .* --bump-revision 21/)]);
      expect((await restore(...source, ...bumpBy(21))).code).toBe(0);
    }
    cpSync(file, join(elsewhere, name));
    expect((await restore(join(elsewhere, name), ...bumpBy(10))).code).toBe(0);
    fs.symlinkSync(join(location, name), join(elsewhere, "latest.db"));
    expect((await restore(join(elsewhere, "latest.db"), ...bumpBy(10))).stderr).toContain("seen revision 14");
  });

  test.runIf(process.platform === "linux")("--bump-revision accepts a file without a real path", async () => {
    const location = newPath();
    const file = join(location, await saveAlone(location, A, 0, 3));
    const fd = fs.openSync(file, "r");
    try {
      fs.unlinkSync(file);
      const { code, stderr } = await restore(`/proc/${process.pid}/fd/${fd}`, ...bumpBy(10));
      expect([code, stderr]).toEqual([0, expect.stringContaining("--bump-revision is not checked against")]);
    } finally {
      fs.closeSync(fd);
    }
  });

  test("--bump-revision must pass the revisions from before a restore that had no bump", async () => {
    const location = newPath();
    await saveAlone(location, A, 0, 14);
    const file = join(location, await saveAlone(location, B, 1, 3));
    expect((await restore(file, ...bumpBy(10))).stderr).toContain("seen revision 14");
    expect((await restore(file, ...bumpBy(21))).code).toBe(0);
  });

  test("--bump-revision must pass the revisions that --at-revision leaves out of a full backup", async () => {
    const location = newPath();
    const file = join(location, await saveAlone(location, A, 0, 14));
    for (const source of [file, location]) {
      const { code, stderr } = await restore(source, "--at-revision=3", ...bumpBy(10));
      expect([code, stderr]).toEqual([1, expect.stringMatching(/seen revision 14: .* --bump-revision 21/)]);
      expect((await restore(source, "--at-revision=3", ...bumpBy(21))).code).toBe(0);
    }
  });

  test.each(["full backup", "first segment"])(
    "--bump-revision must pass an archive whose %s is missing",
    async (missing) => {
      const { location } = await begin(newPath(), later(0, A));
      const restored = await begin(location, { ...later(1, B), clusterId: "c2" }, 12);
      put(restored);
      await flush(restored);
      rmSync(join(location, missing === "full backup" ? restored.backups[0] : restored.segments[0]));
      expect((await restore(location, "--cluster-id=c1", ...bumpBy(10))).stderr).toContain(
        "have seen revision 14: restore every member with --bump-revision 21",
      );
    },
  );

  test("an empty cluster is not taken for one whose backups are in an unknown format", async () => {
    const location = newPath();
    const real = join(location, await saveAlone(location, A, 0, 3));
    renameSync(real, `${real}.zst`);
    (await begin(location, later(1, B))).label(B, "bootstrap");
    for (const point of [[], ["--at-revision=3"]])
      expect((await restore(location, ...point)).stderr).toMatch(new RegExp(`ambiguous.*--history ${A} `));
    expect((await restore(location, "--history", A)).stderr).toContain("convert it back");
    expect((await restore(location, "--history", B)).code).toBe(0);
  });

  test("--bump-revision warns of a later backup in an unknown format", async () => {
    const location = newPath();
    const file = join(location, await saveAlone(location, A, 0, 3));
    const name = await saveAlone(location, B, 1, 14);
    renameSync(join(location, name), join(location, `${name}.zst`));
    const { code, stderr } = await restore(file, ...bumpBy(10));
    expect([code, stderr]).toEqual([0, expect.stringContaining(`is not checked against ${name}.zst`)]);
  });

  test("--bump-revision must leave room for the writes after the last backup of an earlier restore", async () => {
    const location = newPath();
    const file = join(location, await saveAlone(location, A, 0, 3));
    await saveAlone(location, B, 1, 303);
    for (const amount of [300, 302])
      expect((await restore(file, ...bumpBy(amount))).stderr).toContain(
        `revision 303, and may have seen later ones: restore every member with --bump-revision ${300 + amount}`,
      );
    expect((await restore(file, ...bumpBy(1))).stderr).toContain("with --bump-revision 303");
    expect((await restore(file, ...bumpBy(303))).code).toBe(0);
  });

  test("--bump-revision passes over a later backup that is corrupt or unrelated", async () => {
    const location = newPath();
    const file = join(location, await saveAlone(location, A, 0, 3));
    await saveAlone(location, B, 1, 14);
    const corrupt = await saveAlone(location, B, 2, 30);
    writeFileSync(join(location, corrupt), "corrupt");
    (await begin(location, later(3, C), 30)).label(C, "bootstrap");
    expect((await restore(file, ...bumpBy(10))).code).toBe(1);
    expect(await restore(file, ...bumpBy(21))).toMatchObject({
      code: 0,
      stderr: expect.stringContaining(corrupt),
    });
  });

  test("a file is restored with --bump-revision although its location cannot be listed", async () => {
    const location = newPath();
    const file = join(location, await saveAlone(location, A, 0, 3));
    vi.spyOn(DirectoryStore.prototype, "list").mockRejectedValue(new Error("denied"));
    expect(await restore(file, ...bumpBy(10))).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("denied"),
    });
  });

  test.each([true, false])(
    "the last member may repeat a restore until its history ID shows that all have run (archive: %s)",
    async (isArchived) => {
      const location = newPath();
      const args = [
        join(location, await saveAlone(location, A, 0, 3)),
        "--initial-cluster=default=http://localhost:2380,b=http://localhost:2381,c=http://localhost:2382",
        ...bumpBy(10),
      ];
      const clusterId = /"cluster-id": "(\w+)"/.exec((await restore(...args)).stderr)![1];
      const quorum = await Recording.open(location, 1, { ...later(1, B), clusterId });
      while (quorum.revision < 14) put(quorum);
      quorum.apply(Operation.Compaction, { revision: 13n });
      quorum.mark();
      await (isArchived ? quorum.begin() : quorum.backUp(false));
      quorum.labelWithoutId();
      const stderr = expect.stringContaining("have seen revision 14");
      expect(await restore(...args)).toMatchObject({ code: 0, stderr });
      quorum.label(B, "restore", A);
      expect(await restore(...args)).toMatchObject({ code: 1, stderr });
    },
  );

  test("with the same token, that is only a warning if the member may be joining that restore", async () => {
    const three = [
      "--initial-cluster=default=http://localhost:2380,b=http://localhost:2381,c=http://localhost:2382",
    ];
    const codeOf = async (members: string[], startMs: number, ...point: string[]): Promise<number> => {
      const { location } = await begin(newPath(), later(0, A));
      const clusterId = /"cluster-id": "(\w+)"/.exec((await restore(location, ...members)).stderr)![1];
      await begin(location, { ...later(1, B), clusterId, startMs }, 13);
      const bump = ["--cluster-id=c1", "--bump-revision=10", "--mark-compacted"];
      const { code, stderr } = await restore(location, ...members, ...bump, ...point);
      expect(stderr).toContain("have seen revision 14");
      return code;
    };
    const stoppedMs = START_MS + HOUR_MS;
    expect(await codeOf([], Date.now())).toBe(1);
    expect(await codeOf(three, stoppedMs)).toBe(1);
    expect(await codeOf(three, Date.now())).toBe(0);
    expect(await codeOf(three, stoppedMs, "--at-revision=3", "--at-index=9")).toBe(0);
  });
});

test("a compressed file is restored without writing beside an existing data directory", async () => {
  const { location, backups } = await begin(newPath());
  const [file, dataDir] = [`${newPath()}.db.gz`, newPath()];
  writeFileSync(file, gzipSync(readFileSync(join(location, backups[0]))));
  // The parent has no free space.
  vi.spyOn(fs, "statfsSync").mockImplementation(((path: string) => ({
    bavail: Number(path === dataDir),
    bsize: 1,
  })) as never);
  const open = vi.spyOn(fs.promises, "open");
  syncBuiltinESMExports();
  mkdirSync(dataDir);
  const { code } = await runOurUtl("snapshot", "restore", file, "--data-dir", dataDir);
  const created = open.mock.calls
    .filter(([, flags]) => flags === "wx")
    .map(([path]) => dirname(String(path)));
  expect(created).toEqual([dataDir]);
  expect([code, readdirSync(dataDir)]).toEqual([0, ["member"]]);
});

test("a full backup that the disk cannot read is named, and an older one is used", async () => {
  const { location, backups } = await (await Recording.open(newPath(), 1)).record(2);
  const unreadable = join(location, backups.at(-1)!);
  const { open } = fs.promises;
  vi.spyOn(fs.promises, "open").mockImplementation(async (path, ...rest) => {
    const file = await open(path, ...rest);
    const error = Object.assign(new Error("EIO: i/o error, read"), { code: "EIO" });
    if (path === unreadable) vi.spyOn(file, "read").mockRejectedValue(error);
    return file;
  });
  syncBuiltinESMExports();
  const { code, stdout, stderr } = await restore(location);
  expect([code, stdout]).toEqual([0, expect.stringContaining(backups.at(-2)!)]);
  expect(stderr).toContain(`cannot read ${unreadable}`);
});

test("a backup in an unknown format is neither passed over nor taken as verified", async () => {
  const recording = await Recording.open(newPath(), 1);
  for (let i = 0; i < 2; i++) {
    put(recording);
    recording.mark();
    await recording.backUp(false);
  }
  const { location, backups } = recording;
  const convert = (name: string): void => renameSync(join(location, name), join(location, `${name}.zst`));
  convert(backups[1]);
  expect((await restore(location)).stderr).toContain(`${backups[1]}.zst, is in an unknown format`);
  expect((await restore(location, "--at-revision=2")).code).toBe(0);
  expect((await runOurUtl("snapshot", "verify", location)).stderr).toContain(".zst is in an unknown format");
  convert(backups[0]);
  expect((await restore(location)).stderr).toContain("is in an unknown format");
});

test.each(["bz2", "lz4", "zst"])("a segment that was converted to .%s is not passed over", async (suffix) => {
  const { location, segments } = await begin(newPath());
  const path = join(location, segments.at(-1)!);
  writeFileSync(`${path}.md5`, "a checksum");
  expect((await runOurUtl("snapshot", "verify", location)).code).toBe(0);
  rmSync(path);
  writeFileSync(`${path}.${suffix}`, "compressed");
  for (const outcome of [await restore(location), await runOurUtl("snapshot", "verify", location)])
    expect(outcome).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`.${suffix} is in an unknown format`),
    });
});

test("the only base of an archive is not called missing if it was converted", async () => {
  const { location, backups } = await begin(newPath());
  renameSync(join(location, backups[0]), join(location, `${backups[0]}.zst`));
  expect((await restore(location)).stderr).toMatch(
    /\.zst, which the archive directory .* is in an unknown format/,
  );
});

test("a directory that was begun and left without a write or a base passes verification", async () => {
  const { location } = await begin(newPath());
  const left = await Recording.open(newPath(), 1, { history: "000001-new-0000beef" });
  await left.begin();
  await left.archive(false);
  cpSync(join(left.location, left.segments[0]), join(location, left.segments[0]));
  expect((await runOurUtl("snapshot", "verify", location)).code).toBe(0);
  put(left);
  await flush(left);
  cpSync(join(left.location, left.segments[1]), join(location, left.segments[1]));
  expect((await runOurUtl("snapshot", "verify", location)).stderr).toContain("has no full backup yet");
});

test("an empty cluster does not hide the revisions of earlier backups without a history ID", async () => {
  const old = await Recording.open(newPath(), 1);
  put(old);
  old.mark();
  await old.backUp(false);
  const empty = await Recording.open(old.location, 2, { startMs: START_MS + HOUR_MS });
  empty.mark();
  await empty.backUp(false);
  empty.label(A, "bootstrap");
  expect((await restore(old.location, "--at-revision=2")).stderr).toContain(`the file ${old.backups[0]}`);
});

test("the printed arguments give the same entries in another member's directory, or fail", async () => {
  const recording = await begin(newPath(), { history: `000001-new-${A.slice(0, 8)}` });
  recording.label(A, "bootstrap");
  const copy = (): string => {
    const path = newPath();
    cpSync(recording.location, path, { recursive: true });
    return path;
  };
  const grant = (ID: bigint): Promise<string> => {
    recording.apply(Operation.LeaseGrant, { ID, TTL: 600n });
    return flush(recording);
  };
  const behind = copy();
  await grant(1n);
  const first = copy();
  await grant(2n);
  const argumentsIn = ({ stdout }: Outcome): string[] =>
    /restore \S+ (.*) \.\.\.$/m.exec(stdout)![1].split(" ");
  const restored = await restore(first);
  expect(restored.stdout).toContain(`do not share ${first}, copy it to them`);
  const pinned = argumentsIn(restored);
  expect(argumentsIn(await restore(recording.location, ...pinned))).toEqual(pinned);
  expect((await restore(behind, ...pinned)).stderr).toContain("copy the backup directory from which");
});

describe("verify, while the members delete files", () => {
  /** Deletes the files right after the first listing, which ends with the labels. */
  async function verifyWithout(location: string, names: readonly string[]): Promise<Outcome> {
    const { list } = DirectoryStore.prototype;
    vi.spyOn(DirectoryStore.prototype, "list").mockImplementation(function (this: DirectoryStore, ...args) {
      if (args[0] === LABELS_DIRECTORY)
        for (const name of names) rmSync(join(location, name), { force: true });
      return list.apply(this, args);
    });
    return runOurUtl("snapshot", "verify", location);
  }

  test("succeeds after retention, and counts only what is left", async () => {
    const { location, backups, segments } = await (await Recording.open(newPath(), 1)).record(2);
    const outcome = await verifyWithout(location, [backups[0], ...segments.slice(0, 2)]);
    expect(outcome).toMatchObject({ code: 0, stdout: "1, 4, 1, 0\n" });
  });

  test("fails if a deletion leaves a gap", async () => {
    const { location, segments } = await (await Recording.open(newPath(), 1)).record(1);
    const { code, stderr } = await verifyWithout(location, [segments[1]]);
    expect([code, stderr]).toEqual([1, expect.stringContaining(`are missing before ${segments[2]}`)]);
  });
});

test("a reader reads each segment once, through the store", async () => {
  const recording = await (await Recording.open(newPath(), 1)).record(2);
  const [{ bases }] = (await inventoryOf(recording.location)).histories;
  const read = vi.spyOn(DirectoryStore.prototype, "read");
  const reader = await openBackups(recording.location);
  for await (const _ of reader.keysAt(ALL, "newest"));
  for await (const _ of reader.keysAt(ALL, { revision: bases[0].revision + 3 }));
  for await (const _ of reader.within(recording.segments[0].split("/")[1]).changes(ALL));
  await reader.close();
  expect(read.mock.calls.map(([name]) => name).sort()).toEqual(recording.segments);
});
