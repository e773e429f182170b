// Tests the exact count of a response's size. A read takes 22 bytes for each record here, and 2 for its count.

import { expect, test, vi } from "vitest";
import { runSteps } from "#base";
import { writeLimits } from "./limits.js";
import { finishCompactions, storeAfter, TEN_PUTS, txnOf } from "./testing/stores.js";

test.each([
  ["the records of a range", "get k l", 222],
  ["the previous values of a delete", "del k0 k2 prev", 46],
  ["the previous value of a put", "put k0 x prev", 24],
  ["nothing for writes without previous values", "put k0 x; del k1 l; unknown", 0],
  ["the sum of a branch", "get k0; get k1; else get k2", 48],
  ["the larger branch", "get k0; else get k l", 222],
  ["a past revision", "get k l rev=5", 90],
  ["the current revision in place of a future one", "get k l rev=99", 222],
  ["nothing for a compacted revision", "get k l rev=2", 0],
  ["the records that a sort puts within the limit", "get a l limit=1 sort=mod", 26],
])("a count includes %s", (_title, request, bytes) => {
  const { store } = storeAfter([...TEN_PUTS, "put a 1", "compact 3"]);
  expect(runSteps(store.countResponse(txnOf(request)))).toBe(bytes);
});

test("a count reads a record only once, however often it is returned", () => {
  const { store, backend } = storeAfter(TEN_PUTS);
  const reads = vi.spyOn(backend, "readRevision");
  expect(runSteps(store.countResponse(txnOf("get k l; get k l")))).toBe(444);
  expect(reads).toHaveBeenCalledTimes(10);
});

test.each([
  ["get k0; get k1; get k2; else get k l", 24, 48],
  ["get k0; get k1; else get k l", 48, 222],
])("the count of `%s` stops once it exceeds a limit of %i", (request, responseBytes, bytes) => {
  const { store } = storeAfter(TEN_PUTS, { limits: { ...writeLimits(), responseBytes } });
  expect(runSteps(store.countResponse(txnOf(request)))).toBe(bytes);
});

test("the count of a range stops at the first step beyond what earlier operations leave of the limit", () => {
  const puts = Array.from({ length: 2100 }, (_, i) => `put k${1000 + i}`);
  const revisions = Array.from({ length: 21 }, (_, i) => puts.slice(100 * i, 100 * i + 100).join("; "));
  // A record takes 15 bytes, and a step counts 1000 of them.
  const { store } = storeAfter(revisions, { limits: { ...writeLimits(), responseBytes: 15_010 } });
  const count = (request: string): number => runSteps(store.countResponse(txnOf(request)));
  expect([count("get k l"), count("get k l"), count("get k1000; get k l")]).toEqual([30_000, 30_000, 15_017]);
});

test("a request that visits too many keys is not counted", () => {
  const { store } = storeAfter(TEN_PUTS, { limits: { ...writeLimits(), keys: 0 } });
  expect(runSteps(store.countResponse(txnOf("get k l; get k l; get k l")))).toBe(0);
});

test("compaction waits for a count until that is abandoned", () => {
  const { store } = storeAfter(["a", "b", "c"].map((key) => `put ${key} ${"v".repeat(150_000)}`));
  const steps = store.countResponse(txnOf("get a z rev=3"));
  steps.next();
  store.compact(4);
  expect(finishCompactions(store)).toBe(false);
  steps.return(0);
  expect(finishCompactions(store)).toBe(true);
});
