// Tests what requests are charged, which are rejected, and how few records an estimate reads.

import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { runSteps, utf8, WireWriter } from "#base";
import { Compare, CompareTarget, DeleteRangeRequest, PutRequest, RangeRequest, TxnRequest } from "#proto";
import { isFlat } from "./estimate.js";
import {
  DELETE_COST,
  DELETED_KEY_BYTES,
  DELETED_KEY_COPIES,
  KEPT_VALUE_COPIES,
  type WriteLimits,
  writeLimits,
} from "./limits.js";
import { Store } from "./store.js";
import { applyDeleteRange, applyTxn } from "./testing/at-once.js";
import { TestBackend } from "./testing/memory-backend.js";
import { parseDelete } from "./testing/requests.js";
import { TestLeases } from "./testing/session.js";
import { sparseStore } from "./testing/sparse-store.js";
import { putsOf, storeAfter, TEN_PUTS, txnOf } from "./testing/stores.js";

const KEYS = 2000;
const LIST = Object.assign(new RangeRequest(), { key: utf8("k"), rangeEnd: utf8("l") });
const putOf = (key: string): PutRequest => Object.assign(new PutRequest(), { key: utf8(key) });

function filledStore(limits: Partial<WriteLimits>) {
  const backend = new TestBackend();
  const store = new Store(backend, { leases: new TestLeases(), limits: { ...writeLimits(), ...limits } });
  for (let i = 0; i < KEYS; i++) store.applyPut(putOf(`k${i}`), undefined);
  return { store, reads: vi.spyOn(backend, "readRevision").mock.calls };
}

const listOf = (fields: Partial<RangeRequest>): RangeRequest =>
  Object.assign(new RangeRequest(), LIST, fields);

test.each([
  ["a write with a list is accepted", [LIST, putOf("x")], 1e6, 1e5, undefined],
  ["lists that exceed the limit together are rejected", Array(40).fill(LIST), 1e7, 1e6, "MessageTooLarge"],
  ["the whole store may always be read", [LIST], 0, 1e6, undefined],
  ["reading it many times is rejected", [LIST, LIST, LIST], KEYS, 1e6, "TooManyOps"],
  ["keys beyond a limit take no space", [listOf({ limit: 5 })], 0, 1000, undefined],
  ["keys that a filter drops take no space", [listOf({ minModRevision: KEYS })], 0, 1000, undefined],
])("from samples: %s", (_title, success, keys, responseBytes, error) => {
  const { store, reads } = filledStore({ keys, responseBytes });
  const { cost, rejection } = store.estimate(Object.assign(new TxnRequest(), { success }));
  expect(rejection?.name).toBe(error);
  expect(reads.length).toBeLessThan(KEYS / 4);
  expect(cost).toBeGreaterThanOrEqual(KEYS);
});

test("under a memory limit, the estimate does not read a whole range either", () => {
  const { store, reads } = filledStore(writeLimits(128, 1.5e6, true));
  expect(store.estimate(LIST).bytes).toBeGreaterThan(10 * KEYS);
  expect(reads.length).toBeLessThan(KEYS / 4);
});

test("one large value among the samples does not count for its neighbors", () => {
  const { store } = filledStore({});
  store.applyPut(Object.assign(putOf("k0"), { value: new Uint8Array(1e6) }), undefined);
  expect(store.estimate(LIST).bytes).toBeLessThan(1.1e6);
});

test("after a large value was read, the estimates of gets and updates still read no record", () => {
  const { store, reads } = filledStore(writeLimits(128, 1.5e6, true));
  store.applyPut(Object.assign(putOf("k"), { value: new Uint8Array(1e6) }), undefined);
  store.range(GET, new WireWriter(16));
  const update = Object.assign(new TxnRequest(), { success: [putOf("k")], failure: [GET] });
  for (const request of [GET, update]) expect(store.estimate(request).bytes).toBeGreaterThan(1e6);
  expect(reads).toHaveLength(1);
});

