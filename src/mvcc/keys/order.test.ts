// Tests how the leaves of the ordered keys split and merge, and that each key is found afterwards.

import { expect, test } from "vitest";
import { runSteps, utf8 } from "#base";
import { deleteAll, indexOf, keyOf, leafSizes, numberOf, numbers, putAll } from "../testing/numbered-keys.js";
import { KeyCompaction } from "./compaction.js";
import { KeyEntries } from "./entry.js";
import { KeyIndex } from "./key-index.js";
import { OrderedKeys } from "./order.js";

/** Returns the number of keys, the number of live keys and the revision of the last change of each leaf. */
function leavesOf(index: KeyIndex): number[][] {
  return leafSizes(index).map((size, at) => [size, index.order.liveCount(at), index.order.changedAt(at)]);
}

/** Checks that the leaves hold exactly these keys in order, and that a search finds them and no others. */
function expectKeys(index: KeyIndex, expected: readonly number[]): void {
  const { entries, order } = index;
  const refs = leafSizes(index).flatMap((size, at) => numbers(0, size).map((slot) => order.refAt(at, slot)));
  expect(refs.map((ref) => numberOf(entries.keyView(ref))).join()).toBe(expected.join());
  const located = numbers(0, expected[expected.length - 1] + 2)
    .filter((n) => order.locate(keyOf(n)))
    .join();
  expect(located).toBe(expected.join());
}

test("an empty tree has no key", () => {
  expect(new OrderedKeys(new KeyEntries()).locate(utf8("k"))).toBe(false);
});

test.each([16, 65])("ascending keys fill each of %i leaves before they start the next one", (leaves) => {
  const index = indexOf(numbers(0, leaves * 127 + 1));
  expect(leavesOf(index)).toEqual([...Array(leaves).fill([127, 127, 2]), [1, 1, 2]]);
  const firsts = numbers(0, leaves + 1).map((at) =>
    numberOf(index.entries.keyView(index.order.refAt(at, 0))),
  );
  expect(firsts).toEqual(numbers(0, (leaves + 1) * 127, 127));
});

test.each([
  ["first", 0, [65, 65, 4], [63, 62, 3]],
  ["in the middle", 128, [65, 65, 4], [63, 62, 3]],
  ["after the middle", 130, [64, 64, 3], [64, 63, 4]],
])("a full leaf splits in half for a key that comes %s", (_title, key, left, right) => {
  const keys = numbers(1, 254, 2);
  const index = putAll(deleteAll(indexOf(keys), [201], 3), [key], 4);
  expect(leavesOf(index)).toEqual([left, right]);
  expectKeys(
    index,
    [...keys, key].sort((a, b) => a - b),
  );
});

test("a key behind a full leaf splits it, unless that leaf is the last one", () => {
  const index = putAll(indexOf([...numbers(0, 127), 200]), [150], 3);
  expect(leafSizes(index)).toEqual([64, 64, 1]);
});

test("keys whose tags are equal are found, and so are the places between them", () => {
  const keys = ["a", ...numbers(10, 70, 2).map((n) => `b----${n}`), "c", "d"].map(utf8);
  const index = new KeyIndex();
  for (const key of keys.toReversed()) index.put(key, 0, 2, 0, 0n);
  const locate = (key: Uint8Array) => [index.order.locate(key), index.order.slotAt];
  expect(keys.map(locate)).toEqual(keys.map((_, slot) => [true, slot]));
  expect(keys.map((key) => locate(Uint8Array.of(...key, 0)))).toEqual(keys.map((_, at) => [false, at + 1]));
});

test("a key is located by its ref, whichever key was located before", () => {
  const index = indexOf(numbers(0, 130));
  const { order } = index;
  for (const n of [0, 1, 2, 1, 0, 5, 125, 126, 127, 128, 129, 3]) {
    const isFound = order.locateRef(index.find(keyOf(n)));
    expect([isFound, order.leafAt, order.slotAt]).toEqual([true, Math.floor(n / 127), n % 127]);
  }
});

test.each([
  [208, [104, 104]],
  [209, [104, 104, 1]],
])("a bulk load of %i keys leaves room for more in each leaf", (count, sizes) => {
  const index = new KeyIndex();
  index.beginRestore();
  for (const n of numbers(0, count).reverse()) index.restore(keyOf(n), 0, 6, 2, 0, false, 2, 1, 0n);
  runSteps(index.endRestore());
  expect(leavesOf(index)).toEqual(sizes.map((size) => [size, size, 2]));
  expectKeys(index, numbers(0, count));
});

test.each([
  ["is dropped if it is empty", 0, 100, [100]],
  ["merges with its neighbour if it is sparse", 31, 64, [95]],
  ["stays if both would fill more than three quarters", 31, 65, [31, 65]],
  ["stays if it is a quarter full", 32, 10, [32, 10]],
])("after a compaction, a leaf %s", (_title, left, right, sizes) => {
  const index = deleteAll(indexOf(numbers(0, 127 + right)), numbers(0, 127 - left), 3);
  new KeyCompaction(index, 3).step(1000);
  expect(leavesOf(index).map(([size, live]) => [size, live])).toEqual(sizes.map((size) => [size, size]));
  expectKeys(index, numbers(127 - left, 127 + right));
});

test("a merged leaf is compacted as a whole, and remembers the later change of the two", () => {
  const index = indexOf(numbers(0, 3 * 127));
  deleteAll(index, [...numbers(0, 60), ...numbers(70, 127), ...numbers(140, 254)], 3);
  const compact = (revision: number) => new KeyCompaction(index, revision).step(1000);
  compact(3);
  deleteAll(index, [130], 4);
  deleteAll(index, [131], 5);
  compact(4);
  expect(leavesOf(index)).toEqual([
    [22, 21, 5],
    [127, 127, 2],
  ]);
  expectKeys(index, [...numbers(60, 70), 127, 128, 129, ...numbers(131, 140), ...numbers(254, 381)]);
});
