// Keeps the cluster from running out of space. This task raises the NOSPACE alarm for this member when its
// database has outgrown the quota, or when its disk is full and the others have no quorum without this member.
// Every member then rejects writes that need space, while reads, deletions and compactions continue. The task
// clears the alarm once its cause is gone: a compaction and the defragmentation after it have freed space,
// the disk has free space again, or the other members can continue without this one.
//
// The WAL preallocates its next segment, so it finds the disk full while the current segment still has space.
// So that the alarm does not flap, this task clears it only when there is space for two segments. An operator
// can disarm it earlier, and it then stays off if one segment fits.

import { backoffMs, type DiskError, isFullDisk, type Logger } from "#base";
import { ErrNoSpace, type MemberId, Operation, type RpcError, rpcpb } from "#proto";
import type { Replica } from "#replica";
import { AlarmType, type State } from "#state";
import type { AuditLog } from "../audit/audit-log.js";
import { describeAlarm } from "../audit/rules.js";
import { proposeOwn } from "../own-requests.js";
import type { BackgroundTask } from "./background-task.js";
import type { FullDisk } from "./full-disk.js";

/** The part of the WAL that this task uses. */
export interface LogSpace {
  /** Why the next segment could not be preallocated. */
  readonly spaceProblem: unknown;
  /**
   * Retries the preallocation.
   * @param needsReserve only if the disk has space for two segments
   */
  retrySpace(needsReserve: boolean): void;
}

/**
 * How long there must be free space before the alarm is cleared automatically. Operators compact, defragment
 * and disarm, as etcd's guide says, and their scripts expect the last command to list the alarm that it
 * cleared.
 */
const FREE_SPACE_MS = 2000;
/**
 * The same delay for an alarm that was raised although there was space, by one large write or by an operator.
 */
const DOUBTFUL_FREE_SPACE_MS = 60_000;
/** A member that is too far behind rejects every proposal at once, so a failed one is not repeated at each tick. */
const RETRYING = { firstMs: 100, maxMs: 5000 };

export class NoSpace implements BackgroundTask {
  private proposed = false;
  private failures = 0;
  private retryAtMs = 0;
  private nowMs = 0;
  /** The WAL error for which the alarm was last raised. Each failed attempt produces a new error object. */
  private reported: unknown;
  /** Since when there has been free space again under this member's alarm. */
  private freeSpaceSince: number | undefined;
  /**
   * Whether space really ran out under this member's current alarm. That is assumed for an alarm from before
   * the start, whose cause is no longer known.
   */
  private wasFull = false;
  /** Whether the entries from before the start are applied, including any alarm among them. */
  private hasCaughtUp = false;
  /** Puts that had been applied at the last tick. */
  private puts = 0;

  constructor(
    private readonly state: Pick<State, "alarms" | "members" | "store">,
    private readonly replica: Replica,
    private readonly log: LogSpace,
    private readonly fullDisk: Pick<FullDisk, "verdict">,
    private readonly logger: Logger,
    private readonly auditLog?: AuditLog,
  ) {}

  /**
   * Returns why a write is rejected: it would exceed the quota, it is malformed, or the alarm is active. No
   * member would apply it under the alarm, but it would still be written to every WAL. Retrying clients would
   * then use up the space that a full disk has left for deletions and compactions.
   * @param cost the estimated number of bytes that the write adds
   * @param fault the validation error of the request, if any
   */
  rejection(cost: number, fault?: RpcError): RpcError | undefined {
    if (this.replica.quota.exceededBy(cost)) {
      this.raise();
      return ErrNoSpace;
    }
    return fault ?? (cost > 0 && this.state.alarms.noSpace ? ErrNoSpace : undefined);
  }

  onTick(nowMs: number): void {
    this.nowMs = nowMs;
    this.watchLog();
    this.watchDatabase();
    this.watchQuota();
    this.checkFreeSpace(nowMs);
    this.watchRemoved();
  }

