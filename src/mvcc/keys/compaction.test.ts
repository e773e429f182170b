// Tests how much of the key index one step of a compaction covers.

import { expect, test } from "vitest";
import { deleteAll, indexOf, leafSizes, numbers } from "../testing/numbered-keys.js";
import { KeyCompaction } from "./compaction.js";
import { KeyIndex } from "./key-index.js";

test.each([
  [127, [3, 2, 1, 0]],
  [128, [2, 0]],
])("a step with a budget of %i keys ends with the leaf that exhausts it", (budget, deletedKeysLeft) => {
  const index = deleteAll(indexOf(numbers(0, 4 * 127)), numbers(5, 4 * 127, 127), 3);
  const compaction = new KeyCompaction(index, 3);
  for (const left of deletedKeysLeft)
    expect([compaction.step(budget), index.keys - index.liveKeys]).toEqual([left === 0, left]);
  expect(compaction.step(budget)).toBe(true);
});

test("a compaction frees all memory of deleted keys, over consecutive leaves", () => {
  const index = deleteAll(indexOf(numbers(0, 300)), numbers(0, 300), 3);
  expect(new KeyCompaction(index, 3).step(1000)).toBe(true);
  expect([leafSizes(index), index.keys, index.bytes]).toEqual([[], 0, 0]);
});

test("an empty index is compacted in one step", () => {
  expect(new KeyCompaction(new KeyIndex(), 1).step(1)).toBe(true);
});
