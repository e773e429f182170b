// Produces the list of faults ("findings") that `etcdctl doctor` and the web console show, from the members'
// metrics and probe results. It runs every detection rule, drops the faults that are only a consequence of
// another one, merges identical faults of several members, and sorts by severity. The first finding is the
// one to act on.

import { CAUSES, type CauseName, type ParamsOf, type Severity } from "./causes.js";
import { adviceFor } from "./deployments/advice.js";
import { type Deployment, deploymentOf } from "./deployments/deployment.js";
import type { ClusterFacts, MemberFacts } from "./facts.js";
import type { Match } from "./rules/rule.js";
import { RULES, type RuleName } from "./rules.js";
import { Situation } from "./situation.js";
import { namesOf, titleOf } from "./texts.js";

/** These field names are the output of `etcdctl doctor -w json`. */
export interface Finding {
  readonly severity: Severity;
  /** The group that the finding belongs to. */
  readonly check: string;
  /** The Prometheus alert that fires for the same fault. */
  readonly alert: CauseName;
  /** The member's name and endpoint, "every member", or "each of" a list; "" for the whole cluster. */
  readonly member: string;
  readonly cause: string;
  readonly risk: string;
  readonly remedy: string;
  /** The first step of the remedy as one call of `etcdctl`; "" if there is none. */
  readonly command: string;
  /** The section of the manual that explains the fault. */
  readonly guide: string;
  /** When the fault began, in Unix milliseconds; undefined if that is unknown. */
  readonly sinceMs?: number | undefined;
}

interface Fault extends Match<ParamsOf<RuleName>> {
  readonly name: RuleName;
}

/** Faults whose remedy needs a leader. They are not reported until the cluster has one again. */
export const NEED_LEADER: readonly CauseName[] = [
  "EtcdQuotaNearlyUsed",
  "EtcdNeverCompacted",
  "EtcdNoSpace",
  "EtcdAlarmLeft",
  "EtcdLearnerReady",
  "EtcdStandbyBehind",
  "EtcdDowngradeUnfinished",
  "EtcdBackupOld",
  "EtcdNoBackup",
];

/** Faults that a split cluster only seems to have. Their remedies could destroy the side that has the data. */
export const NEED_ONE_CLUSTER: readonly CauseName[] = [
  "EtcdNoQuorum",
  "EtcdNoLeader",
  "EtcdMemberDown",
  "EtcdMemberUnstarted",
  "EtcdMemberCutOff",
  "EtcdMemberStalled",
  "EtcdPeersMissing",
  "EtcdMemberLags",
  "EtcdCorrupt",
  "EtcdDataDiffers",
  "EtcdEvenSize",
  "EtcdLearnerReady",
];

/** Faults whose remedy is a compaction, which members reject under the CORRUPT alarm. */
export const NEED_COMPACTION: readonly CauseName[] = [
  "EtcdNoSpace",
  "EtcdQuotaNearlyUsed",
  "EtcdNeverCompacted",
];

/** Faults of the quorum, which no fault of a learner explains. */
const OF_VOTERS: readonly CauseName[] = ["EtcdNoLeader", "EtcdWritesStuck"];

