// Decides whether to grant a vote or pre-vote, in any role (Figure 2, RequestVote RPC, receiver). A member
// grants one vote per term, to the first candidate whose log is at least as up to date as its own. This
// guarantees that every leader has all committed entries (§5.4.1).
//
// Learners vote too. A learner may have been promoted without knowing it yet, and its vote may be needed to
// elect the leader that will tell it so. A candidate ignores votes from members that it does not consider
// voters.

import { utf8Text } from "#base";
import { MessageType, NO_MEMBER, RaftMessage } from "#proto";
import { isUpToDate } from "./log.js";
import type { Raft } from "./raft.js";
import { Role } from "./role.js";

/**
 * The context of a vote request in a leadership transfer. Members respond to it even though they have a live
 * leader.
 */
export const TRANSFER_CONTEXT = "CampaignTransfer";

/**
 * Returns true if a vote request must be ignored because this member has heard from a leader within the
 * election timeout (thesis §4.2.3). This stops a removed or reconnected member from deposing a healthy
 * leader.
 */
export function inLeaderLease(raft: Raft, m: RaftMessage): boolean {
  if (!raft.config.checkQuorum || raft.leader === NO_MEMBER) return false;
  if (raft.electionElapsed >= raft.config.electionTicks) return false;
  return utf8Text(m.context) !== TRANSFER_CONTEXT;
}

/**
 * Responds to a vote or pre-vote request. The request's term is at least the current term; for a real vote,
 * `step` has already made them equal.
 */
export function respondToVoteRequest(raft: Raft, m: RaftMessage): void {
  if (raft.abstains) return;
  const isPreVote = m.type === MessageType.PreVote;
  const last = { index: m.index, term: m.logTerm };
  const free =
    raft.vote === m.from ||
    (raft.vote === NO_MEMBER && raft.leader === NO_MEMBER) ||
    (isPreVote && m.term > raft.term);
  const granted =
    free &&
    isUpToDate(last, raft.log.last()) &&
    isUpToDate(last, raft.required) &&
    !(isPreVote && goesFirst(raft, m));
  const response = new RaftMessage(isPreVote ? MessageType.PreVoteResp : MessageType.VoteResp, m.from);
  // A granted pre-vote carries the requested term, because the candidate would discard a response with this
  // member's lower term as stale.
  response.term = granted ? m.term : raft.term;
  response.reject = !granted;
  raft.send(response);
  if (!granted || isPreVote) return;
  raft.vote = m.from;
  raft.electionElapsed = 0;
}

/**
 * Breaks the tie between two members that start a pre-vote at the same moment. Both would otherwise succeed,
 * split the real vote, and wait for another election timeout. If their logs are equal, the member with the
 * higher ID rejects the other. It does so only during the tick in which it started, so that it does not block
 * the other member if it cannot win itself.
 */
function goesFirst(raft: Raft, m: RaftMessage): boolean {
  if (raft.role !== Role.PreCandidate || raft.silentTicks > 0 || raft.id < m.from) return false;
  const { index, term } = raft.log.last();
  return index === m.index && term === m.logTerm;
}
