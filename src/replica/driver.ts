// The driver turns Raft's output into I/O, and never waits for that I/O. In each turn of the event loop it
// hands Raft the new proposals and reads, and then
//
// - sends the messages that promise nothing about this member's disk, such as appends and heartbeats,
// - queues entries and hard state for the WAL (append-queue.ts),
// - applies the committed entries and confirms reads.
//
// Acknowledgements and votes travel with their WAL write and are delivered when it is durable. That includes
// the leader's acknowledgement to itself, so an entry is committed exactly when a quorum has it on disk, with
// or without the leader (Raft thesis §10.2.1). A committed entry is applied at once, even if the local disk
// does not have it yet. disk-backlog.ts bounds the memory that this takes.
//
// A failed write or a broken invariant stops the member, and nothing is acknowledged after it.

import { LimitedLog, readUint64BE, uint64Bytes } from "#base";
import { type Environment, lowered } from "#config";
import { type Entry, MESSAGE_TYPE_NAMES, MessageType, NO_MEMBER, type RaftMessage } from "#proto";
import { type MemoryLogStorage, type RawNode, type Ready, STEP_RESULT_TEXTS, StepResult } from "#raft";
import { type AppendListener, AppendQueue, type LogWriter, type SnapshotInstaller } from "./append-queue.js";
import type { Committer } from "./committer.js";
import { DiskBacklog } from "./disk-backlog.js";
import { ForwardedProposals } from "./forwarded-proposals.js";
import { APPLY_TURN_MS, DISK_BACKLOG_BYTES_MAX, QUEUED_ENTRY_BYTES, RESPONSES_TOGETHER } from "./limits.js";
import { Outbox } from "./outbox.js";
import type { Links, ReplicaObserver } from "./ports.js";
import type { Proposals } from "./proposals.js";
import type { LinearizableReads } from "./reads.js";
import type { ReplicaStatistics } from "./statistics.js";

/** Where Raft's input comes from, and what becomes of its output. All methods are called in log order. */
export interface DriverHost {
  readonly proposals: Pick<Proposals, "queued" | "give">;
  readonly reads: Pick<LinearizableReads, "needsAttempt" | "nextAttempt" | "onConfirmed" | "onLeaderChanged">;
  readonly links: Pick<Links, "send" | "reaches">;
  readonly committer: Pick<Committer, "appliedIndex" | "keepsUp" | "isOverfull" | "bytes" | "pendingMs">;
  readonly snapshots?: { readonly heldBytes: number };
  readonly applying?: { readonly isMidEntry: boolean };
  readonly installer: SnapshotInstaller;
  readonly statistics: Pick<ReplicaStatistics, "delays">;
  /** Applies the entries, or only a part of them: see `ApplyLoop.apply`. */
  applyCommitted(entries: readonly Entry[], untilMs: number): void;
  /** A follower needs a snapshot: the message is to be sent together with a copy of the database. */
  sendSnapshot(message: RaftMessage): void;
  /** The leader or this member's role has changed. */
  onLeadership(): void;
  /** Called at the end of the first turn. */
  onFirstTurn(): void;
  /**
   * `onTurnEnd` is called at the end of each turn and between the parts of a large batch, to flush responses.
   */
  readonly observer: Pick<ReplicaObserver, "onTurnEnd">;
}

export class RaftDriver implements AppendListener {
  readonly appends: AppendQueue;
  readonly backlog: DiskBacklog;
  readonly outbox: Outbox;
  /** Ticks of a leader that came a whole tick too late, so that its heartbeats were late. */
  lateTicks = 0;
  /** The highest commit index that a leader has reported before it had sent the entries up to there. */
  catchUpIndex = 0;
  /** Rate-limited, because any process can send bytes to a peer port. */
  private readonly rejections: LimitedLog;
  private readonly forwarded = new ForwardedProposals();
  private readonly localId: bigint;
  private scheduled = false;
  private stopped = false;
  private hasTurned = false;
  private isApplyingPaused = false;
  /** Whether so much has piled up behind a long entry that this member takes no more entries. */
  private isSwamped = false;
  private turnBeganMs = 0;
  /** The term at the last Ready. */
  private term = 0;
  private readonly unappliedBytesMax: number;

