// A store for tests of work that passes over deleted keys.

import { utf8 } from "#base";
import { DeleteRangeRequest, PutRequest } from "#proto";
import { writeLimits } from "../limits.js";
import { Store } from "../store.js";
import { applyDeleteRange } from "./at-once.js";
import { TestBackend } from "./memory-backend.js";
import { TestLeases } from "./session.js";

/** Returns a store in which all but each 100th key are deleted. The keys begin with "k". */
export function sparseStore(count: number): Store {
  const limits = { ...writeLimits(), keys: 25_000 };
  const store = new Store(new TestBackend(), { leases: new TestLeases(), limits });
  const keyOf = (i: number): Uint8Array => utf8(`k${String(i).padStart(6, "0")}`);
  for (let i = 0; i < count; i++)
    store.applyPut(Object.assign(new PutRequest(), { key: keyOf(i) }), undefined);
  for (let i = 0; i < count; i += 100) {
    const range = { key: keyOf(i + 1), rangeEnd: keyOf(i + 100) };
    applyDeleteRange(store, Object.assign(new DeleteRangeRequest(), range), undefined);
  }
  return store;
}
