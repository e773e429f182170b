// Tests reading committed entries from a WAL that is being written, with overwritten entries and snapshots.

import { describe, expect, test } from "vitest";
import { SeededRandom } from "#base";
import { type Entry, HardState } from "#proto";
import { seeds } from "#testing";
import { MemoryDisk } from "../disk/index.js";
import { CommittedReader } from "./committed-reader.js";
import { RecordEncoder, WalSnapshot } from "./record.js";
import {
  DIRECTORY,
  diskWithSegments,
  encodeRecords,
  entry,
  FIRST_HEAD,
  HEAD,
  METADATA,
  SEGMENT_0,
  state,
  type TestRecord,
  VOTER,
} from "./testkit.js";
import { Wal } from "./wal.js";

async function open(): Promise<{ wal: Wal; reader: CommittedReader }> {
  const disk = new MemoryDisk();
  const wal = await Wal.create(disk, DIRECTORY, METADATA, { segmentBytes: 4096 });
  return { wal, reader: new CommittedReader(disk, DIRECTORY) };
}

const shown = (entries: readonly Entry[]): string[] => entries.map(({ index, term }) => `${index}@${term}`);

test.each(seeds(1, 10))(
  "it returns what was committed, never what was overwritten, seed %i",
  async (seed) => {
    const random = new SeededRandom(seed);
    const { wal, reader } = await open();
    const log: Entry[] = [];
    let [term, commit, from] = [1, 0, 1];
    for (let step = 0; step < 150; step++) {
      if (random.below(4) === 0) {
        term++;
        log.length = commit + random.below(log.length - commit + 1);
      }
      const added = Array.from({ length: 1 + random.below(8) }, (_, i) => entry(log.length + 1 + i, term));
      log.push(...added);
      commit += random.below(log.length - commit + 1);
      await wal.save(new HardState(term, VOTER, commit), added);
      if (random.below(5) === 0) from = 1 + random.below(commit + 1);
      if (from > commit || random.below(2) === 0) continue;
      const to = from + random.below(commit - from + 1);
      const entries = await reader.read(from, to, 1 + random.below(400));
      expect(entries.length).toBeGreaterThan(0);
      expect(shown(entries)).toEqual(shown(log.slice(from - 1, to).slice(0, entries.length)));
      from += entries.length;
    }
    await wal.close();
  },
);

test("the uncommitted entries before a snapshot from the leader are not returned", async () => {
  const { wal, reader } = await open();
  await wal.save(new HardState(1, VOTER, 2), [entry(1), entry(2), entry(3), entry(4)]);
  await wal.saveSnapshot(new WalSnapshot(4, 2), new HardState(2, VOTER, 4));
  await wal.save(new HardState(2, VOTER, 5), [entry(5, 2)]);
  expect(shown(await reader.read(1, 5, 1e6))).toEqual(["1@1", "2@1"]);
  expect(await reader.read(3, 5, 1e6)).toEqual([]);
  expect(shown(await reader.read(5, 5, 1e6))).toEqual(["5@2"]);
  await wal.close();
});

test("released entries are returned until they are purged", async () => {
  const { wal, reader } = await open();
  for (let index = 1; index <= 40; index++)
    await wal.save(new HardState(1, VOTER, index), [entry(index, 1, 500)]);
  wal.releaseTo(40);
  expect(await reader.read(1, 40, 1e6)).toHaveLength(40);
  await wal.purge(1);
  expect(await reader.read(1, 40, 1e6)).toEqual([]);
  await wal.close();
});

test("an entry that no hard state commits yet is final only with the term of the committed one", async () => {
  const { wal, reader } = await open();
  await wal.save(new HardState(1, VOTER, 0), [entry(1), entry(2)]);
  expect(await reader.read(1, 2, 1000, 2)).toEqual([]);
  expect(reader.isGone).toBe(false);
  await wal.save(new HardState(2, VOTER, 0), [entry(2, 2)]);
  expect(shown(await reader.read(1, 2, 1000, 2))).toEqual(["1@1", "2@2"]);
  await wal.saveSnapshot(new WalSnapshot(9, 2));
  expect(await reader.read(3, 9, 1000, 2)).toEqual([]);
  expect(reader.isGone).toBe(true);
  await wal.close();
});

