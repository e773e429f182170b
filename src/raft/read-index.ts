// Linearizable reads without a log entry (thesis §6.4, "ReadIndex"). The leader records its commit index,
// confirms with a round of heartbeats that it was still the leader after the request arrived, and responds
// with the recorded index. The requester may serve the read once it has applied that index.
//
// DESIGN.md explains when the heartbeats are not needed, and when the index is above the commit index.

import { MessageType, NO_MEMBER, RaftMessage } from "#proto";
import { ReadOnlyMode } from "./config.js";
import { visibleIndex } from "./early-commit.js";
import type { Raft } from "./raft.js";
import { ReadState } from "./read-queue.js";
import { broadcastHeartbeat, committedInCurrentTerm } from "./replication.js";

/**
 * Handles a ReadIndex request on the leader (§8; thesis §6.4). The leader may return its commit index only if
 * an entry of its own term is committed, the index was read after the request arrived, and it was still the
 * leader at that moment. A quorum confirms the last condition; lease-based reads rely on the election timeout
 * instead.
 */
export function handleReadIndex(raft: Raft, m: RaftMessage): void {
  if (committedInCurrentTerm(raft)) beginRead(raft, m);
  else if (raft.readsBeforeCommit.length < raft.config.pendingReadsMax) raft.readsBeforeCommit.push(m);
}

function beginRead(raft: Raft, m: RaftMessage): void {
  const { tracker, config } = raft;
  const index = visibleIndex(raft);
  const isQuorum = tracker.isSingleton && tracker.configuration.voters.has(raft.id);
  if (isQuorum || config.readOnlyMode === ReadOnlyMode.LeaseBased) return onConfirmed(raft, m, index);
  if (isConfirmedBySender(raft, m)) {
    raft.shortcuts.reads++;
    return onConfirmed(raft, m, index, true);
  }
  if (raft.reads.length >= config.pendingReadsMax) return;
  raft.reads.add(m, index);
  raft.reads.acknowledge(raft.id, raft.reads.heartbeatContext());
  broadcastHeartbeat(raft);
}

/** Whether the sender was in this term after its read began, and is a quorum together with the leader. */
function isConfirmedBySender(raft: Raft, m: RaftMessage): boolean {
  if (!raft.config.followerConfirmsReads || m.logTerm !== raft.term) return false;
  return raft.tracker.configuration.voters.isQuorum([raft.id, m.from]);
}

/** Continues the reads that were waiting for a commit. */
export function releaseReads(raft: Raft): void {
  closeReads(raft);
  if (raft.readsBeforeCommit.length === 0 || !committedInCurrentTerm(raft)) return;
  const waiting = raft.readsBeforeCommit;
  raft.readsBeforeCommit = [];
  for (const m of waiting) beginRead(raft, m);
}

/** Handles a heartbeat response whose context carries the sequence number of a read. */
export function confirmReads(raft: Raft, m: RaftMessage): void {
  raft.reads.acknowledge(m.from, m.context);
  respondToConfirmedReads(raft);
}

/** Responds to every read that a quorum of the current configuration has confirmed. */
export function respondToConfirmedReads(raft: Raft): void {
  const { voters } = raft.tracker.configuration;
  for (;;) {
    const read = raft.reads.takeConfirmed(voters);
    if (read === undefined) return;
    onConfirmed(raft, read.request, read.index);
  }
}

/** @param takesUncommitted whether the requester is known to ask again if the index is never committed */
function onConfirmed(
  raft: Raft,
  request: RaftMessage,
  index: number,
  takesUncommitted = isOwn(raft, request),
): void {
  const isCommitted = index <= raft.log.committed;
  if (isCommitted || takesUncommitted) respondToRead(raft, request, index);
  if (!isCommitted && raft.openReads.length < raft.config.pendingReadsMax)
    raft.openReads.push({ request, index, tick: raft.ticksAsLeader, hasResponse: takesUncommitted });
}

/** Finishes the open reads whose index is committed, and those for which the commit index has proved enough. */
export function closeReads(raft: Raft): void {
  const { openReads, log, tracker } = raft;
  if (openReads.length === 0) return;
  const followers = tracker.members.filter(({ id, isLearner }) => id !== raft.id && !isLearner);
  raft.openReads = [];
  for (const read of openReads) {
    if (read.index <= log.committed) {
      if (!read.hasResponse) respondToRead(raft, read.request, read.index);
    } else if (followers.every(({ echoedTick }) => echoedTick > read.tick)) {
      respondToRead(raft, read.request, log.committed);
    } else raft.openReads.push(read);
  }
}

function isOwn(raft: Raft, { from }: RaftMessage): boolean {
  return from === NO_MEMBER || from === raft.id;
}

function respondToRead(raft: Raft, request: RaftMessage, index: number): void {
  if (isOwn(raft, request)) {
    raft.readStates.push(new ReadState(index, request.entries[0].data));
    return;
  }
  const response = new RaftMessage(MessageType.ReadIndexResp, request.from);
  response.index = index;
  response.entries = request.entries;
  raft.send(response);
}
