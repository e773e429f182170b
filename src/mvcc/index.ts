// The mvcc module: etcd's multi-version key-value store, with its key index, range reads, transactions,
// compaction, hashes and watchers. The module is pure: storage is injected as a `Backend`, and it never reads
// a clock. See DESIGN.md.

export { CompactionProgress } from "./compaction.js";
export { LEASE_GRANT_COST, putCost, txnCost } from "./cost.js";
export { type Estimate, isFlat } from "./estimate.js";
export type { RevisionHash } from "./hash.js";
export { KeyCounter } from "./key-counter.js";
export { PUT_COST, RECORD_COST, txnPartsMax, writeLimits } from "./limits.js";
export type { Leases } from "./ports.js";
export type { PrefixCounter } from "./prefix-table.js";
export type { RangeReader, RangeSource } from "./range.js";
export { rangeStreamRejection } from "./range-stream.js";
export { keyOfRecord } from "./record.js";
export { STEP_KEYS } from "./step-budget.js";
export { Store, type WriteTrace } from "./store.js";
export { isTxnReadOnly, isTxnSerializable } from "./txn.js";
export { checkDelete, checkPut, checkRange, checkTxn } from "./validate.js";
export * from "./watch/index.js";
