// The table of the rules that detect a cluster's faults for `etcdctl doctor` and the web console, keyed by
// alert name. A rule decides from the members' metrics and probe results whether its fault is present, and
// supplies the values for that fault's message. Rules are independent of each other; faults that are only a
// consequence of another one are dropped later (findings.ts).
//
// To add a rule, put it in the file under `rules/` that covers its topic. The type of RULES makes the
// compiler reject a cause that has no rule.

import type { CauseName } from "./causes.js";
import { AUDIT_RULES } from "./rules/audit.js";
import { AVAILABILITY_RULES } from "./rules/availability.js";
import { CERTIFICATE_RULES } from "./rules/certificates.js";
import { LEAK_RULES } from "./rules/leaks.js";
import { MAINTENANCE_RULES } from "./rules/maintenance.js";
import { MEMORY_RULES } from "./rules/memory.js";
import { PERFORMANCE_RULES } from "./rules/performance.js";
import { PREFIX_QUOTA_RULES } from "./rules/prefix-quotas.js";
import type { Rules } from "./rules/rule.js";
import { SPLIT_RULES } from "./rules/split.js";
import { STORAGE_RULES } from "./rules/storage.js";

/** These faults are rates over many minutes, or concern Prometheus itself, so they have no rule. */
type AlertOnly =
  "EtcdNoTargets" | "EtcdLeaderChanges" | "EtcdProposalsFail" | "EtcdCallsFail" | "EtcdAuditLinesDropped";

export type RuleName = Exclude<CauseName, AlertOnly>;

/** Findings of equal severity are listed in this order, so faults that explain more come first. */
export const RULES: Required<Pick<Rules, RuleName>> = {
  ...SPLIT_RULES,
  ...AVAILABILITY_RULES,
  ...STORAGE_RULES,
  ...MEMORY_RULES,
  ...PREFIX_QUOTA_RULES,
  ...CERTIFICATE_RULES,
  ...MAINTENANCE_RULES,
  ...AUDIT_RULES,
  ...PERFORMANCE_RULES,
  ...LEAK_RULES,
};
