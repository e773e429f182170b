// A replicated log: whatever this member proposes is applied by every member's state machine in the same
// order. Replica connects the parts that run Raft (driver.ts), track proposals (proposals.ts), confirm reads
// (reads.ts), commit the database (committer.ts) and compact the log (log-snapshots.ts). It knows nothing
// about keys; only the state machine does.

import { assert, type DiskError, EMPTY_BYTES, isFullDisk, runInSlices, Ticks } from "#base";
import { requestTimeoutMs } from "#config";
import {
  type ConfChangeType,
  ConfState,
  type Entry,
  ErrDiskBehind,
  ErrNoLeader,
  ErrRequestTooManyRequests,
  ErrStopped,
  isStandby,
  type LogOperation,
  type MemberId,
  NO_MEMBER,
  type RaftMessage,
  type Snapshot,
} from "#proto";
import type { LogPosition, RawNode } from "#raft";
import type { SnapshotInstaller } from "./append-queue.js";
import { completeConfState, readConfState, writeConfState } from "./applied.js";
import { type AppliedLog, ApplyLoop } from "./apply-loop.js";
import { Committer, type CommitterLog } from "./committer.js";
import { SnapshotReceiver, sendDatabaseSnapshot } from "./database-snapshots.js";
import { type DriverHost, RaftDriver } from "./driver.js";
import { ReplicaHealth } from "./health.js";
import { LeaderChanges } from "./leader-changes.js";
import { READS_MAX, TICK_MS } from "./limits.js";
import { type CutLog, LogSnapshots } from "./log-snapshots.js";
import { createNode, loadLog, type Origin } from "./origin.js";
import type { Links, ReplicaEnvironment, ReplicaObserver, StateMachine } from "./ports.js";
import { Proposals } from "./proposals.js";
import { Quota } from "./quota.js";
import { LinearizableReads, type ReadWaiter } from "./reads.js";
import { SpilledLog } from "./spilled-log.js";
import type { ReplicaStatistics } from "./statistics.js";
import { NOTICE_MS, Succession } from "./succession.js";
import type { Waiter } from "./waiters.js";
import { WriteGate } from "./write-gate.js";

const NO_OBSERVER: ReplicaObserver = {
  onApplied: () => {},
  onLeadership: () => {},
  onTick: () => {},
  onTurnEnd: () => {},
};

export class Replica implements DriverHost, AppliedLog, CommitterLog, CutLog {
  readonly localId: MemberId;
  readonly statistics: ReplicaStatistics;
  /** The size limit of the database. */
  readonly quota: Quota;
  readonly committer: Committer;
  readonly node: RawNode;
  readonly reads: LinearizableReads;
  readonly proposals: Proposals;
  readonly snapshots: LogSnapshots;
  readonly driver: RaftDriver;
  readonly installer: SnapshotInstaller = {
    recordSnapshot: (snapshot, hardState) => this.snapshots.recordSnapshot(snapshot, hardState),
    installSnapshot: (snapshot) => this.installSnapshot(snapshot),
  };
  /** Receives the messages of other members, and passes them on to the driver. */
  readonly writeGate: WriteGate;
  readonly applying: ApplyLoop;
  readonly health: ReplicaHealth;
  readonly leaderChanges: LeaderChanges;
  private readonly snapshotReceiver: SnapshotReceiver;
  private readonly succession: Succession;
  private readonly ticks: Ticks;

  observer = NO_OBSERVER;
  confState = new ConfState();
  isLearner = false;
  /** A learner that is no standby. As in etcd, it rejects most calls, whereas a standby serves them as a follower does. */
  isPlainLearner = false;
  /** Whether a snapshot from the leader has been installed since startup. */
  hasInstalledSnapshot = false;
  /** This member is the only voter, so no other has to be asked. */
  isOnlyVoter = false;
  isStopped = false;
  /** The state in memory may have only some effects of an entry, so nothing more of it may be committed. */
  private abandoned = false;

