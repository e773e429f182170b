// The rules by which `etcdctl doctor` and the web console check the members' audit logs.

import { duration } from "#text";
import { figureOf } from "../facts.js";
import { perMember, type Rules } from "./rule.js";

const STALLED_SECONDS_MAX = 10;
/** A deletion is reported for this long. A member that cannot replace the file keeps renewing its time. */
const DELETION_SECONDS = 3600;

export const AUDIT_RULES = {
  EtcdAuditLogStalled: perMember((member, { facts }) => {
    const seconds = figureOf(member, "etcd_audit_log_stalled_seconds") ?? 0;
    if (seconds <= STALLED_SECONDS_MAX) return undefined;
    return { params: { time: duration(seconds) }, sinceMs: facts.nowMs - seconds * 1000 };
  }),

  EtcdAuditLogDeleted: perMember((member, { facts }) => {
    const deletedAt = figureOf(member, "etcd_audit_log_deleted_timestamp_seconds") ?? 0;
    const age = Math.max(0, (facts.nowMs + member.clockAheadMs) / 1000 - deletedAt);
    return age < DELETION_SECONDS ? { params: { age: duration(age) } } : undefined;
  }),
} satisfies Rules;
