// Decides whether a cluster may be called healthy. Finding no fault is not enough: every check must also have
// run, and no fault may be pending because it is too recent to count. `etcdctl doctor` derives its exit code
// from this, and the web console its headline.

import { type ClusterFacts, figureOf, type MemberFacts } from "./facts.js";
import type { Judged } from "./patience.js";
import { Situation } from "./situation.js";
import { titleOf } from "./texts.js";

/** A check that could not run. These field names are part of the output of `etcdctl doctor -w json`. */
export interface Gap {
  readonly what: keyof typeof CHECKS;
  /** The member's name and endpoint; "" for the whole cluster. */
  readonly member: string;
  readonly reason: string;
}

const CHECKS = {
  members: "the member list",
  member: "all checks",
  read: "linearizable reads",
  write: "whether writes are committed",
  metrics: "disk, links to peers, load, clock, certificates and backups",
  alarms: "alarms",
  data: "data consistency",
  transient: "whether a new fault persists",
} as const;

const OTHER_CLUSTER =
  "it is not a member of the examined cluster, so clients of these endpoints may see different data: compare `etcdctl member list` at each endpoint";

/**
 * - critical, warning: the severity of the worst confirmed finding
 * - unsettled: a fault has just appeared, and may clear within its grace period
 * - incomplete: no fault was found, but some check could not run
 */
export type Health = "critical" | "warning" | "unsettled" | "incomplete" | "healthy";

export function healthOf({ confirmed, pending }: Judged, gaps: readonly Gap[]): Health {
  if (confirmed.some(({ severity }) => severity === "critical")) return "critical";
  if (confirmed.length > 0) return "warning";
  if (pending.length > 0) return "unsettled";
  return gaps.length > 0 ? "incomplete" : "healthy";
}

/** The checks for which the facts are missing. A member that failed to respond is a finding instead. */
export function gapsIn(facts: ClusterFacts): Gap[] {
  if (facts.members.length === 0) return [{ what: "members", member: "", reason: "no member is known" }];
  const situation = new Situation(facts);
  const uncontacted = situation.silent.filter((one) => one.endpoint === "" && situation.isRunning(one));
  return [
    ...uncontacted.map((one) => gapOf("member", one, one.failure)),
    ...situation.responding.flatMap(gapsOfResponding),
    ...(facts.strangers ?? []).map(
      ({ endpoint }): Gap => ({ what: "member", member: endpoint, reason: OTHER_CLUSTER }),
    ),
  ];
}

function gapsOfResponding(member: MemberFacts): Gap[] {
  const { metricsFailure, readFailure, isLearner } = member;
  const gaps: Gap[] = [];
  if (metricsFailure !== undefined || figureOf(member, "etcd_server_has_leader") === undefined)
    gaps.push(gapOf("metrics", member, metricsFailure ?? "it exports no metrics of etcd"));
  // Learners do not serve linearizable reads.
  if (readFailure === undefined && !isLearner) gaps.push(gapOf("read", member, "no read was attempted"));
  return gaps;
}

export function gapOf(what: Gap["what"], member: MemberFacts, reason: string): Gap {
  return { what, member: titleOf(member), reason };
}

/** One line of text for each gap. Members that have the same gap share a line. */
export function gapTexts(gaps: readonly Gap[]): string[] {
  const members = new Map<string, string[]>();
  for (const { what, member, reason } of gaps) {
    const text = `${CHECKS[what]} (${reason})`;
    members.set(text, [...(members.get(text) ?? []), ...(member === "" ? [] : [member])]);
  }
  return [...members].map(([text, titles]) =>
    titles.length === 0 ? text : `${titles.sort().join(", ")}: ${text}`,
  );
}
