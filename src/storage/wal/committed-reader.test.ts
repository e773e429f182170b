// Tests reading committed entries from a WAL that is being written, with overwritten entries and snapshots.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { type Entry, HardState } from "#proto";
import { seeds } from "#testing";
import { MemoryDisk } from "../disk/index.js";
import { CommittedReader } from "./committed-reader.js";
import { WalSnapshot } from "./record.js";
import { DIRECTORY, entry, METADATA, VOTER } from "./testkit.js";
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
