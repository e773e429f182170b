// Compares what the reader returns with what a recorded member had. The reader loads only some keys, so these
// tests also show that the keys which it leaves out never change the outcome.

import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { KeyRanges, SeededRandom, utf8, utf8Text } from "#base";
import { Operation } from "#proto";
import { seeds, testDirectory } from "#testing";
import { DirectoryStore } from "../store/directory-store.js";
import { BackupFileError } from "../store/index.js";
import { verifyLocation } from "../verify.js";
import { type BackupReader, openBackups } from "./reader.js";
import { describeKey, Recording, START_MS } from "./testkit.js";
import type { RestorePoint } from "./types.js";

const RANGE = { key: utf8("/a/"), rangeEnd: utf8("/a0") };

async function open(...args: Parameters<typeof openBackups>): Promise<BackupReader> {
  const reader = await openBackups(...args);
  onTestFinished(() => reader.close());
  return reader;
}

async function keysAt(reader: BackupReader, point: RestorePoint): Promise<string[]> {
  const keys: string[] = [];
  for await (const key of reader.keysAt(RANGE, point)) keys.push(describeKey(key));
  return keys;
}

function expected({ revisions }: Recording, revision: number): string[] {
  return revisions.get(revision)!.keys.filter((key) => key.startsWith("/a/"));
}

/** Applies the changes to the keys at `from`, and checks each against the recording. Returns the result. */
async function follow(
  reader: BackupReader,
  recording: Recording,
  from: number,
  to?: RestorePoint,
): Promise<string[]> {
  const keys = new Map(expected(recording, from).map((key) => [key.split("=")[0], key]));
  for await (const { revision, key, after, user, timeMs } of reader.changes(RANGE, { revision: from }, to)) {
    // No earlier change of the key was skipped.
    const before = expected(recording, revision - 1).find((one) => one.startsWith(`${utf8Text(key)}=`));
    expect(keys.get(utf8Text(key))).toBe(before);
    if (after === undefined) keys.delete(utf8Text(key));
    else keys.set(utf8Text(key), describeKey(after));
    if (recording.segments.length === 0) continue;
    expect(user).toBe(recording.revisions.get(revision)!.user);
    expect(timeMs).toBe(recording.marks.find((mark) => mark.revision >= revision)!.timeMs);
  }
  return [...keys.keys()].sort().map((key) => keys.get(key)!);
}

test.each(seeds(1, 4))("keys and changes equal those of the member, seed %i", async (seed) => {
  const recording = await (await Recording.open(testDirectory(), seed)).record(3);
  const reader = await open(recording.location);
  const random = new SeededRandom(seed);
  const marks = recording.marks.slice(-30);
  for (let i = 0; i < 4; i++) {
    const mark = marks[random.below(marks.length - 1)];
    const timeMs = mark.timeMs + random.below(1000);
    expect(await reader.resolve({ timeMs })).toMatchObject({ revision: mark.revision });
    expect(await keysAt(reader, { timeMs })).toEqual(expected(recording, mark.revision));
    const revision = mark.revision - random.below(3);
    expect(await keysAt(reader, { revision })).toEqual(expected(recording, revision));
  }
  const { revision } = recording;
  expect(await reader.resolve("newest")).toMatchObject({ revision, backup: recording.backups[2] });
  const from = marks[0].revision;
  expect(await follow(reader, recording, from)).toEqual(expected(recording, revision));
  expect(await follow(reader, recording, from, { revision: revision - 7 })).toEqual(
    expected(recording, revision - 7),
  );
});

test("each archived change names the operation that caused it", async () => {
  const recording = await Recording.open(testDirectory(), 1);
  await recording.begin();
  const key = utf8("/a/1");
  recording.apply(Operation.Put, { key });
  recording.apply(Operation.DeleteRange, { key });
  recording.apply(Operation.LeaseGrant, { ID: 1n, TTL: 600n });
  recording.apply(Operation.Txn, {
    success: [{ request: { case: "requestPut", value: { key, lease: 1n } } }],
  });
  recording.apply(Operation.LeaseRevoke, { ID: 1n });
  recording.mark();
  await recording.archive();
  const reader = await open(recording.location);
  const causes: string[] = [];
  for await (const { cause } of reader.changes(RANGE)) causes.push(cause);
  expect(causes).toEqual(["put", "delete", "txn", "lease-revoke"]);
  // No mark lies between these revisions, so a replay must stop before each kind of write.
  for (const revision of [1, 2, 3, 4])
    expect(await keysAt(reader, { revision })).toEqual(expected(recording, revision));
});