  constructor(
    readonly origin: Origin,
    private readonly state: StateMachine,
    readonly links: Links,
    private readonly environment: ReplicaEnvironment,
  ) {
    const { clock, config, logger } = environment;
    const { localId, backend, statistics, wal } = origin;
    this.localId = localId;
    this.statistics = statistics;
    this.useConfState(readConfState(backend));
    this.quota = new Quota(config.quotaBackendBytes, backend);
    this.committer = new Committer(backend, this, this.quota, statistics.backendCommit, environment);
    const storage = loadLog(origin, this.committer.appliedIndex, this.confState, state);
    const spilled = new SpilledLog(storage, origin.disk, origin.snapshotter.spillPath, logger);
    this.node = createNode(origin, spilled, this.committer.appliedIndex, environment);
    this.reads = new LinearizableReads(clock, requestTimeoutMs(config), environment.random);
    this.proposals = new Proposals(this.node, statistics, environment);
    this.snapshots = new LogSnapshots(origin, state, spilled, this, environment);
    this.driver = new RaftDriver(this.node, storage, wal, this, environment);
    const isVoterOrLearner = (id: MemberId): boolean =>
      isVoter(this.confState, id) || this.confState.learners.includes(id);
    this.writeGate = new WriteGate(
      this.node,
      this.committer,
      isVoterOrLearner,
      (m) => this.driver.receive(m),
      environment,
    );
    this.applying = new ApplyLoop(state, this, environment);
    this.health = new ReplicaHealth(this.driver, this.committer, this);
    this.snapshotReceiver = new SnapshotReceiver(origin, environment);
    this.succession = new Succession(this.driver, localId, config.electionTimeoutMs);
    this.leaderChanges = new LeaderChanges(this.node, origin, environment);
    this.ticks = new Ticks(clock);
    this.ticks.every(this.committer.intervalMs, () => this.committer.tick());
    this.ticks.every(config.heartbeatIntervalMs, (lateMs) => this.driver.tick(lateMs));
    this.ticks.every(TICK_MS, () => this.tick(clock.now()));
  }

  /** Starts participating in the cluster. From now on `observer` is called. */
  start(observer: ReplicaObserver): void {
    this.observer = observer;
    this.snapshots.start();
    this.proposals.now = this.environment.clock.now();
    this.ticks.start();
    this.driver.schedule();
  }

  /** Stops participating, and fails every waiting request. The files are in use until `settle` resolves. */
  stop(): void {
    if (this.isStopped) return;
    this.isStopped = true;
    this.driver.stop();
    this.committer.stop();
    this.ticks.stop();
    this.snapshots.stop();
    this.proposals.stop();
    this.applying.failUnfinished(ErrStopped);
    this.writeGate.stop();
    this.reads.failAll(ErrStopped);
  }

  /** Like `stop`, but nothing more is committed to the database. The next start replays it from the WAL. */
  abandon(): void {
    this.abandoned = true;
    this.committer.abandon();
    this.stop();
  }

  /**
   * Commits what is applied, and waits for background work. Call it after `stop` and after closing the peer
   * connections, but before closing the files.
   * @returns whether the database has everything that was applied; if not, the next start applies the rest
   *   again
   */
  async settle(): Promise<boolean> {
    // Wait for a snapshot installation, which replaces the database before the state in memory.
    await this.driver.appends.settle();
    await this.snapshots.settle();
    await this.snapshotReceiver.settle();
    if (this.abandoned) return false;
    try {
      await this.committer.commit();
      return !this.applying.isMidEntry;
    } catch (error) {
      // The WAL still has what the database has no space for.
      if (isFullDisk(error)) return false;
      throw error;
    }
  }

  /** Why the database cannot commit, if its disk is full. */
  get spaceProblem(): DiskError | undefined {
    return this.committer.spaceProblem;
  }

  /** Resolves once the WAL has the committed entries up to `index`. Undefined if it has them already. */
  whenDurable(index: number): Promise<void> | undefined {
    return this.driver.appends.whenDurable(index);
  }

  get revision(): number {
    return this.state.revision;
  }

  onCommitted(): void {
    this.driver.schedule();
  }

  // Writes.

  /**
   * Proposes a request. `waiter` gets the outcome, possibly before this returns.
   * @param body the encoded request, which is copied
   * @param caller the user, from `encodeCaller`; empty while authentication is disabled
   * @param onlyAsLeader drop the request instead of forwarding it if another member is the leader by then
   */
  propose(
    operation: Pick<LogOperation, "field">,
    body: Uint8Array,
    waiter: Waiter,
    caller: Uint8Array = EMPTY_BYTES,
    onlyAsLeader = false,
  ): void {
    if (this.health.isOverrun) return waiter.onFailed(ErrDiskBehind);
    const rejection = this.proposals.propose(operation, body, waiter, caller, onlyAsLeader);
    if (rejection === undefined) this.driver.schedule();
    else waiter.onFailed(rejection);
  }

  /**
   * Proposes a membership change. `waiter` learns whether the state machine accepted it, or gets
   * ErrLeaderChanged if it was lost with its leader. If another change is pending, Raft turns this one into
   * an empty entry, and its waiter times out.
   * @param checkedAt see `RawNode.proposeConfChange`
   */
  proposeConfChange(
    type: ConfChangeType,
    nodeId: MemberId,
    context: Uint8Array,
    waiter: Waiter,
    checkedAt = 0,
  ): void {
    const rejection = this.proposals.proposeConfChange(type, nodeId, context, waiter, checkedAt);
    if (rejection === undefined) this.driver.schedule();
    else waiter.onFailed(rejection);
  }

