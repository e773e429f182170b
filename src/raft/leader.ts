// Leaders (§5.3, Figure 2 "Rules for Servers: Leaders"): take proposals, replicate, count acknowledgements, commit, answer
// reads, and check that a quorum still answers.

import { MessageType, NO_MEMBER, RaftMessage } from "#proto";
import { tickLeaderContact } from "./contact.js";
import { describeMember } from "./messages.js";
import { type Progress, ProgressState } from "./progress.js";
import { handleProposal } from "./proposal.js";
import type { Raft } from "./raft.js";
import { confirmReads, handleReadIndex, releaseReads } from "./read-index.js";
import { broadcastAppend, broadcastHeartbeat, maybeCommit, maybeSendAppend } from "./replication.js";
import { StepResult } from "./role.js";

export function tickLeader(raft: Raft): void {
  tickLeaderContact(raft);
  if (++raft.electionElapsed >= raft.config.electionTicks) {
    raft.electionElapsed = 0;
    // The target of a transfer has not taken over in time.
    raft.transferee = NO_MEMBER;
    if (raft.config.checkQuorum && !keepsQuorum(raft)) return;
  }
  if (++raft.heartbeatElapsed >= raft.config.heartbeatTicks) {
    raft.heartbeatElapsed = 0;
    broadcastHeartbeat(raft);
  }
}

/** Thesis §6.2: a leader steps down if no quorum answered for an election timeout, since another one may have been elected. */
function keepsQuorum(raft: Raft): boolean {
  const isActive = raft.tracker.quorumActive();
  if (!isActive) {
    raft.becomeFollower(raft.term, NO_MEMBER);
    raft.isCutOff = true;
  }
  for (const member of raft.tracker.members) if (member.id !== raft.id) member.recentActive = false;
  return isActive;
}

/** Handles a message of the current term as the leader: what members ask for, then what concerns the progress of one. */
export function stepLeader(raft: Raft, m: RaftMessage): StepResult {
  switch (m.type) {
    case MessageType.Prop:
      return handleProposal(raft, m.entries);
    case MessageType.ReadIndex:
      handleReadIndex(raft, m);
      return StepResult.Ok;
    case MessageType.App:
    case MessageType.Heartbeat:
    case MessageType.Snap:
      reportRival(raft, m);
      return StepResult.Ok;
  }
  const member = raft.tracker.progress.get(m.from);
  if (member === undefined) return StepResult.Ok;
  switch (m.type) {
    case MessageType.AppResp:
      // No member can have more of this log than the leader.
      if (m.index > raft.log.lastIndex) break;
      member.recentActive = true;
      member.heardTick = raft.ticksAsLeader;
      if (m.reject) onAppendRejected(raft, m, member);
      else onAppendAccepted(raft, m, member);
      break;
    case MessageType.HeartbeatResp:
      onHeartbeatAnswered(raft, m, member);
      break;
    case MessageType.SnapStatus:
      onSnapshotReported(m, member);
      break;
    case MessageType.Unreachable:
      // What was sent optimistically is probably lost.
      if (member.state === ProgressState.Replicate) member.becomeProbe();
      break;
    case MessageType.TransferLeader:
      startTransfer(raft, member);
  }
  return StepResult.Ok;
}

/**
 * Logs, once per term, that another member claims to lead this term too. Election safety (§5.2) is broken, for instance because
 * a member restarted without its data. The message has no other effect.
 */
function reportRival(raft: Raft, m: RaftMessage): void {
  if (raft.rivalTerm === raft.term) return;
  raft.rivalTerm = raft.term;
  raft.config.logger.warn("two leaders in one term: dropped a message of the other one", {
    term: raft.term,
    self: describeMember(raft.id),
    other: describeMember(m.from),
  });
}

/**
 * The follower's log differs at m.index. The hint is where its log ends, or where it may agree with the leader's. Entries after
 * the hint with a higher term cannot be in the follower's log, so one probe per term is enough (§5.3).
 */
function onAppendRejected(raft: Raft, m: RaftMessage, member: Progress): void {
  const hint = m.logTerm > 0 ? raft.log.findConflictByTerm(m.rejectHint, m.logTerm).index : m.rejectHint;
  if (!member.backOff(m.index, hint)) return;
  if (member.state === ProgressState.Replicate) member.becomeProbe();
  maybeSendAppend(raft, member, true);
}

function onAppendAccepted(raft: Raft, m: RaftMessage, member: Progress): void {
  // A probe without entries is answered by a repeated acknowledgement. While one with entries is under way, a repeated one is only late, and
  // sending the whole window again for each of them would flood the member.
  const answersProbe =
    member.state === ProgressState.Probe && !member.appendPaused && member.match === m.index;
  if (!member.acknowledge(m.index) && !answersProbe) return;
  const isSelf = member.id === raft.id;
  if (member.state === ProgressState.Probe) {
    member.becomeReplicate();
  } else if (member.state === ProgressState.Replicate) {
    if (!isSelf) member.inflights.freeUpTo(m.index);
  } else if (member.match + 1 >= raft.log.firstIndex()) {
    // The member has installed a snapshot, and the leader's log has the entries that follow it.
    member.becomeProbe();
    member.becomeReplicate();
  }
  if (maybeCommit(raft)) {
    if (raft.readsBeforeCommit.length > 0) releaseReads(raft);
    broadcastAppend(raft);
  } else if (!isSelf && member.canBumpCommit(raft.log.committed)) {
    maybeSendAppend(raft, member, true);
  }
  if (isSelf) return;
  // The acknowledgement may have freed the window for several appends.
  while (maybeSendAppend(raft, member, false)) {}
  // The log of the transfer's target is now complete.
  if (member.id === raft.transferee && member.match === raft.log.lastIndex) sendTimeoutNow(raft, member);
}

function onHeartbeatAnswered(raft: Raft, m: RaftMessage, member: Progress): void {
  member.recentActive = true;
  member.heardTick = raft.ticksAsLeader;
  member.appendPaused = false;
  // The member is behind, or its log is unknown. An append, empty if the window is full, finds out where its log ends.
  if (member.match < raft.log.lastIndex || member.state === ProgressState.Probe) {
    maybeSendAppend(raft, member, true);
  }
  if (m.context.length > 0) confirmReads(raft, m);
}

/** Handles the transport's report that a snapshot was sent, or that sending it failed. */
function onSnapshotReported(m: RaftMessage, member: Progress): void {
  if (member.state !== ProgressState.Snapshot) return;
  if (m.reject) member.pendingSnapshot = 0;
  member.becomeProbe();
  // If it was sent, an acknowledgement follows soon. If not, the next heartbeat's answer starts another attempt.
  member.appendPaused = true;
}

/**
 * Transfers leadership to another voter (thesis §3.10). The leader stops taking proposals, sends the target the rest of the log, and then
 * tells it to start an election at once. If the target has not won within an election timeout, the leader continues.
 */
function startTransfer(raft: Raft, target: Progress): void {
  if (target.isLearner || !raft.tracker.configuration.voters.has(target.id)) return;
  if (raft.transferee === target.id) return;
  raft.transferee = NO_MEMBER;
  if (target.id === raft.id) return;
  raft.electionElapsed = 0;
  raft.transferee = target.id;
  if (target.match === raft.log.lastIndex) sendTimeoutNow(raft, target);
  else maybeSendAppend(raft, target, true);
}

function sendTimeoutNow(raft: Raft, target: Progress): void {
  raft.send(new RaftMessage(MessageType.TimeoutNow, target.id));
}