test("an undo and a verification each read every segment once", async () => {
  const recording = await (await Recording.open(testDirectory(), 1)).record(3);
  const read = vi.spyOn(DirectoryStore.prototype, "read");
  onTestFinished(() => read.mockRestore());
  const segmentsRead = (): string[] =>
    read.mock.calls.map(([name]) => name).filter((name) => name.endsWith(".seg"));
  const reader = await open(recording.location);
  const { revision } = recording.marks.at(-30)!;
  // The first search stops early, with downloads in flight that the next ones need.
  await Promise.all([keysAt(reader, { revision }), reader.resolve({ revision: revision + 1 })]);
  await keysAt(reader, "newest");
  await follow(reader, recording, revision);
  expect(segmentsRead().sort()).toEqual(recording.segments.slice(3));
  read.mockClear();
  await verifyLocation(recording.location, {});
  expect(segmentsRead().sort()).toEqual(recording.segments.toSorted());
});

test.each([403, 412])("a verification passes over a deleted file that gets the status %d", async (status) => {
  const recording = await (await Recording.open(testDirectory(), 1)).record(3);
  const last = recording.segments.at(-1);
  const { read } = DirectoryStore.prototype;
  let isDeleted = false;
  const spy = vi.spyOn(DirectoryStore.prototype, "read").mockImplementation(function (
    this: DirectoryStore,
    name,
  ) {
    if (name !== last) return read.call(this, name);
    if (isDeleted) rmSync(join(recording.location, name), { force: true });
    throw new BackupFileError(name, "rejected", { $metadata: { httpStatusCode: status } });
  });
  onTestFinished(() => spy.mockRestore());
  await expect(verifyLocation(recording.location, {})).rejects.toThrow("rejected");
  isDeleted = true;
  expect((await verifyLocation(recording.location, {})).segments).toBe(recording.segments.length - 1);
});

test("full backups serve the revisions that their own history holds", async () => {
  const recording = await Recording.open(testDirectory(), 1);
  const ends: number[] = [];
  for (let i = 0; i < 2; i++) {
    recording.run(30);
    recording.apply(Operation.Compaction, { revision: BigInt(recording.revision) });
    ends.push(recording.revision);
    recording.run(30, false);
    ends.push(recording.revision);
    await recording.backUp(false);
  }
  const directory = await open(recording.location);
  for (const revision of [...ends, ends[0] + 2])
    expect(await keysAt(directory, { revision })).toEqual(expected(recording, revision));
  expect(await follow(directory, recording, ends[2])).toEqual(expected(recording, ends[3]));
  await expect(directory.resolve({ revision: ends[1] + 1 })).rejects.toThrow(
    `it is in a gap. The nearest points that can be restored are revision ${ends[1]} (${recording.backups[0]}) and revision ${ends[2]}`,
  );
  await expect(follow(directory, recording, ends[1])).rejects.toThrow("are in a gap");
  const { timeMs } = recording.marks.at(-1)!;
  expect(await directory.resolve({ timeMs })).toMatchObject({ revision: ends[3], history: undefined });
  await expect(directory.resolve({ timeMs: timeMs - 1 })).rejects.toThrow("it is in a gap");

  const file = await open(join(recording.location, recording.backups[0]));
  expect(await keysAt(file, { revision: ends[0] + 1 })).toEqual(expected(recording, ends[0] + 1));
  await expect(file.resolve({ revision: ends[0] - 1 })).rejects.toThrow(
    "required revision has been compacted",
  );
  await expect(file.resolve({ revision: ends[1] + 1 })).rejects.toThrow("is a future revision");
  await expect(file.resolve({ timeMs })).rejects.toThrow("records no times");
});

test("an archive reaches back to its first full backup, and a lone backup to its compaction", async () => {
  const recording = await Recording.open(testDirectory(), 1);
  const compacted: number[] = [];
  for (let i = 0; i < 2; i++) {
    recording.apply(Operation.Put, { key: utf8("/a/1") });
    compacted.push(recording.revision);
    recording.apply(Operation.Compaction, { revision: BigInt(recording.revision) });
    recording.run(0);
    if (i === 0) await recording.begin();
    else await recording.archive().then(() => recording.backUp());
  }
  const archive = await open(recording.location);
  const file = await open(join(recording.location, recording.backups[1]));
  for (const [i, reader] of [archive, file].entries()) {
    expect(await reader.reaches(compacted[i] + 1, "newest")).toBe(true);
    expect(await reader.reaches(compacted[i], "newest")).toBe(true);
    expect(await reader.reaches(compacted[i] - 1, "newest")).toBe(false);
  }
});

