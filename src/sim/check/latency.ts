// Checks that a slow or hung disk on one member is not visible to clients. In a simulated run whose only
// faults are of that kind, every read, write and lease renewal, on any member, gets a response within a fixed
// time, and none fails because the cluster is unavailable. Maintenance calls are left out, since they work on
// the member's own files.

import { StatusCode } from "#proto";
import type { Op, OperationRecord } from "../history.js";
import type { Checker } from "./checker.js";
import { Report } from "./report.js";

const NAME = "latency";
/** Time in which a new cluster elects its first leader and becomes ready. */
export const STARTUP_MS = 5000;

const CHECKED: ReadonlySet<Op["type"]> = new Set([
  "put",
  "delete",
  "range",
  "txn",
  "leaseGrant",
  "leaseRevoke",
  "leaseKeepAlive",
  "leaseTimeToLive",
]);

export const latency: Checker = {
  name: NAME,
  check({ latencyMaxMs, operations }) {
    const report = new Report(NAME);
    if (latencyMaxMs === 0) return report.violations;
    for (const operation of operations) {
      const { id, op, member, calledAt, returnedAt, outcome } = operation;
      if (calledAt < STARTUP_MS || !CHECKED.has(op.type)) continue;
      const call = `call ${id} (${op.type} to member ${member})`;
      const tookMs = returnedAt - calledAt;
      if (tookMs > latencyMaxMs && !renewsExpiredLease(operation, operations))
        report.add(`${call} took ${Math.round(tookMs)} ms`, calledAt, operation);
      else if (outcome.kind === "error" && outcome.code === StatusCode.Unavailable)
        report.add(`${call} failed: ${outcome.message}`, calledAt, operation);
    }
    return report.violations;
  },
};

/**
 * As in etcd, the renewal of an expired lease waits for the next round of revocations. It then reports that
 * the lease is gone, unless a new leader has extended all leases in the meantime.
 */
function renewsExpiredLease(renewal: OperationRecord, operations: readonly OperationRecord[]): boolean {
  const { op, outcome, calledAt } = renewal;
  if (op.type !== "leaseKeepAlive" || outcome.kind !== "ok") return false;
  if (outcome.result.type === "leaseKeepAlive" && outcome.result.ttl <= 0) return true;
  return !operations.some((other) => other.returnedAt <= calledAt && validUntil(other, op.id) > calledAt);
}

/** The time until which a successful grant or renewal guarantees the lease. It is 0 for any other call. */
function validUntil({ op, outcome, calledAt }: OperationRecord, lease: bigint): number {
  if (outcome.kind !== "ok") return 0;
  const { result } = outcome;
  const isGrant = result.type === "leaseGrant" && result.id === lease;
  const isRenewal = result.type === "leaseKeepAlive" && op.type === "leaseKeepAlive" && op.id === lease;
  return isGrant || isRenewal ? calledAt + 1000 * result.ttl : 0;
}