test("without a memory limit, a write gets its response even if that was underestimated", () => {
  const { store } = filledStore({ responseBytes: 1000 });
  const put = Object.assign(putOf("k"), { value: new Uint8Array(2000) });
  const request = Object.assign(new TxnRequest(), { success: [put, GET] });
  const out = new WireWriter(16);
  expect([store.estimate(request).rejection, applyTxn(store, request, out).error]).toEqual([
    undefined,
    undefined,
  ]);
  expect(out.length).toBeGreaterThan(2000);
});

test("etcd's flags raise the limits", () => {
  expect(writeLimits(1280).keys).toBe(10 * writeLimits(128).keys);
  expect(writeLimits(128, 10e6).responseBytes).toBeGreaterThan(3 * writeLimits(128, 1.5e6).responseBytes);
});

const KEEP = Object.assign(putOf("k"), { ignoreValue: true });

test.each([
  ["a transaction with ignore_value", Object.assign(new TxnRequest(), { failure: [KEEP] })],
  ["a transaction with a range", Object.assign(new TxnRequest(), { success: [LIST, putOf("x")] })],
])("%s is charged for the stored value that it copies", (_title, request) => {
  const store = storeWithLargeValue();
  expect(store.estimate(request).rejection).toBeUndefined();
  expect(store.estimate(request).bytes).toBeGreaterThan(100_000);
});

const GET = Object.assign(new RangeRequest(), { key: utf8("k") });
const SAME_VALUE = Object.assign(new Compare(), { key: utf8("k"), target: CompareTarget.Value });

test.each([
  ["a get", GET, 1],
  ["a get of a missing key", Object.assign(new RangeRequest(), { key: utf8("other") }), 0],
  ["a count", Object.assign(new RangeRequest(), GET, { countOnly: true }), 0],
  ["a get of a revision before the value", Object.assign(new RangeRequest(), GET, { revision: 1 }), 0],
  ["a transaction with one get", Object.assign(new TxnRequest(), { failure: [GET] }), 1],
  ["a comparison of the value", Object.assign(new TxnRequest(), { compare: [SAME_VALUE] }), 1],
  ["a transaction that only puts", Object.assign(new TxnRequest(), { success: [putOf("k")] }), 0],
  ["a transaction with two gets", Object.assign(new TxnRequest(), { success: [GET, GET] }), 2],
])("the charge for a large value, once one has been read: %s", (_title, request, values) => {
  const store = storeWithLargeValue();
  expect(store.estimate(request).bytes).toBe(0);
  store.range(GET, new WireWriter(16));
  expect(Math.round(store.estimate(request).bytes / 100_000)).toBe(values);
});

test("a put with ignore_value is charged for the stored value that it copies", () => {
  expect(storeWithLargeValue().estimate(KEEP).bytes).toBeGreaterThan(100_000);
  expect(
    storeWithLargeValue().estimate(Object.assign(putOf("other"), { ignoreValue: true })).bytes,
  ).toBeLessThan(100);
});

test.each([
  ["a value that could be written needs none", [listOf({ keysOnly: true })], 0],
  ["a response is in memory once", [LIST], 1],
  ["single keys add up", Array(500).fill(GET), 500],
  ["a kept value is in memory several times", [KEEP], KEPT_VALUE_COPIES],
  ["a response and a kept value add up", [LIST, KEEP], 1 + KEPT_VALUE_COPIES],
])("the memory to claim: %s", (_title, success, values) => {
  const { memoryBytes } = storeWithLargeValue(true).estimate(Object.assign(new TxnRequest(), { success }));
  expect(Math.floor(memoryBytes / 100_000)).toBe(values);
});

