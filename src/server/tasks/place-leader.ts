// A background task that moves leadership away from this member if its disk stays slower than the others', or
// if another voter has a higher --leader-priority. It samples Raft's progress at every tick, and
// placement/placement.ts makes the decision. It asks each voter for its priority once per connection, since
// the flag can change only with a restart. Members of the Go etcd have priority 0.

import { hexId, type Membership } from "#cluster";
import type { Environment } from "#config";
import type { MemberId } from "#proto";
import type { Replica } from "#replica";
import type { Questions } from "../peers.js";
import { type Follower, type Move, Placement } from "../placement/placement.js";
import type { BackgroundTask } from "./background-task.js";
import type { TransferLeadership } from "./transfer-leadership.js";

/** Proposals wait during a transfer, so a voter that has failed to take over is left alone for this long. */
const FAILED_TRANSFER_BACKOFF_MS = 60_000;
const ASK_AGAIN_MS = 10_000;

interface Voter {
  /** Identifies the connection during which the voter was asked. */
  readonly activeSince: number;
  /** Undefined until the voter has responded. */
  priority: number | undefined;
  askedAtMs: number;
  excludedUntilMs: number;
}

export class PlaceLeader implements BackgroundTask {
  private readonly voters = new Map<MemberId, Voter>();
  private placement: Placement | undefined;

  constructor(
    private readonly members: Membership,
    private readonly replica: Replica,
    private readonly transfers: Pick<TransferLeadership, "transfer">,
    private readonly ask: Pick<Questions, "standing">,
    private readonly environment: Pick<Environment, "clock" | "config" | "failure" | "logger">,
  ) {}

  onLeadership(): void {
    this.placement = undefined;
    this.voters.clear();
  }

  onTick(nowMs: number): void {
    const { isLeader, isOnlyVoter, node, driver } = this.replica;
    if (!isLeader || isOnlyVoter || node.isTransferring) return;
    this.placement ??= new Placement(this.environment.config.leaderPriority ?? 0);
    const move = this.placement.observe({
      lastIndex: node.last.index,
      commitIndex: node.commitIndex,
      durableIndex: node.durableIndex,
      isBacklogFull: driver.backlog.stopsLeader,
      followers: this.followers(nowMs),
    });
    if (move !== undefined) this.transfer(move, nowMs);
  }

  private followers(nowMs: number): Follower[] {
    const { localId, node } = this.replica;
    return node.status().members.flatMap(({ id, match, isLearner }) => {
      const voter = id === localId || isLearner ? undefined : this.connectedVoter(id, nowMs);
      if (voter?.priority === undefined || nowMs < voter.excludedUntilMs) return [];
      return [{ id, match, priority: voter.priority }];
    });
  }

  private connectedVoter(id: MemberId, nowMs: number): Voter | undefined {
    const activeSince = this.replica.links.activeSince(id);
    if (activeSince === undefined) return undefined;
    let voter = this.voters.get(id);
    if (voter?.activeSince !== activeSince) {
      voter = { activeSince, priority: undefined, askedAtMs: Number.NEGATIVE_INFINITY, excludedUntilMs: 0 };
      this.voters.set(id, voter);
    }
    if (voter.priority === undefined && nowMs - voter.askedAtMs >= ASK_AGAIN_MS) {
      voter.askedAtMs = nowMs;
      this.askPriority(id, voter);
    }
    return voter;
  }

  private askPriority(id: MemberId, voter: Voter): void {
    const { localId, origin } = this.replica;
    this.ask.standing(this.members.member(id)?.peerUrls ?? [], origin.clusterId, localId).then(
      (standing) => {
        // A voter with a full disk would hand leadership back, so it is asked again later.
        if (standing === undefined || (standing !== "unsupported" && standing.isDiskFull === true)) return;
        voter.priority = standing === "unsupported" ? 0 : (standing.leaderPriority ?? 0);
      },
      (error: unknown) => this.environment.failure.report(error),
    );
  }

  private transfer({ to, reason }: Move, nowMs: number): void {
    const { config, logger } = this.environment;
    const fields = { "transferee-member-id": hexId(to), reason };
    logger[reason === "slow disk" ? "warn" : "info"]("moving leadership to another member", fields);
    // A successful transfer ends this leadership, and with it the exclusion.
    this.voters.get(to)!.excludedUntilMs = nowMs + FAILED_TRANSFER_BACKOFF_MS;
    this.placement = undefined;
    void this.transfers.transfer(to, config.electionTimeoutMs).then((error) => {
      if (error !== undefined) logger.warn("leadership transfer failed", { ...fields, error: error.message });
    });
  }
}
