// The follower's side of log replication: AppendEntries (Figure 2), heartbeats and InstallSnapshot (Figure
// 13). Every message gets a response, even a stale one, because responses are the leader's only source of
// information about this member's log. This file also detects that acknowledged entries were lost from a
// disk.

import { Panic, panic } from "#base";
import { MessageType, RaftMessage, type Snapshot } from "#proto";
import { switchConfiguration } from "./apply-change.js";
import { Configuration } from "./configuration.js";
import { isDurableOnlyUpTo, onAnnouncement, WANTS_ANNOUNCEMENTS } from "./early-commit.js";
import type { RaftLog } from "./log.js";
import type { Raft } from "./raft.js";
import { noteReceived } from "./receipts.js";
import { Role } from "./role.js";

export function handleFromLeader(raft: Raft, m: RaftMessage): void {
  if (m.type === MessageType.App) handleAppend(raft, m);
  else if (m.type === MessageType.Heartbeat) handleHeartbeat(raft, m);
  else handleSnapshot(raft, m);
}

function handleAppend(raft: Raft, m: RaftMessage): void {
  const { log } = raft;
  const { entries } = m;
  const response = new RaftMessage(MessageType.AppResp, m.from);
  if (m.index <= log.committed) checkCommitted(log, m);
  if (m.index < log.committed) {
    // This append is delayed or duplicated. The logs are known to match up to the commit index.
    response.index = log.committed;
  } else {
    const last = log.maybeAppend(m.index, m.logTerm, entries, m.commit);
    if (last >= 0) response.index = last;
    else rejectAppend(raft, m, response);
  }
  if (raft.config.earlyCommit) response.context = WANTS_ANNOUNCEMENTS;
  if (!response.reject) noteReceived(raft, response.index);
  raft.send(response);
}

/**
 * Rejects an append because the logs do not match at `m.index`. The hint is the highest index at which they
 * might match. Terms never decrease along a log (§5.3), so the leader has no entry up to `m.index` with a
 * term above `m.logTerm`, and this member's entries with such a term can be skipped.
 */
function rejectAppend(raft: Raft, m: RaftMessage, response: RaftMessage): void {
  const hint = raft.log.findConflictByTerm(Math.min(m.index, raft.log.lastIndex), m.logTerm);
  response.index = m.index;
  response.reject = true;
  response.rejectHint = hint.index;
  response.logTerm = hint.term;
}

function handleHeartbeat(raft: Raft, m: RaftMessage): void {
  if (m.index > 0 && raft.config.earlyCommit) return onAnnouncement(raft, m.index);
  // The leader never sends a commit index above what this member has acknowledged, so this cannot commit a
  // conflicting entry.
  const lastIndex = raft.log.lastIndex;
  if (m.commit > lastIndex) throw new LostEntries(m.commit, lastIndex);
  raft.log.commitTo(m.commit);
  const response = new RaftMessage(MessageType.HeartbeatResp, m.from);
  response.context = m.context;
  response.index = raft.received;
  if (isDurableOnlyUpTo(raft, m.commit)) response.rejectHint = m.rejectHint;
  raft.send(response);
}

function handleSnapshot(raft: Raft, m: RaftMessage): void {
  const restored = m.snapshot !== undefined && restore(raft, m.snapshot);
  const response = new RaftMessage(MessageType.AppResp, m.from);
  response.index = restored ? raft.log.lastIndex : raft.log.committed;
  noteReceived(raft, response.index);
  raft.send(response);
}

/**
 * Replaces the log and the configuration with the snapshot's. Returns false if the snapshot was not
 * installed.
 */
function restore(raft: Raft, snapshot: Snapshot): boolean {
  const { log } = raft;
  if (snapshot.index <= log.committed) return false;
  if (raft.role !== Role.Follower)
    panic("snapshot restored by a member that does not follow", { role: raft.role });
  const configuration = Configuration.fromConfState(snapshot.confState);
  // A snapshot whose configuration does not include this member was sent by mistake.
  if (!configuration.has(raft.id)) return false;
  if (log.term(snapshot.index) === snapshot.term) {
    // The log already has these entries; only the commit index was behind (Figure 13, step 6).
    log.commitTo(snapshot.index);
    return false;
  }
  log.restore(snapshot);
  switchConfiguration(
    raft,
    configuration,
    raft.tracker.members.map(({ id }) => id),
  );
  return true;
}

/**
 * Thrown when the leader relies on entries that this member acknowledged but no longer has.
 *
 * Raft is safe only if every member retains what it has acknowledged. Replacing a disk or restoring an old
 * copy of it violates that. This error and `ForgottenEntries` are the two ways in which a message from the
 * leader can reveal such a loss. Both stop the member that detects it.
 */
export class LostEntries extends Panic {
  constructor(acknowledged: number, lastIndex: number) {
    super(
      `this member has acknowledged the log up to entry ${acknowledged}, but its log ends at ${lastIndex}: its disk was lost, or an old copy of its data was put back`,
      { acknowledged, lastIndex },
    );
  }
}

/**
 * Thrown when the leader's log conflicts with an entry that this member knows to be committed, which means
 * that the other members have lost acknowledged writes.
 */
export class ForgottenEntries extends Panic {
  constructor(index: number, term: number, leaderTerm: number) {
    super(
      `the leader has another log entry at ${index} than the committed one of this member: the other members have forgotten acknowledged writes, because one of them came back with an old copy of its data or with none`,
      { index, term, "leader-term": leaderTerm },
    );
  }
}

/**
 * Verifies the part of an append that is at or below the commit index. A leader has every committed entry
 * (§5.4.3), so a mismatch there proves that a majority has lost one.
 */
export function checkCommitted(log: RaftLog, m: RaftMessage): void {
  compare(log, m.index, m.logTerm);
  for (const { index, term } of m.entries) {
    if (index > log.committed) return;
    compare(log, index, term);
  }
}

function compare(log: RaftLog, index: number, leaderTerm: number): void {
  const term = log.term(index);
  // The term of a compacted entry is unknown (negative), so it cannot be compared.
  if (term >= 0 && term !== leaderTerm) throw new ForgottenEntries(index, term, leaderTerm);
}
