// Builds and handles the messages between Raft and its storage. With `asyncStorageWrites`, Raft addresses
// them to two threads:
//
//   StorageAppend    entries, hard state and snapshot to persist, and the messages to deliver afterwards
//   StorageApply     committed entries to apply, and the response to deliver afterwards
//
// Without that option, `RawNode.advance` has the same effect as the two responses.
//
// The response to an append names the last index and term of the log when the append was sent, and the
// member's term. It is valid only in that term. Across terms, entries may be replaced by others and then by
// the first ones again while all three writes are in flight. Index and term alone would then mark entries as
// stable that the next write removes. Every later append reports the end of the log again, so no entry stays
// unstable for long.

import { EMPTY_BYTES } from "#base";
import { Entry, EntryType, MessageType, RaftMessage, type Snapshot } from "#proto";
import { maybeCommitEarly } from "./early-commit.js";
import { entriesSize } from "./log.js";
import { APPEND_THREAD, APPLY_THREAD } from "./messages.js";
import { handleProposal } from "./proposal.js";
import type { Raft } from "./raft.js";
import type { Ready } from "./ready.js";
import { Role } from "./role.js";

/**
 * Handles the response to an append. Its entries count as durable only in the same term, because they may
 * have been replaced since. An installed snapshot is valid in any term.
 */
export function onStorageAppendResponse(raft: Raft, { index, logTerm, snapshot, term }: RaftMessage): void {
  if (term === raft.term && index !== 0) raft.log.stableTo(index, logTerm);
  if (snapshot !== undefined) onInstalled(raft, snapshot);
  maybeCommitEarly(raft);
}

/** Called when a snapshot has replaced the application's state. */
export function onInstalled({ log }: Raft, snapshot: Snapshot): void {
  // Keep `newSnapshot` if a newer one has arrived meanwhile.
  if (log.newSnapshot?.index === snapshot.index) log.newSnapshot = undefined;
  log.appliedTo(Math.max(snapshot.index, log.applied), 0);
}

/** The application has applied these entries. */
export function onApplied(raft: Raft, entries: readonly Entry[]): void {
  if (entries.length === 0) return;
  const { log, tracker } = raft;
  log.appliedTo(Math.max(entries[entries.length - 1].index, log.applied), entriesSize(entries));
  for (const { data } of entries) raft.uncommittedBytes = Math.max(0, raft.uncommittedBytes - data.length);
  if (tracker.configuration.autoLeave) leaveJoint(raft);
}

/** Leaves a joint configuration once it is applied. */
function leaveJoint(raft: Raft): void {
  if (raft.role !== Role.Leader || raft.log.applied < raft.pendingConfIndex) return;
  // If the proposal is dropped during a leadership transfer, the next applied entry retries it, on this
  // leader or the next.
  handleProposal(raft, [new Entry(0, 0, EntryType.ConfChangeV2, EMPTY_BYTES)]);
}

/** Creates the response to the write of a Ready. Returns undefined if raft does not need one. */
export function storageAppendResponse(raft: Raft, snapshot: Snapshot | undefined): RaftMessage | undefined {
  const { lastIndex, unstable } = raft.log;
  const hasUnstable = unstable.firstIndex <= lastIndex;
  if (!hasUnstable && snapshot === undefined) return undefined;
  const m = new RaftMessage(MessageType.StorageAppendResp, raft.id, APPEND_THREAD);
  m.term = raft.term;
  if (hasUnstable) {
    m.index = lastIndex;
    m.logTerm = raft.log.term(lastIndex);
  }
  m.snapshot = snapshot;
  return m;
}

/**
 * Creates the message to the append thread. Returns undefined if there is nothing to persist and no message
 * is waiting for a write.
 */
export function storageAppendMessage(raft: Raft, ready: Ready): RaftMessage | undefined {
  const waiting = raft.messagesAfterPersist;
  const nothing = ready.entries.length === 0 && ready.hardState === undefined && ready.snapshot === undefined;
  if (nothing && waiting.length === 0) return undefined;
  const m = new RaftMessage(MessageType.StorageAppend, APPEND_THREAD, raft.id);
  m.entries = ready.entries;
  if (ready.hardState !== undefined) {
    m.term = ready.hardState.term;
    m.vote = ready.hardState.vote;
    m.commit = ready.hardState.commit;
  }
  m.snapshot = ready.snapshot;
  const response = storageAppendResponse(raft, ready.snapshot);
  m.responses = response === undefined ? waiting : [...waiting, response];
  return m;
}

export function storageApplyMessage(raft: Raft, entries: readonly Entry[]): RaftMessage {
  // The response needs no term, because committed entries are never replaced.
  const response = new RaftMessage(MessageType.StorageApplyResp, raft.id, APPLY_THREAD);
  response.entries = entries;
  const m = new RaftMessage(MessageType.StorageApply, APPLY_THREAD, raft.id);
  m.entries = entries;
  m.responses = [response];
  return m;
}
