// Finds the files that have a member's history ID, but are not of its log. A copy of the data has the ID of the
// original, and so has a disk that was rolled back. The keeper labels such files, because the proof does not
// outlast the process, and retention then leaves them alone (ownership.ts).
//
// There are three proofs. The archiver finds that a directory has an entry that its log lacks. The label of a full
// backup names such an entry (log-terms.ts). And the only member of a cluster has created every entry after its
// start, so no other process can have saved one of them.
//
// After a recovery, the same holds for the files of the parent history that have entries which the survivor lacked.

import { confirmed, type Server } from "#server";
import { stemOf } from "./backup-files.js";
import { type BackupLabel, isNamedAfter, lineageOfArchive, type Origin } from "./labels.js";
import { hasEntry, type LogTerms } from "./log-terms.js";
import type { Holdings, Owner } from "./ownership.js";

export interface Evidence {
  /** No other process has had the entries after this index. Undefined if other members may have. */
  readonly aloneAfter: number | undefined;
  /** The names of the archive's directories that are not of this member's log. */
  readonly foreign: readonly string[];
}

/** For the stem of a backup, whether it is of this member's log. It has no entry for a backup if that is unknown. */
export type Comparison = ReadonlyMap<string, boolean>;

/** @param labels of the member's history, listed before this call */
export async function compareWithLog(
  labels: readonly BackupLabel[],
  terms: LogTerms,
  { replica, state }: Server,
): Promise<Comparison> {
  // After a linearizable read, the log has every entry that another member had saved before.
  const isAhead = labels.some(({ index = 0 }) => index > replica.appliedIndex);
  const isCurrent = isAhead && replica.hasLeader && (await confirmed(replica)) === undefined;
  const runs = terms.update();
  // A copy of the only voter's disk reaches the same terms as the original, so an equal term proves nothing there.
  const hasOwnTerms = state.members.state().members.filter(({ isLearner }) => !isLearner).length > 1;
  const comparison = new Map<string, boolean>();
  for (const { backup, index, term } of labels) {
    if (index === undefined) continue;
    if (isCurrent && index > replica.node.last.index) comparison.set(stemOf(backup), false);
    const isOwn = term === undefined ? undefined : hasEntry(runs, index, term);
    if (isOwn === false || (isOwn && hasOwnTerms)) comparison.set(stemOf(backup), isOwn);
  }
  return comparison;
}

/**
 * Returns the stems of the backups, and the names of the directories, that need a label. It is pure.
 * @param run begins the nonce of every label that this process has written
 */
export function newlyDiverged(
  holdings: Holdings,
  { clusterId, history, comparison }: Owner,
  { aloneAfter = Number.POSITIVE_INFINITY, foreign }: Evidence,
  run: string,
): string[] {
  if (history === null) return [];
  const { labels, directories } = holdings;
  const backups = labels.backups
    .filter(({ id, nonce }) => id === history.id && !nonce.startsWith(run))
    .filter(({ backup, index = 0 }) => index > aloneAfter || comparison?.get(stemOf(backup)) === false)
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
