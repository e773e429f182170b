// Tests that the record cache returns either exactly what was stored or nothing.

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { equalBytes } from "#base";
import { RecordCache } from "./record-cache.js";

function record(main: number, sub: number, length: number): Uint8Array {
  return Uint8Array.from({ length }, (_, i) => main * 31 + sub * 7 + i);
}

test("returns the stored record or nothing", async () => {
  const steps = fc.array(
    fc.record({
      main: fc.oneof(fc.integer({ min: 1, max: 50 }), fc.integer({ min: 2 ** 40, max: 2 ** 40 + 50 })),
      sub: fc.integer({ min: 0, max: 2 }),
      length: fc.oneof(fc.integer({ min: 0, max: 300 }), fc.integer({ min: 10_000, max: 20_000 })),
    }),
    { maxLength: 300 },
  );
  await fc.assert(
    fc.property(steps, (script) => {
      const cache = new RecordCache();
      const lengths = new Map<string, number>();
      for (const { main, sub, length } of script) {
        const known = lengths.get(`${main}.${sub}`);
        const found = cache.get(main, sub);
        if (found !== undefined) expect(equalBytes(found, record(main, sub, known ?? -1))).toBe(true);
        if (known !== undefined) continue;
        lengths.set(`${main}.${sub}`, length);
        const bytes = record(main, sub, length);
        cache.add(main, sub, bytes);
        if (length > 300) {
          expect(cache.get(main, sub)).toBeUndefined();
          cache.add(main, sub, bytes);
        }
        if (length % 5 === 0) {
          cache.delete(main, sub);
          expect(cache.get(main, sub)).toBeUndefined();
          continue;
        }
        if (length <= 16 * 1024) expect(equalBytes(cache.get(main, sub)!, bytes)).toBe(true);
      }
    }),
    { numRuns: 50 },
  );
});

test("keeps the newest records within its size limit", () => {
  const cache = new RecordCache();
  const bytes = new Uint8Array(300);
  for (let main = 1; main <= 200_000; main++) {
    bytes[0] = main;
    cache.add(main, 0, bytes);
  }
  let kept = 0;
  let wrong = 0;
  for (let main = 1; main <= 200_000; main++) {
    const found = cache.get(main, 0);
    if (found === undefined) continue;
    kept++;
    if (found[0] !== (main & 0xff)) wrong++;
  }
  expect(wrong).toBe(0);
  expect(kept * 300).toBeLessThanOrEqual(1 << 25);
  expect(kept).toBeGreaterThan(50_000);
});

test("keeps a large record from its second read on", () => {
  const cache = new RecordCache();
  const bytes = record(7, 0, 15_000);
  cache.add(7, 0, bytes);
  expect(cache.get(7, 0)).toBeUndefined();
  cache.add(7, 0, bytes);
  expect(equalBytes(cache.get(7, 0)!, bytes)).toBe(true);
});

test("keeps its first records while it grows", () => {
  const cache = new RecordCache();
  const mains = Array.from({ length: 1000 }, (_, i) => i + 1);
  for (const main of mains) cache.add(main, 0, Buffer.alloc(3000, `${main},`));
  for (const main of mains)
    expect(equalBytes(cache.get(main, 0)!, Buffer.alloc(3000, `${main},`))).toBe(true);
});

test.each([
  [undefined, 2048],
  [1 << 20, 64],
])("with a maximum of %s bytes, it grows until it holds %d records of 16 KiB", (bytesMax, kept) => {
  const bytes = new Uint8Array(16 * 1024);
  const cache = new RecordCache(bytesMax);
  for (let main = 1; main <= 4000; main++) {
    cache.add(main, 0, bytes);
    cache.add(main, 0, bytes);
  }
  const mains = Array.from({ length: 4000 }, (_, i) => i + 1);
  const count = mains.filter((main) => cache.get(main, 0) !== undefined).length;
  // Some are lost to collisions in the table.
  expect(count).toBeGreaterThan(kept / 2);
  expect(count).toBeLessThanOrEqual(kept);
});

