// Decides whether a cluster may be called healthy. Finding no fault is not enough: every check must also have
// run, and no fault may be pending because it is too recent to count. `etcdctl doctor` derives its exit code
// from this, and the web console its headline.

import { type ClusterFacts, figureOf, labelOf, type MemberFacts } from "./facts.js";
import { type EndpointResponse, idOf, withoutScheme } from "./members.js";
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
  endpoint: "this endpoint",
  read: "linearizable reads",
  write: "whether writes are committed",
  metrics: "disk, links to peers, load, clock, certificates and backups",
  alarms: "alarms",
  data: "data consistency",
  transient: "whether a new fault persists",
} as const;

const OTHER_CLUSTER =
  "it is not a member of the examined cluster, so clients of these endpoints may see different data: compare `etcdctl member list` at each endpoint";
const NOT_REJOINED =
  "it does not respond, and the cluster was recovered or restored and tolerates no failure";
const JOIN_OR_OMIT =
  "If it should be a member, start it and read its log; without --auto-join, first run `etcdctl member add` and move its old data away. Otherwise remove it from the endpoints";
const FAULT_TOLERANT_VOTERS_MIN = 3;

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
  return gaps.some(({ what }) => what !== "endpoint") ? "incomplete" : "healthy";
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

/**
 * The given endpoints that neither respond nor belong to a member. Such an endpoint may be outdated, or an alias
 * of a healthy member, so it counts as a missing member only while a recovered cluster has not grown back.
 */
export function gapsOfEndpoints(
  responses: readonly EndpointResponse[],
  members: readonly MemberFacts[],
): Gap[] {
  const known = members.flatMap(({ endpoint, clientUrls }) => [endpoint, ...clientUrls]).map(withoutScheme);
  const voters = members.filter(({ isLearner }) => !isLearner);
  const wasRecovered = voters.some((one) =>
    ["force-new-cluster", "restore"].includes(labelOf(one, "etcd_server_history", "cause")),
  );
  const lacksMembers = wasRecovered && voters.length < FAULT_TOLERANT_VOTERS_MIN;
  const state = lacksMembers ? NOT_REJOINED : "it does not respond, and no member advertises it";
  return responses
    .filter((one) => one.failure !== "" && idOf(one) === "" && !known.includes(withoutScheme(one.endpoint)))
    .map(({ endpoint }) => ({
      what: lacksMembers ? "member" : "endpoint",
      member: endpoint,
      reason: `${state}. ${JOIN_OR_OMIT}`,
    }));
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
