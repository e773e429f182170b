// Linearizable reads by ReadIndex (Raft thesis §6.4): the leader confirms that it still leads, and the read is served
// once everything committed by then has been applied. All reads that wait at one moment share one confirmation, and those
// that come later share the next one. An unanswered question is asked again under another id. The answer to any of these
// attempts counts, however late: between distant members each takes longer than the pause between two.

import { type Clock, type Random, Ring } from "#base";
import { ErrNoLeader, ErrTimeout, type RpcError } from "#proto";
import { READ_INDEX_RETRY_MS } from "./limits.js";
import { randomBits } from "./request-ids.js";

/** A request that reads the latest state. Exactly one of the methods is called, once. */
export abstract class ReadWaiter {
  /** Set by `LinearizableReads.add`. */
  deadline = 0;
  /** False: the read needs only a confirmed leader, and does not wait until entries are applied. */
  readonly wantsApplied: boolean = true;
  /** Fail with ErrNoLeader when this member is partitioned from the quorum, instead of waiting for a leader. */
  requiresLeader = false;

  /** The applied state now contains everything acknowledged before the read was asked for. @param now on the member's clock */
  abstract onReady(now: number): void;
  abstract onFailed(error: RpcError): void;
}

/** A read by the server itself. Such reads are rare. */
export class ReadCallbacks extends ReadWaiter {
  constructor(
    override readonly onReady: (now: number) => void,
    override readonly onFailed: (error: RpcError) => void,
    override readonly wantsApplied = true,
    override requiresLeader = false,
  ) {
    super();
  }
}

export class LinearizableReads {
  /** Waiting for the next attempt to begin. */
  private queued: ReadWaiter[] = [];
  /** Covered by the attempt under way. */
  private asked: ReadWaiter[] = [];
  private attempt: number;
  private attemptAt = 0;
  /** The first attempt for the reads in `asked`, and when it began. */
  private firstAttempt = 0;
  private firstAttemptAt = 0;
  /** Confirmed, waiting for the apply loop to reach an index. */
  private readonly confirmed = new Ring<ConfirmedReads>();
  /** Reads in `confirmed`. */
  confirmedCount = 0;
  /** Since the leader last changed: when the reads confirmed last were first asked about. */
  private confirmedAt = Number.NEGATIVE_INFINITY;
  /** Times that reads waited for too long, and that they had to be asked again because the leader changed; however many reads waited. */
  slowReads = 0;
  failedReads = 0;

  constructor(
    private readonly clock: Clock,
    private readonly patienceMs: number,
    random: Random,
  ) {
    // The ids must differ from those of earlier runs, whose responses may still arrive with an older index. They
    // must also differ from those of other members: a leader of etcd 3.5 tracks reads by id alone, and would
    // count the heartbeat responses for one member's read as a confirmation of another's.
    this.attempt = randomBits(random, 52);
  }

  /** Reads that wait, for raft's answer or for entries to be applied. */
  get waiting(): number {
    return this.queued.length + this.asked.length + this.confirmedCount;
  }

  /** Whether the present leader was confirmed as of some moment in the last `ms` before `now`. */
  wasConfirmedWithin(ms: number, now: number): boolean {
    return now - this.confirmedAt <= ms;
  }

  add(waiter: ReadWaiter, now: number): void {
    waiter.deadline = now + this.patienceMs;
    this.queued.push(waiter);
  }

  /**
   * The id of an attempt that raft should now be asked about, or 0 when there is nothing to ask. A second attempt for
   * the same reads follows when the first stays unanswered for too long.
   */
  nextAttempt(now: number): number {
    if (this.asked.length > 0) {
      if (now - this.attemptAt < READ_INDEX_RETRY_MS) return 0;
    } else {
      if (this.queued.length === 0) return 0;
      this.asked = this.queued;
      this.queued = [];
      this.firstAttempt = this.attempt + 1;
      this.firstAttemptAt = now;
    }
    this.attempt++;
    this.attemptAt = now;
    return this.attempt;
  }

  /** Whether reads wait for an attempt that can begin now. */
  get needsAttempt(): boolean {
    return this.queued.length > 0 && this.asked.length === 0;
  }