test("histories and clusters are not mixed", async () => {
  const location = testDirectory();
  const old = await (await Recording.open(location, 1)).record(1);
  const later = { history: "000002-new-00000002", startMs: START_MS + 3_600_000 };
  const restored = await (await Recording.open(location, 2, later)).record(1);
  const both = await open(location);
  expect(await both.resolve("newest")).toMatchObject({ revision: restored.revision, history: later.history });
  const revision = Math.min(old.revision, restored.revision);
  await expect(both.resolve({ revision })).rejects.toThrow(
    /ambiguous.*--history 000001-.* or --history 000002-/,
  );
  const inOld = { timeMs: old.marks.at(-1)!.timeMs };
  expect(await keysAt(both, inOld)).toEqual(expected(old, old.revision));
  await expect(both.changes(RANGE, inOld)[Symbol.asyncIterator]().next()).rejects.toThrow(
    "choose one with --history",
  );
  expect(await keysAt(await open(location, { history: later.history }), { revision })).toEqual(
    expected(restored, revision),
  );

  await (
    await Recording.open(location, 3, {
      clusterId: "c2",
      history: "000001-new-00000003",
      startMs: later.startMs,
    })
  ).record(1);
  await expect((await open(location)).resolve("newest")).rejects.toThrow("the newest state is ambiguous");
  expect(await (await open(location, { clusterId: "C1" })).resolve("newest")).toMatchObject({
    history: later.history,
  });
  await expect(openBackups(location, { clusterId: "c3" })).rejects.toThrow(
    "contains no backups of cluster c3",
  );
});

test("a view of one full backup has only the changes in its own history, without times or users", async () => {
  const recording = await Recording.open(testDirectory(), 1);
  recording.apply(Operation.Put, { key: utf8("/a/1") });
  recording.apply(Operation.DeleteRange, { key: utf8("/a/1") });
  for (let i = 0; i < 2; i++) {
    recording.apply(Operation.Put, { key: utf8("/a/2") });
    recording.mark();
    await recording.backUp(false);
  }
  const view = (await open(recording.location)).within(recording.backups[0]);
  const changes: object[] = [];
  for await (const change of view.changes(RANGE, { revision: 1 })) changes.push(change);
  expect(changes).toMatchObject(
    ["put", "delete", "put"].map((cause, i) => ({
      revision: 2 + i,
      cause,
      timeMs: undefined,
      user: undefined,
    })),
  );
});

test("temporary files are removed when a caller stops early, and when the reader is closed", async () => {
  const recording = await (await Recording.open(testDirectory(), 1)).record(1);
  const temporary = testDirectory();
  vi.stubEnv("TMPDIR", temporary);
  onTestFinished(() => void vi.unstubAllEnvs());
  const files = (): string[] => readdirSync(temporary, { recursive: true, encoding: "utf8" });
  const reader = await open(recording.location);
  const changes = reader.changes(RANGE)[Symbol.asyncIterator]();
  await changes.next();
  expect(files()).toHaveLength(2);
  await changes.return!();
  expect(files()).toHaveLength(1);
  await reader.close();
  expect(files()).toEqual([]);
});

test.each(seeds(1, 20))("a set of ranges has exactly their keys, seed %i", (seed) => {
  const random = new SeededRandom(seed);
  const ranges = new KeyRanges();
  const all = Array.from({ length: 6 }, () => [1 + random.below(40), random.below(40)]);
  for (const [start, end] of all) ranges.add({ key: Uint8Array.of(start), rangeEnd: Uint8Array.of(end) });
  for (let key = 1; key < 45; key++)
    expect(ranges.has(Uint8Array.of(key))).toBe(
      all.some(([start, end]) => start <= key && (end === 0 || key < end)),
    );
});

test.each(["inside a segment", "at the end of a segment"])(
  "a full backup of a discarded log is not mixed with the log that has its index %s",
  async (place) => {
    const location = testDirectory();
    const discarded = await Recording.open(location, 1);
    await discarded.begin();
    discarded.elect();
    discarded.apply(Operation.Put, { key: utf8("/a/discarded") });
    discarded.mark();
    await discarded.backUp();
    const kept = await Recording.open(location, 1);
    await kept.begin();
    kept.term = 2;
    kept.timeMs += 5000;
    kept.elect();
    kept.apply(Operation.Put, { key: utf8("/a/kept") });
    kept.mark();
    if (place === "at the end of a segment") await kept.archive(false);
    kept.apply(Operation.Put, { key: utf8("/a/later") });
    kept.mark();
    await kept.archive(false);

    const warn = vi.fn();
    expect(await keysAt(await open(location, { warn }), "newest")).toEqual(expected(kept, kept.revision));
    expect(warn).toHaveBeenCalledWith(expect.stringContaining(discarded.backups[1]));
    await expect(verifyLocation(location, {})).rejects.toThrow("is of another log than its archive");
  },
);
