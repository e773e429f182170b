// Tests which transactions are measured by reading all their records.

import { expect, test, vi } from "vitest";
import { utf8, WireWriter } from "#base";
import { Compare, CompareTarget, DeleteRangeRequest, PutRequest, RangeRequest, TxnRequest } from "#proto";
import { RECORD_COST, WRITE_LIMITS } from "./limits.js";
import { Store } from "./store.js";
import { TestBackend } from "./testing/memory-backend.js";
import { TestLeases } from "./testing/session.js";
import { sparseStore } from "./testing/sparse-store.js";

const KEYS = 2000;
const LIST = Object.assign(new RangeRequest(), { key: utf8("k"), rangeEnd: utf8("l") });
const putOf = (key: string): PutRequest => Object.assign(new PutRequest(), { key: utf8(key) });

test.each([
  ["a read far below the limits is only sampled", [LIST], 1e6, 1e6, false, undefined],
  ["a read near the limit is measured", [LIST], 1e6, 1e5, true, undefined],
  [
    "many reads that exceed the limit together are rejected",
    Array(40).fill(LIST),
    1e7,
    1e6,
    true,
    "MessageTooLarge",
  ],
  ["a sampled read of too many keys is rejected", [LIST], KEYS, 1e6, false, "TooManyOps"],
  ["a write is always measured", [LIST, putOf("x")], 1e6, 1e6, true, undefined],
])("%s", (_title, success, keys, responseBytes, readsAll, error) => {
  const backend = new TestBackend();
  const store = new Store(backend, { leases: new TestLeases(), limits: { keys, responseBytes } });
  for (let i = 0; i < KEYS; i++) store.applyPut(putOf(`k${i}`), undefined);
  const reads = vi.spyOn(backend, "readRevision");
  expect(store.writeRefusal(Object.assign(new TxnRequest(), { success }))?.name).toBe(error);
  expect(reads.mock.calls.length >= KEYS).toBe(readsAll);
  if (error === undefined) expect(store.writeCost).toBeGreaterThanOrEqual(KEYS * RECORD_COST);
});

const KEEP = Object.assign(putOf("k"), { ignoreValue: true });

test.each([
  ["a transaction with ignore_value", Object.assign(new TxnRequest(), { failure: [KEEP] })],
  ["a transaction with a range", Object.assign(new TxnRequest(), { success: [LIST, putOf("x")] })],
])("%s is charged for the stored value that it copies", (_title, request) => {
  const store = storeWithLargeValue();
  expect(store.writeRefusal(request)).toBeUndefined();
  expect(store.writeReadBytes).toBeGreaterThan(100_000);
});

const GET = Object.assign(new RangeRequest(), { key: utf8("k") });
const SAME_VALUE = Object.assign(new Compare(), { key: utf8("k"), target: CompareTarget.Value });

test.each([
  ["two gets are charged", { success: [GET, GET, putOf("x")] }, 2],
  ["two comparisons of a value are charged", { compare: [SAME_VALUE, SAME_VALUE], success: [putOf("x")] }, 2],
  ["one get in each branch is not measured", { success: [GET, putOf("x")], failure: [GET] }, 0],
])("in a short transaction, %s", (_title, fields, values) => {
  const store = storeWithLargeValue();
  expect(store.writeRefusal(Object.assign(new TxnRequest(), fields))).toBeUndefined();
  expect(Math.round(store.writeReadBytes / 100_000)).toBe(values);
});

test.each([
  ["a get", GET, 1],
  ["a get of a missing key", Object.assign(new RangeRequest(), { key: utf8("other") }), 0],
  ["a count", Object.assign(new RangeRequest(), GET, { countOnly: true }), 0],
  ["a get of a revision before the value", Object.assign(new RangeRequest(), GET, { revision: 1 }), 0],
  ["a transaction with one get", Object.assign(new TxnRequest(), { failure: [GET] }), 1],
  ["a comparison of the value", Object.assign(new TxnRequest(), { compare: [SAME_VALUE] }), 1],
  ["a transaction that only puts", Object.assign(new TxnRequest(), { success: [putOf("k")] }), 0],
  ["a transaction that is measured", Object.assign(new TxnRequest(), { success: [GET, GET] }), 0],
])("the charge for a large value, once one has been read: %s", (_title, request, values) => {
  const store = storeWithLargeValue();
  expect(store.largeValueBytes(request)).toBe(0);
  store.range(GET, new WireWriter(16));
  expect(Math.round(store.largeValueBytes(request) / 100_000)).toBe(values);
});

test("a put with ignore_value is charged for the stored value that it copies", () => {
  expect(storeWithLargeValue().keptBytes(utf8("k"))).toBeGreaterThan(100_000);
  expect(storeWithLargeValue().keptBytes(utf8("other"))).toBeLessThan(100);
});

