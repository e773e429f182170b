// Estimates how much a write would add to the database, for the quota check before it is proposed. The
// formula is etcd's: a put costs its key, its value and a fixed overhead, and operations that free space cost
// nothing.

import { PutRequest, type PutShape, type RequestOp, TxnRequest } from "#proto";

/** The overhead per key in bytes, the same constant as in etcd. */
export const KEY_OVERHEAD_BYTES = 256;
/** The estimated size of a new lease in bytes. */
export const LEASE_GRANT_COST = 64;

/** Returns the estimated size of a put in bytes. */
export function putCost(req: PutShape): number {
  return KEY_OVERHEAD_BYTES + req.keyLength + req.valueLength;
}

/**
 * Returns the estimated size in bytes of a transaction's larger branch, including nested transactions. It is
 * 0 if there are no puts.
 */
export function txnCost(req: TxnRequest): number {
  return Math.max(branchCost(req.success), branchCost(req.failure));
}

function branchCost(ops: readonly RequestOp[]): number {
  let cost = 0;
  for (const op of ops) {
    if (op instanceof PutRequest) cost += putCost(op);
    else if (op instanceof TxnRequest) cost += txnCost(op);
  }
  return cost;
}
