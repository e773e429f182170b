// Tracks the writes that this member proposes to Raft, from admission to result. It queues them until Raft
// can accept them, hands them over in batches, proposes them again if they were lost with a leader, and fails
// them when they time out. An applied entry is ours if it names this run of the process as its proposer
// (request-ids.ts). This is on the hot path of every write (benchmark: the put rows of `npm run bench`).

import { type Environment, requestTimeoutMs } from "#config";
import {
  ConfChange,
  type ConfChangeType,
  ErrCanceled,
  ErrLeaderChanged,
  ErrNoLeader,
  ErrProposalDeadline,
  ErrProposalDropped,
  ErrRequestTooLarge,
  ErrRequestTooManyRequests,
  ErrStopped,
  ErrTimeoutDueToLeaderFail,
  type LogOperation,
  type MemberId,
  NO_MEMBER,
  type ParsedRequest,
  type RpcError,
  wrapRequest,
} from "#proto";
import { type RawNode, StepResult } from "#raft";
import {
  PROPOSAL_BATCH_BYTES_MAX,
  PROPOSAL_BATCH_ENTRIES_MIN,
  PROPOSALS_MAX,
  PROPOSED_BYTES_MAX,
} from "./limits.js";
import { RequestIds } from "./request-ids.js";
import type { ReplicaStatistics } from "./statistics.js";
import { TimeoutCause } from "./timeout-cause.js";
import { type Waiter, Waiters } from "./waiters.js";

export class Proposals {
  /** The time of the last tick, which is precise enough for deadlines. */
  now: number;
  /** The entries that Raft gets in the next round, or as soon as there is a leader, ordered by counter. */
  queued: Waiter[] = [];
  /** Whether any queued entry may be bound to a term. */
  private hasBound = false;
  /** The size of the last batch. */
  private lastGiven = 0;
  private readonly waiters: Waiters;
  private readonly timeoutCause: TimeoutCause;
  /** Milliseconds that a request waits for its result. */
  private readonly timeoutMs: number;
  readonly ids: RequestIds;
  private stopped = false;

  constructor(
    private readonly node: RawNode,
    private readonly statistics: ReplicaStatistics,
    private readonly environment: Pick<Environment, "clock" | "config" | "random">,
  ) {
    const { clock, config, random } = environment;
    this.now = clock.now();
    this.timeoutMs = requestTimeoutMs(config);
    this.waiters = new Waiters(this.timeoutMs);
    this.timeoutCause = new TimeoutCause(config.electionTimeoutMs);
    this.ids = new RequestIds(node.basicStatus().id, random, clock.wallTime());
    this.onMembersChanged();
  }

  /** Proposals that have no result yet. */
  get pending(): number {
    return this.waiters.size;
  }

  /** See `Replica.propose`. Returns why the request is rejected, or undefined if it is queued. */
  propose(
    operation: Pick<LogOperation, "field">,
    body: Uint8Array,
    waiter: Waiter,
    caller: Uint8Array,
    onlyAsLeader: boolean,
  ): RpcError | undefined {
    const rejection = this.rejection(body.length, waiter);
    if (rejection !== undefined) return rejection;
    const { ids } = this;
    const proposer = ids.proposer.field;
    const sequence = ids.nextSequence();
    const counter = ids.counterOf(sequence);
    waiter.data = wrapRequest(ids.prefix, counter, caller, operation.field, body, 0, body.length, proposer);
    // The proposer does not count, so that the largest request that etcd accepts is accepted here too.
    if (waiter.data.length - proposer.length > this.environment.config.maxRequestBytes)
      return ErrRequestTooLarge;
    // A leader's own decision, such as that a lease has expired, must not be forwarded to a later leader.
    waiter.boundTo = onlyAsLeader ? this.node.term : 0;
    this.hasBound ||= onlyAsLeader;
    // A waiter may be used again once it has its outcome.
    waiter.givenIn = 0;
    waiter.mayBeInSnapshot = false;
    this.waiters.add(sequence, waiter, this.now);
    this.queued.push(waiter);
    return undefined;
  }

