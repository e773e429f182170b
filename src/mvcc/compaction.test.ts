// Tests what a compaction frees, when it waits, and which hashes it keeps. testdata/compaction*.txt has its effects
// on reads and restarts.

import { expect, test } from "vitest";
import { WireWriter } from "#base";
import { RevisionHasher } from "./hash.js";
import { parseRange } from "./testing/requests.js";
import { applyAll, finishCompactions, storeAfter, TEN_PUTS } from "./testing/stores.js";

test("a new store has not been compacted", () => {
  const { store } = storeAfter([]);
  expect([store.compactedRevision, store.finishedCompactRevision]).toEqual([-1, -1]);
});

test("a compaction counts the records that it deletes, and gives back their space", () => {
  const { store } = storeAfter([...TEN_PUTS, "del k0 k3", "put k3 12345678"]);
  expect(store.logSpace).toBe(11 * 20 + 3 * 4);
  applyAll(store, ["compact 13"]);
  expect([store.logSpace, store.counters.compactedRevisions]).toEqual([7 * 20, 7]);
});

test("of a delete and a put of one key in an older revision, only the put remains", () => {
  const { backend } = storeAfter(["put a 1", "del a *; put a 2", "put b 1", "compact 4"]);
  expect(backend.rows.map(({ main, sub }) => `${main}.${sub}`)).toEqual(["3.1", "4.0"]);
});

test.each([
  [4, false],
  [5, true],
])("a compaction at 5 waits only for reads below it: a read at %i lets it finish: %s", (at, isFinished) => {
  const { store } = storeAfter(TEN_PUTS);
  store.openRange(parseRange(["k", "l", `rev=${at}`]), new WireWriter());
  store.compact(5);
  expect(finishCompactions(store)).toBe(isFinished);
});

test("the hashes of the last ten compactions are kept, and a caller gets a copy of the list", () => {
  const { store } = storeAfter(["put a 1", ...TEN_PUTS.flatMap((put, i) => [put, `compact ${i + 2}`])]);
  const before = store.compactionHashes();
  applyAll(store, ["compact 12"]);
  const revisions = [before, store.compactionHashes()].map((list) =>
    list.map(({ revision }) => revision).join(),
  );
  expect(revisions).toEqual(["2,3,4,5,6,7,8,9,10,11", "3,4,5,6,7,8,9,10,11,12"]);
});

test("a compaction that was scheduled while another was unfinished leaves no hash", () => {
  const { store } = storeAfter(TEN_PUTS);
  for (const revision of [3, 5]) store.compact(revision);
  finishCompactions(store);
  expect(store.compactionHashes()).toMatchObject([{ revision: 3, compactRevision: -1 }]);
});

test.each([
  ["only the older records that are still current", ["put a 1", "put b 1", "put c 1"], [3, 4, 5]],
  ["no tombstone at the previous compaction revision", ["put b 1", "put c 1", "del c"], [2, 5]],
])("the hash of a compaction covers %s", (_title, writes, revisions) => {
  const { store, backend } = storeAfter([...writes, "compact 4", "put a 2"]);
  const hasher = new RevisionHasher();
  for (const { main, sub, tombstone, value } of backend.rows)
    if (revisions.includes(main)) hasher.add(main, sub, tombstone, value);
  applyAll(store, ["compact 5"]);
  expect(store.compactionHashes().at(-1)).toEqual({ hash: hasher.sum, revision: 5, compactRevision: 4 });
});
