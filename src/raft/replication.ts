// The leader's side of log replication. It sends each member the appends, snapshots and heartbeats that its
// progress calls for (progress.ts), and advances the commit index (§5.3, §5.4.2).
//
// This is a hot path: it runs once per follower for each batch of proposals, and once per acknowledgement.

import { assert, EMPTY_BYTES, panic } from "#base";
import { MessageType, NO_ENTRIES, RaftMessage } from "#proto";
import { payloadBytes } from "./log.js";
import { type Progress, ProgressState } from "./progress.js";
import type { Raft } from "./raft.js";
import { Role } from "./role.js";

/**
 * Entries that are read from disk count this many times their size against a follower's in-flight window. A
 * follower that is so far behind consumes one full window after another, and the leader serves no clients
 * while it reads and sends each one (about 100 ms for 16 MiB).
 */
const DISK_WEIGHT = 4;

/**
 * Advances the commit index to the highest index that is durable on a quorum, provided that the entry at that
 * index is from the current term. Entries from earlier terms are committed only indirectly, by a later entry
 * (§5.4.2, Figure 8).
 * @returns true if the commit index advanced
 */
export function maybeCommit(raft: Raft): boolean {
  assert(raft.role === Role.Leader, "only the leader commits by counting replicas");
  const { tracker } = raft;
  const index = tracker.configuration.voters.committedIndex(tracker);
  if (index <= raft.log.committed) return false;
  if (raft.log.term(index) !== raft.term) return false;
  raft.log.commitTo(index);
  return true;
}

/**
 * Returns true once an entry of the current term is committed. Until then, a new leader's commit index may be
 * stale (§8).
 */
export function committedInCurrentTerm(raft: Raft): boolean {
  return raft.log.term(raft.log.committed) === raft.term;
}

export function broadcastAppend(raft: Raft): void {
  for (const member of raft.tracker.members) if (member.id !== raft.id) maybeSendAppend(raft, member, true);
}

/**
 * Sends a member its next entries, or a snapshot if they have been compacted. Sends nothing while replication
 * to the member is paused.
 * @param evenIfEmpty also send an append that has no entries, as a probe or to update the commit index
 * @returns true if a message was sent
 */
export function maybeSendAppend(raft: Raft, member: Progress, evenIfEmpty: boolean): boolean {
  assert(raft.role === Role.Leader, "only the leader sends appends");
  if (member.isPaused()) return false;
  const previous = member.next - 1;
  // Beyond the end of the log there is no term either, which would look like a compacted entry below.
  if (previous < member.match || previous > raft.log.lastIndex)
    panic("next index out of range", { progress: member.describe(), lastIndex: raft.log.lastIndex });
  const previousTerm = raft.log.term(previous);
  if (previousTerm < 0) return maybeSendSnapshot(raft, member);
  // When the in-flight window is full, only empty appends are sent. If everything in flight was lost, the
  // responses to them restart replication.
  const full = member.state === ProgressState.Replicate && member.inflights.isFull();
  const entries = full ? NO_ENTRIES : raft.log.entriesFrom(member.next, raft.config.messageBytesMax);
  if (entries === undefined) return maybeSendSnapshot(raft, member);
  if (entries.length === 0 && !evenIfEmpty) return false;
  const m = new RaftMessage(MessageType.App, member.id);
  m.index = previous;
  m.logTerm = previousTerm;
  m.entries = entries;
  m.commit = raft.log.committed;
  raft.send(m);
  const isOnDisk = previous < m.commit && raft.log.storage.isOnDisk?.(member.next) === true;
  member.sentEntries(entries.length, payloadBytes(entries) * (isOnDisk ? DISK_WEIGHT : 1));
  member.sentCommit = raft.log.committed;
  return true;
}

function maybeSendSnapshot(raft: Raft, member: Progress): boolean {
  // A snapshot is expensive, so send one only to a member that has responded recently.
  if (!member.recentActive) return false;
  const snapshot = raft.log.snapshot();
  if (snapshot === undefined || snapshot.index === 0) return false;
  member.becomeSnapshot(snapshot.index);
  const m = new RaftMessage(MessageType.Snap, member.id);
  m.snapshot = snapshot;
  raft.send(m);
  return true;
}

/** Sends a heartbeat to every other member. It carries the sequence number of the newest waiting read. */
export function broadcastHeartbeat(raft: Raft): void {
  assert(raft.role === Role.Leader, "only the leader sends heartbeats");
  const context = raft.reads.length === 0 ? EMPTY_BYTES : raft.reads.heartbeatContext();
  for (const member of raft.tracker.members) {
    if (member.id === raft.id) continue;
    const m = new RaftMessage(MessageType.Heartbeat, member.id);
    // The follower accepts this commit index without a log consistency check, so it must not exceed what the
    // follower has acknowledged.
    m.commit = Math.min(member.match, raft.log.committed);
    m.context = context;
    if (raft.openReads.length > 0) m.rejectHint = raft.ticksAsLeader;
    raft.send(m);
    member.sentCommit = m.commit;
  }
}
