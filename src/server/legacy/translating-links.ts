// Keeps an entry that makes etcd 3.7 panic from reaching other members. Release 0.4.0 published a member
// by a wrapped v2 request (state/legacy/), and a member that joins may be sent the log from its first
// entry.
//
// Such an entry is sent as the v3 request with the same effect. The WALs then differ in that entry's bytes,
// but not in its index, its term or its result. Our own WAL can stay as it is: etcd 3.7 starts on it, because
// it does not look at the operation of an entry that the database has already applied.

import type { Membership } from "#cluster";
import { MessageType, RaftMessage } from "#proto";
import type { Links } from "#replica";
import { mayBeWrappedV2, translateWrappedV2 } from "#state";

export function translatingLinks(links: Links, members: Pick<Membership, "mayBeBefore35">): Links {
  return {
    // etcd 3.4 applies the wrapped request, and would panic on its translation.
    send: (messages, first) =>
      links.send(
        messages.some(mayNeedTranslation) && !members.mayBeBefore35 ? messages.map(translate) : messages,
        first,
      ),
    sendSnapshot: (transfer) => links.sendSnapshot(transfer),
    reaches: (id) => links.reaches(id),
    activeSince: (id) => links.activeSince(id),
  };
}

function mayNeedTranslation({ type, entries }: RaftMessage): boolean {
  return (type === MessageType.App || type === MessageType.Prop) && entries.some(mayBeWrappedV2);
}

/** Returns a copy, because a message shares its entries with the Raft log. */
function translate(message: RaftMessage): RaftMessage {
  if (!mayNeedTranslation(message)) return message;
  return Object.assign(new RaftMessage(), message, { entries: message.entries.map(translateWrappedV2) });
}