describe("on given records", () => {
  /** Reading this frame is an error. */
  const CORRUPT = Buffer.alloc(16, 0xff);
  const [E1, E2, E3] = [entry(1), entry(2), entry(3)];

  async function readerOf(segments: Record<number, Uint8Array>) {
    const disk = await diskWithSegments(segments);
    const reader = new CommittedReader(disk, DIRECTORY);
    const read = async (from: number, to: number, bytesMax = 1e6) =>
      (await reader.read(from, to, bytesMax)).map(({ index }) => index);
    return { disk, reader, read };
  }

  const withRecords = (records: TestRecord[], tail: Uint8Array = Buffer.alloc(0)) =>
    readerOf({ 0: Buffer.concat([encodeRecords([...FIRST_HEAD, ...records]), tail]) });

  test("reading stops at the commit of the last entry that is wanted, before a write in flight", async () => {
    const { read } = await withRecords([E1, E2, state(1, 2)], CORRUPT);
    expect(await read(1, 2)).toEqual([1, 2]);
  });

  test.each([
    [60, [1]],
    [61, [1, 2, 3]],
  ])("with three entries of 20 bytes, a limit of %i bytes returns %j", async (bytesMax, indexes) => {
    const { read } = await withRecords([E1, E2, E3, state(1, 1), state(1, 3)]);
    expect(await read(1, 3, bytesMax)).toEqual(indexes);
  });

  test("the next call reads no record again, and counts the entries that were kept against its limit", async () => {
    const { disk, read } = await withRecords([E1, E2, E3, state(1, 1), state(1, 2), state(1, 3)]);
    await read(1, 1);
    disk.corrupt(SEGMENT_0, 110, 1);
    expect(await read(2, 3, 40)).toEqual([2]);
    await expect(read(1, 3)).rejects.toThrow("wal: crc mismatch");
  });

  test("a torn last record is the end", async () => {
    const { read } = await withRecords([E1, state(1, 1)], encodeRecords([E2]).subarray(0, 30));
    expect(await read(1, 2)).toEqual([1]);
  });

  test.each<[string, TestRecord[], number, number[]]>([
    ["commits the entry with its index and term", [E1, E2, E3, new WalSnapshot(3, 1)], 2, [2, 3]],
    ["commits the first entry that is wanted", [E1, E2, E3, new WalSnapshot(3, 1)], 3, [3]],
    ["does not lower the commit index", [E1, E2, E3, state(1, 3), new WalSnapshot(2, 1)], 1, [1, 2, 3]],
  ])("a snapshot record %s", async (_, records, from, indexes) => {
    expect(await (await withRecords(records)).read(from, 4)).toEqual(indexes);
  });

  test("an entry is gone if the log is committed beyond it without having it", async () => {
    const { reader, read } = await withRecords([E2, state(1, 2)]);
    expect([reader.isGone, await read(1, 2), reader.isGone]).toEqual([false, [], true]);
  });

  test("an entry that is not written yet is not gone", async () => {
    const { reader, read } = await withRecords([E1, state(1, 1)]);
    expect([await read(2, 2), reader.isGone]).toEqual([[], false]);
  });

  test("the entries after a gap are not returned", async () => {
    expect(await (await withRecords([E1, E3, state(1, 3)])).read(1, 3)).toEqual([1]);
  });

  test("an entry is gone if it lies before the first segment", async () => {
    const { reader, read } = await readerOf({
      2: encodeRecords([...HEAD, E2, state(1, 2)], new RecordEncoder(77)),
    });
    expect([await read(1, 2), reader.isGone]).toEqual([[], true]);
    expect([await read(2, 2), reader.isGone]).toEqual([[2], false]);
  });

  test("a jump to a later segment skips the rest of the current one", async () => {
    const first = Buffer.concat([encodeRecords([...FIRST_HEAD, E1, state(1, 1)]), CORRUPT]);
    const { read } = await readerOf({ 0: first, 2: encodeRecords([...HEAD, E2, state(1, 2)]) });
    expect([await read(1, 1), await read(2, 2)]).toEqual([[1], [2]]);
  });

  test("reading ends where a segment is missing", async () => {
    const first = encodeRecords([...FIRST_HEAD, E1, state(1, 1)]);
    const { disk, read } = await readerOf({ 0: first, 2: CORRUPT, 3: CORRUPT });
    await disk.remove(`${DIRECTORY}/0000000000000001-0000000000000002.wal`);
    expect(await read(1, 3)).toEqual([1]);
  });
});