  /** @param storage the durable part of the log */
  constructor(
    readonly node: RawNode,
    readonly storage: MemoryLogStorage,
    wal: LogWriter,
    private readonly host: DriverHost,
    private readonly environment: Pick<Environment, "bounds" | "clock" | "config" | "failure" | "logger">,
  ) {
    const { bounds, clock, logger } = environment;
    const backlogMax =
      bounds?.diskBacklogBytes ?? lowered(DISK_BACKLOG_BYTES_MAX, bounds?.memory?.diskBacklogBytes);
    this.unappliedBytesMax = backlogMax / 4;
    this.localId = node.basicStatus().id;
    this.rejections = new LimitedLog(logger, clock);
    this.outbox = new Outbox(host.links);
    this.appends = new AppendQueue(storage, wal, host.installer, this, clock);
    const heldLogBytes = (): number => host.snapshots?.heldBytes ?? 0;
    this.backlog = new DiskBacklog(this.appends, host.committer, node, backlogMax, logger, heldLogBytes);
  }

  stop(): void {
    this.stopped = true;
    this.appends.stop();
  }

  /**
   * Whether Raft may get proposals. They wait during a leadership transfer, while no quorum responds, and
   * while the leader's backlog is too large. A follower also keeps them while it cannot reach the leader:
   * once they are sent, they can be neither rejected nor sent again until the next leader is elected.
   */
  private get canPropose(): boolean {
    const { node } = this;
    if (!node.isInTouch || this.isSwamped) return false;
    return node.isLeader ? this.backlog.admitsProposals : this.host.links.reaches(node.leader);
  }

  /** As `canPropose`, for the proposals of other members. A member that does not lead forwards them. */
  private get mayAppend(): boolean {
    return !this.node.isLeader || this.canPropose;
  }

  /** Takes a message from another member. */
  receive(message: RaftMessage): void {
    if (this.stopped) return;
    if (message.type === MessageType.App) {
      if (message.commit > message.index + message.entries.length)
        this.catchUpIndex = Math.max(this.catchUpIndex, message.commit);
      if (this.isSwamped || !this.backlog.admitsAppend(message)) return;
    }
    if (message.type === MessageType.TimeoutNow) return this.campaignIfDiskWorks(message);
    const mustWait = message.type === MessageType.Prop && !this.mayAppend;
    if (mustWait && this.forwarded.hold(message, this.environment.clock.now())) return;
    if (mustWait && (this.backlog.awaitsQuorum || this.isSwamped)) return;
    this.report(() => this.step(message));
  }

  /** Calls Raft and schedules a turn. An error that Raft throws stops the member. */
  report(tell: (node: RawNode) => void): void {
    if (this.stopped) return;
    try {
      tell(this.node);
    } catch (error) {
      this.onFailed(error);
    }
    this.schedule();
  }

  /** Makes sure that a turn follows in this iteration of the event loop. */
  schedule(): void {
    if (this.scheduled || this.stopped) return;
    this.scheduled = true;
    this.environment.clock.setNext(this.turn);
  }

  /** To be called at the heartbeat interval. @param lateMs how late the tick is */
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

  onDurable(responses: readonly RaftMessage[]): void {
    if (responses.length > 0) this.report(() => this.deliver(responses));
  }

  onFailed(error: unknown): void {
    if (this.stopped) return;
    this.stop();
    this.environment.failure.report(error);
  }

  /** Sends the messages that wait for the end of the turn. */
  flush(): void {
    this.outbox.flush();
  }

  /**
   * A candidate cannot tell anyone of its term before that is durable, and ignores the old leader from then on.
   * So a member with a hung disk would stop serving if it took the offer of leadership.
   */
  private campaignIfDiskWorks(offer: RaftMessage): void {
    const { config, logger } = this.environment;
    void this.appends.probe(config.electionTimeoutMs).then((works) => {
      if (works) this.report(() => this.step(offer));
      else if (!this.stopped) logger.warn("declined a leadership transfer; the disk is slow or hung");
    });
  }

  private releaseForwarded(): void {
    this.forwarded.expire(this.environment.clock.now());
    if (!this.mayAppend || this.node.leader === NO_MEMBER) return;
    for (const message of this.forwarded.nextBatch()) this.step(message);
  }

  private step(message: RaftMessage): void {
    const result = this.node.step(message);
    this.outbox.onReceived(message);
    if (result === StepResult.Ok) return;
    // A new member knows no members until it has their entries, or a snapshot that may take minutes to
    // arrive.
    if (result === StepResult.PeerNotFound && message.from === this.node.leader) return;
    this.rejections.warn("failed to process Raft message", () => ({
      "remote-peer-id": message.from.toString(16),
      "message-type": `Msg${MESSAGE_TYPE_NAMES[message.type]}`,
      "message-term": message.term,
      error: STEP_RESULT_TEXTS[result],
    }));
  }

