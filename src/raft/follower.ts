// Handles messages in the follower role (§5.2). A follower is passive: it accepts entries, heartbeats and
// snapshots from the leader, and forwards the requests that only the leader can serve (proposals,
// linearizable reads and leadership transfers).

import { type Entry, entrySize, MessageType, NO_MEMBER, RaftMessage } from "#proto";
import { Campaign, hup } from "./candidate.js";
import { ReadOnlyMode } from "./config.js";
import type { Raft } from "./raft.js";
import { ReadState } from "./read-queue.js";
import { handleFromLeader } from "./receive.js";
import { StepResult } from "./role.js";
import { askWitnesses, onOrdinaryResponse } from "./witnesses.js";

/** Handles a message of the current term as a follower. */
export function stepFollower(raft: Raft, m: RaftMessage): StepResult {
  switch (m.type) {
    case MessageType.Prop:
      // A proposal that carries a term was addressed to the leader of that term. This member no longer leads,
      // so it drops the proposal.
      return m.term === 0 ? forwardProposal(raft, m) : StepResult.Ok;
    case MessageType.App:
    case MessageType.Heartbeat:
    case MessageType.Snap:
      raft.electionElapsed = 0;
      raft.leader = m.from;
      raft.isCutOff = false;
      handleFromLeader(raft, m);
      return StepResult.Ok;
    case MessageType.TransferLeader:
      if (raft.leader !== NO_MEMBER) forward(raft, m, m.entries);
      return StepResult.Ok;
    case MessageType.ReadIndex:
      if (raft.leader === NO_MEMBER) return StepResult.Ok;
      if (m.from !== NO_MEMBER || !askWitnesses(raft, m.entries)) forward(raft, m, m.entries);
      return StepResult.Ok;
    case MessageType.ForgetLeader:
      // Lease-based reads are safe only while followers remember the leader.
      if (raft.config.readOnlyMode !== ReadOnlyMode.LeaseBased) raft.leader = NO_MEMBER;
      return StepResult.Ok;
    case MessageType.TimeoutNow:
      // A leadership transfer (thesis §3.10) needs no pre-vote, because the leader itself requested it.
      hup(raft, Campaign.Transfer);
      return StepResult.Ok;
    case MessageType.ReadIndexResp:
      onOrdinaryResponse(raft, m);
      raft.readStates.push(new ReadState(m.index, m.entries[0].data));
      return StepResult.Ok;
    default:
      return StepResult.Ok;
  }
}

/**
 * Forwards proposals to the leader, split into as many messages as `messageBytesMax` requires.
 *
 * This member's own proposals carry the current term, so no later leader accepts them, however long they are
 * delayed. Once an entry of a later term is committed, this member therefore knows that the proposals still
 * missing were lost. Go etcd members also ignore proposals from an earlier term.
 */
function forwardProposal(raft: Raft, m: RaftMessage): StepResult {
  if (raft.leader === NO_MEMBER || raft.config.disableProposalForwarding) return StepResult.ProposalDropped;
  const entries = m.entries;
  let start = 0;
  let bytes = 0;
  for (let i = 0; i < entries.length; i++) {
    const size = entrySize(entries[i]);
    if (i > start && bytes + size > raft.config.messageBytesMax) {
      forward(raft, m, entries.slice(start, i));
      start = i;
      bytes = 0;
    }
    bytes += size;
  }
  forward(raft, m, start === 0 ? entries : entries.slice(start));
  return StepResult.Ok;
}

function forward(raft: Raft, m: RaftMessage, entries: readonly Entry[]): void {
  const copy = new RaftMessage(m.type);
  copy.to = raft.leader;
  copy.from = m.from;
  copy.entries = entries;
  copy.context = m.context;
  if (m.type === MessageType.Prop) copy.index = m.index;
  if (m.type === MessageType.Prop && m.from === raft.id) copy.term = raft.term;
  const isOwnRead = m.type === MessageType.ReadIndex && m.from === NO_MEMBER;
  if (isOwnRead && raft.config.followerConfirmsReads) copy.logTerm = raft.term;
  raft.send(copy);
}
