// Decides whether a member with an empty data directory may start under its configured ID, based on the
// member lists that its peers report.
//
// A member that has published its client URLs has run before, and must not rejoin as a voter with an empty
// log. Peers that do not respond do not delay the start, because all members of a new cluster may be starting
// at once. They are asked again before the member votes (judge.ts).
//
// A member that is configured as part of a new cluster is also rejected if that cluster is already running
// without it, since it was either removed or never added. A different --initial-cluster-token gives different
// member IDs, so a new cluster can still replace a running one, machine by machine.

import { hexId, type Member } from "#cluster";
import type { MemberId } from "#proto";
import type { Rejection } from "./judge.js";

/** The cluster that the member's settings describe, or to which it has been added. */
export interface Beginning {
  readonly clusterId: bigint;
  readonly localId: MemberId;
  readonly members: readonly Pick<Member, "id" | "peerUrls">[];
  /** True for a new cluster. Otherwise the cluster is running and already lists this member. */
  readonly isNew: boolean;
}

/** The member list that a peer reported. */
export interface MemberList {
  readonly clusterId: bigint;
  readonly members: readonly Member[];
}

/** The reason why the member must not start, with the existing member that it concerns. */
export interface FirstStartRejection extends Rejection {
  readonly former: Pick<Member, "id" | "isLearner">;
  readonly members: readonly Member[];
}

/** Returns the reason why the member must not start, or undefined if it may. */
export function judgeFirstStart(
  own: Beginning,
  responses: readonly MemberList[],
): FirstStartRejection | undefined {
  const { localId, isNew } = own;
  const lists = responses.filter((response) => isOfSameCluster(own, response)).map(({ members }) => members);
  const urls = own.members.find(({ id }) => id === localId)?.peerUrls ?? [];
  // Match by peer URL too, because the ID is derived from settings that may have changed.
  const isSame = ({ id, peerUrls }: Member): boolean =>
    id === localId || peerUrls.some((url) => urls.includes(url));
  const known = lists.flatMap((members) => members.filter(isSame));
  const former = known.find(({ clientUrls }) => clientUrls.length > 0);
  // Some peers may not know yet that the member was replaced by a new one with the same URLs.
  const added = known.find(({ id, clientUrls }) => clientUrls.length === 0 && id !== former?.id);
  if (added?.id === localId) return undefined;
  const self = { id: localId, isLearner: false };
  if (added !== undefined) {
    const reason = `a running cluster has added this member as ${hexId(added.id)}, but these settings make it ${hexId(localId)}`;
    return { do: "refuse", reason, remedy: "join as it was added", former: self, members: [] };
  }
  // A member publishes its URLs only after it knows all founding members, so that peer's list is complete.
  const isRunning = lists.some((members) => members.some(({ clientUrls }) => clientUrls.length > 0));
  if (isNew && known.length === 0 && isRunning) {
    const reason =
      "the other members run already, and this one does not belong to their cluster: it was removed, or not added yet";
    return { do: "refuse", reason, remedy: "add it", former: self, members: [] };
  }
  if (former === undefined) return undefined;
  const reason = `member ${hexId(former.id)} has already been bootstrapped, but its data directory is empty: its disk was lost, or --data-dir is not that of earlier starts`;
  const members = lists.find((list) => list.includes(former)) ?? [];
  return { do: "refuse", reason, remedy: "replace it", former, members };
}

/**
 * The cluster ID and the founding members' IDs are derived from the same settings, so a match of either
 * identifies the cluster. Members that were added later have unrelated IDs.
 */
function isOfSameCluster({ clusterId, members }: Beginning, response: MemberList): boolean {
  return (
    response.clusterId === clusterId ||
    response.members.some(({ id }) => members.some((own) => own.id === id))
  );
}
