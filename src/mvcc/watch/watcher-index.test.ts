// Compares the watcher index with a linear search through a list of watchers.

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { compareBytes, SeededRandom } from "#base";
import { cases } from "#testing";
import { BaseStream, intervalOf, Watcher } from "./watcher.js";
import { WatcherIndex } from "./watcher-index.js";

const random = new SeededRandom(3);
const stream = new BaseStream(() => {}, 0, 1000, 1, 1);

function watcherOf(id: number, key: Uint8Array, rangeEnd: Uint8Array): Watcher {
  const flags = { noPut: false, noDelete: false, prevKv: false, progressNotify: false, fragment: false };
  const spec = { key, rangeEnd, startRevision: 0, watchId: 0n, ...flags };
  return new Watcher(stream, BigInt(id), intervalOf(key, rangeEnd), 1, spec, 1);
}

function covers({ interval }: Watcher, key: Uint8Array): boolean {
  if (interval.single) return compareBytes(interval.key, key) === 0;
  const inside = compareBytes(interval.key, key) <= 0;
  return inside && (interval.end === undefined || compareBytes(key, interval.end) < 0);
}

function found(index: WatcherIndex, key: Uint8Array, synced = true): bigint[] {
  const groups = index.groupsOf(key, synced);
  return groups.flatMap((group) => group.watchers.map((watcher) => watcher.id)).sort(ascending);
}

function ascending(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

const key = fc
  .array(fc.constantFrom(0, 1, 2, 255), { minLength: 1, maxLength: 3 })
  .map((bytes) => new Uint8Array(bytes));
const end = fc.oneof(key, fc.constant(new Uint8Array(0)), fc.constant(new Uint8Array([0])));

test("finds exactly the watchers of a key", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.record({ key, end, drop: fc.boolean() }), { maxLength: 120 }),
      fc.array(key, { maxLength: 10 }),
      (specs, probes) => {
        const index = new WatcherIndex(random);
        const all: Watcher[] = [];
        for (const spec of specs) {
          if (spec.drop && all.length > 0) {
            index.remove(all.splice(random.below(all.length), 1)[0]);
            continue;
          }
          const watcher = watcherOf(all.length, spec.key, spec.end);
          if (watcher.interval.isEmpty) continue;
          index.place(watcher, "synced");
          all.push(watcher);
          index.place(all[random.below(all.length)], random.below(2) === 0 ? "synced" : "lagging");
        }
        expect(index.counts.synced + index.counts.lagging).toBe(all.length);
        for (const probe of probes) {
          for (const synced of [true, false]) {
            const expected = all.filter((watcher) => watcher.synced === synced && covers(watcher, probe));
            expect(found(index, probe, synced)).toEqual(expected.map(({ id }) => id).sort(ascending));
          }
        }
        for (const watcher of all) index.remove(watcher);
        expect(index.counts).toEqual({ synced: 0, lagging: 0 });
        for (const probe of probes) expect(found(index, probe)).toEqual([]);
      },
    ),
    { numRuns: cases(100) },
  );
});

test("lookups stay fast with many ranges and keys, in any insertion order", () => {
  const index = new WatcherIndex(random);
  const count = 20_000;
  const keyOf = (n: number) => Buffer.from(String(n).padStart(6, "0"));
  for (let n = 0; n < count; n++) {
    index.place(watcherOf(n, keyOf(n), keyOf(n + 1)), "synced");
    index.place(watcherOf(n, keyOf(n), new Uint8Array(0)), "synced");
  }
  let groups = 0;
  for (let n = 0; n < count; n++) groups += index.groupsOf(keyOf(n), true).length;
  expect(groups).toBe(2 * count);
});

test("a key stays watched when another key with the same hash loses its watcher", () => {
  const index = new WatcherIndex(random);
  // Among 8000 keys, about 30 pairs share a hash.
  const keys = Array.from({ length: 8000 }, () => Uint8Array.from({ length: 8 }, () => random.below(256)));
  const watchers = keys.map((key, id) => watcherOf(id, key, new Uint8Array(0)));
  for (const watcher of watchers) index.place(watcher, "synced");
  for (const [id, watcher] of watchers.entries()) {
    expect(found(index, keys[id])).toEqual([BigInt(id)]);
    index.remove(watcher);
    expect(found(index, keys[id])).toEqual([]);
  }
});

test.each(["", "z"])("a key or range is forgotten with its last watcher (range end: '%s')", (end) => {
  const index = new WatcherIndex(random);
  const [first, second] = [1, 2].map((id) => watcherOf(id, Buffer.from("k"), Buffer.from(end)));
  index.place(first, "synced");
  const range = first.group?.range;
  index.remove(first);
  expect([first.synced, index.groupsOf(Buffer.from("k"), true)]).toEqual([false, []]);
  index.place(second, "synced");
  expect(second.group?.range).not.toBe(range);
  expect(() => index.remove(first)).toThrow(
    expect.objectContaining({ message: "watcher is in no index", fields: { id: 1n } }),
  );
});

test("a range whose watchers all lag has no group of synced ones", () => {
  const index = new WatcherIndex(random);
  const watcher = watcherOf(1, Buffer.from("k"), Buffer.from("z"));
  for (const kind of ["synced", "lagging"] as const) index.place(watcher, kind);
  expect([true, false].map((synced) => index.groupsOf(Buffer.from("k"), synced).length)).toEqual([0, 1]);
});
