// Applies committed entries in log order, exactly once. Requests go to the state machine, and configuration
// changes go to the state machine and then to Raft. If a local request is waiting for an entry, it gets the
// outcome. This runs once per write (benchmark: the put rows of `npm run bench`).
//
// A long request is applied in slices. Until its last one the entry counts as not applied: Raft hands it out
// again in every turn, and database commits leave out what it has written.

import { assert, panic, type Steps, WireWriter } from "#base";
import {
  ConfChangeType,
  type ConfState,
  decodeConfChange,
  decodeConfChangeV2,
  type Entry,
  EntryOutcome,
  EntryType,
  ErrStopped,
  ErrTimeout,
  ParsedRequest,
  parseRequest,
  type RpcError,
  type WriteResult,
} from "#proto";
import type { RawNode } from "#raft";
import type { StorageBackend } from "#storage";
import type { Committer } from "./committer.js";
import { SLICE_MS } from "./limits.js";
import type { ReplicaEnvironment, StateMachine } from "./ports.js";
import type { Proposals } from "./proposals.js";
import type { ReplicaStatistics } from "./statistics.js";
import { NOTED_MS } from "./statistics.js";
import type { Waiter } from "./waiters.js";

/** The log whose entries are applied. */
export interface AppliedLog {
  readonly node: Pick<RawNode, "applyConfChange">;
  readonly proposals: Pick<Proposals, "onTermBegun" | "removeWaiter" | "removeConfChangeWaiter">;
  readonly committer: Pick<Committer, "appliedIndex" | "appliedTerm" | "commitSoon" | "isOverfull">;
  readonly origin: { readonly backend: Pick<StorageBackend, "withholdAfter" | "releaseWithheld"> };
  readonly statistics: ReplicaStatistics;
  /** Stores the configuration that raft now works with. */
  setConfState(confState: ConfState): void;
}

/** A request that needs further slices. */
interface Unfinished {
  readonly index: number;
  readonly steps: Steps<WriteResult>;
  waiter: Waiter | undefined;
  readonly onEnded: (() => void)[];
}

export class ApplyLoop {
  private unfinished: Unfinished | undefined = undefined;
  private readonly request = new ParsedRequest();
  private readonly outcome = new EntryOutcome(new WireWriter(64 * 1024));
  /** Whether an entry of this batch changed more than keys, or began a term. */
  private changesMore = false;
  /** When the previous entry was finished. Reusing this needs only one clock reading per entry. */
  private appliedAt = 0;

  constructor(
    private readonly state: StateMachine,
    private readonly log: AppliedLog,
    private readonly environment: Pick<
      ReplicaEnvironment,
      "applyObserver" | "bounds" | "clock" | "config" | "logger"
    >,
  ) {}

  get isMidEntry(): boolean {
    return this.unfinished !== undefined;
  }

  get sliceMs(): number {
    return this.environment.bounds?.sliceMs ?? SLICE_MS;
  }

  /** Calls back as soon as no entry is partly applied, or the member stops. */
  betweenEntries(callback: () => void): void {
    if (this.unfinished === undefined) callback();
    else this.unfinished.onEnded.push(callback);
  }

  /** Releases those who wait for the unfinished entry, because this member will not finish it. */
  failUnfinished(error: RpcError): void {
    if (this.unfinished === undefined) return;
    const { waiter, onEnded } = this.unfinished;
    this.unfinished.waiter = undefined;
    waiter?.onFailed(error);
    for (const callback of onEnded.splice(0)) callback();
  }

  /** Replaces the state by that of a snapshot, which contains the unfinished entry, but not its response. */
  replaceState(restore: () => void): void {
    this.unfinished?.steps.return(this.outcome);
    restore();
    this.failUnfinished(ErrTimeout);
    this.unfinished = undefined;
  }

