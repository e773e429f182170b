// Tests that work in steps reads a bounded amount in each step, however large the values are and however
// many keys it passes over.

import { fromBinary } from "@bufbuild/protobuf";
import { expect, test, vi } from "vitest";
import { utf8, WireWriter } from "#base";
import { PutRequest, RangeRequest, rpcpb, SortOrder, SortTarget } from "#proto";
import { Store } from "./store.js";
import { TestBackend } from "./testing/memory-backend.js";
import { TestLeases } from "./testing/session.js";
import { sparseStore } from "./testing/sparse-store.js";

const KEYS = 100;
const STEP_KEYS = 500;
const LIST = Object.assign(new RangeRequest(), { key: utf8("k"), rangeEnd: utf8("l") });
const OLD_LIST = Object.assign(new RangeRequest(), LIST, { revision: 1 });

function storeWithLargeValues() {
  const backend = new TestBackend();
  const store = new Store(backend, { leases: new TestLeases() });
  const value = new Uint8Array(200_000);
  for (let i = 0; i < KEYS; i++)
    store.applyPut(Object.assign(new PutRequest(), { key: utf8(`k${i}`), value }), undefined);
  return { backend, store };
}

test.each([
  ["a sort by value", { sortTarget: SortTarget.Value, limit: 1 }],
  ["a sorted list of keys", { sortTarget: SortTarget.Mod, keysOnly: true }],
])("%s reads few large values in each step", (_title, fields) => {
  const { backend, store } = storeWithLargeValues();
  const range = { key: utf8("k"), rangeEnd: utf8("l"), sortOrder: SortOrder.Ascend, ...fields };
  const reader = store.openRange(Object.assign(new RangeRequest(), range), new WireWriter(1024));
  const reads = vi.spyOn(backend, "readRevision");
  for (let isDone = false; !isDone; reads.mockClear()) {
    isDone = reader.step(STEP_KEYS, 256 * 1024);
    expect(reads.mock.calls.length).toBeLessThan(KEYS / 2);
  }
});

test("a hash reads few large values in each step, and does not depend on its steps", () => {
  const { store } = storeWithLargeValues();
  const [inSteps, atOnce] = [store.hashKv(0), store.hashKv(0)];
  let steps = 1;
  while (!inSteps.step(STEP_KEYS)) steps++;
  expect(steps).toBeGreaterThan(KEYS / 4);
  expect(atOnce.step(Number.POSITIVE_INFINITY)).toBe(true);
  expect(inSteps.result).toEqual(atOnce.result);
});

test.each([LIST, OLD_LIST])("a range that passes over many keys runs in steps (%#)", (request) => {
  const store = sparseStore(20_000);
  const [whole, stepped] = [new WireWriter(1024), new WireWriter(1024)];
  store.range(request, whole);
  const reader = store.openRange(request, stepped);
  let steps = 1;
  while (!reader.step(200, Number.POSITIVE_INFINITY)) steps++;
  expect(steps).toBeGreaterThan(5);
  expect(stepped.view()).toEqual(whole.view());
});

test.each([
  { revision: 1 },
  { revision: 1, limit: 500 },
  { revision: 1, countOnly: true },
  { revision: 50, limit: 10 },
  { revision: 50, limit: 49 },
  { revision: 15_000, countOnly: true },
  { revision: 0 },
  { limit: 150 },
  { limit: 200 },
  { limit: -1 },
])("a RangeStream with %j passes over many keys in steps, and equals a Range", (fields) => {
  const store = sparseStore(20_000);
  const request = Object.assign(new RangeRequest(), LIST, fields);
  const [whole, stepped] = [new WireWriter(1024), new WireWriter(1024)];
  store.range(request, whole);
  const stream = store.openRangeStream(request, 1 << 20, stepped);
  let steps = 1;
  while (!stream.step(50)) steps++;
  expect(steps).toBeGreaterThan(20);
  const [actual, expected] = [stepped, whole].map((out) => fromBinary(rpcpb.RangeResponseSchema, out.view()));
  expect(actual).toEqual(expected);
});

test.each([
  ["a list", {}, 4],
  ["a list whose limit is beyond its end", { limit: 10_000 }, 4],
  ["a page", { limit: 2000 }, 2],
  ["a list sorted by revision", { sortTarget: SortTarget.Mod }, 1],
])("the growth of %s is estimated closely, and not too high", (_title, fields, growth) => {
  const store = new Store(new TestBackend(), { leases: new TestLeases() });
  for (let i = 1000; i < 5000; i++)
    store.applyPut(Object.assign(new PutRequest(), { key: utf8(`k${i}`) }), undefined);
  const reader = store.openRange(Object.assign(new RangeRequest(), LIST, fields), new WireWriter(1024));
  expect(reader.step(1000, Number.POSITIVE_INFINITY)).toBe(false);
  // A page also visits the key that follows its limit.
  expect(reader.growth).toBeLessThanOrEqual(growth + 1 / 1000);
  expect(reader.growth).toBeGreaterThan(0.7 * growth);
});
