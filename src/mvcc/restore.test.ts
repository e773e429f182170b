// Tests how the store's state is rebuilt from a saved index, from the revision log, and from a snapshot.

import { expect, test, vi } from "vitest";
import { utf8 } from "#base";
import { PutRequest, type RevisionLog } from "#proto";
import { TestLeases } from "./testing/session.js";
import { pausesOf, storeAfter, TEN_PUTS } from "./testing/stores.js";

test.each([
  ["is loaded", 0, 0],
  ["of another layout is ignored", 1, 1],
])("a saved index %s, and the store has the same keys and size", (_title, layoutChange, walks) => {
  const { store, backend } = storeAfter([...TEN_PUTS, "del k0"]);
  const saved = Array.from(store.saveIndex(), ({ buffer, byteLength }) => buffer.slice(0, byteLength));
  new Float64Array(saved[0])[0] += layoutChange;
  const walk = vi.spyOn(backend, "walkRevisions");
  store.restore(backend, saved as ArrayBuffer[]);
  expect(walk).toHaveBeenCalledTimes(walks);
  expect([store.currentRevision, store.keyCount, store.logSpace]).toEqual([12, 9, 204]);
});

test.each([0, 2])(
  "the store keeps its old content until a restore is finished, and pauses for each of the %i steps of `beforeRestore`",
  (last) => {
    const { store } = storeAfter(["put old"]);
    const snapshot = storeAfter(["put a 1 lease=1", "put b 1"]).backend;
    const log: RevisionLog = {
      spaceOf: (length) => length,
      *walk(visit) {
        yield snapshot.walkRevisions(visit);
      },
    };
    const leases = new TestLeases();
    leases.keys.set(1n, new Set());
    const plainPauses = pausesOf(store.prepareRestore(log, new TestLeases()));
    if (last > 0) store.beforeRestore = () => Array(last);
    const steps = store.prepareRestore(log, leases);
    let [step, pauses] = [steps.next(), 0];
    for (; !step.done; step = steps.next()) pauses++;
    expect([pauses - plainPauses, store.hasKey(utf8("old")), [...leases.keys.get(1n)!]]).toEqual([
      last,
      true,
      ["a"],
    ]);
    step.value();
    expect([store.currentRevision, store.keyCount, store.hasKey(utf8("old"))]).toEqual([3, 2, false]);
  },
);

test("the record with an empty key, by which a restore raises the revision, is not counted as a key", () => {
  const { store } = storeAfter(["put a"]);
  store.applyPut(new PutRequest(), undefined);
  store.restore();
  expect([store.currentRevision, store.keyCount]).toEqual([3, 1]);
});
