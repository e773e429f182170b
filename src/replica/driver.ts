// The driver: the one loop that turns raft's effects into I/O. Everything proposed in one turn of the event loop becomes
// one raft append, one log write and one sync; committed entries are then applied in the same turn where that is
// possible (a single voter on a quick disk), and replies leave together. Large batches overlap: while one is synced on a
// thread, the one before it is applied (bench: put 1000 in flight).
//
// Order within a turn, which is what durability rests on:
//   1. messages that need not wait for the disk (a leader's appends) leave,
//   2. entries and hard state are written and synced,
//   3. messages that promise persistence leave, committed entries are applied; those that were durable before the write
//      began need not wait for it,
//   4. raft is told (advance), which may commit more: the loop goes round once more.
//
// A failed write or sync, or any broken invariant, ends the member: `fatal` is called once and nothing is acknowledged
// after it. Source: Raft paper §5 and Figure 2; the Ready/Advance shape follows etcd's raft library.

import { LimitedLog, readUint64BE, uint64Bytes } from "#base";
import type { Environment } from "#config";
import {
  type Entry,
  HardState,
  MESSAGE_TYPE_NAMES,
  MessageType,
  NO_MEMBER,
  type RaftMessage,
  type Snapshot,
} from "#proto";
import { type MemoryLogStorage, type RawNode, type Ready, STEP_RESULT_TEXTS, StepResult } from "#raft";
import type { Committer } from "./committer.js";
import { ForwardedProposals } from "./forwarded-proposals.js";
import { ANSWERED_TOGETHER, SYNC_BESIDE_ENTRIES } from "./limits.js";
import type { LogSnapshots } from "./log-snapshots.js";
import { Notices } from "./notices.js";
import type { Links, ReplicaObserver } from "./ports.js";
import type { Proposals } from "./proposals.js";
import type { LinearizableReads } from "./reads.js";
import type { ReplicaStatistics } from "./statistics.js";
import { SyncPolicy } from "./sync-policy.js";

/** The write-ahead log as the driver needs it. */
export interface LogWriter {
  /** Whether `saveSync` may be called now. */
  readonly canSaveSync: boolean;
  /** Whether these entries need no new segment, which only `save` can begin. */
  hasRoomFor(entries: readonly Entry[]): boolean;
  saveSync(hardState: HardState | undefined, entries: readonly Entry[]): void;
  save(hardState: HardState | undefined, entries: readonly Entry[]): Promise<void>;
}

/** Where raft's input comes from, and what becomes of its output. All methods are called from the loop, in log order. */
export interface DriverHost {
  readonly proposals: Pick<Proposals, "queued" | "give">;
  readonly reads: Pick<LinearizableReads, "nextAttempt" | "onConfirmed">;
  readonly links: Pick<Links, "send" | "reaches">;
  readonly committer: Pick<Committer, "appliedIndex" | "keepsUp">;
  readonly snapshots: Pick<LogSnapshots, "announce">;
  readonly statistics: Pick<ReplicaStatistics, "delays">;
  applyCommitted(entries: readonly Entry[]): void;
  /** Replaces all state by a snapshot received from the leader; the loop waits. */
  installSnapshot(snapshot: Snapshot): Promise<void>;
  /** A follower needs everything: the message is to be sent together with an image of the database. */
  sendSnapshot(message: RaftMessage): void;
  /** Leader, role or term changed. */
  onLeadership(): void;
  /** Called at the end of the first turn. */
  onFirstTurn(): void;
  /** Its `onTurnEnd` is called at the end of each turn, and between parts of a large one: everything answered in it may leave. */
  readonly observer: Pick<ReplicaObserver, "onTurnEnd">;
}

export class RaftDriver {
  readonly syncPolicy: SyncPolicy;
  readonly notices: Notices;
  /** Any process can send bytes to a peer port. */
  private readonly refusals: LimitedLog;
  private readonly forwarded = new ForwardedProposals();
  private scheduled = false;
  /** A log write or snapshot install is under way on another thread. */
  private busy = false;
  /** Ends with that work; never rejects. */
  private work: Promise<void> = Promise.resolve();
  private stopped = false;
  private hasTurned = false;
  /** Ticks as the leader that came a whole tick too late: heartbeats were late. */
  lateTicks = 0;
  constructor(
    readonly node: RawNode,
    /** The durable part of the log. */
    readonly storage: MemoryLogStorage,
    private readonly log: LogWriter,
    private readonly host: DriverHost,
    private readonly environment: Pick<Environment, "bounds" | "clock" | "config" | "failure" | "logger">,
  ) {
    this.refusals = new LimitedLog(environment.logger, environment.clock);
    this.notices = new Notices(node, host.links, environment.clock);
    this.syncPolicy = new SyncPolicy(environment.bounds?.mainThreadSync !== false);
  }

