// Linearizable reads with ReadIndex (Raft thesis §6.4). The leader confirms that it is still the leader, and
// the read is served once everything committed by then has been applied. All reads that wait at one moment
// form a round, which shares one request, and several rounds may be in flight. A response confirms every round
// that began before its request was sent, so a later request also makes up for a lost one. If none follows, the
// request is retried under a new ID.

import type { Clock, Random } from "#base";
import { ErrCanceled, ErrNoLeader, ErrTimeout, type RpcError } from "#proto";
import { READ_INDEX_RETRY_MS, READ_ROUND_SHARE_MIN } from "./limits.js";
import { randomBits } from "./request-ids.js";

/** A request that reads the latest state. Exactly one of the methods is called, once. */
export abstract class ReadWaiter {
  /** Set by `LinearizableReads.add`. */
  deadline = 0;
  /** False: the read needs only a confirmed leader, and does not wait until entries are applied. */
  readonly wantsApplied: boolean = true;
  /**
   * Fail with ErrNoLeader when this member is partitioned from the quorum, instead of waiting for a leader.
   */
  requiresLeader = false;

  /** Whether its client has given up. */
  get isAbandoned(): boolean {
    return false;
  }

  /**
   * The applied state now contains everything that was acknowledged before the read began.
   * @param now the time on the member's clock
   */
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
  /** The rounds in flight, oldest first, and the number of their reads. */
  private rounds: Round[] = [];
  private askedCount = 0;
  /** The ID of the latest request, and when it was sent. */
  private attempt: number;
  private attemptAt = 0;
  /** Confirmed, waiting for the apply loop to reach an index. */
  private confirmed: ConfirmedRound[] = [];
  /** Reads in `confirmed`. */
  confirmedCount = 0;
  /** When the last successful confirmation under the current leader was first requested. */
  private confirmedAt = Number.NEGATIVE_INFINITY;
  /**
   * How often reads timed out, and how often they were retried because the leader changed. Each event counts
   * once, however many reads were waiting.
   */
  slowReads = 0;
  failedReads = 0;

  constructor(
    private readonly clock: Clock,
    private readonly timeoutMs: number,
    random: Random,
  ) {
    // The ids must differ from those of earlier runs, whose responses may still arrive with an older index.
    // They must also differ from those of other members: a leader of etcd 3.5 tracks reads by id alone, and
    // would count the heartbeat responses for one member's read as a confirmation of another's.
    this.attempt = randomBits(random, 52);
  }

  /** The number of reads that wait for a confirmation, or for entries to be applied. */
  get waiting(): number {
    return this.queued.length + this.askedCount + this.confirmedCount;
  }

  /** Whether the present leader was confirmed as of some moment in the last `ms` before `now`. */
  wasConfirmedWithin(ms: number, now: number): boolean {
    return now - this.confirmedAt <= ms;
  }

  add(waiter: ReadWaiter, now: number): void {
    waiter.deadline = now + this.timeoutMs;
    this.queued.push(waiter);
  }

  /**
   * Returns the ID of a ReadIndex request to send now, or 0 if none is needed. The same reads get another
   * attempt if the previous one has had no response for too long.
   */
  nextAttempt(now: number): number {
    if (this.needsAttempt) {
      this.rounds.push({ attempt: this.attempt + 1, beganAt: now, reads: this.queued });
      this.askedCount += this.queued.length;
      this.queued = [];
    } else if (this.askedCount === 0 || now - this.attemptAt < READ_INDEX_RETRY_MS) return 0;
    this.attemptAt = now;
    return ++this.attempt;
  }

  /** Whether reads wait for an attempt that can begin now. */
  get needsAttempt(): boolean {
    return this.queued.length > 0 && this.queued.length >= this.askedCount * READ_ROUND_SHARE_MIN;
  }

  /** Whether an attempt is in flight. It may have been lost, so the driver must keep checking for a retry. */
  get waitingForAnswer(): boolean {
    return this.askedCount > 0;
  }

