// Tests that work in steps reads a bounded amount in each step, however large the values are.

import { expect, test, vi } from "vitest";
import { utf8, WireWriter } from "#base";
import { PutRequest, RangeRequest, SortOrder, SortTarget } from "#proto";
import { Store } from "./store.js";
import { TestBackend } from "./testing/memory-backend.js";
import { TestLeases } from "./testing/session.js";

const KEYS = 100;
const STEP_KEYS = 500;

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
