// Tests Raft snapshot files. One is used only if it is intact and the WAL refers to it, and a crash never
// leaves a partial one.

import { expect, test } from "vitest";
import { SeededRandom, utf8 } from "#base";
import { ConfState, HardState, Snapshot } from "#proto";
import { recordingLogger } from "#testing";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { trace, writeFile } from "../testkit.js";
import { WalSnapshot } from "../wal/record.js";
import { entry, METADATA } from "../wal/testkit.js";
import { Wal } from "../wal/wal.js";
import { decodeSnapFile, encodeSnapFile, SnapError, Snapshotter } from "./snapshotter.js";

const DIRECTORY = "/member/snap";

function snapshot(index: number, term = 1): Snapshot {
  return new Snapshot(index, term, new ConfState([1n, 2n, 3n], [4n]), utf8(`{"Root":${index}}`));
}

async function emptyDisk(): Promise<FaultyDisk> {
  const disk = new FaultyDisk();
  await disk.makeDirectory(DIRECTORY);
  await disk.syncDirectory("/");
  await disk.syncDirectory("/member");
  return disk;
}

const valid = (...indexes: number[]): WalSnapshot[] => indexes.map((index) => new WalSnapshot(index, 1));

test("the newest snapshot that the WAL records is loaded", async () => {
  const disk = await emptyDisk();
  const snaps = new Snapshotter(disk, DIRECTORY);
  expect(await snaps.loadNewest(valid(1))).toBeUndefined();
  for (const index of [10, 20, 30]) await snaps.save(snapshot(index));
  await snaps.save(new Snapshot());
  expect(await disk.list(DIRECTORY)).toEqual([
    "0000000000000001-000000000000000a.snap",
    "0000000000000001-0000000000000014.snap",
    "0000000000000001-000000000000001e.snap",
  ]);
  expect(await snaps.loadNewest(valid(10, 20, 30))).toEqual(snapshot(30));
  expect(await snaps.loadNewest(valid(10, 20))).toEqual(snapshot(20));
  expect(await snaps.loadNewest([new WalSnapshot(30, 2)])).toBeUndefined();
});

test("a member starts from the newest snapshot with a record in the WAL, wherever that record is", async () => {
  const disk = await emptyDisk();
  const snaps = new Snapshotter(disk, DIRECTORY);
  const log = "/member/wal";
  const wal = await Wal.create(disk, log, METADATA, { segmentBytes: 4096 });
  expect(await snaps.findNewest(log)).toBeUndefined();
  const save = async (index: number): Promise<void> => {
    await wal.save(new HardState(1, 0n, index - 1), [entry(index, 1, 800)]);
    if (index % 10 === 0) await snaps.save(snapshot(index));
  };
  for (let index = 1; index <= 11; index++) await save(index);
  await wal.saveSnapshot(new WalSnapshot(10, 1));
  for (let index = 12; index <= 31; index++) await save(index);
  expect((await snaps.findNewest(log))?.index, "20 and 30 have no record").toBe(10);

  await wal.saveSnapshot(new WalSnapshot(30, 1));
  const read = new Set<string>();
  disk.plan = ({ kind, path }) => {
    if (kind === "read" && path.endsWith(".wal")) read.add(path);
    return {};
  };
  expect(await snaps.findNewest(log)).toEqual(snapshot(30));
  const segments = (await disk.list(log)).filter((name) => name.endsWith(".wal"));
  expect(segments.length).toBeGreaterThan(5);
  expect([...read], "only the end of the log").toEqual([`${log}/${segments.at(-1)}`]);
  await wal.close();
});

test("a file with any flipped bit is moved aside, and the previous one is loaded", async () => {
  const bytes = encodeSnapFile(snapshot(20));
  for (let bit = 0; bit < bytes.length * 8; bit++) {
    const damaged = Uint8Array.from(bytes);
    damaged[bit >> 3] ^= 1 << (bit & 7);
    expect(() => decodeSnapFile(damaged), `bit ${bit}`).toThrow(SnapError);
  }
  const disk = await emptyDisk();
  const snaps = new Snapshotter(disk, DIRECTORY);
  await snaps.save(snapshot(10));
  await snaps.save(snapshot(20));
  disk.corrupt(`${DIRECTORY}/0000000000000001-0000000000000014.snap`, 30, 1);
  expect((await snaps.loadNewest(valid(10, 20)))?.index).toBe(10);
  expect(await disk.list(DIRECTORY)).toContain("0000000000000001-0000000000000014.snap.broken");
});

test("a file that is truncated at any byte is rejected", () => {
  const bytes = encodeSnapFile(snapshot(20));
  for (let size = 0; size < bytes.length; size++) {
    expect(() => decodeSnapFile(bytes.subarray(0, size)), `cut at ${size}`).toThrow(SnapError);
  }
});

test("a crash or an error at any step of a save leaves the old or the new snapshot intact", async () => {
  for (let n = 1; n <= 8; n++) {
    for (let seed = 0; seed < 20; seed++) {
      const disk = await emptyDisk();
      const snaps = new Snapshotter(disk, DIRECTORY);
      await snaps.save(snapshot(10));
      const before = disk.operations;
      let image: FaultyDisk | undefined;
      disk.plan = ({ number }) => {
        if (number !== before + n) return {};
        if (seed % 2 === 0) return { fail: "EIO" };
        image = disk.crash(new SeededRandom(seed));
        return {};
      };
      const isSaved = await snaps.save(snapshot(20)).then(
        () => true,
        () => false,
      );
      disk.plan = () => ({});
      const after = new Snapshotter(image ?? disk.kill().crash(new SeededRandom(seed)), DIRECTORY);
      await after.removeLeftovers();
      const found = await after.loadNewest(valid(10, 20));
      expect([10, 20]).toContain(found?.index);
      if (isSaved) expect(found?.index).toBe(20);
    }
  }
});