  private watchLog(): void {
    const { log } = this;
    const problem = log.spaceProblem;
    if (!isFullDisk(problem)) return;
    const { verdict } = this.fullDisk;
    if (!this.mayRaise || verdict !== "needed") return log.retrySpace(true);
    if (problem === this.reported) return log.retrySpace(false);
    this.reported = problem;
    this.reportFull("no space for the next WAL segment", problem);
  }

  /** The database grows later than the WAL, and may be on another disk. */
  private watchDatabase(): void {
    const { spaceProblem } = this.replica;
    if (spaceProblem !== undefined && this.mayRaise && this.fullDisk.verdict === "needed")
      this.reportFull("no space for the database", spaceProblem);
  }

  private reportFull(what: string, { path, message }: DiskError): void {
    const remedy = "free space on this disk; the alarm is cleared automatically once there is enough";
    this.logger.error(`the disk is full: ${what}`, { path, error: message, remedy });
    this.raise();
  }

  /**
   * The member that receives a write checks only its own quota. The others apply it, and may have less space.
   */
  private watchQuota(): void {
    const { puts } = this.state.store.counters;
    if (puts !== this.puts && this.replica.quota.exceededBy(1)) this.raise();
    this.puts = puts;
  }

  private checkFreeSpace(nowMs: number): void {
    const isOwn = this.hasAlarm;
    const { log, replica } = this;
    const lacksSpace = (log.spaceProblem ?? replica.spaceProblem) !== undefined;
    const isFull = (lacksSpace && this.fullDisk.verdict !== "spared") || !replica.quota.hasRoom;
    this.wasFull = (isOwn || this.proposed) && (this.wasFull || isFull || !this.hasCaughtUp);
    this.hasCaughtUp ||= replica.hasAppliedInTerm;
    if (!isOwn || isFull) {
      this.freeSpaceSince = undefined;
      return;
    }
    this.freeSpaceSince ??= nowMs;
    if (
      this.proposed ||
      nowMs < this.freeSpaceSince + (this.wasFull ? FREE_SPACE_MS : DOUBTFUL_FREE_SPACE_MS)
    )
      return;
    this.freeSpaceSince = undefined;
    const reason = lacksSpace
      ? "the other members have a quorum with free space"
      : "there is free space again";
    this.logger.info(`${reason}; ending NOSPACE alarm`);
    this.propose(rpcpb.AlarmRequest_AlarmAction.DEACTIVATE);
  }

  /** Clears the alarm of a removed member, which cannot do that itself. */
  private watchRemoved(): void {
    const { replica } = this;
    const { alarms, members } = this.state;
    if (!alarms.noSpace || this.proposed || !replica.isLeader) return;
    const alarm = alarms.list(AlarmType.NOSPACE).find(({ memberId }) => members.isRemoved(memberId));
    if (alarm === undefined) return;
    this.logger.info("ending the NOSPACE alarm of a removed member", { "member-id": alarm.memberId });
    this.propose(rpcpb.AlarmRequest_AlarmAction.DEACTIVATE, alarm.memberId);
  }

  /** Whether the alarm is active for this member. */
  get hasAlarm(): boolean {
    const { replica } = this;
    const { alarms } = this.state;
    return alarms.noSpace && alarms.isActive(replica.localId, AlarmType.NOSPACE);
  }

  /** The alarm is active, or about to be. */
  get isKnown(): boolean {
    return this.proposed || this.state.alarms.noSpace;
  }

  /** The alarm is proposed only once, although many writes may hit the quota before it is applied. */
  private get mayRaise(): boolean {
    return !this.isKnown && this.nowMs >= this.retryAtMs;
  }

  private raise(): void {
    if (!this.mayRaise) return;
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
    // If the proposal fails, the next write that hits the quota raises the alarm again, or a later tick
    // clears it.
    proposeOwn(replica, Operation.Alarm, fields, (error) => {
      this.auditLog?.record("Alarm", "server", error, (line) => describeAlarm(line, fields));
      this.proposed = false;
      if (error === undefined) this.failures = 0;
      else this.retryAtMs = this.nowMs + backoffMs(RETRYING, this.failures++);
    });
  }
}
