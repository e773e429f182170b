// Validates Raft messages that arrive from the network. Any process can send bytes to a peer port, so every
// field that Raft relies on is checked once, here. After this check, an impossible value indicates a bug in
// this code and causes a panic.

import { type Entry, type MemberId, MessageType, NO_MEMBER, type RaftMessage, type Snapshot } from "#proto";
import { Configuration } from "./configuration.js";
import { isStorageThread } from "./messages.js";

/**
 * The highest accepted term or index. Real values are far lower, and incrementing this one is still exact in
 * a double.
 */
const NUMBER_MAX = 2 ** 52;

/** Returns true if the message's fields are valid for its type. `self` is the ID of the receiving member. */
export function isWellFormed(m: RaftMessage, self: MemberId): boolean {
  if (m.from === NO_MEMBER || isStorageThread(m.from) || m.term > NUMBER_MAX) return false;
  switch (m.type) {
    // Followers forward these without changing the sender. While members disagree about who leads, a member
    // can therefore receive its own message.
    case MessageType.Prop:
      return m.entries.length > 0;
    case MessageType.ReadIndex:
      return m.entries.length === 1;
    case MessageType.TransferLeader:
      return true;
    default:
      // Term 0 is reserved for local messages.
      return m.from !== self && m.term !== 0 && hasFields(m);
  }
}

function hasFields(m: RaftMessage): boolean {
  switch (m.type) {
    case MessageType.App:
      return followOn(m.index, m.logTerm, m.entries, m.term);
    case MessageType.Snap:
      return m.snapshot !== undefined && isPossible(m.snapshot, m.term);
    case MessageType.ReadIndexResp:
      return m.entries.length === 1;
    default:
      return true;
  }
}

/**
 * Checks that the indexes are contiguous, that the terms never decrease, and that no term exceeds the sending
 * leader's.
 */
function followOn(index: number, logTerm: number, entries: readonly Entry[], leaderTerm: number): boolean {
  let term = Math.max(1, logTerm);
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i];
    if (entry.index !== index + 1 + i || entry.term < term) return false;
    term = entry.term;
  }
  return entries.length === 0 || (term <= leaderTerm && index + entries.length <= NUMBER_MAX);
}

function isPossible(snapshot: Snapshot, leaderTerm: number): boolean {
  if (snapshot.index > NUMBER_MAX || snapshot.term < 1 || snapshot.term > leaderTerm) return false;
  const configuration = Configuration.fromConfState(snapshot.confState);
  return configuration.voters.incoming.size > 0 && configuration.problem() === undefined;
}
