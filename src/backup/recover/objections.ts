// Decides whether anything speaks against recovering from this copy. It is pure. The operator has declared the
// other members lost, so their silence is no objection. Only evidence is: a better copy, a cluster that works, or
// a process at a member's address that does not say what it has.

import { hexId, type Member, quorumOf } from "#cluster";
import { isUpToDate, type LogPosition } from "#raft";
import type { HistoryRecord } from "#server";

export type PeerState =
  | { readonly state: "unreachable" | "unidentified"; readonly reason: string }
  | { readonly state: "running"; readonly last: LogPosition; readonly hasLeader: boolean }
  /** A Go etcd does not report its log. A successor was recovered or restored from this history. */
  | { readonly state: "unknown log" | "successor" | "other data" };

export type PeerFacts = PeerState & { readonly member: Member };

export interface BackupFacts {
  readonly hasCluster: boolean;
  /** The last entry of the member's history that a backup is known to have, or 0. */
  readonly lastIndex: number;
  /** Whether they have entries that an earlier recovery of this data went without. */
  readonly hasMoreOfParent: boolean;
  readonly hasSuccessor: boolean;
  /** The highest revision that the archives show to have been used. */
  readonly highestRevision: number;
}

/** What the copy has, including the entries from the archive, and what the others have. */
export interface Facts {
  readonly self: Member;
  readonly record: HistoryRecord;
  readonly last: LogPosition;
  readonly revision: number;
  readonly keys: number;
  readonly leases: number;
  readonly users: number;
  readonly entriesFromArchive: number;
  readonly isCorrupt: boolean;
  readonly wasRemoved: boolean;
  readonly peers: readonly PeerFacts[];
  readonly backups: BackupFacts | undefined;
}

const JOIN_IT =
  "Add this machine to that cluster as a new member. To replace that cluster instead, stop it, and add --force.";

/** Returns each objection as sentences with a remedy. */
export function objectionsTo(facts: Facts): string[] {
  const { backups, last, peers } = facts;
  return [
    hasQuorum(facts) &&
      "The members that respond have a leader, or are a quorum together with this one. Start this member as it is, or stop them first.",
    ...peers.map((peer) => objectionOf(peer, last)),
    facts.isCorrupt && "A CORRUPT alarm names this member. Recover another one, or restore a backup.",
    facts.wasRemoved && `A cluster that has continued without this member has removed it. ${JOIN_IT}`,
    backups?.hasCluster === false &&
      "The location has no backups of this cluster. Check --from, or go without it with --no-backups.",
    backups?.hasSuccessor === true &&
      `The backups show a cluster that was recovered or restored from this data. ${JOIN_IT}`,
    (backups?.lastIndex ?? 0) > last.index &&
      "The backups have later entries, and no archive leads from this copy to them. Use `etcdutl snapshot restore` instead.",
  ].filter((objection) => objection !== false);
}

/** Returns what speaks against leaving a member as an earlier recovery has made it. */
export function objectionsToKeeping({ backups }: Facts): string[] {
  if (backups?.hasMoreOfParent !== true) return [];
  return [
    "This member was recovered without entries that the backups have. If it has not served since, put the original back, " +
      "and run this command again. Otherwise copy the missing keys with `etcdctl export --from BACKUPS --history ID` and `etcdctl import`.",
  ];
}

function hasQuorum({ self, peers }: Facts): boolean {
  if (peers.some((peer) => peer.state === "running" && peer.hasLeader)) return true;
  const voters = peers.filter(({ member }) => !member.isLearner);
  const running = voters.filter(({ state }) => state === "running" || state === "unknown log").length;
  const own = self.isLearner ? 0 : 1;
  return running > 0 && running + own >= quorumOf(voters.length + own);
}

function objectionOf(peer: PeerFacts, last: LogPosition): string | false {
  const name = peer.member.name || hexId(peer.member.id);
  switch (peer.state) {
    case "running":
      return (
        !isUpToDate(last, peer.last) &&
        `${name} has later entries than this copy. Stop it, and recover it instead.`
      );
    case "successor":
      return `${name} runs in a cluster that was recovered or restored from this data. ${JOIN_IT}`;
    case "unidentified":
      return (
        `${name} may be running, and may be part of a quorum: its address responds, but it cannot be asked. ` +
        "Stop it, or give a valid peer certificate with --config-file, or with --cacert, --cert and --key. " +
        "Use --force only if you know that it is stopped, and that a proxy or another program responds there."
      );
    default:
      return false;
  }
}
