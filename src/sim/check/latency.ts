// A slow or hung disk on one member must not be visible to clients. In a run whose only faults are of that
// kind, every read, write and lease renewal, on any member, gets a response within a fixed time, and none
// fails because the cluster is unavailable. Maintenance calls are left out, since they work on the member's
// own files.

import { StatusCode } from "#proto";
import type { Op } from "../history.js";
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
      // As in etcd, the renewal of an expired lease waits for the next round of revocations.
      if (outcome.kind === "ok" && outcome.result.type === "leaseKeepAlive" && outcome.result.ttl <= 0)
        continue;
      const call = `call ${id} (${op.type} to member ${member})`;
      const tookMs = returnedAt - calledAt;
      if (tookMs > latencyMaxMs) report.add(`${call} took ${Math.round(tookMs)} ms`, calledAt, operation);
      else if (outcome.kind === "error" && outcome.code === StatusCode.Unavailable)
        report.add(`${call} failed: ${outcome.message}`, calledAt, operation);
    }
    return report.violations;
  },
};