test.each([10, 2000])("a delete claims memory for each key and for its %i bytes, once", (length) => {
  const store = new Store(new TestBackend(), { leases: new TestLeases(), limits: writeLimits() });
  for (let i = 0; i < 500; i++) store.applyPut(putOf(`k${i}`.padEnd(length)), undefined);
  const all = Object.assign(new DeleteRangeRequest(), { key: LIST.key, rangeEnd: LIST.rangeEnd });
  const { memoryBytes } = store.estimate(all);
  expect(memoryBytes).toBe(500 * (DELETED_KEY_BYTES + DELETED_KEY_COPIES * length));
  const often = Object.assign(new TxnRequest(), { success: Array(10).fill(all) });
  expect(store.estimate(often).memoryBytes).toBeLessThan(3 * memoryBytes);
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
  expect(store.estimate(times(2)).rejection).toBeUndefined();
  expect(store.estimate(times(2)).cost).toBeGreaterThan(39_000);
  expect(store.estimate(times(40)).rejection?.name).toBe("TooManyOps");
});

test.each(["alone", "in a transaction"])(
  "a delete %s is charged for its keys, and not rejected for them",
  (where) => {
    const store = new Store(new TestBackend(), {
      leases: new TestLeases(),
      limits: { ...writeLimits(), keys: 0 },
    });
    for (let i = 0; i < KEYS; i++) store.applyPut(putOf(`k${i}`), undefined);
    const op = Object.assign(new DeleteRangeRequest(), { key: LIST.key, rangeEnd: LIST.rangeEnd });
    const request = where === "alone" ? op : Object.assign(new TxnRequest(), { success: [op] });
    expect(store.estimate(request)).toMatchObject({ cost: (DELETE_COST + 1) * KEYS, rejection: undefined });
  },
);

test("a delete is charged for the leaves of its range, even if their keys are deleted already", () => {
  const request = Object.assign(new DeleteRangeRequest(), { key: LIST.key, rangeEnd: LIST.rangeEnd });
  const store = sparseStore(20_000);
  applyDeleteRange(store, request, undefined);
  expect(store.estimate(request).rejection).toBeUndefined();
  expect(store.estimate(request).cost).toBeGreaterThan(20);
  expect(store.estimate(request).cost).toBeLessThan(2000);
});

test("a range at a revision that does not exist yet is measured at the current one", () => {
  const store = sparseStore(20_000);
  const future = Object.assign(new RangeRequest(), LIST, { revision: store.currentRevision + 1 });
  const request = Object.assign(new TxnRequest(), { success: Array(40).fill(future) });
  expect(store.estimate(request).rejection?.name).toBe("TooManyOps");
});

test("a range at the compaction revision is charged, and one before it is not", () => {
  const { store } = filledStore({});
  store.compact(KEYS);
  const costAt = (revision: number): number => store.estimate(listOf({ revision })).cost;
  expect(costAt(KEYS)).toBeGreaterThan(KEYS / 2);
  expect(costAt(KEYS - 1)).toBeLessThan(10);
});

test("under a memory limit, small values do not hide the large ones that follow them", () => {
  const store = storeWithLargeValue(true);
  store.applyPut(Object.assign(putOf("kz"), { value: new Uint8Array(200_000) }), undefined);
  for (let i = 0; i < 300; i++) store.applyPut(putOf(`k${i}`), undefined);
  const list = Object.assign(new RangeRequest(), LIST, { key: utf8("k0") });
  const request = Object.assign(new TxnRequest(), { success: [list] });
  expect(store.estimate(request).memoryBytes).toBeGreaterThan(200_000);
});

