// Keeps the cluster from running out of space. This task raises the NOSPACE alarm for this member when its database
// has outgrown the quota, or when its disk is full and the quorum depends on it (full-disk.ts). Every member then
// rejects writes that need space, while reads, deletions and compactions continue. The task clears the alarm once
// its cause is gone: a compaction and the defragmentation after it have freed space, the disk has free space
// again, or the other members can go on without this one.
//
// The WAL preallocates its next segment, so it finds the disk full while the current segment still has space.
// Under the alarm, preallocation is retried only with space for two segments, so that the alarm does not flap.
// After an operator has disarmed the alarm, space for one is enough; with less, the alarm is raised again.

import { type DiskError, isFullDisk, type Logger } from "#base";
import { ErrNoSpace, type MemberId, Operation, type RpcError, rpcpb } from "#proto";
import type { Replica } from "#replica";
import { AlarmType, type State } from "#state";
import { proposeOwn } from "../own-requests.js";
import type { BackgroundTask } from "./background-task.js";
import type { FullDisk } from "./full-disk.js";

/** What this duty needs of the write-ahead log. */
export interface LogSpace {
  /** Why no next segment could be prepared. */
  readonly spaceProblem: unknown;
  /** Tries again to prepare it. @param needsReserve only if the disk has room for two */
  retrySpace(needsReserve: boolean): void;
}

/** Time for which there is room before the alarm ends by itself. Operators compact, defragment and disarm it, as etcd asks them to, and scripts
 *  read in the answer to the last command which alarm that has ended. */
const ROOM_MS = 2000;
/** Time with room before an alarm ends by itself that was raised although there was room: by a single large write, or by an operator. */
const DOUBTFUL_ROOM_MS = 60_000;

export class NoSpace implements BackgroundTask {
  private proposed = false;
  /** The problem of the log that the alarm was last raised for. Another attempt that fails is another problem. */
  private reported: unknown;
  /** Since when there is room again under an alarm of this member. */
  private roomSince: number | undefined;
  /** Whether there has been no room under the present alarm of this member. One from before the start counts as such: what it was raised for
   *  is not known any more. */
  private wasFull = false;
  /** The entries from before the start are applied, and an alarm among them with them. */
  private hasCaughtUp = false;
  /** Puts that had been applied at the last tick. */
  private puts = 0;

  constructor(
    private readonly state: Pick<State, "alarms" | "members" | "store">,
    private readonly replica: Replica,
    private readonly log: LogSpace,
    private readonly fullDisk: Pick<FullDisk, "verdict">,
    private readonly logger: Logger,
  ) {}

  /**
   * Why a write is refused: it would pass the quota, or it is malformed, or the alarm is on. No member would apply it then, but it would stand in
   * the log of all, and clients that try again would fill what a full disk has left for deletions and compactions.
   * @param cost estimated bytes that the write adds
   * @param fault what is wrong with the request itself
   */
  refusal(cost: number, fault?: RpcError): RpcError | undefined {
    if (this.replica.quota.exceededBy(cost)) {
      this.raise();
      return ErrNoSpace;
    }
    return fault ?? (cost > 0 && this.state.alarms.noSpace ? ErrNoSpace : undefined);
  }

  onTick(nowMs: number): void {
    this.watchLog();
    this.watchDatabase();
    this.watchQuota();
    this.watchRoom(nowMs);
    this.watchRemoved();
  }

  private watchLog(): void {
    const { log } = this;
    const problem = log.spaceProblem;
    if (!isFullDisk(problem)) return;
    const { verdict } = this.fullDisk;
    if (this.isKnown || verdict !== "needed") return log.retrySpace(true);
    if (problem === this.reported) return log.retrySpace(false);
    this.reported = problem;
    this.reportFull("no room for the next segment of the log", problem);
  }

  /** The database grows later than the log, and may be on another disk. */
  private watchDatabase(): void {
    const { spaceProblem } = this.replica;
    if (spaceProblem !== undefined && !this.isKnown && this.fullDisk.verdict === "needed")
      this.reportFull("no room for the database", spaceProblem);
  }

  private reportFull(what: string, { path, message }: DiskError): void {
    const remedy = "make room on this disk; the alarm ends by itself once there is enough";
    this.logger.error(`the disk is full: ${what}`, { path, error: message, remedy });
    this.raise();
  }

  /** The member that a client asks refuses what passes its own quota. The others apply what it accepts, and may have less room. */
  private watchQuota(): void {
    const { puts } = this.state.store.counters;
    if (puts !== this.puts && this.replica.quota.exceededBy(1)) this.raise();
    this.puts = puts;
  }

  private watchRoom(nowMs: number): void {
    const isOwn = this.hasAlarm;
    const { log, replica } = this;
    const lacksSpace = (log.spaceProblem ?? replica.spaceProblem) !== undefined;
    const isFull = (lacksSpace && this.fullDisk.verdict !== "spared") || !replica.quota.hasRoom;
    this.wasFull = (isOwn || this.proposed) && (this.wasFull || isFull || !this.hasCaughtUp);
    this.hasCaughtUp ||= replica.hasAppliedInTerm;
    if (!isOwn || isFull) {
      this.roomSince = undefined;
      return;
    }
    this.roomSince ??= nowMs;
    if (this.proposed || nowMs < this.roomSince + (this.wasFull ? ROOM_MS : DOUBTFUL_ROOM_MS)) return;
    this.roomSince = undefined;
    const reason = lacksSpace ? "the other members have a quorum with free space" : "there is room again";
    this.logger.info(`${reason}; ending NOSPACE alarm`);
    this.propose(rpcpb.AlarmRequest_AlarmAction.DEACTIVATE);
  }

  /** A member that was replaced because its disk was full cannot end its alarm. */
  private watchRemoved(): void {
    const { replica } = this;
    const { alarms, members } = this.state;
    if (!alarms.noSpace || this.proposed || !replica.isLeader) return;
    const alarm = alarms.list(AlarmType.NOSPACE).find(({ memberId }) => members.isRemoved(memberId));
    if (alarm === undefined) return;
    this.logger.info("ending the NOSPACE alarm of a removed member", { "member-id": alarm.memberId });
    this.propose(rpcpb.AlarmRequest_AlarmAction.DEACTIVATE, alarm.memberId);
  }

  /** Whether the alarm is on for this member. */
  get hasAlarm(): boolean {
    const { replica } = this;
    const { alarms } = this.state;
    return alarms.noSpace && alarms.isActive(replica.localId, AlarmType.NOSPACE);
  }

  /** The alarm is active, or about to be. */
  private get isKnown(): boolean {
    return this.proposed || this.state.alarms.noSpace;
  }

  /** Once at a time: many writes may run into the quota before the alarm is applied. */
  private raise(): void {
    if (this.isKnown) return;
    this.logger.warn("no space; raising NOSPACE alarm", {
      "db-size-bytes": this.replica.quota.backend.sizeOnDisk(),
      "quota-size-bytes": this.replica.quota.reported,
    });
    this.propose(rpcpb.AlarmRequest_AlarmAction.ACTIVATE);
  }

  private propose(action: rpcpb.AlarmRequest_AlarmAction, memberID: MemberId = this.replica.localId): void {
    const { replica } = this;
    const fields = { memberID, action, alarm: AlarmType.NOSPACE };
    this.proposed = true;
    // After a failure the next write that runs into the quota raises the alarm again, or the alarm ends after more time with room.
    proposeOwn(replica, Operation.Alarm, fields, () => {
      this.proposed = false;
    });
  }
}
