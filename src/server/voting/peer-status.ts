// Builds this member's status for a peer that has just started and is checking whether it
// has lost data. The response has this member's term and log position, and what it knows about the peer's
// past. From it, the peer decides whether it may vote (judge.ts).

import type { PeerStatus } from "#peer";
import { type MemberId, NO_MEMBER } from "#proto";
import type { RawNode } from "#raft";

/**
 * Returns the status for the peer `id`.
 * @param isPublished true if an entry in this member's log, applied or not, publishes the URLs of `id`
 */
export function peerStatusOf(
  id: MemberId,
  node: RawNode,
  isMember: boolean,
  isPublished: boolean,
): PeerStatus {
  const { id: self, configuration, isLearner, members } = node.status();
  // A learner may have uncommitted entries that no voter has. If the peer required them, no voter could be
  // elected.
  const { index: last, term: lastTerm } = isLearner ? node.committed : node.last;
  const { index: commit, term: commitTerm } = node.committed;
  // Only the leader has a match index. It is capped at the commit index below, because later entries may
  // still be replaced.
  const match = members.find((member) => member.id === id)?.match ?? 0;
  return {
    term: node.term,
    last,
    lastTerm,
    commit,
    commitTerm,
    acknowledged: Math.min(match, commit),
    isPublished,
    isUnstarted: isMember && !isPublished,
    hasLeader: node.leader !== NO_MEMBER,
    isVoter: configuration.voters.has(self),
  };
}