test("leftover and surplus files are removed, and files in use are kept", async () => {
  const disk = await emptyDisk();
  const snaps = new Snapshotter(disk, DIRECTORY);
  for (const index of [10, 20, 30, 40]) await snaps.save(snapshot(index));
  const leftovers = ["db.tmp.123", "tmp123456", "0000000000000001-0000000000000032.snap.tmp"];
  for (const name of ["db", "notes.txt", ...leftovers]) {
    await (await disk.open(`${DIRECTORY}/${name}`, "w+")).close();
  }
  for (const index of [5, 40, 50]) await (await disk.open(snaps.databasePath(index), "w+")).close();
  await snaps.removeLeftovers();
  await snaps.removeOrphanDatabases(40);
  expect(await snaps.purge(2)).toEqual([
    "0000000000000001-000000000000000a.snap",
    "0000000000000001-0000000000000014.snap",
  ]);
  expect(await disk.list(DIRECTORY)).toEqual([
    "0000000000000001-000000000000001e.snap",
    "0000000000000001-0000000000000028.snap",
    "0000000000000028.snap.db",
    "0000000000000032.snap.db",
    "db",
    "notes.txt",
  ]);
});

async function snapshotterWith(...names: string[]) {
  const disk = await emptyDisk();
  for (const name of names) await writeFile(disk, `${DIRECTORY}/${name}`);
  const { logger, lines } = recordingLogger();
  return { disk, lines, snaps: new Snapshotter(disk, DIRECTORY, logger) };
}

const TENTH = "0000000000000001-000000000000000a.snap";

test("arriving databases and spilled entries have names that a start removes, and each removal is logged", async () => {
  const { disk, lines, snaps } = await snapshotterWith("notes.tmp");
  for (const path of [snaps.temporaryDatabasePath(255, 2), snaps.spillPath]) await writeFile(disk, path);
  await snaps.removeLeftovers();
  expect(lines).toEqual(
    ["db.tmp.00000000000000ff.2", "db.tmp.entries"].map((path) => [
      "info",
      "found orphaned defragmentation file; deleting",
      { path },
    ]),
  );
  expect(await disk.list(DIRECTORY)).toEqual(["notes.tmp"]);
});

test("the removal of an orphaned database is logged, and an operator's copies are kept", async () => {
  const path = "0000000000000005.snap.db";
  const copies = [`${path}.bak`, `old-${path}`];
  const { disk, lines, snaps } = await snapshotterWith(path, ...copies);
  await snaps.removeOrphanDatabases(6);
  expect(lines).toEqual([["info", "found orphaned .snap.db file; deleting", { path }]]);
  expect(await disk.list(DIRECTORY)).toEqual(copies);
});

test("a purge logs each file, and fsyncs the directory only if it has removed one", async () => {
  const { disk, lines, snaps } = await snapshotterWith(TENTH, `${TENTH}.broken`, `old-${TENTH}`);
  const operations = trace(disk, "remove", "syncdir");
  await snaps.purge(1);
  expect(operations).toEqual([]);
  await snaps.purge(0);
  expect(operations).toEqual([`remove ${DIRECTORY}/${TENTH}`, `syncdir ${DIRECTORY}`]);
  expect(lines).toEqual([["info", "purged", { path: `${DIRECTORY}/${TENTH}` }]]);
});

test("a corrupt file is logged with the cause and its new name", async () => {
  const { lines, snaps } = await snapshotterWith(TENTH);
  const path = `${DIRECTORY}/${TENTH}`;
  await snaps.loadNewest(valid(10));
  expect(lines).toEqual([
    ["warn", "failed to read a snap file", { path, error: "snap: empty snapshot" }],
    ["warn", "renamed to a broken snap file", { path, "broken-path": `${path}.broken` }],
  ]);
});

test("an I/O error is reported, and does not make a file count as corrupt", async () => {
  const { disk, snaps } = await snapshotterWith(TENTH);
  disk.plan = ({ kind }) => (kind === "read" ? { fail: "EIO" } : {});
  await expect(snaps.loadNewest(valid(10))).rejects.toMatchObject({ code: "EIO" });
  expect(await disk.list(DIRECTORY)).toEqual([TENTH]);
});

test.each([
  ["a checksum without data", "0801", /^SnapError: snap: empty snapshot$/],
  ["data without a checksum", "120100", /^SnapError: snap: empty snapshot$/],
  ["a wrong checksum", "0801120100", /^SnapError: snap: crc mismatch$/],
  ["a third field", "1801", /^SnapError: snap: unexpected field 3$/],
  ["a field without a value", "08", /^SnapError: snap: malformed: \w/],
])("the error for %s names the cause", async (_, hex, text) => {
  const decoding = async () => decodeSnapFile(Buffer.from(hex, "hex"));
  expect(await decoding().catch(String)).toMatch(text);
});