test("keeps nearly all records of a list that fits, however often it is repeated", async () => {
  const cache = new RecordCache();
  const bytes = new Uint8Array(1000);
  const mains = [...new Set(await fc.sample(fc.noBias(fc.nat()), { numRuns: 20_000, seed: 1 }))];
  let misses = 0;
  for (let list = 0; list < 10; list++) {
    for (const main of mains) {
      if (cache.get(main, 0) !== undefined) continue;
      cache.add(main, 0, bytes);
      if (list > 0) misses++;
    }
  }
  expect(misses / (9 * mains.length)).toBeLessThan(0.01);
});

/** The smallest cache, whose table has 128 sets of four slots. */
const SMALLEST = 128 * 1024;

test.each([
  ["revisions", (i: number): [number, number] => [i + 1, 0]],
  ["sub revisions", (i: number): [number, number] => [7, i]],
])("of many %s, the latest four are always kept, and older ones fill the table", (_, revisionOf) => {
  const cache = new RecordCache(SMALLEST);
  const all = Array.from({ length: 1500 }, (_, i) => i);
  const isKept = (i: number) => Buffer.from(cache.get(...revisionOf(i)) ?? []).toString() === `${i}`;
  const evicting = all.filter((i) => {
    cache.add(...revisionOf(i), Buffer.from(`${i}`));
    return !all.slice(Math.max(0, i - 3), i + 1).every(isKept);
  });
  const kept = all.filter(isKept);
  expect(evicting).toEqual([]);
  expect(kept.length).toBeGreaterThan(400);
  expect(kept.length).toBeLessThanOrEqual(512);
  for (const i of all) cache.delete(...revisionOf(i));
  expect(all.filter(isKept)).toEqual([]);
});

test.each([
  [4096, [true, true]],
  [4097, [false, true]],
  [128 * 1024, [false, true]],
  [128 * 1024 + 1, [false, false]],
])("a record of %i bytes is kept after its first and its second read: %j", (length, kept) => {
  const cache = new RecordCache(2 * SMALLEST);
  const read = (): boolean => {
    cache.add(1, 0, new Uint8Array(length));
    return cache.get(1, 0)?.length === length;
  };
  expect([read(), read()]).toEqual(kept);
});

test("a record is gone as soon as the ring overwrites its first byte", () => {
  const cache = new RecordCache(SMALLEST);
  for (let main = 1; main <= 32; main++) cache.add(main, 0, new Uint8Array(4096).fill(main));
  expect(cache.get(1, 0)?.[0]).toBe(1);
  while (cache.get(33, 0) === undefined) cache.add(33, 0, Uint8Array.of(33));
  expect([1, 2, 33].map((main) => cache.get(main, 0)?.[0])).toEqual([undefined, 2, 33]);
});

test("a repeated list that is longer than the ring finds a good part of its records", () => {
  const cache = new RecordCache(SMALLEST);
  const bytes = new Uint8Array(1000);
  const mains = Array.from({ length: 200 }, (_, i) => i + 1);
  let misses: number[] = [];
  for (let list = 0; list < 20; list++) {
    misses = [];
    for (const main of mains) {
      if (cache.get(main, 0) !== undefined) continue;
      misses.push(main);
      cache.add(main, 0, bytes);
    }
  }
  expect(misses.length).toBeLessThan(100);
});

test("records stay whole where the ring's segments meet", () => {
  const cache = new RecordCache(2 << 20);
  const mains = Array.from({ length: 18 }, (_, i) => i + 1);
  for (const main of [...mains, ...mains]) cache.add(main, 0, Buffer.alloc(100_000, main));
  expect(mains.filter((main) => Buffer.alloc(100_000, main).equals(cache.get(main, 0)!))).toEqual(mains);
});
