// Decides whether the reports of the listed members prove that a member with data must stop. Raft does not
// tell a member that it was removed while it was down, and a sole voter needs no peer to serve clients.
//
// A report with the same cluster ID is not always about the same history. A restore, or another bootstrap
// with the same list and token, reuses the IDs, and a volume from before that may be started again.

import type { Response } from "./poll.js";
import type { RunningReport } from "./report.js";

export interface StopFacts {
  readonly own: RunningReport;
  readonly responses: readonly Response[];
  /** True if the member has applied its whole log, and does not serve clients yet. */
  readonly isAboutToServe: boolean;
}

export type StopDecision =
  | "continue"
  | "removed"
  /** The member is the only voter that it knows, but a cluster with its ID runs with other members. */
  | "superseded";

export function decideStop({ own, responses, isAboutToServe }: StopFacts): StopDecision {
  const reports = responses
    .filter((response) => response.state === "running")
    .filter(({ clusterId }) => clusterId === own.clusterId);
  const isOnlyVoter = own.members.every(({ id, isLearner }) => isLearner || id === own.id);
  // A leftover volume has no leader, and must not stop a healthy cluster. A sole voter believes it anyway,
  // because no quorum would keep it from acknowledging writes.
  if (reports.some(({ removed, hasLeader }) => removed.includes(own.id) && (hasLeader || isOnlyVoter)))
    return "removed";
  const isUnknown = ({ id }: RunningReport): boolean =>
    !own.removed.includes(id) && !own.members.some((member) => member.id === id);
  return isAboutToServe && isOnlyVoter && reports.some(isUnknown) ? "superseded" : "continue";
}