test("after a count, a request is rejected exactly if its response exceeds the limit", async () => {
  const request = fc.oneof(
    fc
      .record({
        limit: fc.nat(40),
        sortOrder: fc.constantFrom(0, 1, 2),
        sortTarget: fc.constantFrom(0, 3, 4),
      })
      .map(listOf),
    fc.constant(
      Object.assign(new DeleteRangeRequest(), { key: LIST.key, rangeEnd: LIST.rangeEnd, prevKv: true }),
    ),
  );
  const limit = fc.integer({ min: 1000, max: 200_000 });
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 16 }), limit, request, (period, responseBytes, op) => {
      const limits = { ...writeLimits(), responseBytes };
      const store = new Store(new TestBackend(), { leases: new TestLeases(), limits });
      for (let i = 0; i < 512; i++)
        store.applyPut(
          Object.assign(putOf(`k${1000 + i}`), { value: new Uint8Array(i % period ? 1 : 900) }),
          undefined,
        );
      const txn = Object.assign(new TxnRequest(), { success: [op] });
      const guess = store.estimate(txn);
      expect(guess.isGuess).toBe(true);
      const { isGuess, rejection } = store.estimate(txn, runSteps(store.countResponse(txn)));
      const out = new WireWriter(16);
      applyTxn(store, txn, out);
      expect(isGuess).toBe(false);
      // The count leaves out the few bytes of headers around the records.
      if (rejection === undefined) expect(out.length).toBeLessThan(responseBytes + 32);
      else expect(out.length).toBeGreaterThan(responseBytes);
    }),
  );
});

function storeWithLargeValue(hasMemoryLimit = false) {
  const limits = writeLimits(128, 40_000, hasMemoryLimit);
  const store = new Store(new TestBackend(), { leases: new TestLeases(), limits });
  store.applyPut(Object.assign(putOf("k"), { value: new Uint8Array(100_000) }), undefined);
  return store;
}

/** Estimates a transaction on ten keys, each of which takes 22 bytes in a response. */
function estimateOf(request: string, limits: Partial<WriteLimits> = {}, countedBytes?: number) {
  const { store } = storeAfter(TEN_PUTS, { limits: { ...writeLimits(), ...limits } });
  return store.estimate(txnOf(request), countedBytes);
}

test.each([
  ["unknown", 0, 0, 0],
  ["put k0", 16, 0, 0],
  ["put k0 ignore_value; put k1; put k2 prev", 48, 44, 22],
  ["get k l", 100, 220, 220],
  ["get k l count", 10, 0, 0],
  ["get k l keys", 100, 180, 180],
  ["get k l limit=3", 37, 66, 66],
  ["get k l limit=3 sort=mod", 100, 66, 66],
  ["get k l limit=3 minmod=10", 100, 44, 44],
  ["get k l limit=3 sort=value", 100, 286, 66],
  ["del k l", 210, 0, 0],
  ["del k l prev", 300, 220, 220],
  ["if k l version > 0", 10, 0, 0],
  ["if k l value = x", 100, 220, 0],
])(
  "`%s` costs %i visits and %i stored bytes, of which %i are returned",
  (request, cost, bytes, responseBytes) => {
    expect(estimateOf(request)).toMatchObject({ cost, bytes, responseBytes, rejection: undefined });
  },
);

test("a counted size replaces the samples of the response, but not those of comparisons", () => {
  const estimate = estimateOf("if k l value = x; get k l; put k0 prev ignore_value", {}, 1000);
  expect(estimate).toMatchObject({ bytes: 220 + 22 + 1000, responseBytes: 1000, isGuess: false });
});

test.each([
  ["a sampled range is", "get k l; put k0 ignore_value", true],
  ["a key whose record was not read is", "get k0", true],
  ["a key whose record was read is not", "get k0; put k1 ignore_value", false],
  ["a request that visits as many keys as allowed is", "get k l; get k l", true],
  ["a request that visits too many is not", "get k l; get k l; get k0 k1 count", false],
])("the size of %s a guess", (_title, request, isGuess) => {
  expect(estimateOf(request, { keys: 0 }).isGuess).toBe(isGuess);
});

