// Validates Raft messages from peers before they reach Raft. Decoding successfully is not enough: some
// message types and IDs are valid only inside a member, the message must be addressed to this member, and the
// entries of an append must be contiguous.

import { LOCAL_MESSAGES, type MemberId, MessageType, NO_MEMBER, type RaftMessage } from "#proto";

/** Higher IDs are reserved for a member's storage threads. */
const LAST_MEMBER_ID = 2n ** 64n - 3n;

/**
 * Returns the reason why member `self` must reject the message, or undefined if it is acceptable. Snap
 * messages are rejected here, because they must arrive with a database snapshot.
 */
export function rejectionOf(message: RaftMessage, self: MemberId): string | undefined {
  const { type, from } = message;
  if (LOCAL_MESSAGES.has(type)) return "the message is of a kind that does not travel";
  if (type === MessageType.Snap) return "a snapshot came without its database";
  if (message.to !== self) return "the message is for another member";
  if (from === NO_MEMBER || from > LAST_MEMBER_ID) return "the sender is no member";
  // A forwarded proposal or read keeps its original sender, so it can come back to that member while the
  // leadership is in flux.
  if (from === self && type !== MessageType.Prop && type !== MessageType.ReadIndex)
    return "the message claims to come from this member";
  if (type === MessageType.App && !isContiguous(message)) return "the entries do not follow each other";
  return undefined;
}

function isContiguous(message: RaftMessage): boolean {
  const { entries, index } = message;
  for (let i = 0; i < entries.length; i++) if (entries[i].index !== index + 1 + i) return false;
  return true;
}
