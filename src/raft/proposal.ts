// Handles proposals on the leader: applies backpressure, validates configuration changes, and appends to the
// leader's log (§5.3). All proposals of one call become one append and one message to each follower.
//
// The log may hold at most one unapplied configuration change (thesis §4.1), because two changes together
// could produce quorums that do not overlap. A change that is proposed too early, or that is impossible, is
// replaced by an empty entry, from which its proposer learns that it was not applied.
//
// `proposeData` is on the hot path. It allocates one Entry per proposal and nothing else.

import { Entry, EntryType, MessageType, NO_MEMBER, RaftMessage } from "#proto";
import { changeConfiguration, confChangeOf } from "./confchange.js";
import type { Raft } from "./raft.js";
import { broadcastAppend } from "./replication.js";
import { StepResult } from "./role.js";

/**
 * Proposes normal entries on the leader, accepting all of them or none. Raft takes ownership of the buffers.
 */
export function proposeData(raft: Raft, datas: readonly Uint8Array[]): StepResult {
  const entries: Entry[] = [];
  for (let i = 0; i < datas.length; i++) entries.push(new Entry(0, 0, EntryType.Normal, datas[i]));
  if (!appendEntries(raft, entries)) return StepResult.ProposalDropped;
  broadcastAppend(raft);
  return StepResult.Ok;
}

/**
 * Proposes entries of any type, submitted locally or forwarded by a follower. Their index and term are
 * ignored, and the given objects are not modified.
 * @param checkedAt see `RawNode.proposeConfChange`
 */
export function handleProposal(raft: Raft, proposed: readonly Entry[], checkedAt = 0): StepResult {
  const before = raft.pendingConfIndex;
  const isOutdated = checkedAt !== 0 && checkedAt < before;
  const entries: Entry[] = [];
  let index = raft.log.lastIndex;
  for (const given of proposed) {
    index++;
    if (given.type === EntryType.Normal) {
      entries.push(new Entry(0, 0, EntryType.Normal, given.data));
    } else if (!isOutdated && mayChangeConfiguration(raft, given)) {
      entries.push(new Entry(0, 0, given.type, given.data));
      raft.pendingConfIndex = index;
    } else {
      entries.push(new Entry());
    }
  }
  if (!appendEntries(raft, entries)) {
    raft.pendingConfIndex = before;
    return StepResult.ProposalDropped;
  }
  broadcastAppend(raft);
  return StepResult.Ok;
}

function mayChangeConfiguration(raft: Raft, entry: Entry): boolean {
  const change = confChangeOf(entry);
  if (change === undefined) return false;
  if (raft.config.disableConfChangeValidation) return true;
  if (raft.pendingConfIndex > raft.log.applied) return false;
  // All earlier changes have been applied, so this one will be applied to the current configuration.
  const { configuration } = raft.tracker;
  if (change.changes.length === 0 && !configuration.isJoint) return false;
  return changeConfiguration(configuration, change).ok;
}

/**
 * Assigns a term and an index to each entry and appends it to the leader's log. The leader acknowledges the
 * entries to itself once they are durable.
 * @returns false if the leader is not accepting proposals, or if `uncommittedBytesMax` would be exceeded
 */
export function appendEntries(raft: Raft, entries: readonly Entry[]): boolean {
  // A leader that was removed, or that is transferring leadership, leaves new proposals to its successor.
  if (!raft.tracker.progress.has(raft.id) || raft.transferee !== NO_MEMBER) return false;
  let index = raft.log.lastIndex;
  let bytes = 0;
  for (const entry of entries) {
    entry.term = raft.term;
    entry.index = ++index;
    bytes += entry.data.length;
  }
  // A proposal of any size is accepted when nothing else is uncommitted. Entries without a payload (the first
  // entry of a term, and the one that leaves a joint configuration) are always accepted.
  const isBeyond = raft.uncommittedBytes + bytes > raft.config.uncommittedBytesMax;
  if (isBeyond && raft.uncommittedBytes > 0 && bytes > 0) return false;
  raft.uncommittedBytes += bytes;
  raft.log.append(entries);
  const ack = new RaftMessage(MessageType.AppResp, raft.id);
  ack.index = index;
  raft.send(ack);
  return true;
}
