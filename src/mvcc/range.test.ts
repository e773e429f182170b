// Tests the sort orders and filters of a Range, and a read in steps. testdata/range.txt has whole responses.

import { fromBinary } from "@bufbuild/protobuf";
import { describe, expect, test, vi } from "vitest";
import { utf8Text, WireWriter } from "#base";
import { ErrFutureRev, type RangeRequest, rpcpb } from "#proto";
import { TestBackend } from "./testing/memory-backend.js";
import { parseRange } from "./testing/requests.js";
import { applyAll, finishCompactions, storeAfter, TEN_PUTS, txnOf } from "./testing/stores.js";

const rangeOf = (words: string): RangeRequest => parseRange(words.split(" "));

function keysOf(out: WireWriter): string {
  const { kvs, more, count } = fromBinary(rpcpb.RangeResponseSchema, out.view());
  return `${kvs.map(({ key }) => utf8Text(key)).join("")} of ${count}${more ? ", more" : ""}`;
}

/** The orders are bdac by version, cabd by create revision, and bacd by mod revision. */
const WRITES = ["put c", "put a", "put b", "put a", "put c", "put c", "put d"];

test.each([
  ["a z rev=8", "abcd of 4"],
  ["a z sort=version", "bdac of 4"],
  ["a z sort=create limit=1", "c of 4, more"],
  ["a z sort=-mod limit=1", "d of 4, more"],
  ["a z sort=mod limit=4", "bacd of 4"],
  ["a z sort=?version limit=2", "ba of 4, more"],
  ["a z mincreate=4", "bd of 4"],
  ["a z maxcreate=3", "ac of 4"],
  ["a z minmod=-1 mincreate=-1", "abcd of 4"],
  ["a minmod=5", "a of 1"],
  ["a minmod=6", " of 1"],
  ["a count", " of 1"],
])("`get %s` returns %s", (request, keys) => {
  const out = new WireWriter();
  storeAfter(WRITES).store.range(rangeOf(request), out);
  expect(keysOf(out)).toBe(keys);
});

test.each(["k0 keys", "k l keys"])("`get %s` is served from the index alone", (request) => {
  const { store, backend } = storeAfter(TEN_PUTS);
  const reads = vi.spyOn(backend, "readRevision");
  store.range(rangeOf(request), new WireWriter());
  expect(reads).not.toHaveBeenCalled();
});

test("a record that the backend has lost stops the member", () => {
  const { store, backend } = storeAfter(["put a; put b"]);
  backend.deleteRevision(2, 1);
  expect(() => store.range(rangeOf("b"), new WireWriter())).toThrow(
    expect.objectContaining({
      message: "a revision of the index is missing in the backend",
      fields: { main: 2, sub: 1 },
    }),
  );
});

test.each([
  [32_767, 0],
  [32_768, 32_768],
])("once a record of %i bytes has been read, a get of it is estimated at %i", (length, bytes) => {
  const { store } = storeAfter([`put a ${"v".repeat(length - 13)}`]);
  store.range(rangeOf("a"), new WireWriter());
  expect(store.estimate(txnOf("get a")).bytes).toBe(bytes);
});

describe("a read in steps", () => {
  function open(writes: readonly string[], request: string) {
    const { store, backend } = storeAfter(writes);
    const out = new WireWriter();
    return { store, backend, out, reader: store.openRange(rangeOf(request), out) };
  }

  /** Three leaves of the index, which begin at k100, k227 and k354. */
  const LEAVES = Array.from({ length: 381 }, (_, i) => `put k${100 + i}`).join("; ");

  test("pauses as soon as it has written enough bytes", () => {
    const { reader, out } = open(TEN_PUTS, "k l");
    expect([reader.step(100, 44), reader.visited, out.length]).toEqual([false, 2, 44]);
  });

  test.each([
    [19, false],
    [20, true],
  ])("passes over ten deleted keys for each key of its budget: %i", (deleted, isPaused) => {
    const { reader } = open([LEAVES, `del k${227 - deleted} k227`], `k${227 - deleted} k228`);
    reader.step(2, 1000);
    expect([reader.skipped, reader.visited]).toEqual([deleted, isPaused ? 0 : 2]);
  });

  test("counts the keys that follow a leaf without any", () => {
    const { reader, out } = open([LEAVES, "del k200 k227"], "k200 l count");
    expect([reader.step(1000, 1000), keysOf(out)]).toEqual([true, " of 254"]);
  });

  test.each([
    ["k l", 2],
    ["k l limit=14", 1.5],
    ["k l sort=mod", 1],
  ])("of `%s` expects its first ten keys to grow %f times", (request, growth) => {
    const { reader } = open([LEAVES], request);
    reader.step(10, 1000);
    expect(reader.growth).toBe(growth);
  });

  test.each([
    ["k l", 0],
    ["k l sort=mod", 5 * 36],
    ["k l sort=mod limit=1", 36],
  ])("of `%s` holds %i bytes for sorting five keys", (request, bytes) => {
    const { reader } = open(TEN_PUTS, request);
    reader.step(5, 1000);
    expect(reader.sortBytes).toBe(bytes);
  });

  test("continues after its last key, although earlier keys were added, and stays complete", () => {
    const { store, reader, out } = open(["put c", "put d", "put e"], "a z");
    reader.step(2, 1000);
    applyAll(store, ["put a", "put b"]);
    expect([reader.step(10, 1000), reader.step(10, 1000), keysOf(out)]).toEqual([true, true, "cde of 3"]);
  });

  test("does not hold up compaction if it was complete at once", () => {
    const { store } = open(TEN_PUTS, "k0 rev=2");
    store.compact(11);
    expect(finishCompactions(store)).toBe(true);
  });

  test("fails if the store is replaced by one that lacks its revision", () => {
    const { store, reader } = open(TEN_PUTS, "k l");
    store.restore(new TestBackend());
    expect([reader.step(100, 1000), reader.error]).toEqual([true, ErrFutureRev]);
  });

  test.each([
    ["a z", "ab of 2"],
    ["a", "a of 1"],
  ])("of `%s` can be repeated at its revision, although a compaction was scheduled", (request, keys) => {
    const { store, reader } = open(["put a", "put b"], request);
    applyAll(store, ["del a; put c"]);
    store.compact(4);
    reader.step(100, 1000);
    const out = new WireWriter();
    const again = store.reopenRange(reader, out);
    expect([again.error, out.length, finishCompactions(store)]).toEqual([undefined, 0, false]);
    expect([again.step(100, 1000), keysOf(out), finishCompactions(store)]).toEqual([true, keys, true]);
  });
});
