// Tests that a read through a record's remembered place returns the verified record, or else searches the tree.

import { expect, test } from "vitest";
import { DiskError, type DiskFile, SeededRandom } from "#base";
import { MemoryDisk } from "../disk/memory-disk.js";
import { CorruptBackendError } from "./backend.js";
import { BboltBackend } from "./bbolt-backend.js";

/** The smallest record cache. It holds about 130 of the records. */
const CACHE_BYTES = 128 * 1024;
const COUNT = 600;
const LENGTH = 1000;

const recordOf = (main: number, sub = 0, length = LENGTH): Buffer => Buffer.alloc(length, `${main}.${sub},`);

/** Returns a backend whose records have all been read once, and the lengths of the reads from then on. */
async function readOnce(first = 1) {
  const disk = new MemoryDisk();
  const open = disk.open.bind(disk);
  const reads: number[] = [];
  let file!: DiskFile;
  disk.open = async (...args) => {
    file = await open(...args);
    const readSync = file.readSync.bind(file);
    file.readSync = (position, target, at, length) => {
      reads.push(length);
      return readSync(position, target, at, length);
    };
    return file;
  };
  const backend = await BboltBackend.open({ disk, path: "/db", inProcess: true, cacheBytes: CACHE_BYTES });
  const mains = Array.from({ length: COUNT }, (_, i) => first + i);
  for (const main of mains) backend.appendRevision(main, 0, false, recordOf(main));
  await backend.commit();
  const isRight = (main: number): boolean => recordOf(main).equals(backend.readRevision(main, 0)!);
  expect(mains.every(isRight)).toBe(true);
  reads.length = 0;
  return { backend, file, mains, reads, isRight };
}

test.each([1, 2 ** 32 - 300, 2 ** 52])(
  "a second read fetches only its record, from revision %d on",
  async (first) => {
    const { backend, mains, reads, isRight } = await readOnce(first);
    expect(mains.toReversed().every(isRight)).toBe(true);
    expect(new Set(reads)).toEqual(new Set([17 + LENGTH]));
    const lengths = [backend.knownLengthOf(first, 0), backend.knownLengthOf(first, 1)];
    expect([...lengths, backend.knownLengthOf(first + 2 ** 32, 0)]).toEqual([LENGTH, 0, 0]);
  },
);

test("records that follow each other in the file are read together", async () => {
  const { mains, reads, isRight } = await readOnce();
  expect(mains.every(isRight)).toBe(true);
  expect(reads.length).toBeLessThan(COUNT / 10);
});

test("a record that is corrupted after its first read is never returned", async () => {
  const { backend, file, mains } = await readOnce();
  const content = Buffer.from(await file.read(0, await file.size()));
  const damaged = mains.filter((main) => main % 2 === 0);
  for (const main of damaged) await file.write(content.indexOf(recordOf(main)) + 500, Uint8Array.of(0));
  let detected = 0;
  for (const main of damaged) {
    try {
      expect(recordOf(main).equals(backend.readRevision(main, 0)!)).toBe(true);
    } catch (error) {
      expect(error).toBeInstanceOf(CorruptBackendError);
      detected++;
    }
  }
  // The others were in the record cache.
  expect(detected).toBeGreaterThan(damaged.length / 2);
});

test("an I/O error at a remembered place stops the member", async () => {
  const { file, mains, isRight } = await readOnce();
  file.readSync = () => {
    throw new DiskError("EIO", "read", "/db");
  };
  expect(() => mains.every(isRight)).toThrow("cannot read the database");
});

test.each([1, 2, 3])("reads stay right while commits move and erase records, seed %d", async (seed) => {
  const random = new SeededRandom(seed);
  const options = { disk: new MemoryDisk(), path: "/db", inProcess: true, cacheBytes: CACHE_BYTES };
  const backend = await BboltBackend.open(options);
  const records: { main: number; sub: number; value: Buffer | undefined }[] = [];
  for (let main = 1; main <= 20; main++) {
    for (let i = 0; i < 60; i++) {
      // The larger sub revisions and lengths are beyond those that get a place.
      const sub = i * 40;
      const value = recordOf(main, sub, 1 + random.below(i % 10 === 0 ? 12_000 : 2000));
      backend.appendRevision(main, sub, i % 7 === 0, value);
      records.push({ main, sub, value });
    }
    for (const record of records) {
      if (random.below(10) > 0) continue;
      backend.deleteRevision(record.main, record.sub);
      record.value = undefined;
    }
    await (main % 5 === 0 ? backend.defragment() : backend.commit());
    const wrong = records.filter(({ main, sub, value }) => {
      const found = backend.readRevision(main, sub);
      const isSame = found === undefined ? value === undefined : value?.equals(found);
      return !isSame || ![0, value?.length].includes(backend.knownLengthOf(main, sub));
    });
    expect(wrong).toEqual([]);
  }
});
