// Tests the cache of entries for the next segment.

import { expect, test } from "vitest";
import { Entry, EntryType } from "#proto";
import { RECENT_BYTES_MAX, RecentEntries } from "./recent-entries.js";

function entries(first: number, last: number, data = new Uint8Array(1)): Entry[] {
  return Array.from({ length: last - first + 1 }, (_, i) => new Entry(1, first + i, EntryType.Normal, data));
}

test("it returns only consecutive entries that start at the wanted one", () => {
  const recent = new RecentEntries();
  const read = (from: number, to: number, bytesMax = 1e6) =>
    recent.read(from, to, bytesMax).map(({ index }) => index);
  expect(read(1, 9)).toEqual([]);
  recent.add(entries(2, 4));
  recent.add(entries(5, 6));
  recent.dropBefore(3);
  expect([read(2, 9), read(3, 5), read(5, 9), read(7, 9), read(4, 9, 1)]).toEqual([
    [],
    [3, 4, 5],
    [5, 6],
    [],
    [4],
  ]);
  recent.add(entries(8, 9));
  expect([read(6, 9), read(8, 9)]).toEqual([[], [8, 9]]);
});

test("it starts over when it is full", () => {
  const recent = new RecentEntries();
  recent.add(entries(1, 96, new Uint8Array(RECENT_BYTES_MAX / 96)));
  recent.add(entries(97, 97));
  expect([recent.read(96, 97, 1).length, recent.read(97, 97, 1).length]).toEqual([0, 1]);
});

test("entries without data fill it too", () => {
  const recent = new RecentEntries(10_000);
  recent.add(entries(1, 1000, new Uint8Array(0)));
  expect(recent.read(1, 1000, 1000).length).toBeLessThan(100);
  recent.add(entries(1001, 1001));
  expect(recent.read(1000, 1001, 1)).toEqual([]);
});

test("an entry counts as 160 bytes and its data, until it is dropped", () => {
  const recent = new RecentEntries(3 * 161);
  const cached = (bytesMax: number) => recent.read(2, 9, bytesMax).map(({ index }) => index);
  recent.add(entries(1, 3));
  recent.dropBefore(2);
  recent.add(entries(4, 4));
  recent.add([]);
  expect([cached(161), cached(162), cached(1e6)]).toEqual([[2], [2, 3], [2, 3, 4]]);
  recent.add(entries(5, 5));
  expect(cached(1e6)).toEqual([]);
});
