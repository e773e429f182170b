// Decides when the database commits: at every interval, or earlier when many changes are pending.
//
// With the default interval, a small commit waits up to `COMMIT_INTERVALS_MAX` intervals for more. Each
// commit fsyncs a file and so delays the WAL's fsyncs, which clients wait for. Nothing is lost by waiting,
// because the WAL has everything that is not committed. Above half of the quota, commits no longer wait,
// because the quota is compared with a size that only commits update.
//
// Three rules hold for every commit, also for one that a snapshot of the database or a defragmentation asks
// for:
//
// - It contains the applied index and term. After a crash the WAL is replayed from exactly there, so that no
//   entry is applied twice or skipped.
// - It contains no part of an entry that is being applied in slices (apply-loop.ts).
// - It is written only after the WAL has the entries up to that index. Entries can be applied before they are
//   durable on this member, but a database that is ahead of its WAL could not be opened again.
//
// A full disk is not fatal: the WAL has what was applied, and the next commit tries again. Whether the
// cluster rejects writes meanwhile is decided in server/tasks/full-disk.ts.

import { assert, type DiskError, type Histogram, isFullDisk, panic } from "#base";
import { type Environment, lowered } from "#config";
import type { StorageBackend } from "#storage";
import { readApplied, writeAppliedIndex, writeAppliedTerm } from "./applied.js";
import {
  BACKEND_BACKLOG_BYTES_MAX,
  BACKEND_BACKLOG_MAX,
  BACKEND_REST_BYTES,
  BACKEND_REST_MS,
  COMMIT_INTERVAL_MS,
  COMMIT_INTERVALS_MAX,
  COMMIT_WORTHWHILE_BYTES,
  DATABASE_STALL_MS,
  OVERFULL_BACKLOGS,
} from "./limits.js";
import type { Quota } from "./quota.js";

/** The replicated log whose entries are applied to the database. */
export interface CommitterLog {
  /** See `StateMachine.revision`. */
  readonly revision: number;
  /** Resolves once the WAL has the entries up to `index`. Undefined if it has them already. */
  whenDurable(index: number): Promise<void> | undefined;
  /** A commit has ended, so proposals that waited for it may continue. */
  onCommitted(): void;
}

export class Committer {
  readonly intervalMs: number;
  /** Pending operations at which a commit begins. */
  private readonly writesMax: number;
  private readonly backlogBytesMax: number;
  private readonly overfullBytes: number;
  /** Why the last commit failed, if the disk was full. */
  spaceProblem: DiskError | undefined;
  private stopped = false;
  private committing = false;
  /** When the background commit that is in flight began. */
  private committingSinceMs = 0;
  /** Intervals for which the present content has waited to be committed. */
  private intervalsWaited = 0;
  /** Intervals since there was something to commit. */
  private intervalsIdle = 0;
  /** Bytes committed since the backend last freed its commit thread (`rest`). */
  private bytesSinceRest = 0;
  /** The backend is being replaced: `appliedIndex` describes neither its old nor its new content. */
  private held = false;
  /** Set by `commitSoon`, until a background commit begins. */
  private isUrgent = false;
  private savedIndex: number;
  private savedTerm: number;

  /** Entries up to here have had their effect on the backend. Set by the apply loop after each batch. */
  appliedIndex: number;
  /**
   * The term of the entry at `appliedIndex`. If it is the current term, the leader has committed in its term.
   */
  appliedTerm: number;

  constructor(
    private readonly backend: StorageBackend,
    private readonly log: CommitterLog,
    private readonly quota: Pick<Quota, "isHalfUsedWith">,
    private readonly durations: Histogram,
    private readonly environment: Pick<Environment, "bounds" | "clock" | "config" | "failure">,
  ) {
    this.intervalMs = environment.config.backendBatchIntervalMs || COMMIT_INTERVAL_MS;
    // At least 1, because otherwise every empty commit would trigger the next one.
    this.backlogBytesMax = lowered(BACKEND_BACKLOG_BYTES_MAX, environment.bounds?.memory?.commitBacklogBytes);
    this.writesMax = Math.max(1, Math.min(environment.config.backendBatchLimit, BACKEND_BACKLOG_MAX / 2));
    this.overfullBytes =
      environment.bounds?.overfullBytes ??
      OVERFULL_BACKLOGS * (environment.bounds?.memory?.diskBacklogBytes ?? Number.POSITIVE_INFINITY);
    const { index, term } = readApplied(backend);
    this.savedIndex = index;
    this.savedTerm = term;
    this.appliedIndex = index;
    this.appliedTerm = term;
    this.backend.beforeCommit = () => {
      assert(backend.pendingRevision <= log.revision, "a database commit has half a revision");
      this.markAppliedIndex();
      return log.whenDurable(this.appliedIndex);
    };
  }

  stop(): void {
    this.stopped = true;
  }

  /**
   * Like `stop`, but also rejects every other commit, even for a view. The state in memory may contain only
   * part of an entry's effects.
   */
  abandon(): void {
    this.stop();
    this.backend.beforeCommit = () => panic("the member has failed; what it has not committed is in its log");
  }