  /**
   * Stops early if the committer is overfull or `untilMs` has passed, and after a slice of a long entry.
   * @param entries at least one, starting right after the applied index
   * @returns whether they changed more than keys, or began a term
   */
  apply(entries: readonly Entry[], untilMs: number): boolean {
    const { clock } = this.environment;
    const { committer } = this.log;
    this.changesMore = false;
    this.appliedAt = clock.now();
    const began = this.isMidEntry ? this.outcome.beganMs : this.appliedAt;
    const last = entries[entries.length - 1];
    const { appliedIndex } = committer;
    if (entries[0].index !== appliedIndex + 1 || last.index !== appliedIndex + entries.length) {
      panic("committed entries do not follow what is applied", {
        appliedIndex,
        firstIndex: entries[0].index,
        lastIndex: last.index,
        count: entries.length,
      });
    }
    let count = 0;
    do this.applyEntry(entries[count]);
    while (!this.isMidEntry && ++count < entries.length && !committer.isOverfull && this.appliedAt < untilMs);
    if (count === 0) return false;
    committer.appliedIndex = entries[count - 1].index;
    committer.appliedTerm = entries[count - 1].term;
    const took = clock.now() - began;
    if (took >= NOTED_MS || took > this.environment.config.warningApplyDurationMs)
      this.noteSlowApply(count, took);
    return this.changesMore;
  }

  private applyEntry(entry: Entry): void {
    if (this.unfinished !== undefined) return this.resume(entry, this.unfinished);
    if (entry.type !== EntryType.Normal) return this.applyConfChange(entry);
    // The first entry of a term is empty, and so is a configuration change that Raft has dropped.
    if (entry.data.length === 0) {
      this.changesMore = true;
      this.log.proposals.onTermBegun(entry.term);
      return;
    }
    const { request, outcome } = this;
    parseRequest(entry.data, request);
    const waiter = this.log.proposals.removeWaiter(request);
    outcome.reset(
      waiter !== undefined || this.environment.applyObserver?.wantsBodies === true,
      this.appliedAt,
    );
    try {
      const steps = this.state.begin(request, entry, this.appliedAt, outcome);
      if (steps !== undefined && !this.runSlice(steps)) {
        this.log.origin.backend.withholdAfter(this.state.revision);
        this.unfinished = { index: entry.index, steps, waiter, onEnded: [] };
        return;
      }
    } catch (error) {
      // The member is about to stop, which fails only the registered waiters. This one was already removed.
      waiter?.onFailed(ErrStopped);
      throw error;
    }
    this.finish(entry, waiter);
  }

  private resume(entry: Entry, { index, steps, waiter, onEnded }: Unfinished): void {
    assert(entry.index === index, "an entry is applied in the middle of another");
    if (!this.runSlice(steps)) return;
    this.log.origin.backend.releaseWithheld();
    this.unfinished = undefined;
    this.finish(entry, waiter);
    for (const callback of onEnded) callback();
  }

  /** Returns true if the request is finished. */
  private runSlice(steps: Steps<WriteResult>): boolean {
    let step = steps.next();
    while (!step.done && this.environment.clock.now() - this.appliedAt < this.sliceMs) step = steps.next();
    if (step.done) this.outcome.set(step.value);
    return step.done === true;
  }

  private finish(entry: Entry, waiter: Waiter | undefined): void {
    const { request, outcome } = this;
    const now = this.environment.clock.now();
    this.log.statistics.applies.observe(
      request.field,
      outcome.error === undefined,
      (now - outcome.beganMs) / 1000,
    );
    this.appliedAt = now;
    if (outcome.changesMore) this.changesMore = true;
    this.environment.applyObserver?.onApplied(entry, outcome);
    if (waiter !== undefined) waiter.onApplied(outcome);
  }

  private applyConfChange(entry: Entry): void {
    this.changesMore = true;
    if (entry.type === EntryType.ConfChangeV2) {
      // Members only propose single changes, so a ConfChangeV2 concerns Raft alone.
      return this.log.setConfState(this.log.node.applyConfChange(decodeConfChangeV2(entry.data)));
    }
    const change = decodeConfChange(entry.data);
    const { effective, error } = this.state.applyChange(change);
    this.log.setConfState(this.log.node.applyConfChange(effective));
    // The WAL records the commit index only with the next entry. A member that forgets a removal in a crash may
    // need the vote of the removed member to commit it again.
    if (effective.type === ConfChangeType.RemoveNode) this.log.committer.commitSoon();
    this.outcome.reset(false, this.appliedAt);
    this.outcome.error = error;
    this.environment.applyObserver?.onApplied(entry, this.outcome);
    this.log.proposals.removeConfChangeWaiter(change.id)?.onApplied(this.outcome);
  }

  private noteSlowApply(count: number, took: number): void {
    const { config, logger } = this.environment;
    const { statistics } = this.log;
    statistics.delays.note("apply", took);
    if (took <= config.warningApplyDurationMs) return;
    statistics.slowApplies++;
    logger.warn("apply request took too long", { took: `${took.toFixed(3)}ms`, entries: count });
  }
}
