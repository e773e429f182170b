// Tests what may be truncated from the end of a WAL: any remains of a write that was never fsynced, and
// nothing else.

import { beforeAll, describe, expect, test } from "vitest";
import { SeededRandom } from "#base";
import { Entry, EntryType, HardState } from "#proto";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { readFile } from "../testkit.js";
import { WalSnapshot } from "./record.js";
import { verifyWal } from "./scan.js";
import {
  DIRECTORY,
  encodeRecords,
  entry,
  METADATA,
  sameEntry,
  state,
  type TestRecord,
  VOTER,
} from "./testkit.js";
import { findLaterWrite } from "./unsynced-write.js";
import { Wal } from "./wal.js";
import { WalError } from "./wal-error.js";
import type { WalContents } from "./wal-start.js";
import { walkWal } from "./walk.js";

const OPTIONS = { segmentBytes: 256 * 1024 };
const SEGMENT = `${DIRECTORY}/0000000000000000-0000000000000000.wal`;
const SECTOR = 512;

/** An entry whose value has sectors of zeros by nature. */
function sparseEntry(index: number, term = 1): Entry {
  const data = new Uint8Array(3000);
  data.set(entry(index, term, 100).data);
  data[2999] = 7;
  return new Entry(term, index, EntryType.Normal, data);
}

async function open(disk: FaultyDisk): Promise<WalContents | WalError> {
  try {
    const { wal, contents } = await Wal.open(disk, DIRECTORY, new WalSnapshot(), OPTIONS);
    await wal.close();
    return contents;
  } catch (error) {
    if (error instanceof WalError) return error;
    throw error;
  }
}

/** Offsets of the records in the log, and behind them that of its end. */
async function offsetsOf(disk: FaultyDisk): Promise<number[]> {
  const offsets: number[] = [];
  const end = await walkWal(disk, DIRECTORY, ({ offset }) => {
    offsets.push(offset);
  });
  return [...offsets, end?.offset ?? 0];
}

describe("corruption in an fsynced write is rejected although it looks torn", () => {
  let log: FaultyDisk;
  let offsets: number[];

  beforeAll(async () => {
    log = new FaultyDisk();
    const wal = await Wal.create(log, DIRECTORY, METADATA, OPTIONS);
    // The state does not change from one save to the next, as in a leader that waits for its followers.
    for (let index = 1; index <= 20; index++)
      await wal.save(new HardState(1, VOTER, 0), [sparseEntry(index)]);
    await wal.close();
    offsets = await offsetsOf(log);
  });

  test("with a flipped bit in a value that has a sector of zeros", async () => {
    for (let index = 0; index < 16; index++) {
      const disk = log.clone();
      const record = offsets[3 + 2 * index];
      disk.corrupt(SEGMENT, record + 100 + 150 * index, 4);
      const result = await open(disk);
      expect(result, `entry ${index + 1}`).toBeInstanceOf(WalError);
      expect(String(result)).toMatch(`'${SEGMENT}' at position: ${record}: `);
      expect(String(result)).toContain("synced");
      await expect(verifyWal(disk, DIRECTORY, new WalSnapshot())).rejects.toThrow("synced");
      expect(await disk.stat(`${SEGMENT}.broken`)).toBeUndefined();
    }
  });

  test("with a page of zeros in the middle of the WAL", async () => {
    for (let at = 4096; at < offsets[30]; at += 4096) {
      const disk = log.clone();
      await (await disk.open(SEGMENT, "r+")).write(at, new Uint8Array(4096));
      expect(await open(disk), `page at ${at}`).toBeInstanceOf(WalError);
    }
  });
});

describe("a torn write of several records is truncated, whichever sectors reached the disk", () => {
  test.each([1, 2, 3, 4])("seed %i", async (seed) => {
    const random = new SeededRandom(seed);
    const disk = new FaultyDisk();
    const wal = await Wal.create(disk, DIRECTORY, METADATA, OPTIONS);
    const first = [1, 2, 3].map((index) => entry(index, 1, random.below(900)));
    await wal.save(new HardState(1, VOTER, 0), first);
    // The first of these is written alone, the others wait for it and go out in one write.
    const count = 3 + random.below(12);
    const saves: Promise<void>[] = [];
    for (let index = 4; index < 4 + count; index++) {
      const added = random.below(3) === 0 ? sparseEntry(index) : entry(index, 1, random.below(2000));
      saves.push(wal.save(new HardState(1, VOTER, index - 1), [added]));
    }
    await Promise.all(saves);
    await wal.close();
    const offsets = await offsetsOf(disk);
    expect(offsets.length).toBe(3 + 4 + 2 + (count - 1) + 1 + 1);
    const lastWrite = offsets[3 + 4 + 2];
    const dataEnd = offsets[offsets.length - 1];
    for (let round = 0; round < 60; round++) {
      const image = disk.clone();
      const file = await image.open(SEGMENT, "r+");
      for (let at = lastWrite; at < dataEnd; at = nextSector(at)) {
        if (random.below(3) > 0) continue;
        await file.write(at, new Uint8Array(Math.min(nextSector(at), dataEnd) - at));
      }
      const result = await open(image);
      if (result instanceof WalError) throw result;
      expect(result.entries.length).toBeGreaterThanOrEqual(4);
      expect(first.every((e, i) => sameEntry(e, result.entries[i]))).toBe(true);
    }
  });
});

