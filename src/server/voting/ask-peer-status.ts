// Asks a peer for its status: its term, its log position, and what it knows about this member. A member
// that has just started uses this to check that it has lost no data before it votes (see DESIGN.md). Go etcd
// members do not support the query, so their status is approximated from `/members` and `/version`.

import { parseMembers } from "#cluster";
import type { PeerAddress, PeerStatus } from "#peer";
import type { MemberId } from "#proto";
import { BOOTSTRAP_TERM } from "#raft";
import type { Questions } from "../peers.js";

/** The member that sends the query. */
export interface Asking {
  readonly clusterId: bigint;
  readonly id: MemberId;
  readonly hadPublished: boolean;
}

/** Resolves to undefined if the peer does not respond, or if it belongs to another cluster. */
export async function askPeerStatus(
  ask: Questions,
  { peerUrls }: Pick<PeerAddress, "peerUrls">,
  asking: Asking,
): Promise<PeerStatus | undefined> {
  const response = await ask.peerStatus(peerUrls, asking.clusterId, asking.id);
  return response === "unsupported" ? inferPeerStatus(ask, peerUrls, asking, false) : response;
}

/**
 * Approximates the status of a Go etcd member. `isCurrent` is true once that member is known to have
 * applied all committed entries.
 */
async function inferPeerStatus(
  ask: Questions,
  peerUrls: readonly string[],
  asking: Asking,
  isCurrent: boolean,
): Promise<PeerStatus | undefined> {
  const [list, versions] = await Promise.all([ask.members(peerUrls), ask.version(peerUrls)]);
  if (!list.ok || !versions.ok || list.value.clusterId !== asking.clusterId) return undefined;
  const own = parseMembers(list.value.json)?.find(({ id }) => id === asking.id);
  const isNew = versions.value.etcdcluster === "not_decided";
  const isUnstarted = own?.clientUrls.length === 0;
  // An etcd 3.5 member that has just started reports a stale member list until it has applied its log. Its
  // response to the downgrade query shows that it has, so ask again after that.
  const mayBeOutdated = isUnstarted && !isNew && !isCurrent && asking.hadPublished;
  if (mayBeOutdated && (await ask.isDowngradeEnabled(peerUrls)).ok)
    return inferPeerStatus(ask, peerUrls, asking, true);
  return {
    term: 0,
    last: 0,
    lastTerm: 0,
    commit: 0,
    commitTerm: isNew ? BOOTSTRAP_TERM : BOOTSTRAP_TERM + 1,
    acknowledged: 0,
    isPublished: own !== undefined && !isUnstarted,
    isUnstarted: isUnstarted && isCurrent,
    hasLeader: !isNew,
  };
}
