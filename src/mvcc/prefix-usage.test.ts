// Tests which prefixes a key is charged to, and that the counters survive compaction and restarts.

import { expect, test, vi } from "vitest";
import { latin1Bytes } from "#base";
import { PutRequest } from "#proto";
import { CompactionProgress } from "./compaction.js";
import { PREFIXES_MAX } from "./limits.js";
import { Store } from "./store.js";
import { applyDeleteKeys } from "./testing/at-once.js";
import { TestBackend } from "./testing/memory-backend.js";
import { TestLeases } from "./testing/session.js";

function open(patterns: string[], backend = new TestBackend(), kept?: ArrayBuffer[]): Store {
  const prefixRules = patterns.map((pattern, i) => ({ pattern: latin1Bytes(pattern), limitBytes: i }));
  const store = new Store(backend, { leases: new TestLeases(), prefixRules });
  store.restore(backend, kept);
  return store;
}

function put(store: Store, key: string): void {
  store.applyPut(Object.assign(new PutRequest(), { key: latin1Bytes(key) }), undefined);
}

function erase(store: Store, keys: string[]): void {
  applyDeleteKeys(store, keys.map(latin1Bytes));
  store.compact(store.currentRevision);
  while (store.compactionStep(1000) !== CompactionProgress.Idle);
}

function useOf(store: Store): Record<string, number> {
  return Object.fromEntries(store.prefixUsage?.all().map(({ prefix, bytes }) => [prefix, bytes]) ?? []);
}

function saved(store: Store): ArrayBuffer[] {
  return Array.from(
    store.saveIndex(),
    (view) => new Uint8Array(view.buffer, view.byteOffset, view.byteLength).slice().buffer,
  );
}

test.each([
  [["/*/"], "/a/b/c", ["/a/ by 0"]],
  [["/*/"], "/a", []],
  [["/*/"], "//x", ["// by 0"]],
  [["t-*/"], "t-\xff\0/x", ["t-\xff\0/ by 0"]],
  [["/*/", "/*/events/"], "/a/events/1", ["/a/ by 0", "/a/events/ by 1"]],
  [["/*/", "/big/"], "/big/1", ["/big/ by 1"]],
  [["*/"], "etcd-ts/quota//a/", []],
  [["*/"], `${"x".repeat(999)}/`, [`${"x".repeat(256)} by 0`]],
])("%j charges the right prefixes (%#)", (patterns, key, expected) => {
  const store = open(patterns);
  put(store, key);
  expect(
    store.prefixUsage?.all().map(({ prefix, table }) => `${prefix} by ${table.rule.limitBytes}`),
  ).toEqual(expected);
});

test("prefixes beyond the table share a counter, and all counters return to zero", () => {
  const backend = new TestBackend();
  const store = open(["*/"], backend);
  const keys = Array.from({ length: PREFIXES_MAX + 2 }, (_, i) => `${i}/`);
  for (const key of keys) put(store, key);
  erase(store, keys.slice(0, 5000));
  put(store, keys[PREFIXES_MAX]);
  expect(Object.keys(useOf(store))).toEqual([...keys.slice(5000, PREFIXES_MAX), "*/(others)"]);
  expect(useOf(open(["*/"], backend, saved(store)))).toEqual(useOf(store));
  erase(store, keys);
  expect(useOf(store)).toEqual({});
});

test("a loaded counter is found again, even if its prefix is truncated", () => {
  const backend = new TestBackend();
  const store = open(["*/*/"], backend);
  const keys = ["ab/c/", "a/bc/", "//", "\0//", `${"x".repeat(300)}/y/`, `y/${"x".repeat(300)}/`];
  for (const key of keys) put(store, key);
  const loaded = open(["*/*/"], backend, saved(store));
  expect(Object.keys(useOf(loaded))).toHaveLength(keys.length);
  erase(loaded, keys);
  expect(useOf(loaded)).toEqual({});
});

test.each([
  [["/*/"], ["/*/"], 0],
  [["/*/"], [], 0],
  [[], ["/*/"], 1],
  [["/a/"], ["/*/"], 1],
  [["/*/", "/*/*/"], ["/*/"], 1],
  [["/a/", "/*/"], ["/b/", "/*/"], 1],
])("an index saved with %j and opened with %j is rebuilt %i times", (before, after, walks) => {
  const backend = new TestBackend();
  const store = open(before, backend);
  for (const key of ["/a/1", "/a/1", "/\xff/1"]) put(store, key);
  const recounted = useOf(open(after, backend));
  const walk = vi.spyOn(backend, "walkRevisions");
  expect(useOf(open(after, backend, saved(store)))).toEqual(recounted);
  expect(walk).toHaveBeenCalledTimes(walks);
});

test("a put is charged its record and 256 bytes, and a tombstone nothing, also after a restart", () => {
  const backend = new TestBackend();
  const store = open(["*/"], backend);
  put(store, "a/1");
  applyDeleteKeys(store, [latin1Bytes("a/1")]);
  expect([useOf(store), useOf(open(["*/"], backend))]).toEqual([{ "a/": 11 + 256 }, { "a/": 11 + 256 }]);
});

test.each([
  ["a/b/c", ["a/", "a/b/"]],
  ["a/b", ["a/"]],
  ["a", []],
])("the counters that a put of %s would raise are %j, whichever key came before", (key, prefixes) => {
  const store = open(["*/", "*/*/"]);
  put(store, "x/y/z");
  expect(store.prefixUsage?.countersOf(latin1Bytes(key)).map(({ prefix }) => prefix)).toEqual(prefixes);
});

test("a key that is only the beginning of the quota prefix is charged, whatever follows it in its buffer", () => {
  const counters = open(["*/"]).prefixUsage?.countersOf(latin1Bytes("..etcd-ts/quota/a"), 2, 10);
  expect(counters?.map(({ prefix }) => prefix)).toEqual(["etcd-ts/"]);
});

test("a counter that has only bytes in flight is not saved", () => {
  const backend = new TestBackend();
  const store = open(["*/"], backend);
  const [counter] = store.prefixUsage!.countersOf(latin1Bytes("a/1"));
  counter.table.add(counter, 0, 100);
  const [loaded] = open(["*/"], backend, saved(store)).prefixUsage!.countersOf(latin1Bytes("a/1"));
  expect(loaded.table.counters.size).toBe(0);
});
