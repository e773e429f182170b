// Tests the bounds of the matcher's queues, which the simulated trials do not reach.

import { expect, test } from "vitest";
import { utf8 } from "#base";
import { KeyValue } from "#proto";
import { ChangeMatcher, changeOf } from "./changes.js";

const put = (modRevision: number): KeyValue =>
  Object.assign(new KeyValue(), { key: utf8("k"), modRevision, version: 1 });

test.each([
  ["the watch", ["theirs", "ours"], [4, 5]],
  ["the copy", ["ours", "theirs"], [1, 2]],
])("revisions that %s is too far ahead with are missed, not equal", (_, order, expected) => {
  const missed: number[] = [];
  let equal = 0;
  const matcher = new ChangeMatcher({ onEqual: () => equal++, onMissed: (at) => missed.push(at) }, 3);
  const add = (side: string, revision: number): void => {
    if (side === "theirs") matcher.addTheirs([put(revision)]);
    else matcher.addOurs({ revision, index: revision, changes: [changeOf(put(revision))] });
  };
  matcher.begin(0, 0);
  for (const side of order) for (let revision = 1; revision <= 5; revision++) add(side, revision);
  for (const side of order) add(side, 6);
  expect({ missed, equal, mismatch: matcher.mismatch }).toEqual({
    missed: expected,
    equal: 4,
    mismatch: undefined,
  });
});