test.each([
  ["get k l; get k l", { keys: 0 }, 200, 440, undefined],
  ["get k l; get k l; get k0 k1; get k l", { keys: 0 }, 210, 440, "TooManyOps"],
  ["get k l", { responseBytes: 220 }, 100, 220, undefined],
  ["get k l; get k0 k1; get k l", { responseBytes: 220 }, 110, 242, "MessageTooLarge"],
  ["get k l", { responseBytes: 44 }, 100, 66, "MessageTooLarge"],
])("`%s` may reach %j, and the walk ends just beyond it", (request, limits, cost, responseBytes, error) => {
  const estimate = estimateOf(request, limits);
  expect([estimate.cost, estimate.responseBytes, estimate.rejection?.name]).toEqual([
    cost,
    responseBytes,
    error,
  ]);
});

test.each([
  ["get k0; get k1", 200, 0],
  ["get k0; get k1", 199, 44],
  ["get k0", 1, 0],
])(
  "the records of `%s` are read only if several values could exceed %i bytes",
  (request, unreadBytes, bytes) => {
    expect(estimateOf(request, { valueBytes: 100, unreadBytes }).responseBytes).toBe(bytes);
  },
);

test.each([
  [220, 0],
  [219, 220],
])("if a value may have %i bytes, a response of 220 claims %i", (valueBytes, memoryBytes) => {
  expect(estimateOf("get k l", { valueBytes }).memoryBytes).toBe(memoryBytes);
});

test("a delete of all keys claims the memory of all their tombstones", () => {
  const { store } = storeAfter(Array.from({ length: 10 }, (_, i) => `put ${i}`));
  // Repeated deletes are bounded by the size of the index, in which each of these keys has 48 bytes.
  expect(store.estimate(txnOf("del 0 *; del 0 *; del 0 *")).memoryBytes).toBe(10 * (100 + 3 * 48));
});

test.each([
  [200, false],
  [199, true],
])(
  "two kept values of up to 100 bytes need a member that has caught up if they can exceed %i: %s",
  (max, needs) => {
    const request = "put k0 ignore_value; put k1 ignore_value";
    expect(estimateOf(request, { valueBytes: 100, unreadBytes: max }).needsCatchUp).toBe(needs);
  },
);

test.each([
  ["a leaf of deleted keys as one key", "get k l count", 127 + 1 + 46],
  ["such a leaf in full at a past revision", "get k l count rev=2", 300],
  ["the keys after deleted ones", "get k344 l count", 10 + 46],
  ["nothing at a compacted revision", "get k l count rev=1", 0],
])("a count is charged for %s", (_title, request, cost) => {
  const { store } = storeAfter([putsOf(300), "del k227 k354", "compact 2"]);
  expect(store.estimate(txnOf(request)).cost).toBe(cost);
});

test("each range takes half of the remaining samples", () => {
  const { store, backend } = storeAfter([putsOf(256)]);
  const reads = vi.spyOn(backend, "readRevision");
  store.estimate(txnOf("get k l; get k l; get k l"));
  expect(reads).toHaveBeenCalledTimes(64 + 32 + 16);
});

test("samples begin at the first key, and the keys between them count as the smaller of the last two", () => {
  const { store } = storeAfter([putsOf(16), `put k100 ${"v".repeat(100)}`], {
    limits: { ...writeLimits(), samples: 16 },
  });
  // Every second key is read. The one after the first sample has only that to go by, and counts as empty.
  expect(store.estimate(txnOf("get k l")).responseBytes).toBe(116 + 14 * 14);
});

test.each([
  ["if a version > 0; get a; put b prev; del c prev; else get a", true],
  ["if a version > 0; if a b version > 0", false],
  ["get a; get a b", false],
  ["else get a; del a b", false],
  ["put a ignore_value", false],
  ["txn", false],
  ["unknown", false],
])("a transaction is flat only with single keys and no kept value: `%s`", (request, flat) => {
  expect(isFlat(txnOf(request))).toBe(flat);
});

test("a delete is flat unless it returns the previous values of a range", () => {
  const deletes = ["a b", "a prev", "a b prev"].map((words) => parseDelete(words.split(" ")));
  expect(deletes.map(isFlat)).toEqual([true, true, false]);
});
