// Tests which records a hash covers, and what happens if the store changes between its steps.

import { expect, test } from "vitest";
import { utf8 } from "#base";
import { ErrCompacted, ErrFutureRev, PutRequest } from "#proto";
import { RevisionHasher } from "./hash.js";
import { Store } from "./store.js";
import { TestBackend } from "./testing/memory-backend.js";
import { TestLeases } from "./testing/session.js";
import { storeAfter } from "./testing/stores.js";

test("a hash fails at its next step once a snapshot has replaced the store", () => {
  const store = new Store(new TestBackend(), { leases: new TestLeases() });
  for (const key of "abc") store.applyPut(Object.assign(new PutRequest(), { key: utf8(key) }), undefined);
  const hash = store.hashKv(0);
  expect(hash.step(1)).toBe(false);
  store.restore(new TestBackend());
  expect(hash.step(1)).toBe(true);
  expect([hash.error, hash.result]).toEqual([ErrCompacted, undefined]);
});

function hashOf({ rows }: TestBackend, revisions: readonly number[]): number {
  const hasher = new RevisionHasher();
  for (const { main, sub, tombstone, value } of rows)
    if (revisions.includes(main)) hasher.add(main, sub, tombstone, value);
  return hasher.sum;
}

test.each([
  ["a compacted record only if it is still current", ["put a 1", "put b 1", "put a 2"], [3, 4]],
  ["what the compaction keeps if no key is left", ["put a 1", "put a 2", "del a"], [3, 4]],
  ["no tombstone at the compaction revision", ["put a 1", "del a", "put b 1"], [4]],
])("a hash covers %s", (_, writes, revisions) => {
  const { store, backend } = storeAfter(writes);
  store.compact(3);
  const hash = store.hashKv(0);
  expect(hash.step(100)).toBe(true);
  expect(hash.result).toEqual({ hash: hashOf(backend, revisions), revision: 4, compactRevision: 3 });
});

test("a compaction deletes nothing until an earlier hash has finished", () => {
  const { store, backend } = storeAfter(["put a 1", "put a 2", "put a 3"]);
  const expected = hashOf(backend, [2, 3, 4]);
  const revisionsAfterCompacting = (): number[] => {
    for (let i = 0; i < 10; i++) store.compactionStep(100);
    return backend.rows.map(({ main }) => main);
  };
  const hash = store.hashKv(0);
  expect(hash.step(1)).toBe(false);
  store.compact(4);
  expect(revisionsAfterCompacting()).toEqual([2, 3, 4]);
  expect([hash.step(100), hash.result?.hash]).toEqual([true, expected]);
  expect(revisionsAfterCompacting()).toEqual([4]);
});

test("a rejected hash has no result, also after a step", () => {
  const hash = storeAfter(["put a 1"]).store.hashKv(3);
  expect([hash.step(100), hash.error, hash.result]).toEqual([true, ErrFutureRev, undefined]);
});

test("a step hashes no more records than its budget", () => {
  const hash = storeAfter(["put a 1", "put b 1", "put c 1"]).store.hashKv(0);
  expect([1, 1, 1, 1].map((records) => hash.step(records))).toEqual([false, false, false, true]);
});

test("the hash of the current revision is computed, even after a compaction at revision 0", () => {
  const { store, backend } = storeAfter(["put a 1"]);
  store.compact(0);
  for (let i = 0; i < 3; i++) store.compactionStep(100);
  const hash = store.hashKv(0);
  hash.step(100);
  expect(hash.result).toEqual({ hash: hashOf(backend, [2]), revision: 2, compactRevision: 0 });
});
