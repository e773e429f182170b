// Decides which machines form the cluster after `snapshot restore --config-file`.
//
// The backup says who the voters are. etcd reads the initial-cluster of its settings only at the first start, so
// that list is stale after `member add` or a takeover. Only a list that states an intent replaces the backup's: that
// of the command line, or the one that --auto-join maintains.

import { hexId, type Member } from "#cluster";
import { parseInitialCluster } from "#config";
import { isStandby } from "#proto";
import { listText, sharesUrl } from "#server";

type Peer = Pick<Member, "name" | "peerUrls">;

interface Lists {
  readonly self: Peer;
  readonly inFile: readonly Peer[];
  readonly inBackup: readonly Member[];
  readonly intended: readonly Peer[] | undefined;
}

/** Every other machine of any list is in exactly one of these groups. */
export interface RestorePlan {
  readonly voters: readonly Peer[];
  readonly standbys: readonly Member[];
  readonly leftOut: readonly Peer[];
}

/** @throws Error if the backup decides, and this member is not one of its voters */
export function planRestore({ self, inFile, inBackup, intended }: Lists): RestorePlan {
  // A member without a name was added, but has never started.
  const cluster = intended ?? inBackup.filter(({ isLearner, name }) => !isLearner && name !== "");
  if (intended === undefined && !cluster.some((voter) => sharesUrl(voter, self)))
    throw new Error(
      `${listText([self])} is not among the voters of the backup (${listText(cluster) || "none"}): restore on one ` +
        "of them, or list the members of the new cluster with --initial-cluster",
    );
  const seen = [self];
  const isNew = (peer: Peer): boolean => {
    if (seen.some((other) => sharesUrl(other, peer))) return false;
    seen.push(peer);
    return true;
  };
  const isOther = ({ name }: Peer): boolean => name !== self.name;
  const named = inBackup.map((member) => ({ ...member, name: member.name || hexId(member.id) }));
  return {
    voters: cluster.filter(isOther).filter(isNew),
    standbys: named.filter(isStandby).filter(isNew),
    leftOut: [...named, ...inFile.filter(isOther)].filter(isNew),
  };
}

export function peersOf(initialCluster: string, ownName: string): Peer[] {
  return [...parseInitialCluster(initialCluster, ownName)].map(([name, peerUrls]) => ({ name, peerUrls }));
}
