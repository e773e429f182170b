// Chooses the target of every leadership transfer that a member starts by itself. As a background task, it
// moves leadership away if this member's disk stays slower than the others', if only another voter can commit
// writes, or if another voter has a higher --leader-priority.
//
// It samples Raft's progress at every tick, and placement/ makes the decisions. It asks each voter for its
// priority once per connection, since the flag can change only with a restart. Members of the Go etcd have
// priority 0.

import { withDeadline } from "#base";
import { hexId, type Membership, quorumOf } from "#cluster";
import type { Environment } from "#config";
import { PROBED_PEER_STATUS_MS_MAX } from "#peer";
import type { MemberId } from "#proto";
import type { Replica } from "#replica";
import type { AskPeerStatus } from "../peers.js";
import { FORGET_MS } from "../placement/backoff.js";
import {
  isElectable,
  lastResort,
  objectionTo,
  omitsLinks,
  type Report,
  successorOfStuck,
  withLinks,
} from "../placement/objection.js";
import { type Follower, type Move, Placement } from "../placement/placement.js";
import type { BackgroundTask } from "./background-task.js";
import type { TransferLeadership } from "./transfer-leadership.js";

const ASK_AGAIN_MS = 10_000;

type Reason = Move["reason"] | "full disk" | "shutdown" | "no longer listed";

interface Voter {
  /** Identifies the connection during which the voter was asked. */
  readonly activeSince: number | undefined;
  /** Undefined until the voter has responded. */
  priority: number | undefined;
  askedAtMs: number;
}

