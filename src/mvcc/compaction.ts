// Compaction: deletes the history before a revision R, in small steps so that requests are not blocked.
//
// `compact` only schedules the work. From then on reads below R are rejected, and the next backend commit
// persists the decision. The caller then calls `step` repeatedly, pausing and committing in between. The
// steps first prune the key index, and then walk the revision log from the beginning and delete the records
// that the index has dropped. The walk also hashes the log as it was before the compaction, so that members
// can be compared for corruption.
//
// Compaction retains each key's newest revision at or below R if that is a put, every tombstone exactly at R
// (a watch that starts at R must see it), and everything above R.
//
// The `scheduledCompactRev` marker is committed no later than the first delete, and `finishedCompactRev` no
// earlier than the last one. After a crash, the member finds the first marker and resumes. It also raises the
// current revision to at least that marker, because the newest record may have been deleted.

import { ErrCompacted, ErrFutureRev, type RpcError } from "#proto";
import { type RevisionHash, RevisionHasher } from "./hash.js";
import { KeyCompaction } from "./keys/compaction.js";
import { FINISHED_COMPACTION, SCHEDULED_COMPACTION, writeMark } from "./meta.js";
import { keyOfRecord } from "./record.js";
import type { StoreState } from "./state.js";

/** The result of a compaction step, which tells the caller what to do next. */
export const CompactionProgress = {
  /** No compaction is pending. */
  Idle: 0,
  /** Work remains. Commit, pause, and call `step` again. */
  More: 1,
  /** A reader is still reading below the compaction revision. Retry later. */
  Waiting: 2,
  /** One compaction has finished. Another may be queued. */
  Finished: 3,
} as const;
export type CompactionProgress = (typeof CompactionProgress)[keyof typeof CompactionProgress];

const HASHES_KEPT = 10;
/** A key of the index, or a record that stays, uses this part of a step's budget, because it causes no write. */
const VISIT_COST = 1 / 4;

class Job {
  readonly hasher = new RevisionHasher();
  nextMain = 0;
  nextSub = 0;
  indexDone = false;

  constructor(
    readonly revision: number,
    readonly previousRevision: number,
    /**
     * True if the hash will cover every record since the previous compaction, which makes it comparable
     * across members.
     */
    readonly isHashComplete: boolean,
    readonly keys: KeyCompaction,
  ) {}
}

export class Compactor {
  /** The revision of the last finished compaction, or -1 if there was none. */
  finishedRevision = -1;
  /** The hashes of the most recent compactions, oldest first, by which members can be compared later. */
  hashes: RevisionHash[] = [];
  private jobs: Job[] = [];
  private left = 0;
  private readonly mainsToDelete: number[] = [];
  private readonly subsToDelete: number[] = [];

  constructor(private readonly state: StoreState) {}

  /**
   * Schedules a compaction of the history before `revision`. The decision becomes durable with the next
   * backend commit.
   */
  compact(revision: number): RpcError | undefined {
    if (revision <= this.state.compactedRevision) return ErrCompacted;
    if (revision > this.state.currentRevision) return ErrFutureRev;
    this.schedule(revision, this.jobs.length === 0 && this.finishedRevision === this.state.compactedRevision);
    return undefined;
  }

  /**
   * Restores the state from the two persisted markers after a restart, and reschedules an unfinished
   * compaction.
   */
  resume(finishedRevision: number, scheduledRevision: number): void {
    this.jobs = [];
    this.hashes = [];
    this.finishedRevision = finishedRevision;
    this.state.compactedRevision = finishedRevision;
    if (scheduledRevision > finishedRevision) this.schedule(scheduledRevision, false);
  }

  /**
   * Does a limited amount of the pending work.
   * @param budget the number of records to delete, or the equivalent in keys and records that are only visited
   */
  step(budget: number): CompactionProgress {
    const job = this.jobs[0];
    if (job === undefined) return CompactionProgress.Idle;
    if (this.state.isPinnedBelow(job.revision)) return CompactionProgress.Waiting;
    if (!job.indexDone) {
      job.indexDone = job.keys.step(budget / VISIT_COST);
      return CompactionProgress.More;
    }
    this.left = budget;
    this.state.backend.scanRevisions(job.nextMain, job.nextSub, this.visit);
    this.deleteCollected();
    if (this.left <= 0) return CompactionProgress.More;
    this.finish(job);
    return CompactionProgress.Finished;
  }

  private schedule(revision: number, isHashComplete: boolean): void {
    const { state } = this;
    const keys = new KeyCompaction(state.index, revision);
    this.jobs.push(new Job(revision, state.compactedRevision, isHashComplete, keys));
    state.compactedRevision = revision;
    writeMark(state.backend, SCHEDULED_COMPACTION, revision);
  }

  private finish(job: Job): void {
    this.jobs.shift();
    this.finishedRevision = job.revision;
    writeMark(this.state.backend, FINISHED_COMPACTION, job.revision);
    if (!job.isHashComplete) return;
    this.hashes.push({
      hash: job.hasher.sum,
      revision: job.revision,
      compactRevision: job.previousRevision,
    });
    if (this.hashes.length > HASHES_KEPT) this.hashes.shift();
  }

  private readonly visit = (main: number, sub: number, tombstone: boolean, value: Uint8Array): boolean => {
    const job = this.jobs[0];
    if (main > job.revision) return false;
    if (this.left <= 0) return false;
    job.nextMain = main;
    job.nextSub = sub + 1;
    const readable = this.state.isReadable(job.revision, main, sub, value);
    if (counts(job, main, tombstone, readable)) job.hasher.add(main, sub, tombstone, value);
    const neededByWatch = tombstone && main === job.revision;
    const isDeleted = !readable && !neededByWatch;
    this.left -= isDeleted ? 1 : VISIT_COST;
    if (isDeleted) {
      this.state.logSpace -= this.state.backend.spaceOf(value.length);
      if (!tombstone && this.state.prefixUsage !== undefined) {
        const key = keyOfRecord(value);
        this.state.prefixUsage.count(key, 0, key.length, value.length, -1);
      }
      this.mainsToDelete.push(main);
      this.subsToDelete.push(sub);
    }
    return true;
  };

  private deleteCollected(): void {
    for (let i = 0; i < this.mainsToDelete.length; i++) {
      this.state.backend.deleteRevision(this.mainsToDelete[i], this.subsToDelete[i]);
    }
    this.state.counters.compactedRevisions += this.mainsToDelete.length;
    this.mainsToDelete.length = 0;
    this.subsToDelete.length = 0;
  }
}

/** Returns true if a record is included in the hash of a compaction. hash.ts explains the rules. */
function counts(job: Job, main: number, tombstone: boolean, readable: boolean): boolean {
  if (main > job.previousRevision) return true;
  if (main === job.previousRevision && tombstone) return false;
  return readable || !job.keys.keptAny;
}
