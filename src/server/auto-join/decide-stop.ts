// Decides whether the reports of other members prove that a member with data must stop. Raft does not tell a
// member that it was removed while it was down, and a sole voter needs no peer to serve clients.
//
// The report of another history proves only that this history exists and which addresses it claims. That
// never stops a member that has a quorum of several voters.

import { votersOf } from "#cluster";
import { isChosen } from "../history/decide.js";
import { descendsFrom, isKin, isSameHistory } from "./lineage.js";
import type { Response } from "./poll.js";
import { type Address, entryOf, type RunningReport, sharesUrl } from "./report.js";

export interface StopFacts {
  readonly own: RunningReport;
  readonly responses: readonly Response[];
  /** True if the member is the leader, and has applied the entries of all earlier terms. */
  readonly isLeading: boolean;
  /** False until the member has been allowed to serve clients. */
  readonly isServing: boolean;
  /** True shortly after a bootstrap, and at the start after a rival has stopped the member. */
  readonly isOnProbation: boolean;
}

export type StopDecision =
  | { readonly do: "continue" }
  | { readonly do: "removed" }
  /**
   * "superseded": the member is the only voter that it knows, but another cluster has its place.
   * "duplicate": its data is a copy, and the original runs under the same ID.
   */
  | { readonly do: "superseded" | "duplicate"; readonly rival: RunningReport };

export function decideStop(facts: StopFacts): StopDecision {
  const { own, responses, isLeading } = facts;
  const reports = responses.filter((response) => response.state === "running");
  const isOnlyVoter = own.members.every(({ id, isLearner }) => isLearner || id === own.id);
  const kin = reports.filter((report) => isKin(own, report));
  const hasRemoved = ({ removed }: RunningReport): boolean => removed.includes(own.id);
  // A leftover volume has no leader, and must not stop a healthy cluster. A sole voter believes it anyway,
  // because no quorum would keep it from acknowledging writes.
  if (kin.some((report) => hasRemoved(report) && (report.hasLeader || isOnlyVoter))) return { do: "removed" };
  const isLed = [own, ...kin].some(({ hasLeader }) => hasLeader);
  // A forced member that this cluster has removed since then was abandoned.
  const successors = reports.filter((one) => descendsFrom(one, own) && !own.removed.includes(one.id));
  if (!isLed && successors.some((one) => one.hasLeader && hasRemoved(one))) return { do: "removed" };
  const original = reports.find((report) => isOriginalOf(own, report));
  if (original !== undefined) return { do: "duplicate", rival: original };
  const rival = isOnlyVoter && isLeading ? reports.find((report) => supersedes(report, facts)) : undefined;
  return rival === undefined ? { do: "continue" } : { do: "superseded", rival };
}

/** Returns true if `other` runs under the member's ID, at the address from which the member's data came. */
function isOriginalOf(own: RunningReport, other: RunningReport): boolean {
  const self = own.members.find(({ id }) => id === own.id);
  const [here, there] = [entryOf(own), entryOf(other)];
  if (!own.hasMoved || other.clusterId !== own.clusterId || other.id !== own.id) return false;
  // An operator has made this copy a cluster of its own.
  if (descendsFrom(own, other)) return false;
  if (self === undefined || here === undefined || there === undefined || sharesUrl(here, there)) return false;
  // The copy of a cluster of one is a separate cluster, unless it lists the original.
  return sharesUrl(there, self) && (own.members.length > 1 || own.list.some((one) => sharesUrl(one, there)));
}

/** Returns true if a sole voter must give way to the sender of `other`. */
function supersedes(other: RunningReport, { own, isServing, isOnProbation }: StopFacts): boolean {
  const isStranger = !own.removed.includes(other.id) && !own.members.some(({ id }) => id === other.id);
  if (isSameHistory(own, other)) return isStranger;
  // An operator has replaced that history with this one.
  if (descendsFrom(own, other)) return hasAbandoned(other, own) && (other.hasLeader || !isServing);
  const isRival = isStranger || (other.hasLeader && !isKin(own, other) && hasAddress(other.list, own));
  if (other.clusterId === own.clusterId && isRival && !isServing) return true;
  // The other cluster must want a member at this address.
  if (!hasAddress(other.list, own)) return false;
  const hasPlace = hasAddress(other.members, own);
  if (descendsFrom(other, own)) return hasPlace && other.hasLeader;
  if (!isServing && isSecondRestore(own, other)) return true;
  // A member that lists this new one instead of itself wants to hand its data over. Under the same cluster ID,
  // that member may stop by the rule above.
  const isSuccessor =
    isOnProbation && other.hasLeader && entryOf(other) === undefined && other.clusterId !== own.clusterId;
  if (!hasPlace && !isSuccessor && !isToJoin(own, other)) return false;
  // A single leftover volume must not stop a cluster that has been in use for a while.
  return hasStartedAlone(own) && (isStranger || !isKin(own, other)) && (other.hasLeader || isOnProbation);
}

/**
 * Returns true if the member was restored alone, although an operator has also chosen the data of a listed member
 * that has a leader. Each restore draws its own cluster ID, so the two would never meet in Raft.
 */
function isSecondRestore(own: RunningReport, other: RunningReport): boolean {
  const areChosen = [own, other].every(({ claim }) => claim !== null && isChosen(claim));
  const isRival = other.hasLeader && other.clusterId !== own.clusterId && hasAddress(own.list, other);
  return areChosen && isRival && own.removed.length === 0;
}

/** Returns true if the former cluster of a forced member has removed it, and wants another in its place. */
function hasAbandoned(other: RunningReport, own: RunningReport): boolean {
  // A restore derives the IDs anew, so the former cluster may have removed them long before.
  const isRestored = own.claim?.history?.cause === "restore";
  return !isRestored && other.removed.includes(own.id) && hasAddress(other.list, own);
}

/** Returns true if the member lists a working cluster. Of two sole voters, either may have the right data. */
function isToJoin(own: RunningReport, other: RunningReport): boolean {
  const voters = votersOf(other.members);
  return other.hasLeader && voters.length > 1 && hasAddress(own.list, other);
}

function hasAddress(addresses: readonly Address[], own: RunningReport): boolean {
  const entry = entryOf(own);
  return entry !== undefined && addresses.some((one) => sharesUrl(one, entry));
}

/**
 * Returns true if a sole voter has always been alone, and no operator has chosen its data. It may have
 * bootstrapped without --auto-join, as when a package starts etcd with its default settings.
 */
function hasStartedAlone({ removed, claim }: RunningReport): boolean {
  return removed.length === 0 && (claim === null || !isChosen(claim));
}