  /** See `Replica.proposeConfChange`. Returns why the change is rejected, if it is. */
  proposeConfChange(
    type: ConfChangeType,
    nodeId: MemberId,
    context: Uint8Array,
    waiter: Waiter,
    checkedAt = 0,
  ): RpcError | undefined {
    const rejection = this.rejection(context.length, waiter);
    if (rejection !== undefined) return rejection;
    const sequence = this.ids.nextSequence();
    waiter.givenIn = this.node.term;
    this.waiters.add(sequence, waiter, this.now);
    const change = new ConfChange(this.ids.standaloneId(sequence), type, nodeId, context);
    if (this.node.proposeConfChange(change, checkedAt) !== StepResult.Ok) this.drop(waiter);
    return undefined;
  }

  private rejection(bytes: number, { requiresLeader }: Waiter): RpcError | undefined {
    if (this.stopped) return ErrStopped;
    if (requiresLeader && this.node.isCutOff) return ErrNoLeader;
    if (this.waiters.size >= PROPOSALS_MAX) return ErrRequestTooManyRequests;
    if (this.waiters.bytes + bytes > PROPOSED_BYTES_MAX) return ErrRequestTooManyRequests;
    return undefined;
  }

  /**
   * Hands Raft one batch of the queued entries; whatever exceeds the limits stays for the next round. Under
   * load, a batch has at most half of the entries in flight, so that one half is applied while the other is
   * fsynced.
   * @param mayPropose if false, only drops the entries that were bound to a leadership that has ended
   */
  give(mayPropose: boolean): void {
    if (this.hasBound) this.dropOutdated();
    if (!mayPropose) return;
    this.dropCancelled();
    if (this.queued.length === 0) return;
    const payloads: Uint8Array[] = [];
    const most = Math.max(PROPOSAL_BATCH_ENTRIES_MIN, (this.queued.length + this.lastGiven) / 2);
    let bytes = 0;
    for (const waiter of this.queued) {
      if (bytes >= PROPOSAL_BATCH_BYTES_MAX || payloads.length >= most) break;
      payloads.push(waiter.data);
      bytes += waiter.data.length;
      waiter.givenIn = this.node.term;
    }
    const batch = this.queued;
    this.queued = batch.splice(payloads.length);
    this.lastGiven = payloads.length;
    if (this.node.propose(payloads) !== StepResult.Ok) for (const waiter of batch) this.drop(waiter);
  }

  private dropOutdated(): void {
    const { node } = this;
    const isOutdated = ({ boundTo }: Waiter): boolean =>
      boundTo > 0 && !(node.isLeader && node.term === boundTo);
    const outdated = this.unqueue(isOutdated);
    this.hasBound = this.queued.some(({ boundTo }) => boundTo > 0);
    for (const waiter of outdated) this.drop(waiter);
  }

  /**
   * A client that has given up on a held write may have sent a newer one to another member, which the held
   * write must not overwrite. While no entry has waited since the last tick, there is nothing to check.
   */
  private dropCancelled(): void {
    if (this.queued.length === 0 || this.queued[0].deadline >= this.now + this.timeoutMs) return;
    for (const { counter } of this.unqueue(({ call }) => call?.cancelled === true))
      this.fail(counter, ErrCanceled);
  }

  /** Removes and returns the queued entries that `isMeant` accepts. */
  private unqueue(isMeant: (waiter: Waiter) => boolean): Waiter[] {
    const removed = this.queued.filter(isMeant);
    if (removed.length > 0) this.queued = this.queued.filter((waiter) => !isMeant(waiter));
    return removed;
  }

  /** Fails an entry that Raft has rejected, and that therefore never entered the log. */
  private drop({ counter }: Waiter): void {
    this.fail(counter, this.node.leader === NO_MEMBER ? ErrNoLeader : ErrProposalDropped);
  }

