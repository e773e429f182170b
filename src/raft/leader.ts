// Handles ticks and messages in the leader role (§5.3; Figure 2, "Rules for Servers: Leaders"). The leader
// sends heartbeats, processes its followers' responses to advance their progress and the commit index,
// transfers leadership on request, and steps down when a quorum stops responding.

import { MessageType, NO_MEMBER, RaftMessage } from "#proto";
import { tickLeaderContact } from "./contact.js";
import { announce, hasCommittedEarly } from "./early-commit.js";
import { describeMember } from "./messages.js";
import { type Progress, ProgressState } from "./progress.js";
import { handleProposal } from "./proposal.js";
import type { Raft } from "./raft.js";
import { closeReads, confirmReads, handleReadIndex, releaseReads } from "./read-index.js";
import { onReceipt } from "./receipts.js";
import { broadcastHeartbeat, maybeCommit, maybeSendAppend } from "./replication.js";
import { StepResult } from "./role.js";

export function tickLeader(raft: Raft): void {
  tickLeaderContact(raft);
  if (++raft.electionElapsed >= raft.config.electionTicks) {
    raft.electionElapsed = 0;
    // Abort a leadership transfer that has not completed within an election timeout.
    raft.transferee = NO_MEMBER;
    if (raft.config.checkQuorum && !keepsQuorum(raft)) return;
  }
  if (++raft.heartbeatElapsed >= raft.config.heartbeatTicks) {
    raft.heartbeatElapsed = 0;
    broadcastHeartbeat(raft);
  }
}

/**
 * CheckQuorum (thesis §6.2): steps down and returns false if no quorum has responded within an election
 * timeout, because another leader may have been elected by now.
 */
function keepsQuorum(raft: Raft): boolean {
  const isActive = raft.tracker.quorumActive();
  if (!isActive) {
    raft.becomeFollower(raft.term, NO_MEMBER);
    raft.isCutOff = true;
  }
  for (const member of raft.tracker.members) if (member.id !== raft.id) member.recentActive = false;
  return isActive;
}

/**
 * Handles a message of the current term as the leader. The first switch handles messages from any sender; the
 * second handles those that need the sender's replication progress.
 */
export function stepLeader(raft: Raft, m: RaftMessage): StepResult {
  switch (m.type) {
    case MessageType.Prop:
      return handleProposal(raft, m.entries, m.index);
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
      // Ignore an impossible response: no member can have more of this log than the leader.
      if (m.index > raft.log.lastIndex) break;
      member.recentActive = true;
      member.heardTick = raft.ticksAsLeader;
      member.wantsAnnouncements = m.context.length > 0;
      if (m.reject) onAppendRejected(raft, m, member);
      else onAppendAccepted(raft, m, member);
      break;
    case MessageType.HeartbeatResp:
      onHeartbeatResponse(raft, m, member);
      break;
    case MessageType.SnapStatus:
      onSnapshotReported(m, member);
      break;
    case MessageType.Unreachable:
      // The pipelined appends were probably lost, so go back to probing.
      if (member.state === ProgressState.Replicate) member.becomeProbe();
      break;
    case MessageType.TransferLeader:
      startTransfer(raft, member);
  }
  return StepResult.Ok;
}

/**
 * Logs a warning, once per term, when another member claims to lead the same term. This violates Election
 * Safety (§5.2), which can happen if a member restarts without its data. The message is otherwise ignored.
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
 * Handles a follower's report that its log does not match the leader's at `m.index`.
 *
 * Backing up one entry per round trip would be slow, so the rejection carries a hint: the last index at which
 * the logs might match, and the follower's term at that index. Terms never decrease along a log, so the
 * follower has no higher term at or before the hint, and the leader can skip all of its own entries that do.
 * This takes at most one probe per term (§5.3). For example:
 *
 *   index            1 2 3 4 5 6 7
 *   leader's terms   1 1 4 4 4 5 5
 *   follower's terms 1 1 2 2 2
 *
 * The follower rejects the probe at index 7 with the hint (index 5, term 2). The leader's last entry at or
 * before index 5 with a term of at most 2 is at index 2, so it probes there next, and the logs match.
 */
function onAppendRejected(raft: Raft, m: RaftMessage, member: Progress): void {
  const hint = m.logTerm > 0 ? raft.log.findConflictByTerm(m.rejectHint, m.logTerm).index : m.rejectHint;
  if (!member.backOff(m.index, hint)) return;
  if (member.state === ProgressState.Replicate) member.becomeProbe();
  maybeSendAppend(raft, member, true);
}

function onAppendAccepted(raft: Raft, m: RaftMessage, member: Progress): void {
  // The response to an empty probe is a duplicate acknowledgement, and it completes the probe. While a probe
  // with entries is in flight, however, a duplicate is only a delayed message. Resending the whole window for
  // each of those would flood the follower.
  const completesProbe =
    member.state === ProgressState.Probe && !member.appendPaused && member.match === m.index;
  if (!member.acknowledge(m.index) && !completesProbe) return;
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
    releaseReads(raft);
    broadcastCommit(raft);
  } else if (!isSelf && member.canBumpCommit(raft.log.committed)) {
    maybeSendAppend(raft, member, true);
  }
  if (isSelf) return announce(raft, member.match);
  // The acknowledgement may have freed enough of the in-flight window for several appends.
  while (maybeSendAppend(raft, member, false)) {}
  // If the target of a leadership transfer has now caught up, tell it to campaign.
  if (member.id === raft.transferee && member.match === raft.log.lastIndex) sendTimeoutNow(raft, member);
}

function broadcastCommit(raft: Raft): void {
  for (const member of raft.tracker.members)
    if (member.id !== raft.id) maybeSendAppend(raft, member, !hasCommittedEarly(raft, member));
}

function onHeartbeatResponse(raft: Raft, m: RaftMessage, member: Progress): void {
  // Each round of reads has a heartbeat, and a follower with a full backlog responds to those but to no probe.
  const isRepeated = m.context.length > 0 && member.heardTick === raft.ticksAsLeader;
  if (!isRepeated || member.state !== ProgressState.Probe) member.appendPaused = false;
  member.recentActive = true;
  member.heardTick = raft.ticksAsLeader;
  if (m.index > member.match) onReceipt(raft, member, m.index);
  // The follower is behind, or its log position is unknown. Send an append to find out where its log ends;
  // the append is empty if the in-flight window is full.
  if (member.match < raft.log.lastIndex || member.state === ProgressState.Probe) {
    maybeSendAppend(raft, member, true);
  }
  // A receipt may have freed the window for several appends.
  if (m.index > member.match) while (maybeSendAppend(raft, member, false)) {}
  if (m.context.length > 0) confirmReads(raft, m);
  if (m.rejectHint > member.echoedTick && m.rejectHint <= raft.ticksAsLeader) {
    member.echoedTick = m.rejectHint;
    closeReads(raft);
  }
}

/** Handles the transport's report that a snapshot was sent, or that sending it failed. */
function onSnapshotReported(m: RaftMessage, member: Progress): void {
  if (member.state !== ProgressState.Snapshot) return;
  if (m.reject) member.pendingSnapshot = 0;
  member.becomeProbe();
  // After a success, wait for the acknowledgement. After a failure, the next heartbeat response triggers a
  // retry.
  member.appendPaused = true;
}

/**
 * Transfers leadership to another voter (thesis §3.10). The leader stops accepting proposals, brings the
 * target's log up to date, and then tells it to start an election immediately. If the target has not won
 * within an election timeout, the leader resumes normal operation.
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
