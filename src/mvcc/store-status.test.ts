// Tests what the store reports about its keys, its memory and its work, also in the middle of a write.

import { describe, expect, test } from "vitest";
import { utf8, utf8Text, WireWriter } from "#base";
import { applyDeleteKeys, applyDeleteRange, applyTxn } from "./testing/at-once.js";
import { parseDelete, parsePut, parseRange } from "./testing/requests.js";
import { applyAll, storeAfter, TEN_PUTS, txnOf } from "./testing/stores.js";

test("the current value of a key is that of its last put, and a deleted key has none", () => {
  const { store } = storeAfter(["put a 1; put b 1", "del b; put a 2"]);
  const [a, b] = [utf8("a"), utf8("b")];
  expect([store.hasKey(a), utf8Text(store.currentValue(a)!)]).toEqual([true, "2"]);
  expect([store.hasKey(b), store.currentValue(b)]).toEqual([false, undefined]);
});

test.each([
  [["put a", "put a", "put a"], 2],
  [["put a", "put a", "put a", "compact 3"], 1],
  [["put a", "put a", "compact 3"], 0],
  [["put a", "put a", "compact 3", "del a", "put a", "put a"], 1],
  [["put a", "del a"], undefined],
])("after %j, the key has had %s updates since the last compaction", (writes, updates) => {
  expect(storeAfter(writes).store.updatesSinceCompaction(utf8("a"))).toBe(updates);
});

test("the memory of the key index is reported as used, freed or untouched", () => {
  const { store } = storeAfter(TEN_PUTS);
  const memory = () => [
    store.indexBytes,
    store.freedIndexBytes,
    store.untouchedIndexBytes,
    store.isIndexSparse,
  ];
  // The first slab has 32 KiB less one unit. A key takes 24 bytes of it, and 24 in the lookup structures.
  expect([store.keyCount, ...memory()]).toEqual([10, 480, 0, 32_760 - 240, false]);
  applyAll(store, ["del k l", "compact 12"]);
  expect(memory()).toEqual([0, 1040, 32_760 - 1040, true]);
});

test("each request is counted once, and so is each operation of a transaction", () => {
  const { store } = storeAfter([]);
  const [range, out] = [parseRange(["a", "z"]), new WireWriter()];
  store.applyPut(parsePut(["a", "123"]), undefined);
  applyTxn(store, txnOf("put bb 12345; put c; get a; del x"), out);
  store.range(range, out);
  store.openRange(range, out).close();
  store.openSlowRange(range, out);
  store.openRangeStream(range, 100, out);
  applyDeleteKeys(store, ["a", "c", "missing"].map(utf8));
  expect({ ...store.counters }).toEqual({
    puts: 3,
    putBytes: 12,
    deletes: 3,
    ranges: 5,
    txns: 1,
    compactedRevisions: 0,
  });
});

test("the trace of a transaction has its changes, its branches and the keys of each delete", () => {
  const { store } = storeAfter(TEN_PUTS);
  const request = txnOf("del k0 k3; put x");
  request.success.push(txnOf("if x version > 0; else del k5"));
  expect(applyTxn(store, request, undefined).succeeded).toBe(true);
  expect(store.lastWrite).toEqual({ changes: 5, path: [true, false], deleted: [3, 1] });
  expect({ ...store.applyPut(parsePut(["y"]), undefined) }).toEqual({
    error: undefined,
    revision: 13,
    deleted: 0,
    succeeded: false,
  });
});

describe("between the steps of a write", () => {
  function writing() {
    const { store } = storeAfter(["put a", "put b", "put c"], { stepKeys: () => 1 });
    const steps = store.txn(txnOf("del a; put d"), undefined);
    steps.next();
    return { store, steps };
  }

  test("history ends at the current revision, or where the visitor stops", () => {
    const { store } = writing();
    const visitedUpTo = (last: number): number[] => {
      const revisions: number[] = [];
      store.readEventsFrom(2, (main) => revisions.push(main) > 0 && main < last);
      return revisions;
    };
    expect([visitedUpTo(9), visitedUpTo(3), store.keyCount]).toEqual([[2, 3, 4], [2, 3], 3]);
  });

  test("another write, a compaction and saving the index stop the member", () => {
    const { store } = writing();
    expect(() => applyDeleteRange(store, parseDelete(["b"]), undefined)).toThrow(
      "a write begins in the middle of another",
    );
    expect(() => store.compact(2)).toThrow("a compaction is applied in the middle of a write");
    expect(() => store.saveIndex()).toThrow("the index is saved with half a revision");
  });

  test("a restore makes the rest of the write stop the member", () => {
    const { store, steps } = writing();
    store.restore();
    expect(() => [...steps]).toThrow("the store was replaced in the middle of a write");
  });
});