  // Reads.

  /**
   * Whether a local read is linearizable right now, without asking another member. That is so if this member
   * is the only voter, is the leader, has committed in this term, and has applied everything committed. The
   * last condition matters because a learner may have applied and acknowledged an entry before this member
   * has.
   */
  get readableNow(): boolean {
    const { committer, node } = this;
    if (committer.appliedTerm !== node.term || !this.isOnlyVoter || this.isStopped) return false;
    return node.isLeader && committer.appliedIndex >= node.commitIndex;
  }

  /** Calls `waiter` once local state contains everything acknowledged before this call. */
  read(waiter: ReadWaiter): void {
    if (this.isStopped) return waiter.onFailed(ErrStopped);
    if (waiter.requiresLeader && this.isCutOff) return waiter.onFailed(ErrNoLeader);
    if (this.health.isOverrun) return waiter.onFailed(ErrDiskBehind);
    if (this.readableNow) return waiter.onReady(this.environment.clock.now());
    if (this.reads.waiting >= READS_MAX) return waiter.onFailed(ErrRequestTooManyRequests);
    this.reads.add(waiter, this.environment.clock.now());
    this.driver.schedule();
  }

  // Messages of other members, and whether messages reached them.

  /** Receives a Snap message and its database. Raft gets the message once the database is on disk. */
  async receiveSnapshot(message: RaftMessage, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.snapshotReceiver.save(message.snapshot?.index ?? 0, chunks);
    this.driver.receive(message);
  }

  /** Another member's process has exited: nothing is listening at its address. */
  onGone(id: MemberId): void {
    const { clock } = this.environment;
    this.succession.onGone(id, clock.now());
    clock.setTimer(NOTICE_MS, () => this.succession.onTick(clock.now()));
  }

  onUnreachable(id: MemberId): void {
    this.driver.report((node) => node.reportUnreachable(id));
  }

  /** Tells Raft how a snapshot transfer ended, so that it resumes sending entries or retries. */
  onSnapshotSent(to: MemberId, delivered: boolean): void {
    this.driver.report((node) => node.reportSnapshot(to, delivered));
  }

  /** Keeps this member from voting and campaigning until `takePart` is called. */
  abstain(): void {
    this.driver.report((node) => node.abstain());
  }

  /** Ends `abstain`. The arguments are what the other members know; see `Raft.takePart`. */
  takePart(term: number, required: LogPosition): void {
    this.driver.report((node) => node.takePart(term, required));
  }

  /**
   * All voters have started, and none has a leader.
   * @param rank this member's place in the order of campaigning, from 0
   */
  onAllStarted(rank: number): void {
    if (this.environment.config.initialElectionTickAdvance)
      this.succession.scheduleCampaign(rank, this.environment.clock.now());
  }

  /**
   * Requests a Raft snapshot of what was just applied, so that no later start reads the entries before it. It
   * is meant to be called from `ReplicaObserver.onApplied`.
   */
  requestLogSnapshot(): void {
    this.snapshots.request();
  }

  // Status.

  get term(): number {
    return this.node.term;
  }

  get leader(): MemberId {
    return this.node.leader;
  }

  /** A stopped replica has no leader, whatever Raft knew last. */
  get hasLeader(): boolean {
    return !this.isStopped && this.node.leader !== NO_MEMBER;
  }

  /**
   * Whether this member is partitioned from the quorum, so that it can neither lead nor learn of a leader.
   */
  get isCutOff(): boolean {
    return this.node.isCutOff;
  }

  get isLeader(): boolean {
    return !this.isStopped && this.node.isLeader;
  }

  /** Whether this leader has begun to transfer its leadership. */
  get isTransferring(): boolean {
    return this.node.isTransferring;
  }

  /** The index of the oldest entry in memory. The WAL has durably committed the ones before it. */
  get firstIndexInMemory(): number {
    return this.driver.storage.firstIndex();
  }

  /** The index of the last applied entry. */
  get appliedIndex(): number {
    return this.committer.appliedIndex;
  }

  /**
   * Whether an entry of the current term is applied. A new leader then has everything that earlier ones
   * committed.
   */
  get hasAppliedInTerm(): boolean {
    return this.committer.appliedTerm === this.node.term;
  }

