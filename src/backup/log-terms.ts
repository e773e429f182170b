// Tells whether a backup is of this member's log, by the index and the term of its last entry. Two logs that have
// an entry with the same index and term are equal up to it (Raft paper §5.3). That also holds between a cluster and
// a copy of its data, because the first leader after a restart skips a random number of terms. The terms of one
// log never decrease, so a few known entries also disprove backups that are far from them.

import { partitionPoint } from "#base";
import type { Server } from "#server";

/** The entries from `first` to `last` have this term. */
export interface TermRun {
  readonly term: number;
  readonly first: number;
  readonly last: number;
}

/** Older terms are forgotten, so that a cluster that keeps electing leaders does not fill the memory. */
const RUNS_MAX = 4096;

/**
 * Returns whether the log has this entry, or undefined if the runs do not show that. It is pure.
 * @param runs in ascending order, with gaps where the terms are unknown
 */
export function hasEntry(runs: readonly TermRun[], index: number, term: number): boolean | undefined {
  const at = partitionPoint(runs, ({ last }) => last < index);
  const [before, next] = [at === 0 ? undefined : runs[at - 1], runs.at(at)];
  if (next !== undefined && next.first <= index) return next.term === term;
  return term < (before?.term ?? term) || term > (next?.term ?? term) ? false : undefined;
}

/** Remembers the terms of the applied entries, for longer than Raft keeps those entries in memory. */
export class LogTerms {
  private readonly runs: TermRun[] = [];

  constructor(private readonly replica: Server["replica"]) {}

  /** Adds the entries that were applied since the last call, as far as they are in memory. */
  update(): readonly TermRun[] {
    const { replica, runs } = this;
    let first = Math.max(replica.firstIndexInMemory, (runs.at(-1)?.last ?? 0) + 1);
    while (first <= replica.appliedIndex) {
      const term = this.termInMemory(first);
      if (term === undefined) break;
      const last = this.lastOf(term, first);
      runs.push({ term, first: runs.at(-1)?.term === term ? runs.pop()!.first : first, last });
      first = last + 1;
    }
    runs.splice(0, runs.length - RUNS_MAX);
    return runs;
  }

  /** Returns the term of an applied entry, if it is known. */
  termOf(index: number): number | undefined {
    return this.update().findLast(({ first, last }) => first <= index && index <= last)?.term;
  }

  /** Returns the last applied entry of the term that entry `first` has. */
  private lastOf(term: number, first: number): number {
    let [low, high] = [first, this.replica.appliedIndex];
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (this.termInMemory(middle) === term) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  private termInMemory(index: number): number | undefined {
    return this.replica.node.committedEntries(index, index + 1, 1).at(0)?.term;
  }
}
