// Builds small stores for tests from requests in the text form of requests.ts.

import { runSteps, type Steps } from "#base";
import type { TxnRequest } from "#proto";
import { CompactionProgress } from "../compaction.js";
import { Store, type StoreOptions } from "../store.js";
import { TestBackend } from "./memory-backend.js";
import { parseTxn } from "./requests.js";
import { TestLeases } from "./session.js";

/** Puts of the keys k0 to k9. Each record has 20 bytes, and takes 22 in a response. */
export const TEN_PUTS = Array.from({ length: 10 }, (_, i) => `put k${i} 12345678`);

/** One revision that puts the keys from k100 on. Each takes 14 bytes in a response. */
export const putsOf = (count: number): string =>
  Array.from({ length: count }, (_, i) => `put k${100 + i}`).join("; ");

/** Parses a transaction from one line, such as `if a version > 0; get a; del b; else get c`. */
export function txnOf(text: string): TxnRequest {
  const [success, failure] = text.split(/(?:^|; )else /).map((branch) => branch.split("; ").filter(Boolean));
  const isCompare = (part: string): boolean => part.startsWith("if ");
  const branch = (name: string, ops: readonly string[] = []): string[] =>
    ops.length === 0 ? [] : [name, ...ops.map((op) => `  ${op}`)];
  const ops = success.filter((part) => !isCompare(part));
  return parseTxn([...success.filter(isCompare), ...branch("then", ops), ...branch("else", failure)]);
}

/** Applies each line as one transaction, or as a whole compaction if it is `compact <revision>`. */
export function applyAll(store: Store, writes: readonly string[]): void {
  for (const write of writes) {
    const isCompaction = write.startsWith("compact ");
    const error = isCompaction
      ? store.compact(Number(write.split(" ")[1]))
      : runSteps(store.txn(txnOf(write), undefined)).error;
    if (error !== undefined) throw new Error(`${write}: ${error.message}`);
    if (isCompaction) finishCompactions(store);
  }
}

/** Returns a store with the leases 1 and 2, whose first write has revision 2. */
export function storeAfter(writes: readonly string[], options: Partial<StoreOptions> = {}) {
  const backend = new TestBackend();
  const leases = new TestLeases();
  for (const id of [1n, 2n]) leases.keys.set(id, new Set());
  const store = new Store(backend, { leases, ...options });
  applyAll(store, writes);
  return { store, backend, leases };
}

/** Runs compaction steps. Returns true when no work is left, or false if a reader is in the way. */
export function finishCompactions(store: Store): boolean {
  for (;;) {
    const progress = store.compactionStep(1000);
    if (progress === CompactionProgress.Idle) return true;
    if (progress === CompactionProgress.Waiting) return false;
  }
}

/** Runs all steps, and returns how often they have paused. */
export function pausesOf(steps: Steps<unknown>): number {
  return [...steps].length;
}