test.each([
  ["a response that fits is accepted", [LIST], 101_000, undefined],
  ["a larger response is rejected", [LIST], 100_000, "TooLargeForMemory"],
  ["a kept value that fits is accepted", [KEEP], 101_000, undefined],
  ["a larger kept value is rejected", [KEEP], 100_000, "TooLargeForMemory"],
  ["a response and a kept value add up", [LIST, KEEP], 150_000, "TooLargeForMemory"],
])("under a memory limit, %s", (_title, success, copyBytes, error) => {
  const request = Object.assign(new TxnRequest(), { success });
  expect(storeWithLargeValue(copyBytes).writeRefusal(request)?.name).toBe(error);
});

test("a response is rejected while there is no room for it", () => {
  const store = storeWithLargeValue(200_000);
  const request = Object.assign(new TxnRequest(), { success: [LIST] });
  store.limitCopiesBy(() => 50_000);
  expect(store.writeRefusal(request)?.message).toContain("vs. 50000");
  store.limitCopiesBy(() => 150_000);
  expect(store.writeRefusal(request)).toBeUndefined();
});

const OLD_LIST = Object.assign(new RangeRequest(), LIST, { revision: 1 });
const COMPARE_ALL = Object.assign(new Compare(), { key: LIST.key, rangeEnd: LIST.rangeEnd });

test.each([
  ["ranges at a revision before the keys", "success", OLD_LIST],
  ["ranges over deleted keys", "success", LIST],
  ["comparisons over deleted keys", "compare", COMPARE_ALL],
])("%s are charged for the keys that they pass over, and have a limit", (_title, field, op) => {
  const store = sparseStore(20_000);
  const times = (count: number) => Object.assign(new TxnRequest(), { [field]: Array(count).fill(op) });
  expect(store.writeRefusal(times(2))).toBeUndefined();
  expect(store.writeCost).toBeGreaterThan(39_000);
  expect(store.writeRefusal(times(20))?.name).toBe("TooManyOps");
});

test.each(["alone", "in a transaction"])(
  "a delete %s is charged for its keys, and not rejected for them",
  (where) => {
    const store = new Store(new TestBackend(), {
      leases: new TestLeases(),
      limits: { ...WRITE_LIMITS, keys: 10 * KEYS },
    });
    for (let i = 0; i < KEYS; i++) store.applyPut(putOf(`k${i}`), undefined);
    const op = Object.assign(new DeleteRangeRequest(), { key: LIST.key, rangeEnd: LIST.rangeEnd });
    expect(
      store.writeRefusal(where === "alone" ? op : Object.assign(new TxnRequest(), { success: [op] })),
    ).toBeUndefined();
    expect(store.writeCost).toBeGreaterThanOrEqual(10 * KEYS);
    expect(store.writeCost).toBeLessThan(12 * KEYS);
  },
);

test("a delete is charged for the leaves of its range, even if their keys are deleted already", () => {
  const request = Object.assign(new DeleteRangeRequest(), { key: LIST.key, rangeEnd: LIST.rangeEnd });
  const store = sparseStore(20_000);
  store.applyDeleteRange(request, undefined);
  expect(store.writeRefusal(request)).toBeUndefined();
  expect(store.writeCost).toBeGreaterThan(20);
  expect(store.writeCost).toBeLessThan(2000);
});

test("a range at a revision that does not exist yet is measured at the current one", () => {
  const store = sparseStore(20_000);
  const future = Object.assign(new RangeRequest(), LIST, { revision: store.currentRevision + 1 });
  const request = Object.assign(new TxnRequest(), { success: Array(20).fill(future) });
  expect(store.writeRefusal(request)?.name).toBe("TooManyOps");
});

test("under a memory limit, small values do not hide the large ones that follow them", () => {
  const store = storeWithLargeValue(150_000);
  store.applyPut(Object.assign(putOf("kz"), { value: new Uint8Array(200_000) }), undefined);
  for (let i = 0; i < 300; i++) store.applyPut(putOf(`k${i}`), undefined);
  const list = Object.assign(new RangeRequest(), LIST, { key: utf8("k0") });
  const request = Object.assign(new TxnRequest(), { success: [list] });
  expect(store.writeRefusal(request)?.name).toBe("TooLargeForMemory");
});

function storeWithLargeValue(copyBytes?: number) {
  const limits = { ...WRITE_LIMITS, copyBytes };
  const store = new Store(new TestBackend(), { leases: new TestLeases(), limits });
  store.applyPut(Object.assign(putOf("k"), { value: new Uint8Array(100_000) }), undefined);
  return store;
}