  stop(): void {
    this.stopped = true;
    this.notices.stop();
  }

  /** After `stop`: waits for the log write or snapshot install under way. */
  settle(): Promise<void> {
    return this.work;
  }

  /**
   * Whether raft may get proposals. A leader that hands leadership over leaves them to the next one. They also wait while its disk is slower than
   * the clients, and while no majority answers it: it may be a leader no more. What was given to another leader that is gone can be neither
   * refused nor given to the next one before that is elected, so it waits here until the leader can be reached.
   */
  private get canPropose(): boolean {
    const { node, host } = this;
    if (!node.isInTouch) return false;
    return node.isLeader ? host.committer.keepsUp : host.links.reaches(node.leader);
  }

  /** As `canPropose`, for what other members have sent. Who does not lead forwards it. */
  private get mayAppend(): boolean {
    return !this.node.isLeader || this.canPropose;
  }

  /** Hands in a message from another member. */
  receive(message: RaftMessage): void {
    if (this.stopped) return;
    const mustWait = message.type === MessageType.Prop && !this.mayAppend;
    if (mustWait && this.forwarded.hold(message, this.environment.clock.now())) return;
    this.callRaft(() => this.step(message));
    // While one write at a time is under way there is nothing to gather, so it does not wait for the end of this round of the event loop.
    const { node } = this;
    if (this.scheduled || !isOfWrite(message) || node.last.index - node.commitIndex > 1)
      return this.schedule();
    this.turn();
    // Further entries of this round do: a member that is behind must not sync them one by one.
    if (message.entries.length > 0) this.schedule();
  }

  /** Tells raft what is not a message: whether one was delivered, or what an operator asks for. */
  report(tell: (node: RawNode) => void): void {
    if (this.stopped) return;
    this.callRaft(tell);
    this.schedule();
  }

  /** An error of raft stops the driver. `turn` and `schedule` do nothing after that. */
  private callRaft(tell: (node: RawNode) => void): void {
    try {
      tell(this.node);
    } catch (error) {
      this.fail(error);
    }
  }

  /** Makes sure that a turn follows in this round of the event loop. */
  schedule(): void {
    if (this.scheduled || this.busy || this.stopped) return;
    this.scheduled = true;
    this.environment.clock.setNext(this.turn);
  }

  /** To be called every `tickMs`. @param lateMs how late the tick is */
  tick(lateMs: number): void {
    if (this.stopped) return;
    // Missed ticks are not made up for: a burst of them would look like a dead leader.
    const tickMs = this.environment.config.heartbeatIntervalMs;
    if (lateMs >= tickMs) {
      this.host.statistics.delays.note("busy process", lateMs - tickMs);
      if (this.node.isLeader) this.lateTicks++;
    }
    this.report((node) => node.tick());
  }

  private releaseForwarded(): void {
    this.forwarded.expire(this.environment.clock.now());
    if (!this.mayAppend || this.node.leader === NO_MEMBER) return;
    for (const message of this.forwarded.nextBatch()) this.step(message);
  }

  private step(message: RaftMessage): void {
    const result = this.node.step(message);
    if (message.type === MessageType.Prop) this.notices.onProposed(message.from, this.node.last.index);
    else if (message.type === MessageType.AppResp && !message.reject)
      this.notices.onAcknowledged(message.from, message.index);
    if (result === StepResult.Ok) return;
    // A new member knows no members until it has their entries, or an image that may take minutes to come.
    if (result === StepResult.PeerNotFound && message.from === this.node.leader) return;
    this.refusals.warn("failed to process Raft message", () => ({
      "remote-peer-id": message.from.toString(16),
      "message-type": `Msg${MESSAGE_TYPE_NAMES[message.type]}`,
      "message-term": message.term,
      error: STEP_RESULT_TEXTS[result],
    }));
  }

  /** One round of the loop. @param saved what has become durable beside it @param isApplied as for `finish` */
  private readonly turn = (saved?: Ready, isApplied = false): void => {
    if (saved === undefined) this.scheduled = false;
    if (this.busy || this.stopped) return;
    const { environment, host, node } = this;
    const { proposals } = host;
    try {
      if (saved !== undefined) this.finish(saved, isApplied);
      if (!this.forwarded.isEmpty) this.releaseForwarded();
      const readAttempt = host.reads.nextAttempt(environment.clock.now());
      if (readAttempt > 0) node.readIndex(uint64Bytes(readAttempt));
      if (proposals.queued.length > 0) proposals.give(this.canPropose);
      while (node.hasReady() && !this.busy && !this.stopped) this.handle(node.ready());
      if (!this.hasTurned) {
        this.hasTurned = true;
        host.onFirstTurn();
      }
      host.observer.onTurnEnd();
      if (!this.forwarded.isEmpty && this.mayAppend && node.leader !== NO_MEMBER) this.schedule();
      else if (proposals.queued.length > 0 && this.canPropose) this.schedule();
    } catch (error) {
      this.fail(error);
    }
  };

