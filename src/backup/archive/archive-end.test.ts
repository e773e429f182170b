// Tests how the end of a directory is found, and how superseded segments are deleted.

import { expect, test, vi } from "vitest";
import { SILENT } from "#base";
import { ManualClock } from "#testing";
import type { StoreFault } from "../../sim/recovery/memory-store.js";
import { findEnd, findEndAgain, rivalsAmong, Tidier } from "./archive-end.js";
import { DIRECTORY, segmentOf, storeOf } from "./testkit.js";

test("if two members have begun a directory, its tip has the lower index until one continues it", async () => {
  const begun = [segmentOf(4, 3, { sequence: 0 }), segmentOf(9, 8, { sequence: 0 })];
  expect((await findEnd(storeOf(...begun), DIRECTORY))?.tip).toEqual(begun[0]);
  expect((await findEnd(storeOf(...begun, segmentOf(4, 5)), DIRECTORY))?.tip).toEqual(segmentOf(4, 5));
});

test("the end is found again in the known group, unless that is full or gone", async () => {
  const [known, next, last] = [197, 198, 199].map((sequence) => segmentOf(sequence, sequence, { sequence }));
  const stores = [storeOf(known, next), storeOf(known, next, last), storeOf()];
  expect(await Promise.all(stores.map((store) => findEndAgain(store, DIRECTORY, known)))).toEqual([
    { directory: DIRECTORY, tip: next, segments: [known, next] },
    undefined,
    undefined,
  ]);
});

test("rivals are segments with entries that start at the same index, and only the latest ten count", () => {
  const rivals = Array.from({ length: 11 }, (_, i) => segmentOf(2, 2 + i));
  const others = [segmentOf(20, 19), segmentOf(20, 21)];
  expect(rivalsAmong([...rivals, ...others])).toEqual(rivals.slice(1));
});

/** Returns a function that deletes a segment after a delay, while the store has the given fault. */
function tidierOf() {
  const [store, clock, warn] = [storeOf(segmentOf(2, 1)), new ManualClock(), vi.fn()];
  const tidier = new Tidier(store, clock, { ...SILENT, warn });
  const deleteAfter = (ms: number, fault?: StoreFault): Promise<boolean> => {
    clock.advance(ms);
    store.faultOf = () => fault;
    return tidier.delete([segmentOf(2, 1)]);
  };
  return { deleteAfter, store, warn };
}

test("a failed deletion is logged only the first time, and is tried again at once", async () => {
  const { deleteAfter, store, warn } = tidierOf();
  for (let i = 0; i < 3; i++) expect(await deleteAfter(0, "fail")).toBe(false);
  expect([await deleteAfter(0), store.files.size]).toEqual([true, 0]);
  expect(warn).toHaveBeenCalledExactlyOnceWith("cannot delete superseded files of the archive", {
    location: "memory",
    error: `cannot delete memory/${segmentOf(2, 1).path}: the destination is unavailable`,
    remedy: "allow the member to delete them, unless a lifecycle rule or a script does that",
  });
});

test("after a denied deletion, none is tried for 15 minutes", async () => {
  const { deleteAfter } = tidierOf();
  expect([await deleteAfter(0, "deny"), await deleteAfter(899_999), await deleteAfter(1)]).toEqual([
    false,
    false,
    true,
  ]);
});