  /** Raft confirmed an attempt: the reads that began before it may be served once `index` is applied. */
  onConfirmed(attempt: number, index: number, appliedIndex: number): void {
    if (attempt > this.attempt) return;
    // The leader may lower an index that it cannot commit (raft/DESIGN.md).
    for (let i = this.confirmed.length - 1; i >= 0 && this.confirmed[i].index > index; i--)
      if (this.confirmed[i].attempt <= attempt) this.confirmed[i].index = index;
    this.onApplied(appliedIndex);
    while (this.rounds.length > 0 && this.rounds[0].attempt <= attempt)
      this.confirm(this.rounds.shift()!, index, appliedIndex);
  }

  private confirm({ attempt, beganAt, reads }: Round, index: number, appliedIndex: number): void {
    this.askedCount -= reads.length;
    this.confirmedAt = beganAt;
    const unapplied: ReadWaiter[] = [];
    const now = this.clock.now();
    for (const read of reads) {
      if (index <= appliedIndex || !read.wantsApplied) read.onReady(now);
      else unapplied.push(read);
    }
    if (unapplied.length === 0) return;
    this.confirmed.push({ attempt, beganAt, index, reads: unapplied });
    this.confirmedCount += unapplied.length;
  }

  onApplied(appliedIndex: number): void {
    while (this.confirmedCount > 0 && this.confirmed[0].index <= appliedIndex) {
      const { reads } = this.confirmed.shift()!;
      this.confirmedCount -= reads.length;
      const now = this.clock.now();
      for (const read of reads) read.onReady(now);
    }
  }

  /** Queues the unconfirmed reads again, and those whose index the new leader's log may never reach. */
  onLeaderChanged(commitIndex: number): void {
    const lost = this.confirmed.filter(({ index }) => index > commitIndex);
    this.confirmed = this.confirmed.filter(({ index }) => index <= commitIndex);
    this.confirmedCount -= countReads(lost);
    if (this.askedCount > 0) this.failedReads++;
    this.queued = [...lost, ...this.rounds].flatMap(({ reads }) => reads).concat(this.queued);
    this.rounds = [];
    this.askedCount = 0;
    this.confirmedAt = Number.NEGATIVE_INFINITY;
  }

  /**
   * Fails the reads whose deadline has passed, and those that were abandoned, whose requests no longer count
   * as request memory. The oldest read stays until its deadline, so that a stall is counted in `slowReads`.
   */
  expire(now: number): void {
    const oldest = this.confirmed.at(0)?.reads[0] ?? this.rounds.at(0)?.reads[0];
    const over = this.remove((read) => read.deadline <= now || (read.isAbandoned && read !== oldest));
    if (over.some(({ deadline }) => deadline <= now)) this.slowReads++;
    // Do this last, because the caller may retry a failed read immediately.
    for (const read of over) read.onFailed(read.deadline <= now ? ErrTimeout : ErrCanceled);
  }

  /**
   * This member is partitioned from the quorum. Fails the reads that require a leader; all others keep
   * waiting.
   */
  onCutOff(): void {
    // The entries that confirmed reads wait for will not arrive either.
    for (const read of this.remove(({ requiresLeader }) => requiresLeader)) read.onFailed(ErrNoLeader);
  }

  failAll(error: RpcError): void {
    for (const read of this.remove(() => true)) read.onFailed(error);
  }

  /** Removes and returns the reads that `isMeant` accepts. */
  private remove(isMeant: (read: ReadWaiter) => boolean): ReadWaiter[] {
    const removed: ReadWaiter[] = [];
    const keep = (read: ReadWaiter): boolean => {
      if (!isMeant(read)) return true;
      removed.push(read);
      return false;
    };
    this.queued = this.queued.filter(keep);
    for (const round of [...this.rounds, ...this.confirmed]) round.reads = round.reads.filter(keep);
    this.rounds = this.rounds.filter(({ reads }) => reads.length > 0);
    this.confirmed = this.confirmed.filter(({ reads }) => reads.length > 0);
    this.askedCount = countReads(this.rounds);
    this.confirmedCount = countReads(this.confirmed);
    return removed;
  }
}

interface Round {
  /** The ID of the first request that was sent after these reads began. */
  readonly attempt: number;
  readonly beganAt: number;
  reads: ReadWaiter[];
}

interface ConfirmedRound extends Round {
  /** Never lower than that of an earlier round. */
  index: number;
}

function countReads(rounds: readonly Round[]): number {
  return rounds.reduce((count, { reads }) => count + reads.length, 0);
}
