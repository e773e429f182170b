// Tests what the known terms of a log prove about the last entry of a backup.

import { expect, test } from "vitest";
import type { Server } from "#server";
import { hasEntry, LogTerms } from "./log-terms.js";

const RUNS = [
  { term: 5, first: 10, last: 20 },
  { term: 300, first: 21, last: 30 },
  { term: 310, first: 90, last: 99 },
];

test.each<[string, number, number, boolean | undefined]>([
  ["the last entry that two copies share", 20, 5, true],
  ["an entry of a later term", 21, 300, true],
  ["an entry of an original that has kept its leader", 21, 5, false],
  ["an entry of a copy that has elected a leader", 20, 300, false],
  ["an unknown entry whose term fits", 50, 305, undefined],
  ["an unknown entry whose term is too low", 50, 299, false],
  ["an unknown entry whose term is too high", 50, 311, false],
  ["an older entry", 9, 4, undefined],
  ["an older entry of a later term", 9, 6, false],
  ["an entry that has not arrived yet", 100, 311, undefined],
  ["a later entry of an earlier term", 100, 309, false],
])("%s", (_, index, term, expected) => {
  expect(hasEntry(RUNS, index, term)).toBe(expected);
});

test("the terms outlast the entries, and a gap inside one term is closed", () => {
  const terms = [1, 1, 4, 4, 4, 4, 4, 4, 4, 7, 9, 9];
  const node = { committedEntries: (index: number) => [{ term: terms[index - 1] }] };
  const replica = { firstIndexInMemory: 2, appliedIndex: 4, node };
  const log = new LogTerms(replica as unknown as Server["replica"]);
  log.update();
  Object.assign(replica, { firstIndexInMemory: 8, appliedIndex: 9 });
  log.update();
  Object.assign(replica, { firstIndexInMemory: 11, appliedIndex: 12 });
  expect(terms.map((_, i) => log.termOf(i + 1) ?? 0)).toEqual([0, 1, 4, 4, 4, 4, 4, 4, 4, 0, 9, 9]);
});
