// Tests the comparisons of transactions, their steps, and read-only transactions beside other work. testdata/txn*.txt
// has whole responses.

import { describe, expect, test } from "vitest";
import { runSteps, utf8, WireWriter } from "#base";
import { CompareTarget, ErrCompacted, RangeRequest } from "#proto";
import { writeLimits } from "./limits.js";
import { ApplyResult } from "./store.js";
import { applyTxn } from "./testing/at-once.js";
import { TestMemory } from "./testing/memory.js";
import { txnText } from "./testing/requests.js";
import { applyAll, finishCompactions, pausesOf, storeAfter, TEN_PUTS, txnOf } from "./testing/stores.js";
import { isTxnReadOnly, isTxnSerializable } from "./txn.js";

describe("a comparison", () => {
  const WRITES = ["put a x lease=2", "put b y", "put b y", "put gone", "del gone"];

  test.each([
    ["a version != 1", false],
    ["b version != 1", true],
    ["a version != 2", true],
    ["a version < 1", false],
    ["a version < 2", true],
    ["b version < 1", false],
    ["a lease = 2", true],
    ["a lease > 1", true],
    ["a lease < 3", true],
    ["missing lease = 0", true],
    ["a c version = 1", false],
    ["a c version > 0", true],
    ["c z version = 0", true],
    ["c z version > 0", false],
    ["c z value != x", false],
  ])("`%s` is %s", (compare, holds) => {
    expect(applyTxn(storeAfter(WRITES).store, txnOf(`if ${compare}`), undefined).succeeded).toBe(holds);
  });

  test.each(["version", "create", "mod", "value", "lease"])(
    "of the %s with another kind of operand uses zero",
    (target) => {
      const request = txnOf(`if a ${target} > 9`);
      Object.assign(request.compare[0], { unionField: 0, value: utf8("z") });
      expect(applyTxn(storeAfter(WRITES).store, request, undefined).succeeded).toBe(true);
    },
  );

  test.each([
    ["operator holds", "a version = 9", { result: 9 }, true],
    ["target finds both sides equal", "a version = 9", { target: CompareTarget.Lease + 1 }, true],
    ["target finds no side greater", "a version > 0", { target: CompareTarget.Lease + 1 }, false],
  ])("with an unknown %s, as in etcd", (_title, compare, fields, holds) => {
    const request = txnOf(`if ${compare}`);
    Object.assign(request.compare[0], fields);
    expect(applyTxn(storeAfter(WRITES).store, request, undefined).succeeded).toBe(holds);
  });
});

test.each([
  ["", true, false],
  ["get a", true, true],
  ["else get a", true, true],
  ["get a; else get a", true, true],
  ["get a; get fresh; else get a", true, false],
  ["get a; else get a; get fresh", true, false],
  ["get a; put a", false, false],
  ["else get a; del a", false, false],
  ["txn", false, false],
])("`%s` only reads: %s, and may be stale: %s", (text, isReadOnly, isSerializable) => {
  const request = txnOf(text);
  for (const op of [...request.success, ...request.failure])
    if (op instanceof RangeRequest) op.serializable = op.key.length === 1;
  expect([isTxnReadOnly(request), isTxnSerializable(request)]).toEqual([isReadOnly, isSerializable]);
});

test("a transaction may read at the current revision, and an operation without a request gets an empty response", () => {
  const out = new WireWriter();
  applyTxn(storeAfter(["put a"]).store, txnOf("get a count rev=2; unknown"), out);
  expect(txnText(out.view())).toBe(
    "succeeded\n  range\n    rev 2\n    count 1\n  txn\n    header empty\n    failed\n",
  );
});

describe("a step of four keys", () => {
  const times = (count: number, part: string): string => Array(count).fill(part).join("; ");
  const SPARSE = [...TEN_PUTS, "del k1 k9"];
  const LARGE = TEN_PUTS.map((put) => put + "v".repeat(2048));

  test.each([
    ["four comparisons", TEN_PUTS, times(8, "if k0 version > 0"), 2],
    ["four compared keys", TEN_PUTS, "if k l version > 0", 3],
    ["four operations", TEN_PUTS, times(8, "put k0"), 2],
    ["four keys that are read", TEN_PUTS, "get k l", 3],
    ["four keys that are found or deleted", TEN_PUTS, "del k l", 5],
    ["the deleted keys that a comparison passes over", SPARSE, "if k l version > 0", 1],
    ["the deleted keys that a read passes over", SPARSE, "get k l", 1],
    ["the deleted keys that a delete passes over", SPARSE, "del k l", 2],
    ["4 KiB of values that are returned", LARGE, "get k l", 5],
    ["4 KiB of values that are sorted", LARGE, "get k k4 keys sort=value limit=1", 4],
  ])("ends after %s", (_title, writes, request, pauses) => {
    const { store } = storeAfter(writes, { stepKeys: () => 4 });
    expect(pausesOf(store.txn(txnOf(request), new WireWriter()))).toBe(pauses);
  });
});

describe("a response that is too large", () => {
  // The response begins with `succeeded`. Each operation has 8 bytes of headers, and its count takes 2.
  test.each([
    ["get k l", 32, 54],
    ["get k l; get k l", 54, 76],
    ["get k0; get k1; get k2", 34, 66],
    ["del k l prev", 34, 56],
  ])("stops growing with the first record of `%s` beyond %i bytes", (request, builtBytes, bytes) => {
    const { store } = storeAfter(TEN_PUTS, { limits: { ...writeLimits(), builtBytes } });
    const { error } = applyTxn(store, txnOf(request), new WireWriter());
    expect(error?.message).toBe(`trying to send message larger than max (${bytes} vs. ${builtBytes})`);
  });

  test.each(["get a z", "get a; get b; get c"])(
    "for the free memory fails `%s`, but not its writes",
    (request) => {
      const writes = ["a", "b", "c"].map((key) => `put ${key} ${"v".repeat(600_000)}`);
      const { store } = storeAfter(writes, { memory: new TestMemory(0) });
      const out = new WireWriter();
      const { error } = applyTxn(store, txnOf(`put x; ${request}`), out);
      expect([error?.name, out.length, store.keyCount]).toEqual(["MessageTooLarge", 0, 4]);
    },
  );
});

describe("a read-only transaction in steps", () => {
  function reading(request: string, writes = TEN_PUTS) {
    const { store, backend } = storeAfter(writes, { stepKeys: () => 1 });
    const steps = store.readTxn(txnOf(request), new WireWriter());
    expect(steps.next().done).toBe(false);
    return { store, backend, steps };
  }

  test("compares the lease that a key had when it began", () => {
    const { store, steps } = reading("if a version = 1; if a lease = 1", ["put a lease=1"]);
    applyAll(store, ["put a lease=2"]);
    expect(runSteps(steps)).toMatchObject({ succeeded: true, revision: 2 });
  });

  test.each(["if k l version > 0", "get k l"])(
    "holds up a later compaction until `%s` is abandoned",
    (request) => {
      const { store, steps } = reading(request);
      applyAll(store, ["put x"]);
      store.compact(12);
      expect([finishCompactions(store), steps.next().done]).toEqual([false, false]);
      steps.return(new ApplyResult());
      expect(finishCompactions(store)).toBe(true);
    },
  );

  test.each([
    ["goes on in a snapshot with the same history", [], undefined],
    ["fails if a snapshot was compacted further", ["compact 3"], ErrCompacted],
  ])("%s", (_title, compactions, error) => {
    const { store, steps } = reading("get k l");
    store.restore(storeAfter([...TEN_PUTS, ...compactions]).backend);
    expect(runSteps(steps).error).toBe(error);
  });
});
