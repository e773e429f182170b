// Leaders' side of replication: what to send to each member, according to its progress (progress.ts), and the commit rule
// (§5.3, §5.4.2).
//
// Hot: one call per follower and batch of proposals, one per acknowledgement.

import { EMPTY_BYTES } from "#base";
import { MessageType, NO_ENTRIES, RaftMessage } from "#proto";
import { payloadBytes } from "./log.js";
import { type Progress, ProgressState } from "./progress.js";
import type { Raft } from "./raft.js";

/**
 * Entries from the disk count so many times in the window of a member. One that is so far behind takes a whole window again and again, and the
 * leader serves no client while it reads and sends that: some 100 ms for 16 MiB.
 */
const DISK_WEIGHT = 4;

/**
 * Raises the commit index to the highest index that a quorum has on disk, if the entry there is of the current term.
 * Entries of earlier terms are committed only together with a later one (§5.4.2, Figure 8).
 * @returns true if it rose
 */
export function maybeCommit(raft: Raft): boolean {
  const { tracker } = raft;
  const index = tracker.configuration.voters.committedIndex(tracker);
  if (index <= raft.log.committed) return false;
  if (raft.log.term(index) !== raft.term) return false;
  raft.log.commitTo(index);
  return true;
}

/** Returns true if an entry of the current term is committed. Before that, a leader does not know the commit index (§8). */
export function committedInCurrentTerm(raft: Raft): boolean {
  return raft.log.term(raft.log.committed) === raft.term;
}

export function broadcastAppend(raft: Raft): void {
  for (const member of raft.tracker.members) if (member.id !== raft.id) maybeSendAppend(raft, member, true);
}

/**
 * Sends the next entries to a member, or a snapshot if they are compacted. Sends nothing while the member's flow is paused.
 * @param evenIfEmpty send an append without entries too, as a probe or to update the commit index
 * @returns true if a message was sent
 */
export function maybeSendAppend(raft: Raft, member: Progress, evenIfEmpty: boolean): boolean {
  if (member.isPaused()) return false;
  const previous = member.next - 1;
  const previousTerm = raft.log.term(previous);
  if (previousTerm < 0) return maybeSendSnapshot(raft, member);
  // With a full window only empty appends are sent. If everything in flight was lost, their answers restart the flow.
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
  // A snapshot is expensive, so the member must have answered lately.
  if (!member.recentActive) return false;
  const snapshot = raft.log.snapshot();
  if (snapshot === undefined || snapshot.index === 0) return false;
  member.becomeSnapshot(snapshot.index);
  const m = new RaftMessage(MessageType.Snap, member.id);
  m.snapshot = snapshot;
  raft.send(m);
  return true;
}

/** Sends a heartbeat to each member, with the number of the newest waiting read. */
export function broadcastHeartbeat(raft: Raft): void {
  const context = raft.reads.length === 0 ? EMPTY_BYTES : raft.reads.heartbeatContext();
  for (const member of raft.tracker.members) {
    if (member.id === raft.id) continue;
    const m = new RaftMessage(MessageType.Heartbeat, member.id);
    // The member takes this index without a check, so it must not exceed what the member has acknowledged.
    m.commit = Math.min(member.match, raft.log.committed);
    m.context = context;
    raft.send(m);
    member.sentCommit = m.commit;
  }
}
