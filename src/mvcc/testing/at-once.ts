// Runs all steps of a write at once, which only tests can afford. `out` is as for `Store.applyPut`.

import { runSteps, type WireWriter } from "#base";
import type { DeleteRangeRequest, TxnRequest } from "#proto";
import type { ApplyResult, Store } from "../store.js";
import { isTxnReadOnly } from "../txn.js";

export function applyDeleteRange(
  store: Store,
  req: DeleteRangeRequest,
  out: WireWriter | undefined,
): ApplyResult {
  return runSteps(store.deleteRange(req, out));
}

/** Applies a Txn, or executes a read-only one. */
export function applyTxn(store: Store, req: TxnRequest, out: WireWriter | undefined): ApplyResult {
  return runSteps(isTxnReadOnly(req) ? store.readTxn(req, out) : store.txn(req, out));
}

export function applyDeleteKeys(store: Store, keys: readonly Uint8Array[]): ApplyResult {
  return runSteps(store.deleteKeys(keys));
}
