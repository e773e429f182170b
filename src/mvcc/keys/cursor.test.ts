// Tests scans and counts across the leaves of the key index, and how much work they report.

import { expect, test } from "vitest";
import { deleteAll, indexOf, keyOf, numberOf, numbers, putAll } from "../testing/numbered-keys.js";
import { KeyCursor } from "./cursor.js";

/** Returns a cursor over four leaves. Revision 3 has deleted all of the second leaf, and the key 300. */
function cursorOver(from: number, to: number, revision: number, isDescending = false): KeyCursor {
  const cursor = new KeyCursor(deleteAll(indexOf(numbers(0, 400)), [...numbers(127, 254), 300], 3));
  cursor.seek(keyOf(from), keyOf(to), revision, isDescending);
  return cursor;
}

function take(cursor: KeyCursor, count = Number.POSITIVE_INFINITY): number[] {
  const keys: number[] = [];
  while (keys.length < count && cursor.next()) keys.push(numberOf(cursor.visitedKey));
  return keys;
}

test.each([
  [10, 390, 2, numbers(10, 390)],
  [10, 390, 3, [...numbers(10, 127), ...numbers(254, 300), ...numbers(301, 390)]],
  [130, 256, 3, [254, 255]],
  [127, 254, 2, numbers(127, 254)],
  [10, 390, 1, []],
  [10, 10, 2, []],
  [390, 10, 2, []],
])("a scan from %i to %i at revision %i finds the same keys in both directions", (from, to, at, keys) => {
  expect(take(cursorOver(from, to, at))).toEqual(keys);
  expect(take(cursorOver(from, to, at, true))).toEqual(keys.toReversed());
});

test("a leaf of deleted keys is passed over at the cost of one key", () => {
  const cursor = cursorOver(10, 390, 3);
  expect(cursor.leavesLeft).toBe(3);
  take(cursor);
  expect([cursor.leavesLeft, cursor.takeSkipped(), cursor.takeSkipped()]).toEqual([0, 2, 0]);
});

test("a count visits the keys of a leaf only if the range cuts it, or if it has changed since the revision", () => {
  const leavesAt = (revision: number): string[] => {
    const cursor = cursorOver(10, 390, revision);
    const leaves: string[] = [];
    for (let count = cursor.countLeaf(); count >= 0; count = cursor.countLeaf())
      leaves.push(
        `${count} of ${cursor.covered} to ${numberOf(cursor.visitedKey)}, ${cursor.lookedAt} visits`,
      );
    return leaves;
  };
  const [first, last] = ["117 of 117 to 126, 117 visits", "9 of 9 to 389, 9 visits"];
  expect(leavesAt(3)).toEqual([first, "126 of 127 to 380, 1 visits", last]);
  expect(leavesAt(2)).toEqual([
    first,
    "127 of 127 to 253, 127 visits",
    "127 of 127 to 380, 127 visits",
    last,
  ]);
});

test.each([
  [false, [1, 2], [3, 4, 5]],
  [true, [5, 4], [3, 2, 1]],
])("a paused scan continues after its last key in another index (descending: %s)", (down, before, after) => {
  const cursor = cursorOver(1, 6, 2, down);
  expect(take(cursor, 2)).toEqual(before);
  const owner = { index: cursor.index };
  const pause = cursor.pause(owner);
  expect(pause.next().done).toBe(false);
  owner.index = putAll(indexOf(numbers(1, 7)), [0], 3);
  expect([pause.next().done, cursor.index === owner.index, take(cursor)]).toEqual([true, true, after]);
});
