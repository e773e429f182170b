// The two interfaces through which a server reaches other members: links for Raft's messages, and queries for
// everything else. The embed module implements both with the peer module, and the simulator with its virtual
// network.

import type { Member, Membership } from "#cluster";
import type { Ask, ClockOffset } from "#peer";
import type { MemberId } from "#proto";
import type { Links } from "#replica";

/** Carries Raft's messages and snapshots to other members. */
export interface PeerLinks extends Links {
  /** Called when the membership, or a member's URLs, have changed. */
  updateMembers(): void;
  /** What has to be added to `Clock.now` to get the time of day of each other member, as last probed. */
  clockOffsets(): ClockOffset[];
  /** Whether another member has a stream from this one, which it has opened at a listed peer URL. */
  isDialed(): boolean;
}

/** The requests that a server can send to another member outside of Raft. */
export type Questions = Pick<Ask, keyof Ask>;

/** `Questions.peerStatus`, for a member of this cluster. */
export type AskPeerStatus = (id: MemberId, probesDisk?: boolean) => ReturnType<Ask["peerStatus"]>;

export interface OtherMembers {
  readonly links: PeerLinks;
  readonly ask: Questions;
}

/**
 * Returns the members as far as this one knows them.
 * @param learned the list that a joining member has fetched. It is used until the replicated log has caught
 *   up and names all of them.
 */
export function knownMembers(
  members: Pick<Membership, "list" | "member" | "isRemoved">,
  learned: readonly Member[],
): readonly Member[] {
  const isNamed = ({ id }: Member): boolean => members.member(id) !== undefined || members.isRemoved(id);
  return learned.every(isNamed) ? members.list() : learned;
}