  /** Raft could not take the attempt (no leader): it is tried again at the next retry. */
  get waitingForAnswer(): boolean {
    return this.asked.length > 0;
  }

  /** Raft confirmed an attempt: its reads may be served once `index` is applied. */
  onConfirmed(attempt: number, index: number, appliedIndex: number): void {
    if (attempt < this.firstAttempt || attempt > this.attempt || this.asked.length === 0) return;
    const reads = this.asked;
    this.asked = [];
    this.confirmedAt = this.firstAttemptAt;
    const unapplied: ReadWaiter[] = [];
    const now = this.clock.now();
    for (const read of reads) {
      if (index <= appliedIndex || !read.wantsApplied) read.onReady(now);
      else unapplied.push(read);
    }
    if (unapplied.length === 0) return;
    this.confirmed.push({ index, reads: unapplied });
    this.confirmedCount += unapplied.length;
  }

  onApplied(appliedIndex: number): void {
    while (this.confirmedCount > 0 && this.confirmed.peek()!.index <= appliedIndex) {
      const { reads } = this.confirmed.shift()!;
      this.confirmedCount -= reads.length;
      const now = this.clock.now();
      for (const read of reads) read.onReady(now);
    }
  }

  /** The leader changed: what the last one has not answered is asked again. */
  onLeaderChanged(): void {
    if (this.asked.length > 0) this.failedReads++;
    this.queued = [...this.asked, ...this.queued];
    this.asked = [];
    this.confirmedAt = Number.NEGATIVE_INFINITY;
  }

  /** Fails the reads whose deadline has passed. */
  expire(now: number): void {
    const late: ReadWaiter[] = [];
    this.queued = removeExpired(this.queued, now, late);
    this.asked = removeExpired(this.asked, now, late);
    this.removeExpiredConfirmed(now, late);
    if (late.length > 0) this.slowReads++;
    // Last, because the caller may repeat a failed read at once.
    for (const read of late) read.onFailed(ErrTimeout);
  }

  /** This member is partitioned from the quorum. Fails the reads that require a leader; all others keep waiting. */
  onCutOff(): void {
    const failed: ReadWaiter[] = [];
    const keep = (read: ReadWaiter): boolean => {
      if (read.requiresLeader) failed.push(read);
      return !read.requiresLeader;
    };
    this.queued = this.queued.filter(keep);
    this.asked = this.asked.filter(keep);
    // The entries that confirmed reads wait for will not arrive either.
    for (let left = this.confirmed.length; left > 0; left--) {
      const { index, reads } = this.confirmed.shift()!;
      const kept = reads.filter(keep);
      this.confirmedCount -= reads.length - kept.length;
      if (kept.length > 0) this.confirmed.push({ index, reads: kept });
    }
    for (const read of failed) read.onFailed(ErrNoLeader);
  }

  failAll(error: RpcError): void {
    const all = [...this.queued, ...this.asked];
    for (let head = this.confirmed.shift(); head !== undefined; head = this.confirmed.shift())
      for (const read of head.reads) all.push(read);
    this.queued = [];
    this.asked = [];
    this.confirmedCount = 0;
    for (const read of all) read.onFailed(error);
  }

  /** All reads wait equally long, so those confirmed first are late first. */
  private removeExpiredConfirmed(now: number, late: ReadWaiter[]): void {
    for (let head = this.confirmed.peek(); head !== undefined; head = this.confirmed.peek()) {
      const before = head.reads.length;
      head.reads = removeExpired(head.reads, now, late);
      this.confirmedCount -= before - head.reads.length;
      if (head.reads.length > 0) return;
      this.confirmed.shift();
    }
  }
}

/** Moves the reads whose deadline has passed to `late`. @returns the others */
function removeExpired(reads: ReadWaiter[], now: number, late: ReadWaiter[]): ReadWaiter[] {
  if (reads.length === 0 || reads[0].deadline > now) return reads;
  const kept: ReadWaiter[] = [];
  for (const read of reads) (read.deadline > now ? kept : late).push(read);
  return kept;
}

interface ConfirmedReads {
  readonly index: number;
  /** Oldest first. */
  reads: ReadWaiter[];
}
