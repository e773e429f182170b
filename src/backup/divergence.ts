// Finds the files that have a member's history ID, but are not of its log. A copy of the data has the ID of the
// original, and so has a disk that was rolled back. The keeper labels such files, because the proof does not
// outlast the process, and retention then leaves them alone (ownership.ts).
//
// There are two proofs. The archiver finds that a directory has an entry that its log lacks. And the only
// member of a cluster has created every entry after its start, so no other process can have saved one of them.
//
// After a recovery, the same holds for the files of the parent history that have entries which the survivor lacked.

import type { Server } from "#server";
import { stemOf } from "./backup-files.js";
import { isNamedAfter, lineageOfArchive, type Origin } from "./labels.js";
import type { Holdings, Owner } from "./ownership.js";

export interface Evidence {
  /** No other process has had the entries after this index. Undefined if other members may have. */
  readonly aloneAfter: number | undefined;
  /** The names of the archive's directories that are not of this member's log. */
  readonly foreign: readonly string[];
}

/**
 * Returns the stems of the backups, and the names of the directories, that need a label. It is pure.
 * @param run begins the nonce of every label that this process has written
 */
export function newlyDiverged(
  holdings: Holdings,
  { clusterId, history }: Owner,
  { aloneAfter = Number.POSITIVE_INFINITY, foreign }: Evidence,
  run: string,
): string[] {
  if (history === null) return [];
  const { labels, directories } = holdings;
  const backups = labels.backups
    .filter(({ id, index = 0, nonce }) => id === history.id && index > aloneAfter && !nonce.startsWith(run))
    .map(({ backup }) => stemOf(backup));
  const hasOwnId = (name: string): boolean =>
    isNamedAfter(name, history.id) || lineageOfArchive(labels, clusterId, name)?.id === history.id;
  const archives = directories
    .map(({ name }) => name)
    .filter((name) => foreign.includes(name) && hasOwnId(name));
  const labeled = new Set(labels.diverged.map(({ name }) => name));
  return [...backups, ...archives, ...beyondRecovery(holdings, clusterId, history)].filter(
    (name) => !labeled.has(name),
  );
}

function beyondRecovery({ labels, directories }: Holdings, clusterId: string, history: Origin): string[] {
  const { ancestors, parentIndex } = history;
  if (parentIndex === undefined || ancestors.length === 0) return [];
  const isBeyond = (id: string | undefined, index = 0): boolean => id === ancestors[0] && index > parentIndex;
  return [
    ...labels.backups.filter(({ id, index }) => isBeyond(id, index)).map(({ backup }) => stemOf(backup)),
    ...directories
      .filter(({ name, tip }) => isBeyond(lineageOfArchive(labels, clusterId, name)?.id, tip?.last))
      .map(({ name }) => name),
  ];
}

/** Returns a function that gives `Evidence.aloneAfter`. Call it before the member has applied new entries. */
export function watchAlone({ booted, replica, state }: Server): () => number | undefined {
  let index = Math.max(replica.appliedIndex, booted.origin.contents?.entries.at(-1)?.index ?? 0);
  let removedCount = state.members.state().removed.length;
  return () => {
    const { members, removed } = state.members.state();
    // Until then, the list of members may be outdated.
    const isCurrent = replica.isLeader && replica.hasAppliedInTerm;
    if (!isCurrent || members.length > 1) return undefined;
    // A member that has been removed may have saved any entry so far.
    if (removed.length !== removedCount) [index, removedCount] = [replica.appliedIndex, removed.length];
    return index;
  };
}