export class PlaceLeader implements BackgroundTask {
  private readonly voters = new Map<MemberId, Voter>();
  private readonly placement: Placement;
  /** The transfer in progress, including the choice of its target. */
  private moving: Promise<void> | undefined;
  /** When each cause for which leadership stays was last seen. It is logged again only after a break. */
  private readonly delaySeenMs = new Map<string, number>();
  /** When this member last offered leadership because its disk was full. */
  private fullDiskMoveMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly members: Pick<Membership, "list">,
    isCorrupt: (id: MemberId) => boolean,
    private readonly replica: Replica,
    private readonly transfers: Pick<TransferLeadership, "transfer">,
    private readonly askPeerStatus: AskPeerStatus,
    private readonly environment: Pick<Environment, "clock" | "config" | "failure" | "logger">,
  ) {
    this.placement = new Placement(environment.config.leaderPriority, isCorrupt);
  }

  onLeadership(): void {
    this.placement.onLeadership(this.replica.leader, this.environment.clock.now());
    this.voters.clear();
    this.delaySeenMs.clear();
  }

  onTick(nowMs: number): void {
    const { isLeader, isOnlyVoter, node, driver } = this.replica;
    if (!isLeader || isOnlyVoter || node.isTransferring || this.moving !== undefined) return;
    const lacksSpace = this.replica.spaceProblem !== undefined;
    const move = this.placement.observe({
      nowMs,
      lastIndex: node.last.index,
      commitIndex: node.commitIndex,
      durableIndex: node.durableIndex,
      isBacklogFull: driver.backlog.stopsLeader,
      isDiskStalled: driver.backlog.hasStalled || lacksSpace,
      isStuck: this.replica.health.isStuck,
      followers: this.followers(nowMs),
      quorum: this.quorum,
    });
    if (move === undefined) return;
    const reason = lacksSpace && move.reason === "slow disk" ? "full disk" : move.reason;
    if (move.delay !== undefined) return this.logDelay(reason, move.delay);
    this.move(reason, move.candidates, move.isUrgent).catch((error: unknown) =>
      this.environment.failure.report(error),
    );
  }

  /**
   * If this member leads, transfers leadership to the best voter. The choice and the transfer take at most one
   * election timeout each, after a move that is already under way. The member may be about to exit, so it does
   * not wait for backoffs, unless its disk is full yet again. Once that blocks writes, `onTick`
   * makes an urgent move.
   */
  async handOver(reason: "full disk" | "shutdown"): Promise<void> {
    while (this.moving !== undefined) await this.moving;
    if (!this.replica.isLeader) return;
    const nowMs = this.environment.clock.now();
    const ranked = this.placement.rank(this.followers(nowMs), nowMs);
    const isRepeated = reason === "full disk" && nowMs - this.fullDiskMoveMs < FORGET_MS;
    if (!isRepeated) return this.move(reason, ranked, reason === "shutdown");
    const { candidates, delay } = this.placement.pace(ranked, nowMs);
    return delay === undefined ? this.move(reason, candidates, false) : this.logDelay(reason, delay);
  }

  /** Returns the best of these voters for a leader that is to be removed, or undefined if none can lead. */
  successorAmong(ids: readonly MemberId[]): Promise<MemberId | undefined> {
    const nowMs = this.environment.clock.now();
    const followers = this.followers(nowMs).filter(({ id }) => ids.includes(id));
    return this.choose("no longer listed", this.placement.rank(followers, nowMs), false);
  }

  private get quorum(): number {
    return quorumOf(this.replica.node.confState().voters.length);
  }

  private move(reason: Reason, candidates: readonly MemberId[], isUrgent: boolean): Promise<void> {
    this.moving = this.transfer(reason, candidates, isUrgent).finally(() => {
      this.moving = undefined;
    });
    return this.moving;
  }

  private async transfer(reason: Reason, candidates: readonly MemberId[], isUrgent: boolean): Promise<void> {
    const { clock, config, logger } = this.environment;
    const { term } = this.replica;
    const to = await (reason === "stuck writes"
      ? this.chooseWithQuorum(candidates)
      : this.choose(reason, candidates, isUrgent));
    if (to === undefined || !this.replica.isLeader || this.replica.term !== term) return;
    if (reason === "full disk") this.fullDiskMoveMs = clock.now();
    const fields = { "transferee-member-id": hexId(to), reason };
    logger[reason === "shutdown" || reason === "leader priority" ? "info" : "warn"](
      "moving leadership to another member",
      fields,
    );
    const error = await this.transfers.transfer(to, config.electionTimeoutMs);
    if (error === undefined) return;
    this.placement.onFailed(to, clock.now());
    logger.warn("leadership transfer failed", { ...fields, error: error.message });
  }

  /**
   * Returns the first candidate that reports no problem.
   * @param isUrgent this member cannot go on as the leader, so any successor is better than none
   */
  private async choose(
    reason: Reason,
    candidates: readonly MemberId[],
    isUrgent: boolean,
  ): Promise<MemberId | undefined> {
    const { links } = this.replica;
    const all = this.members.list().map(({ id }) => id);
    const connected = all.filter((id) => links.activeSince(id) !== undefined);
    const reports = this.survey();
    const electors = this.electors(reason);
    const objections: string[] = [];
    const silent: MemberId[] = [];
    let fallback: MemberId | undefined;
    for (const id of candidates) {
      const own = await reports.get(id);
      const report = omitsLinks(own) ? withLinks(id, own, await allOf(reports)) : own;
      const objection = objectionTo(report, connected);
      if (objection === undefined) return id;
      if (isUrgent && !isNoBetter(report, reason) && isElectable(report, electors, this.quorum))
        fallback ??= id;
      if (isUrgent && report === undefined) silent.push(id);
      objections.push(`${hexId(id)} cannot lead, because ${objection}`);
      this.placement.onUnfit(id);
    }
    if (fallback !== undefined) return fallback;
    if (reason === "shutdown") return candidates.at(0);
    const to = await this.chooseSilent(silent, reason);
    if (to === undefined)
      this.logDelay(reason, objections.sort().join("; ") || "the other voters are disconnected or corrupt");
    return to;
  }

  /** A voter whose disk hangs is silent too while it probes that disk, so this waits until a probe must have ended. */
  private async chooseSilent(candidates: readonly MemberId[], reason: Reason): Promise<MemberId | undefined> {
    if (candidates.length === 0) return undefined;
    const reports = await allOf(this.survey(PROBED_PEER_STATUS_MS_MAX));
    const better = candidates.filter((id) => !isNoBetter(reports.get(id), reason));
    return lastResort(better, reports, this.electors(reason), this.quorum);
  }

  /**
   * Returns the voters whose votes an urgent move can count on. A vote must be durable, and while writes are
   * blocked, every WAL that works has the last entry. Once they are stuck, a voter that this member cannot
   * reach is presumed to work.
   */
  private electors(reason: Reason): MemberId[] {
    const { health, localId, node } = this.replica;
    const followers = this.followers(this.environment.clock.now());
    const matches = new Map(followers.map(({ id, match }) => [id, match])).set(localId, node.durableIndex);
    return node.confState().voters.filter((id) => {
      const match = matches.get(id);
      return match === undefined ? health.isStuck : reason === "shutdown" || match >= node.last.index;
    });
  }

  /** Asks all voters about their disks and links, and returns a candidate that could commit writes. */
  private async chooseWithQuorum(candidates: readonly MemberId[]): Promise<MemberId | undefined> {
    const { localId, node } = this.replica;
    const pending = this.survey();
    const own = this.replica.health.probeDisk().then((works) => ({ isDiskHung: !works }));
    const reports = await allOf(pending.set(localId, own));
    const to = successorOfStuck({ reports, leader: localId, voters: node.confState().voters }, candidates);
    if (typeof to !== "string") return to;
    for (const id of candidates) this.placement.onUnfit(id);
    this.logDelay("stuck writes", to);
    return undefined;
  }

  private survey(timeoutMs = this.environment.config.electionTimeoutMs): Map<MemberId, Promise<Report>> {
    const { clock } = this.environment;
    const followers = this.followers(clock.now());
    return new Map(
      followers.map(({ id }) => [id, withDeadline(this.askPeerStatus(id, true), clock, timeoutMs)]),
    );
  }

  private logDelay(reason: Reason, cause: string): void {
    const { clock, logger } = this.environment;
    const isNew = clock.now() - (this.delaySeenMs.get(cause) ?? Number.NEGATIVE_INFINITY) >= FORGET_MS;
    this.delaySeenMs.set(cause, clock.now());
    if (isNew) logger.warn("not moving leadership yet", { reason, cause });
  }

  private followers(nowMs: number): Follower[] {
    const { localId, node } = this.replica;
    return node.status().members.flatMap(({ id, match, isLearner }) => {
      const voter = id === localId || isLearner ? undefined : this.connectedVoter(id, nowMs);
      return voter === undefined ? [] : [{ id, match, priority: voter.priority ?? Number.MIN_SAFE_INTEGER }];
    });
  }

  private connectedVoter(id: MemberId, nowMs: number): Voter | undefined {
    const { links } = this.replica;
    const activeSince = links.activeSince(id);
    // A voter that this member cannot dial may still replicate through connections of its own.
    if (activeSince === undefined && !links.reaches(id)) return undefined;
    let voter = this.voters.get(id);
    if (voter === undefined || voter.activeSince !== activeSince) {
      voter = { activeSince, priority: undefined, askedAtMs: Number.NEGATIVE_INFINITY };
      this.voters.set(id, voter);
    }
    if (voter.priority === undefined && nowMs - voter.askedAtMs >= ASK_AGAIN_MS) {
      voter.askedAtMs = nowMs;
      this.askPriority(id, voter);
    }
    return voter;
  }

  private askPriority(id: MemberId, voter: Voter): void {
    this.askPeerStatus(id).then(
      (peerStatus) => {
        if (peerStatus === undefined) return;
        voter.priority = peerStatus === "unsupported" ? 0 : (peerStatus.leaderPriority ?? 0);
      },
      (error: unknown) => this.environment.failure.report(error),
    );
  }
}

/** Members whose disks are all full would pass leadership around. */
function isNoBetter(report: Report, reason: Reason): boolean {
  return reason === "full disk" && typeof report === "object" && report.isDiskFull === true;
}

async function allOf(reports: ReadonlyMap<MemberId, Promise<Report>>): Promise<Map<MemberId, Report>> {
  return new Map(await Promise.all([...reports].map(async ([id, report]) => [id, await report] as const)));
}