/** For each fault, the faults that it causes on the same member or in the whole cluster. */
const CONSEQUENCES: Partial<Readonly<Record<CauseName, readonly CauseName[]>>> = {
  EtcdSplitCluster: NEED_ONE_CLUSTER,
  EtcdStandbyBehind: ["EtcdMemberDown", "EtcdMemberUnstarted", "EtcdPeersMissing", "EtcdMemberLags"],
  EtcdNoQuorum: [
    "EtcdMemberDown",
    "EtcdNoLeader",
    "EtcdMemberCutOff",
    "EtcdMemberStalled",
    "EtcdPeersMissing",
    "EtcdMemberLags",
    "EtcdProposalsPending",
    "EtcdGreedyClient",
    "EtcdEvenSize",
    ...NEED_LEADER,
  ],
  EtcdNoLeader: ["EtcdMemberStalled", "EtcdMemberLags", "EtcdProposalsPending", ...NEED_LEADER],
  EtcdCertificateExpired: ["EtcdWrongCA", "EtcdMemberUnreachable", "EtcdMemberCutOff", "EtcdPeersMissing"],
  EtcdWrongCA: ["EtcdMemberUnreachable", "EtcdMemberCutOff", "EtcdPeersMissing", "EtcdMemberLags"],
  EtcdDiskHung: [
    "EtcdWritesStuck",
    "EtcdMemberStalled",
    "EtcdMemberCutOff",
    "EtcdSlowLog",
    "EtcdSlowDatabase",
    "EtcdMemberLags",
    "EtcdProposalsPending",
  ],
  EtcdMemberStalled: ["EtcdMemberLags", "EtcdProposalsPending"],
  EtcdWritesStuck: ["EtcdProposalsPending"],
  EtcdDiskFull: ["EtcdDiskNearlyFull", "EtcdMemberLags", "EtcdWritesStuck"],
  EtcdMemberUnstarted: ["EtcdEvenSize", "EtcdNoLeader", "EtcdPeersMissing"],
  EtcdMemberCutOff: ["EtcdPeersMissing", "EtcdMemberLags", "EtcdProposalsPending"],
  EtcdMemberDown: ["EtcdPeersMissing"],
  EtcdSlowLink: ["EtcdMemberLags"],
  EtcdSlowLog: ["EtcdMemberLags", "EtcdSlowDatabase", "EtcdProposalsPending"],
  EtcdGreedyClient: ["EtcdProposalsPending"],
  EtcdOwnClock: ["EtcdClock"],
  EtcdNoSpace: ["EtcdQuotaNearlyUsed", "EtcdFreeSpace", "EtcdNeverCompacted"],
  EtcdQuotaNearlyUsed: ["EtcdFreeSpace"],
  EtcdCorrupt: ["EtcdDataDiffers", ...NEED_COMPACTION],
  EtcdDowngradeUnfinished: ["EtcdVersionsDiffer"],
  EtcdLearnerReady: ["EtcdEvenSize"],
};

/** Returns the root causes of what is wrong with a cluster, critical ones first. */
export function diagnose(facts: ClusterFacts): Finding[] {
  const situation = new Situation(facts);
  const faults = (Object.keys(RULES) as RuleName[]).flatMap((name) =>
    RULES[name](situation).map((match): Fault => ({ ...match, name })),
  );
  const rootCauses = faults.filter((fault) => !faults.some((other) => explains(other, fault)));
  const rank = ({ severity }: Finding): number => (severity === "critical" ? 0 : 1);
  return merged(rootCauses, facts).sort((a, b) => rank(a) - rank(b));
}

/** Reports members that have the same fault and the same remedy in one finding. */
function merged(faults: readonly Fault[], facts: ClusterFacts): Finding[] {
  const { members } = facts;
  const deployment = deploymentOf(facts);
  const groups = new Map<string, { readonly finding: Finding; readonly affected: MemberFacts[] }>();
  for (const fault of faults) {
    const finding = findingOf(fault, deployment);
    const key = JSON.stringify({ ...finding, member: "", sinceMs: 0 });
    const group = groups.get(key) ?? { finding, affected: [] };
    if (fault.member !== undefined) group.affected.push(fault.member);
    groups.set(key, group);
  }
  return [...groups.values()].map(({ finding, affected }) => {
    if (affected.length < 2) return finding;
    const member = affected.length === members.length ? "every member" : `each of ${namesOf(affected)}`;
    return { ...finding, member };
  });
}

function explains(cause: Fault, effect: Fault): boolean {
  if (!CONSEQUENCES[cause.name]?.includes(effect.name)) return false;
  if (cause.member?.isLearner && OF_VOTERS.includes(effect.name)) return false;
  const [causing, affected] = [involvedIn(cause), involvedIn(effect)];
  return causing.length === 0 || affected.length === 0 || causing.some((one) => affected.includes(one));
}

/** An empty list stands for the whole cluster. */
function involvedIn({ member, others = [] }: Fault): readonly MemberFacts[] {
  return member === undefined ? [] : [member, ...others];
}

function findingOf({ name, member, params, severity, sinceMs }: Fault, deployment: Deployment): Finding {
  const cause = CAUSES[name];
  const { section, ...texts } = adviceFor(name, params, deployment);
  return {
    severity: severity ?? cause.severity,
    check: cause.check,
    alert: name,
    member: member === undefined ? "" : titleOf(member),
    ...texts,
    guide: section,
    sinceMs,
  };
}
