// Estimates the cost of requests whose work grows with the keys of a lease, which their size does not show. It
// is at most the cost of the largest transaction, so that one lease does not starve its client.

import { WINDOW_MAX } from "#fairness";
import type { Lessor } from "#lease";
import { type LeaseId, PutRequest, type RequestOp, TxnRequest } from "#proto";
import { LEASE_KEY_COST } from "../limits.js";

export function costOfLeases(leases: Pick<Lessor, "lookup">, ids: Iterable<LeaseId>): number {
  let keys = 0;
  for (const id of ids) keys += leases.lookup(id)?.keyCount ?? 0;
  return Math.min(keys * LEASE_KEY_COST, WINDOW_MAX);
}

/** Returns the leases of the puts in both branches, including nested ones. */
export function leasesOf(op: RequestOp, ids = new Set<LeaseId>()): Set<LeaseId> {
  if (op instanceof PutRequest) ids.add(op.lease);
  else if (op instanceof TxnRequest) for (const inner of [...op.success, ...op.failure]) leasesOf(inner, ids);
  return ids;
}