  /** Whether what was applied reaches the disk about as fast as it comes. */
  get keepsUp(): boolean {
    const { pendingWrites, pendingBytes } = this.backend;
    return pendingWrites <= BACKEND_BACKLOG_MAX && pendingBytes <= 2 * this.backlogBytesMax;
  }

  /**
   * Whether heavy clients should wait for the commit in progress, so that light ones never find `keepsUp`
   * false.
   */
  get isCongested(): boolean {
    return this.backend.pendingBytes > this.backlogBytesMax && this.pendingMs < DATABASE_STALL_MS;
  }

  /** The memory taken by applied changes that are not durable in the database yet. */
  get bytes(): number {
    return this.backend.uncommittedBytes;
  }

  /**
   * Whether applying has to wait for a commit, to stay below the memory limit. The size of the entries does not
   * bound their changes: a put with `ignore_value` takes a few bytes, and writes the whole value again. On a full
   * disk applying goes on, because the entries may be the remedy.
   */
  get isOverfull(): boolean {
    return this.bytes >= this.overfullBytes && this.spaceProblem === undefined;
  }

  /** How long the commit in flight has taken so far, including its wait for the WAL; 0 if there is none. */
  get pendingMs(): number {
    return this.committing ? this.environment.clock.now() - this.committingSinceMs : 0;
  }

  /** From now on the applied index is kept out of commits, until `release` says what it is. */
  hold(): void {
    assert(!this.held, "the database is being replaced already");
    this.held = true;
  }

  /** Ends `hold`: the backend now contains the state at this index. */
  release(index: number, term: number): void {
    // Entries after the index would be applied a second time.
    if (index < this.appliedIndex)
      panic("the installed snapshot is older than what is applied", {
        index,
        appliedIndex: this.appliedIndex,
      });
    this.held = false;
    this.appliedIndex = index;
    this.appliedTerm = term;
  }

  /** Begins a commit after the batch that is being applied, or after the commit in flight. */
  commitSoon(): void {
    this.isUrgent = true;
  }

  /** To be called after each applied batch. */
  onApplied(): void {
    if (this.committing || this.spaceProblem !== undefined) return;
    // A leader accepts no more proposals once the backlog is full, so a commit begins at half of that,
    // however long the interval is.
    const { pendingWrites, pendingBytes } = this.backend;
    const isMuch = pendingWrites >= this.writesMax || pendingBytes >= this.backlogBytesMax / 2;
    if (isMuch || this.isUrgent) this.commitInBackground();
  }

  /** Makes everything applied so far durable. */
  async commit(): Promise<void> {
    const began = this.environment.clock.now();
    // Large writes are committed as soon as they are applied, so that no tick sees them.
    this.intervalsIdle = 0;
    this.bytesSinceRest += this.backend.pendingBytes;
    try {
      await this.backend.commit();
      this.spaceProblem = undefined;
    } catch (error) {
      if (isFullDisk(error)) this.spaceProblem = error;
      throw error;
    }
    this.durations.observe((this.environment.clock.now() - began) / 1000);
  }

  /** To be called every `intervalMs`. */
  tick(): void {
    if (this.stopped || this.held) return;
    const { backend, spaceProblem } = this;
    const dirty =
      backend.pendingWrites > 0 || this.appliedIndex !== this.savedIndex || spaceProblem !== undefined;
    if (!dirty) return this.idle();
    if (this.committing) return;
    this.intervalsWaited++;
    if (!this.mayWait()) this.commitInBackground();
  }

  private idle(): void {
    this.intervalsIdle++;
    if (this.bytesSinceRest < BACKEND_REST_BYTES) return;
    if (this.intervalsIdle * this.intervalMs < BACKEND_REST_MS) return;
    this.bytesSinceRest = 0;
    this.backend.rest().catch((error: unknown) => this.fail(error));
  }

  private mayWait(): boolean {
    const { backendBatchIntervalMs, backendBatchLimit } = this.environment.config;
    if (backendBatchIntervalMs > 0 || this.intervalsWaited >= COMMIT_INTERVALS_MAX) return false;
    const { pendingWrites, pendingBytes } = this.backend;
    if (this.quota.isHalfUsedWith(pendingBytes)) return false;
    return pendingWrites < backendBatchLimit && pendingBytes < COMMIT_WORTHWHILE_BYTES;
  }

  private commitInBackground(): void {
    this.committing = true;
    this.committingSinceMs = this.environment.clock.now();
    this.intervalsWaited = 0;
    this.isUrgent = false;
    this.commit().then(
      () => {
        this.committing = false;
        if (this.stopped) return;
        this.onApplied();
        this.log.onCommitted();
      },
      (error: unknown) => {
        this.committing = false;
        if (!isFullDisk(error)) this.fail(error);
      },
    );
  }

  private fail(error: unknown): void {
    if (!this.stopped) this.environment.failure.report(error);
  }

  private markAppliedIndex(): void {
    if (this.held) return;
    if (this.appliedIndex !== this.savedIndex) {
      this.savedIndex = this.appliedIndex;
      writeAppliedIndex(this.backend, this.appliedIndex);
    }
    if (this.appliedTerm !== this.savedTerm) {
      this.savedTerm = this.appliedTerm;
      writeAppliedTerm(this.backend, this.appliedTerm);
    }
  }
}
