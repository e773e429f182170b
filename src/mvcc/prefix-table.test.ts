// Tests which prefix of a key a pattern matches, and the counters of many prefixes.

import { expect, test } from "vitest";
import { utf8 } from "#base";
import { PREFIX_BYTES_MAX, PREFIXES_MAX } from "./limits.js";
import { type PrefixCounter, PrefixTable } from "./prefix-table.js";

const tableOf = (pattern: string): PrefixTable => new PrefixTable({ pattern: utf8(pattern), limitBytes: 1 });

/** The key lies between other bytes, as it does in a record. */
function counterOf(table: PrefixTable, key: string): PrefixCounter | undefined {
  const bytes = utf8(`..${key}/`);
  const length = table.match(bytes, 2, bytes.length - 1);
  return length === 0 ? undefined : table.counterOf(bytes, 2, length);
}

test.each([
  ["/a/", "/a/b", "/a/"],
  ["/a/", "/a", undefined],
  ["/a/", "/b/", undefined],
  ["/*/x/*/", "/ab/x/c/d", "/ab/x/c/"],
  ["/*/", "/ab", undefined],
])("the pattern %s finds in %s the prefix %s", (pattern, key, prefix) => {
  expect(counterOf(tableOf(pattern), key)?.prefix).toBe(prefix);
});

test("long prefixes are told apart only by their first bytes", () => {
  const table = tableOf("*/");
  const head = "a".repeat(PREFIX_BYTES_MAX - 1);
  for (const tail of ["ab/", "ac/", "bb/"]) table.add(counterOf(table, head + tail)!, 1);
  expect([...table.counters].map(({ prefix, bytes }) => [prefix, bytes])).toEqual([
    [`${head}a`, 2],
    [`${head}b`, 1],
  ]);
});

test("removing counters leaves the others intact, also those in the same bucket", () => {
  const table = tableOf("*/");
  // That many prefixes have about a hundred collisions.
  const keys = Array.from({ length: 2000 }, (_, i) => `tenant${i}/`);
  for (const key of keys) table.add(counterOf(table, key)!, 5);
  const removed = keys.filter((_, i) => i % 3 === 0).map((key) => counterOf(table, key)!);
  for (const counter of removed) table.add(counter, -5);
  expect(keys.map((key) => counterOf(table, key)?.bytes)).toEqual(keys.map((_, i) => (i % 3 === 0 ? 0 : 5)));
  expect(removed.filter((counter) => counterOf(table, counter.prefix) === counter)).toEqual([]);
  expect(table.counters.size).toBe(keys.length - removed.length);
});

test("a counter is kept while it has stored bytes or bytes in flight", () => {
  const table = tableOf("*/");
  const counter = counterOf(table, "a/")!;
  const states = [
    [0, 5],
    [5, 0],
    [0, -5],
    [-5, 0],
  ].map(([bytes, inFlight]) => {
    table.add(counter, bytes, inFlight);
    return `${counter.bytes}+${counter.inFlight} ${counterOf(table, "a/") === counter ? "kept" : "dropped"}`;
  });
  expect(states).toEqual(["0+5 kept", "5+5 kept", "5+0 kept", "0+0 dropped"]);
});

test("the same prefix has the same counter wherever its key starts in a buffer", () => {
  const table = tableOf("*/");
  table.restore("a/", 5);
  expect(counterOf(table, "a/b")?.bytes).toBe(5);
});

test("new prefixes share a counter while the table is full, and for as long as that counter is in use", () => {
  const table = tableOf("*/");
  for (let i = 1; i < PREFIXES_MAX; i++) table.restore(`${i}/`, 1);
  const last = counterOf(table, "last/")!;
  table.add(last, 1);
  expect([last.prefix, counterOf(table, "new/")?.prefix]).toEqual(["last/", "*/(others)"]);
  table.add(table.others, 1);
  table.add(last, -1);
  expect(counterOf(table, "new/")?.prefix).toBe("*/(others)");
  table.add(table.others, -1);
  expect(counterOf(table, "new/")?.prefix).toBe("new/");
});