  /**
   * Whether a lease renewal may be acknowledged, because any other leader would still honour the TTL that the
   * client is promised. Voters that have heard from this leader elect no other for an election timeout, and a
   * new leader extends every lease by another one. So half a timeout since the last confirmation is safe,
   * even with inexact clocks and ticks.
   */
  get leadsForCertain(): boolean {
    if (!this.isLeader) return false;
    return (
      this.isOnlyVoter ||
      this.reads.wasConfirmedWithin(
        this.environment.config.electionTimeoutMs / 2,
        this.environment.clock.now(),
      )
    );
  }

  // What the driver calls, in log order.

  applyCommitted(entries: readonly Entry[], untilMs: number): void {
    assert(!this.statistics.isInstalling, "entries are applied while the database is being replaced");
    if (this.applying.apply(entries, untilMs)) this.observer.onApplied();
    if (this.reads.confirmedCount > 0) this.reads.onApplied(this.committer.appliedIndex);
    this.driver.backlog.onApplied(this.committer.appliedIndex);
    this.committer.onApplied();
    this.writeGate.onApplied(this.committer.appliedIndex);
    this.snapshots.onApplied(entries);
  }

  private async installSnapshot(snapshot: Snapshot): Promise<void> {
    this.committer.hold();
    this.statistics.isInstalling = true;
    // The state is reloaded at the very moment of the replacement. Requests are served meanwhile, and the old
    // state must not look for its records in the new database.
    let restore: () => void;
    await this.snapshots.installSnapshot(
      snapshot,
      () => this.applying.replaceState(restore),
      async (log) => {
        restore = await runInSlices(
          this.state.prepareRestore(log),
          this.environment.clock,
          this.applying.sliceMs,
        );
      },
    );
    const { backend } = this.origin;
    this.state.completeMembers(snapshot);
    completeConfState(backend, snapshot.confState);
    this.useConfState(readConfState(backend));
    this.committer.release(snapshot.index, snapshot.term);
    this.proposals.onSnapshotInstalled(snapshot.term);
    this.statistics.isInstalling = false;
    this.hasInstalledSnapshot = true;
    this.observer.onApplied();
    this.environment.applyObserver?.onSnapshotInstalled(snapshot.index);
    this.reads.onApplied(snapshot.index);
    this.driver.backlog.onApplied(snapshot.index);
  }

  sendSnapshot(message: RaftMessage): void {
    sendDatabaseSnapshot(message, this, this.state, this.environment);
  }

  onLeadership(): void {
    if (this.leaderChanges.note(this.isLearner)) this.proposals.onLeaderElected();
    this.driver.schedule();
    if (this.isCutOff) this.failWaitersThatRequireLeader();
    this.observer.onLeadership();
  }

  /** Clients that require a leader need not wait for an election that this member will not hear of. */
  private failWaitersThatRequireLeader(): void {
    this.proposals.onCutOff();
    this.reads.onCutOff();
  }

  /** The only voter need not wait for its election timeout, because its election disturbs nobody. */
  onFirstTurn(): void {
    if (!this.environment.config.initialElectionTickAdvance || !this.isOnlyVoter) return;
    this.node.campaign();
    this.driver.schedule();
  }

  private tick(nowMs: number): void {
    this.proposals.now = nowMs;
    this.succession.onTick(nowMs);
    if (this.isCutOff) this.failWaitersThatRequireLeader();
    this.proposals.expire();
    if (this.health.isOverrun) this.reads.failAll(ErrDiskBehind);
    this.reads.expire(nowMs);
    this.writeGate.tick(nowMs);
    this.health.tick();
    if (this.reads.waitingForAnswer) this.driver.schedule();
    this.observer.onTick(nowMs);
  }

  setConfState(confState: ConfState): void {
    // Send pending messages first, because the change may close the link to a member, or stop this one.
    this.driver.flush();
    const { leader } = this.node;
    // The others will not hear from a removed leader again.
    if (isVoter(this.confState, leader) && !isVoter(confState, leader)) this.onGone(leader);
    this.useConfState(confState);
    writeConfState(this.origin.backend, confState);
  }

  private useConfState(confState: ConfState): void {
    const { voters, votersOutgoing, learners } = confState;
    this.confState = confState;
    this.isLearner = learners.includes(this.localId);
    this.isPlainLearner = this.isLearner && !isStandby({ id: this.localId, isLearner: true });
    this.isOnlyVoter = voters.length === 1 && votersOutgoing.length === 0 && voters[0] === this.localId;
  }
}

function isVoter({ voters, votersOutgoing }: ConfState, id: MemberId): boolean {
  return voters.includes(id) || votersOutgoing.includes(id);
}
