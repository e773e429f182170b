// Runs elections as a candidate or pre-candidate (§5.2; thesis §9.6 for pre-vote).
//
// An election has up to two rounds. The pre-vote asks whether a quorum would vote for this member, without
// changing anyone's term or vote, so a member that cannot win does not disrupt the cluster. If the pre-vote
// succeeds, the real vote follows in a new term. A leadership transfer skips the pre-vote, because the leader
// itself requested the election.

import { utf8 } from "#base";
import { Entry, EntryType, MessageType, NO_MEMBER, RaftMessage } from "#proto";
import { BOOTSTRAP_TERM } from "./bootstrap.js";
import { onVoteResponse } from "./contact.js";
import { isUpToDate } from "./log.js";
import { appendEntries } from "./proposal.js";
import { VoteResult } from "./quorum.js";
import type { Raft } from "./raft.js";
import { handleFromLeader } from "./receive.js";
import { broadcastAppend } from "./replication.js";
import { Role, StepResult } from "./role.js";
import { TRANSFER_CONTEXT } from "./vote.js";

export const Campaign = { PreElection: 0, Election: 1, Transfer: 2 } as const;
export type Campaign = (typeof Campaign)[keyof typeof Campaign];

/** Starts an election if this member is eligible. Called when the election timer expires, or on request. */
export function hup(
  raft: Raft,
  kind: Campaign = raft.config.preVote ? Campaign.PreElection : Campaign.Election,
): void {
  if (raft.role === Role.Leader || !raft.promotable) return;
  // A pre-vote commits nobody to anything, so even a member that may not be elected can start one.
  if (kind !== Campaign.PreElection && !mayBeElected(raft)) {
    // The election timer has still expired, so forget the leader. The time spent without a leader determines
    // how long this member keeps requiring the entry in `raft.required`.
    if (kind === Campaign.Election) raft.leader = NO_MEMBER;
    return;
  }
  // With a committed but unapplied configuration change, this member might count votes against an outdated
  // set of voters.
  if (hasUnappliedConfChange(raft, raft.log.committed)) return;
  campaign(raft, kind);
}

function mayBeElected(raft: Raft): boolean {
  return !raft.abstains && isUpToDate(raft.log.last(), raft.required);
}

export function hasUnappliedConfChange(raft: Raft, through: number): boolean {
  const { log } = raft;
  let lo = log.applied + 1;
  while (lo <= through) {
    const entries = log.slice(lo, through + 1, raft.config.applyingBytesMax);
    if (entries === undefined) return false;
    if (entries.some((entry) => entry.type !== EntryType.Normal)) return true;
    lo += entries.length;
  }
  return false;
}

function campaign(raft: Raft, kind: Campaign): void {
  if (kind === Campaign.PreElection) raft.becomePreCandidate();
  else raft.becomeCandidate(kind === Campaign.Transfer ? 0 : termsToSkip(raft));
  askForVotes(raft, kind);
}

/**
 * A majority that restarts from old copies of its disks would repeat the terms that it has forgotten. Two
 * logs could then have different entries with the same index and term. A random term makes that unlikely.
 */
function termsToSkip({ config, log, tracker, lastIndexAtStart }: Raft): number {
  const isRestart = log.lastIndex === lastIndexAtStart && log.last().term > BOOTSTRAP_TERM;
  if (config.termsSkippedMax === 0 || !isRestart || tracker.configuration.voters.ids().length === 1) return 0;
  return config.random.below(config.termsSkippedMax + 1);
}

/**
 * Retries an unanswered pre-vote once. Call this on every tick.
 *
 * A voter ignores vote requests until it has not heard from the leader for an election timeout, measured by
 * its own ticks. The first member to time out may be one tick ahead of the voters. Without the retry it would
 * mistake their silence for a network partition.
 */
export function repeatPreVote(raft: Raft): void {
  if (raft.role === Role.PreCandidate && raft.silentTicks === 2 && !raft.isCutOff)
    askForVotes(raft, Campaign.PreElection);
}

/** Sends a vote or pre-vote request to every voter that has not responded yet. */
function askForVotes(raft: Raft, kind: Campaign): void {
  const isPreVote = kind === Campaign.PreElection;
  const term = isPreVote ? raft.term + 1 : raft.term;
  const last = raft.log.last();
  for (const id of raft.tracker.configuration.voters.ids()) {
    if (raft.tracker.votes.has(id)) continue;
    if (id === raft.id) {
      // Like any other vote, the candidate's own vote counts only once it is durable. It comes back through
      // `messagesAfterPersist`.
      const own = new RaftMessage(isPreVote ? MessageType.PreVoteResp : MessageType.VoteResp, id);
      own.term = term;
      raft.send(own);
      continue;
    }
    const request = new RaftMessage(isPreVote ? MessageType.PreVote : MessageType.Vote, id);
    request.term = term;
    request.index = last.index;
    request.logTerm = last.term;
    if (kind === Campaign.Transfer) request.context = utf8(TRANSFER_CONTEXT);
    raft.send(request);
  }
}

/** Handles a message of the current term as a candidate or pre-candidate. */
export function stepCandidate(raft: Raft, m: RaftMessage): StepResult {
  switch (m.type) {
    case MessageType.Prop:
      return StepResult.ProposalDropped;
    case MessageType.App:
    case MessageType.Heartbeat:
    case MessageType.Snap:
      // Another member has won the election for this term (§5.2).
      raft.becomeFollower(m.term, m.from);
      handleFromLeader(raft, m);
      return StepResult.Ok;
    case MessageType.VoteResp:
      // Ignore delayed responses that belong to the other round of this election.
      if (raft.role === Role.Candidate) countVote(raft, m);
      return StepResult.Ok;
    case MessageType.PreVoteResp:
      if (raft.role === Role.PreCandidate) countVote(raft, m);
      return StepResult.Ok;
    default:
      return StepResult.Ok;
  }
}

function countVote(raft: Raft, m: RaftMessage): void {
  const { votes } = raft.tracker;
  // Only the first response from each member counts.
  if (!votes.has(m.from)) votes.set(m.from, !m.reject);
  onVoteResponse(raft);
  const result = raft.tracker.electionResult();
  if (result === VoteResult.Won && raft.role === Role.PreCandidate) {
    // Its own pre-vote shows that the disk keeps up. A candidate whose new term never becomes durable could
    // neither ask for votes nor follow the old leader, which only a member that runs ahead of its disk can do.
    if (raft.config.runAheadOfStorage && !votes.has(raft.id)) return;
    if (mayBeElected(raft)) campaign(raft, Campaign.Election);
    else raft.becomeFollower(raft.term, NO_MEMBER);
  } else if (result === VoteResult.Won) {
    raft.becomeLeader();
    // A leader can commit earlier entries only by committing one from its own term, so it starts the term
    // with an empty entry (§8).
    appendEntries(raft, [new Entry()]);
    broadcastAppend(raft);
  } else if (result === VoteResult.Lost) {
    // A rejected pre-vote does not change the term.
    raft.becomeFollower(raft.term, NO_MEMBER);
  }
}
