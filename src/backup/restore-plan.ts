// Decides which machines form the cluster after `snapshot restore --config-file`.
//
// The settings, the backup and the data that is replaced each list the members, and any of them can be stale. A
// machine that is wrongly left out can serve as a second cluster, so their voters must agree. Otherwise it takes a
// list that states an intent: that of the command line, or the one that --auto-join maintains.

import { hexId, type Member } from "#cluster";
import { parseInitialCluster } from "#config";
import { isStandby } from "#proto";
import { listText, sharesUrl } from "#server";

type Peer = Pick<Member, "name" | "peerUrls">;

export interface RestoreLists {
  readonly self: Peer;
  readonly inFile: readonly Peer[];
  readonly inBackup: readonly Member[];
  /** It is empty if this machine has no readable data. */
  readonly inData: readonly Member[];
  readonly intended: readonly Peer[] | undefined;
}

/** Every other machine of any list is in exactly one of these groups. */
export interface RestorePlan {
  readonly voters: readonly Peer[];
  readonly standbys: readonly Member[];
  readonly leftOut: readonly Peer[];
}

/** @throws Error if no list states an intent, and the others disagree */
export function planRestore(lists: RestoreLists): RestorePlan {
  const { self, inFile, inBackup, inData, intended } = lists;
  const cluster = intended ?? agreedVoters(lists);
  const seen = [self];
  const isNew = (peer: Peer): boolean => {
    if (seen.some((other) => sharesUrl(other, peer))) return false;
    seen.push(peer);
    return true;
  };
  const isOther = ({ name }: Peer): boolean => name !== self.name;
  const named = [...inData, ...inBackup].map((member) => ({
    ...member,
    name: member.name || hexId(member.id),
  }));
  return {
    voters: cluster.filter(isOther).filter(isNew),
    standbys: named.filter(isStandby).filter(isNew),
    leftOut: [...named, ...inFile.filter(isOther)].filter(isNew),
  };
}

function agreedVoters({ inFile, inBackup, inData }: RestoreLists): readonly Peer[] {
  // A member without a name was added, but has never started.
  const votersOf = (members: readonly Member[]): Peer[] =>
    members.filter(({ isLearner, name }) => !isLearner && name !== "");
  const lists = Object.entries({
    "the settings": inFile,
    "the backup": votersOf(inBackup),
    "this member's data": votersOf(inData),
  }).filter(([, list]) => list.length > 0);
  const agrees = (list: readonly Peer[]): boolean =>
    list.length === inFile.length && list.every((one) => inFile.some((other) => sharesUrl(one, other)));
  if (lists.every(([, list]) => agrees(list))) return inFile;
  throw new Error(
    "the lists of voters differ, so give the members of the restored cluster with --initial-cluster" +
      lists.map(([source, list]) => `\n  ${source}: ${listText(list)}`).join(""),
  );
}

/** Whether a list has only machines that the backup does not know. */
export function isCopy(list: readonly Peer[] | undefined, inBackup: readonly Peer[]): boolean {
  return list?.every((one) => !inBackup.some((other) => sharesUrl(one, other))) ?? false;
}

export function peersOf(initialCluster: string, ownName: string): Peer[] {
  return [...parseInitialCluster(initialCluster, ownName)].map(([name, peerUrls]) => ({ name, peerUrls }));
}