  private handle(ready: Ready): void {
    if (ready.messages.length > 0) this.sendAll(ready.messages);
    if (ready.snapshot !== undefined)
      return this.waitFor(this.persistSnapshot(ready, ready.snapshot), ready, false);
    if (ready.entries.length === 0 && ready.hardState === undefined) return this.finish(ready, false);
    // A commit index alone is only noted, whatever the disk.
    const mayBlock = !ready.mustSync || this.syncPolicy.isQuick;
    const isShort = ready.entries.length <= SYNC_BESIDE_ENTRIES;
    if (mayBlock && isShort && this.log.canSaveSync && this.log.hasRoomFor(ready.entries)) {
      const began = this.environment.clock.now();
      this.log.saveSync(ready.hardState, ready.entries);
      if (ready.mustSync) this.syncPolicy.observe(this.environment.clock.now() - began);
      return this.finish(ready, false);
    }
    if (!mayBlock) this.syncPolicy.observeThread();
    // Another thread syncs. Meanwhile this one applies what need not wait for that.
    const { committedEntries, entries, softState } = ready;
    const last = committedEntries.at(-1)?.index ?? Number.POSITIVE_INFINITY;
    const wasDurable = last <= this.storage.lastIndex() && (entries.length === 0 || entries[0].index > last);
    const appliesNow = wasDurable && softState === undefined;
    this.waitFor(this.log.save(ready.hardState, ready.entries), ready, appliesNow);
    if (appliesNow) this.apply(ready.committedEntries);
  }

  private async persistSnapshot(ready: Ready, snapshot: Snapshot): Promise<void> {
    // The log vouches for the snapshot only once a commit index beside it says so: both are durable before the backend
    // is replaced, so that a crash in between finds either the old state whole or the new one announced. Entries behind the
    // snapshot may be committed already; the log must not say so before it has them.
    await this.host.snapshots.announce(snapshot, upTo(ready.hardState, snapshot.index));
    if (ready.entries.length > 0) await this.log.save(ready.hardState, ready.entries);
    await this.host.installSnapshot(snapshot);
    this.storage.applySnapshot(snapshot);
  }

  private apply(entries: readonly Entry[]): void {
    if (entries.length <= ANSWERED_TOGETHER) return this.host.applyCommitted(entries);
    for (let at = 0; at < entries.length; at += ANSWERED_TOGETHER) {
      this.host.applyCommitted(entries.slice(at, at + ANSWERED_TOGETHER));
      this.host.observer.onTurnEnd();
    }
  }

  private waitFor(work: Promise<void>, ready: Ready, isApplied: boolean): void {
    this.busy = true;
    this.work = work.then(
      () => {
        this.busy = false;
        this.turn(ready, isApplied);
      },
      (error: unknown) => this.fail(error),
    );
  }

  /**
   * Everything in `ready` is durable.
   * @param isApplied its committed entries have had their effect
   */
  private finish(ready: Ready, isApplied: boolean): void {
    if (ready.hardState !== undefined) this.storage.setHardState(ready.hardState);
    this.storage.append(ready.entries);
    if (ready.messagesAfterPersist.length > 0) this.sendAll(ready.messagesAfterPersist);
    if (ready.softState !== undefined) this.host.onLeadership();
    if (!isApplied && ready.committedEntries.length > 0) this.apply(ready.committedEntries);
    const { committer, reads } = this.host;
    for (const { context, index } of ready.readStates) {
      if (context.length === 8) reads.onConfirmed(readUint64BE(context), index, committer.appliedIndex);
    }
    this.node.advance();
  }

  private sendAll(messages: readonly RaftMessage[]): void {
    if (!messages.some(isSnapshot)) return this.notices.send(messages);
    for (const message of messages) if (isSnapshot(message)) this.host.sendSnapshot(message);
    this.notices.send(messages.filter((message) => !isSnapshot(message)));
  }

  private fail(error: unknown): void {
    if (this.stopped) return;
    this.stop();
    this.environment.failure.report(error);
  }
}

function isOfWrite({ type }: RaftMessage): boolean {
  return type === MessageType.App || type === MessageType.AppResp || type === MessageType.Prop;
}

function isSnapshot(message: RaftMessage): boolean {
  return message.type === MessageType.Snap;
}

/** The state as it is when nothing behind `index` is known to be committed. */
function upTo(state: HardState | undefined, index: number): HardState | undefined {
  return state === undefined || state.commit <= index ? state : new HardState(state.term, state.vote, index);
}