  private readonly turn = (): void => {
    this.scheduled = false;
    if (this.stopped) return;
    const { environment, host, node } = this;
    const { proposals } = host;
    try {
      if (this.isApplyingPaused) this.paceApplying();
      if (!this.forwarded.isEmpty) this.releaseForwarded();
      this.turnBeganMs = environment.clock.now();
      const readAttempt = host.reads.nextAttempt(this.turnBeganMs);
      if (readAttempt > 0) node.readIndex(uint64Bytes(readAttempt));
      if (proposals.queued.length > 0) proposals.give(this.canPropose);
      while (node.hasReady() && !this.stopped) this.handle(node.ready());
      if (!this.stopped) this.flush();
      this.isSwamped = this.isBetweenSlices && !this.fitsFrom(host.committer.appliedIndex + 1);
      if (!this.hasTurned) {
        this.hasTurned = true;
        host.onFirstTurn();
      }
      host.observer.onTurnEnd();
      if (host.reads.needsAttempt) this.schedule();
      else if (!this.forwarded.isEmpty && this.mayAppend && node.leader !== NO_MEMBER) this.schedule();
      else if (proposals.queued.length > 0 && this.canPropose) this.schedule();
    } catch (error) {
      this.onFailed(error);
    }
  };

  private handle(ready: Ready): void {
    let toAppend: RaftMessage | undefined;
    let toApply: RaftMessage | undefined;
    for (const message of ready.messages) {
      if (message.type === MessageType.StorageAppend) toAppend = message;
      else if (message.type === MessageType.StorageApply) toApply = message;
      else if (message.type === MessageType.Snap) this.host.sendSnapshot(message);
      else this.outbox.add(message);
    }
    // The other members work on these messages while this one writes and applies.
    this.flush();
    if (toAppend !== undefined) this.appends.add(toAppend);
    // The same member may lead again in a later term, with another log.
    if (ready.softState !== undefined || this.node.term !== this.term)
      this.host.reads.onLeaderChanged(this.node.commitIndex);
    this.term = this.node.term;
    if (ready.softState !== undefined) this.host.onLeadership();
    if (toApply !== undefined) this.apply(toApply);
    const { committer, reads } = this.host;
    for (const { context, index } of ready.readStates) {
      if (context.length === 8) reads.onConfirmed(readUint64BE(context), index, committer.appliedIndex);
    }
  }

  private apply({ entries, responses }: RaftMessage): void {
    const { committer, observer } = this.host;
    const { clock } = this.environment;
    const untilMs = this.mayYield(entries) ? this.turnBeganMs + APPLY_TURN_MS : Number.POSITIVE_INFINITY;
    let count = 0;
    do {
      this.host.applyCommitted(entries.slice(count, count + RESPONSES_TOGETHER), untilMs);
      count = committer.appliedIndex + 1 - entries[0].index;
      if (entries.length > RESPONSES_TOGETHER) observer.onTurnEnd();
    } while (
      count < entries.length &&
      !committer.isOverfull &&
      !this.isBetweenSlices &&
      clock.now() < untilMs
    );
    if (count < entries.length) responses[0].entries = entries.slice(0, count);
    this.deliver(responses);
    if (committer.isOverfull) this.paceApplying();
    else if (count < entries.length) this.applyInNextTurn();
  }

  /** The log is replayed without a pause at startup. */
  private get isBetweenSlices(): boolean {
    return this.hasTurned && this.host.applying?.isMidEntry === true;
  }

  /**
   * A member whose unapplied entries take much memory does not yield between them, so that it cannot receive entries
   * faster than it applies them. Nor does one that replays its log at startup.
   */
  private mayYield(batch: readonly Entry[]): boolean {
    if (!this.hasTurned) return false;
    return batch[batch.length - 1].index === this.node.commitIndex || this.fitsFrom(batch[0].index);
  }

  /** Whether the entries from `index` on are within the bound for unapplied ones. */
  private fitsFrom(index: number): boolean {
    const { storage, unappliedBytesMax } = this;
    const countMax = Math.floor(unappliedBytesMax / QUEUED_ENTRY_BYTES);
    return storage.firstWithin(storage.lastIndex(), countMax, unappliedBytesMax) <= index;
  }

  private applyInNextTurn(): void {
    this.isApplyingPaused = true;
    this.node.setApplyingPaused(true);
    this.schedule();
  }

  /** The end of a commit schedules a turn, which ends the pause. */
  private paceApplying(): void {
    this.isApplyingPaused = this.host.committer.isOverfull;
    this.node.setApplyingPaused(this.isApplyingPaused);
  }

  private deliver(responses: readonly RaftMessage[]): void {
    for (const response of responses) {
      if (response.to === this.localId) this.node.stepOwn(response);
      else this.outbox.add(response);
    }
  }
}
