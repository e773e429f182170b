// A background task that tells the peer transport when the membership has changed, so that it opens
// connections to new members and closes those to removed ones.

import type { Membership } from "#cluster";
import type { PeerLinks } from "../peers.js";
import type { BackgroundTask } from "./background-task.js";

export function followMembers(members: Membership, peers: PeerLinks): BackgroundTask {
  let seen = -1;
  const onApplied = (): void => {
    if (members.changes === seen) return;
    seen = members.changes;
    peers.updateMembers();
  };
  return { onApplied };
}
