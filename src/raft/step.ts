// What a member does with a tick and with a message. The rules about terms come first (§5.1: a newer term is adopted, a message
// of an older one is ignored). follower.ts, candidate.ts and leader.ts handle messages of the current term.

import { MessageType, NO_MEMBER, RaftMessage } from "#proto";
import { hup, repeatPreVote, stepCandidate } from "./candidate.js";
import { tickCandidateContact } from "./contact.js";
import { stepFollower } from "./follower.js";
import { stepLeader, tickLeader } from "./leader.js";
import type { Raft } from "./raft.js";
import { Role, StepResult } from "./role.js";
import { onApplied, onStorageAppendResponse } from "./storage-messages.js";
import { answerVoteRequest, inLeaderLease } from "./vote.js";

export function tick(raft: Raft): void {
  if (raft.role === Role.Leader) return tickLeader(raft);
  tickCandidateContact(raft);
  raft.electionElapsed++;
  if (raft.promotable && raft.electionElapsed >= raft.electionTimeout) {
    raft.electionElapsed = 0;
    hup(raft);
  } else repeatPreVote(raft);
}

/** Processes one message. It belongs to raft from now on and must not change. */
export function step(raft: Raft, m: RaftMessage): StepResult {
  if (m.term > raft.term) {
    if (!admitHigherTerm(raft, m)) return StepResult.Ok;
  } else if (m.term < raft.term && m.term !== 0) {
    answerLowerTerm(raft, m);
    return StepResult.Ok;
  }
  switch (m.type) {
    case MessageType.Vote:
    case MessageType.PreVote:
      answerVoteRequest(raft, m);
      return StepResult.Ok;
    case MessageType.StorageAppendResp:
      onStorageAppendResponse(raft, m);
      return StepResult.Ok;
    case MessageType.StorageApplyResp:
      onApplied(raft, m.entries);
      return StepResult.Ok;
  }
  if (raft.role === Role.Leader) return stepLeader(raft, m);
  return raft.role === Role.Follower ? stepFollower(raft, m) : stepCandidate(raft, m);
}

/** Handles a higher term. @returns false if the message is to be ignored */
function admitHigherTerm(raft: Raft, m: RaftMessage): boolean {
  const asksForVote = m.type === MessageType.Vote || m.type === MessageType.PreVote;
  if (asksForVote && inLeaderLease(raft, m)) return false;
  // A pre-vote asks about a term that no member has entered, and a granted one answers that. Neither changes the term.
  if (m.type === MessageType.PreVote) return true;
  if (m.type === MessageType.PreVoteResp && !m.reject) return true;
  raft.becomeFollower(m.term, isFromLeader(m.type) ? m.from : NO_MEMBER);
  return true;
}

/** Handles a message of an earlier term. It is ignored, except where the sender would never learn of the current term. */
function answerLowerTerm(raft: Raft, m: RaftMessage): void {
  if (m.type === MessageType.Heartbeat || m.type === MessageType.App) {
    // Figure 2: the answer carries the current term. Without it a leader might never learn that its followers are in a
    // later term: learners do not campaign, and with CheckQuorum or PreVote voters rarely do. (etcd answers only with one
    // of these two.)
    raft.send(new RaftMessage(MessageType.AppResp, m.from));
  } else if (m.type === MessageType.PreVote || m.type === MessageType.Vote) {
    // Figure 2 again. A candidate with a lower term but a longer log must learn the term, or no leader could ever be
    // elected: the configuration of the other candidate may be older, so that it does not ask this one for its vote.
    // (etcd answers pre-votes only.)
    const isPreVote = m.type === MessageType.PreVote;
    const answer = new RaftMessage(isPreVote ? MessageType.PreVoteResp : MessageType.VoteResp, m.from);
    answer.term = raft.term;
    answer.reject = true;
    raft.send(answer);
  } else if (m.type === MessageType.StorageAppendResp) {
    onStorageAppendResponse(raft, m);
  }
}

function isFromLeader(type: MessageType): boolean {
  return type === MessageType.App || type === MessageType.Heartbeat || type === MessageType.Snap;
}
