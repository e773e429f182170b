// Checks that a data directory belongs to the member that was started on it. A clone or a swapped volume
// would otherwise run under the ID of another member, and vote or lead beside it.
//
// Either the name or the address must match, so that a member can be renamed, or move with its disk. Clusters
// often use the same names, so a member that has moved must also list one of the members that its data knows.

import { Membership } from "#cluster";
import type { Booted } from "../boot/boot.js";
import { type Address, type Listed, sharesUrl } from "./report.js";

/** The member for which a data directory was written. */
export interface Owner extends Listed {
  /** True if its cluster has no other member. */
  readonly isAlone: boolean;
  /** The other members of its cluster, as far as its database knows them. */
  readonly peers: readonly Address[];
}

/** @param recorded the owner according to auto-join.json, for a database that has no members yet */
export function ownerOf({ localId, origin }: Booted, recorded: Listed | null): Owner | undefined {
  const members = Membership.load(origin.backend);
  const stored = members.member(localId);
  if (stored === undefined) return recorded === null ? undefined : { ...recorded, isAlone: false, peers: [] };
  // A member that was added has no name until it has published one.
  const name = stored.name || (recorded?.name ?? "");
  const peers = members.list().filter(({ id }) => id !== localId);
  return { name, peerUrls: stored.peerUrls, isAlone: peers.length === 0, peers };
}

export function ownershipOf(
  owner: Owner | undefined,
  self: Listed,
  list: readonly Listed[],
): "own" | "moved" | "foreign" {
  if (owner === undefined || sharesUrl(owner, self)) return "own";
  const isListed = (peer: Address): boolean => list.some((entry) => sharesUrl(entry, peer));
  const isInItsCluster = owner.peers.length === 0 || owner.peers.some(isListed);
  return owner.name === self.name && isInItsCluster ? "moved" : "foreign";
}
