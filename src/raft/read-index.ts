// Linearizable reads without a log entry (thesis §6.4, "ReadIndex"). The leader records its commit index,
// confirms with a round of heartbeats that it was still the leader after the request arrived, and responds
// with the recorded index. The requester may serve the read once it has applied that index.

import { type MemberId, MessageType, NO_MEMBER, RaftMessage } from "#proto";
import { ReadOnlyMode } from "./config.js";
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
  const { tracker, config, log } = raft;
  const isQuorum = tracker.isSingleton && tracker.configuration.voters.has(raft.id);
  if (isQuorum || config.readOnlyMode === ReadOnlyMode.LeaseBased)
    return respondToRead(raft, m, log.committed);
  if (isConfirmedBySender(raft, m)) {
    raft.shortcuts.reads++;
    return respondToRead(raft, m, log.committed);
  }
  if (raft.reads.length >= config.pendingReadsMax) return;
  raft.reads.add(m, log.committed);
  raft.reads.acknowledge(raft.id, raft.reads.heartbeatContext());
  broadcastHeartbeat(raft);
}

/** Whether the sender was in this term after its read began, and is a quorum together with the leader. */
function isConfirmedBySender(raft: Raft, m: RaftMessage): boolean {
  if (!raft.config.followerConfirmsReads || m.logTerm !== raft.term) return false;
  const pair = { ackedIndex: (id: MemberId): number => Number(id === raft.id || id === m.from) };
  return raft.tracker.configuration.voters.committedIndex(pair) > 0;
}

/** Starts the reads that were waiting for the first commit of this term, if that commit has happened. */
export function releaseReads(raft: Raft): void {
  if (!committedInCurrentTerm(raft)) return;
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
    respondToRead(raft, read.request, read.index);
  }
}

function respondToRead(raft: Raft, request: RaftMessage, index: number): void {
  if (request.from === NO_MEMBER || request.from === raft.id) {
    raft.readStates.push(new ReadState(index, request.entries[0].data));
    return;
  }
  const response = new RaftMessage(MessageType.ReadIndexResp, request.from);
  response.index = index;
  response.entries = request.entries;
  raft.send(response);
}