describe("a value that contains part of a real WAL", () => {
  const HOLE = 2 * SECTOR;
  let log: FaultyDisk;
  let piece: Uint8Array;

  beforeAll(async () => {
    log = new FaultyDisk();
    const wal = await Wal.create(log, DIRECTORY, METADATA, OPTIONS);
    for (let index = 1; index <= 20; index++)
      await wal.save(new HardState(1, VOTER, index - 1), [entry(index, 1, 40 * index)]);
    await wal.close();
    piece = (await readFile(log, SEGMENT)).subarray(0, (await offsetsOf(log)).at(-1));
  });

  /**
   * The log with an entry more, whose value has the piece at this distance from its start, and the offset of
   * that entry.
   */
  async function withPiece(shift: number): Promise<{ disk: FaultyDisk; at: number }> {
    const disk = log.clone();
    const { wal } = await Wal.open(disk, DIRECTORY, new WalSnapshot(), OPTIONS);
    const data = new Uint8Array(HOLE + shift + piece.length).fill(1);
    data.set(piece, HOLE + shift);
    await wal.save(new HardState(1, VOTER, 20), [new Entry(1, 21, EntryType.Normal, data)]);
    await wal.close();
    return { disk, at: (await offsetsOf(log)).at(-1) ?? 0 };
  }

  async function loseHead(disk: FaultyDisk, at: number): Promise<void> {
    await (await disk.open(SEGMENT, "r+")).write(at, new Uint8Array(nextSector(at) - at));
  }

  test("does not keep a member from starting when the write is torn", async () => {
    for (let shift = 0; shift < 8; shift++) {
      const { disk, at } = await withPiece(shift);
      await loseHead(disk, at);
      expect(await open(disk), `shift ${shift}`).toMatchObject({ entries: { length: 20 } });
    }
  });

  test("hides no later write", async () => {
    for (let shift = 0; shift < 8; shift++) {
      const { disk, at } = await withPiece(shift);
      const { wal } = await Wal.open(disk, DIRECTORY, new WalSnapshot(), OPTIONS);
      for (const index of [22, 23]) await wal.save(new HardState(1, VOTER, index - 1), [entry(index)]);
      await wal.close();
      await loseHead(disk, at);
      expect(await open(disk), `shift ${shift}`).toBeInstanceOf(WalError);
    }
  });
});

describe("the search for a later write", () => {
  const KNOWN = state(2, 5);
  const RECORDS: Record<string, TestRecord> = {
    e: entry(6, 2),
    s: KNOWN,
    n: new WalSnapshot(5, 2),
    c: { type: 4, data: [] },
  };
  const encoded = (letters: string): Buffer =>
    encodeRecords(Array.from(letters, (letter) => RECORDS[letter]));
  /** A whole write, after which any entry belongs to a later one. */
  const WRITE = encoded("es");
  const HOLE = Buffer.alloc(16);
  const search = (...parts: Buffer[]): number => findLaterWrite(Buffer.concat(parts), KNOWN);

  test.each(["ssnees", "ns", "eces"])("the states, snapshots and entries %s can be one write", (letters) => {
    expect(search(encoded(letters))).toBe(-1);
  });

  test.each(["ese", "ess", "en", "nn", "sess"])("the last record of %s begins another write", (letters) => {
    expect(search(encoded(letters))).toBe(encoded(letters.slice(0, -1)).length);
  });

  test.each<[string, (frame: Buffer) => Buffer]>([
    ["is longer than the file", (frame) => frame.fill(1, 3, 4)],
    ["has the wrong padding", (frame) => frame.fill(0x88, 7, 8)],
    ["has an invalid header", (frame) => frame.fill(9, 8, 9)],
    ["has data of another length", (frame) => frame.fill(1, 17, 18)],
    ["lacks its last byte", (frame) => frame.subarray(0, 8 + frame[0] - 1)],
  ])("a frame that %s is no record", (_, damage) => {
    expect(search(WRITE, damage(encoded("e")))).toBe(-1);
  });

  test("a record counts without its padding", () => {
    const frame = encoded("e");
    expect(search(WRITE, frame.subarray(0, 8 + frame[0]))).toBe(WRITE.length);
  });

  test.each([
    [256, 245],
    [65_536, 65_524],
  ])(
    "a record of %i bytes is found after a hole, although its length begins with zeros",
    (bytes, dataBytes) => {
      const run = encodeRecords([{ type: 2, data: Buffer.alloc(dataBytes, 1) }, KNOWN]);
      expect([run.readUInt32LE(), search(WRITE, HOLE, run)]).toEqual([bytes, WRITE.length + HOLE.length]);
    },
  );

  test("after a hole, a frame counts only if the next one continues its checksum", () => {
    expect([search(WRITE, HOLE, encoded("e")), search(WRITE, HOLE, encoded("e"), encoded("e"))]).toEqual([
      -1, -1,
    ]);
  });

  test.each<[string, TestRecord, boolean]>([
    ["an uncommitted entry", entry(6, 2), true],
    ["the known state", KNOWN, true],
    ["a snapshot", new WalSnapshot(1, 1), true],
    ["a record that cannot be decoded", { type: 3, data: [0x20, 1] }, true],
    ["a committed entry", entry(5, 2), false],
    ["an earlier term", state(1, 5), false],
    ["an earlier commit index", state(2, 4), false],
  ])("after a hole, a run is taken for a client's value only if it goes back: %s", (_, second, isOurs) => {
    const run = encodeRecords([RECORDS["e"], second]);
    // A run of this WAL follows at once, and is found either way.
    expect(search(WRITE, HOLE, run, encoded("es"))).toBe(
      WRITE.length + HOLE.length + (isOurs ? 0 : run.length),
    );
  });
});

function nextSector(offset: number): number {
  return (Math.floor(offset / SECTOR) + 1) * SECTOR;
}