  private fail(counter: number, error: RpcError): void {
    this.statistics.proposalsFailed++;
    this.waiters.remove(counter)?.onFailed(error);
  }

  /**
   * Returns the waiter of an entry; undefined if another member or run proposed it, or the waiter has
   * expired.
   */
  removeWaiter(request: ParsedRequest): Waiter | undefined {
    const { ids } = this;
    return ids.proposer.hasProposed(request)
      ? this.waiters.remove(ids.sequenceOf(request.counter))
      : undefined;
  }

  /** As `removeWaiter`, for a configuration change that raft has just applied. */
  removeConfChangeWaiter(id: bigint): Waiter | undefined {
    this.onMembersChanged();
    return this.waiters.remove(this.ids.sequenceOfStandalone(id));
  }

  private onMembersChanged(): void {
    const { voters, votersOutgoing, learners } = this.node.confState();
    this.ids.avoid([...voters, ...votersOutgoing, ...learners]);
  }

  /**
   * Called when the first entry of a term is applied. Terms never decrease along a log, so an entry that was
   * given to an earlier leader and is not applied yet never will be. It is proposed again.
   */
  onTermBegun(term: number): void {
    if (this.waiters.size === 0) return;
    const repeated: Waiter[] = [];
    for (const waiter of this.waiters.filter(({ givenIn }) => givenIn > 0 && givenIn < term)) {
      if (waiter.mayBeInSnapshot) this.fail(waiter.counter, ErrTimeoutDueToLeaderFail);
      else if (waiter.data.length === 0) this.fail(waiter.counter, ErrLeaderChanged);
      else repeated.push(waiter);
    }
    if (repeated.length === 0) return;
    for (const waiter of repeated) {
      waiter.givenIn = 0;
      this.hasBound ||= waiter.boundTo > 0;
    }
    this.queued = [...repeated, ...this.queued].sort((a, b) => a.counter - b.counter);
  }

  /** A snapshot has replaced the entries up to one of this term. It is unknown which requests it includes. */
  onSnapshotInstalled(term: number): void {
    this.onMembersChanged();
    for (const waiter of this.waiters.filter(({ givenIn }) => givenIn > 0)) waiter.mayBeInSnapshot = true;
    this.onTermBegun(term);
  }

  onLeaderElected(): void {
    this.timeoutCause.electedAt = this.now;
  }

  /**
   * This member is partitioned from the quorum. Fails the requests that require a leader and were not sent to
   * one. They had no effect, so their clients can retry at another member. All others keep waiting, as in
   * etcd.
   */
  onCutOff(): void {
    for (const { counter } of this.unqueue(({ requiresLeader }) => requiresLeader))
      this.fail(counter, ErrNoLeader);
  }

  /** Fails the requests that have waited too long. */
  expire(): void {
    const { now, node, timeoutMs, waiters } = this;
    for (let late = waiters.removeExpired(now); late !== undefined; late = waiters.removeExpired(now)) {
      this.statistics.proposalsFailed++;
      if (late.givenIn === 0 && node.leader === NO_MEMBER)
        late.onFailed(late.requiresLeader ? ErrNoLeader : ErrProposalDeadline);
      else late.onFailed(this.timeoutCause.errorFor(late.deadline - timeoutMs));
    }
    // A member may have no leader for hours. Requests that have timed out must not be proposed afterwards, or
    // they would overwrite newer writes.
    this.withdraw(waiters.first);
    this.dropCancelled();
  }

  /** Forgets the entries with a lower counter that still wait for a leader. */
  private withdraw(below: number): void {
    const { queued } = this;
    let count = 0;
    while (count < queued.length && queued[count].counter < below) count++;
    queued.splice(0, count);
  }

  /** Fails every waiting request, and every later one. */
  stop(): void {
    this.stopped = true;
    this.waiters.failAll(ErrStopped);
  }
}
