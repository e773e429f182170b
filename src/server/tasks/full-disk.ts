// Decides whether the cluster can keep writing without this member while its disk is full. It can if the
// other voters that respond and have free space form a quorum. Then no alarm is needed (no-space.ts): this
// member keeps working on the space that its WAL has preallocated, and exits if that runs out, as etcd does.
//
// A member reports its full disk before it asks the others, so of two members that fill up together at least
// one learns of the other. Go members report nothing and count as having space, and so does a voter that this
// member cannot reach but the leader can. A leader hands over, because it would make proposals wait for a
// database that cannot commit.

import { type DiskError, isFullDisk } from "#base";
import { hexId } from "#cluster";
import type { Environment } from "#config";
import type { MemberId } from "#proto";
import type { Replica } from "#replica";
import type { AskPeerStatus } from "../peers.js";
import type { Report } from "../placement/objection.js";
import type { BackgroundTask } from "./background-task.js";
import type { PlaceLeader } from "./place-leader.js";

const CHECK_INTERVAL_MS = 500;
/** Proposals wait during a leadership transfer, so one that has failed is not retried at once. */
const TRANSFER_INTERVAL_MS = 10_000;

/**
 * Whether the quorum depends on this member. "unknown" while its disk has space, and until the others have
 * responded.
 */
export type Verdict = "unknown" | "spared" | "needed";

export class FullDisk implements BackgroundTask {
  verdict: Verdict = "unknown";
  private isAsking = false;
  private nextCheckAtMs = 0;
  private nextTransferAtMs = 0;

  constructor(
    private readonly replica: Replica,
    private readonly wal: { readonly spaceProblem: unknown },
    private readonly placeLeader: Pick<PlaceLeader, "handOver">,
    private readonly askPeerStatus: AskPeerStatus,
    private readonly environment: Pick<Environment, "failure" | "logger">,
  ) {}

  /** Why the WAL or the database lacks space or inodes; undefined if neither does. */
  get problem(): DiskError | undefined {
    const { spaceProblem } = this.wal;
    return isFullDisk(spaceProblem) ? spaceProblem : this.replica.spaceProblem;
  }

  onTick(nowMs: number): void {
    const { problem, replica } = this;
    // No alarm can be committed without a leader, and a verdict from within a partition would be wrong after
    // it.
    if (problem === undefined || !replica.hasLeader) this.verdict = "unknown";
    else if (replica.isOnlyVoter) this.verdict = "needed";
    else if (!this.isAsking && nowMs >= this.nextCheckAtMs)
      this.check(problem, nowMs).catch((error: unknown) => this.environment.failure.report(error));
  }

  private async check({ path, message }: DiskError, nowMs: number): Promise<void> {
    const { replica } = this;
    const { voters, votersOutgoing } = replica.confState;
    const others = [...new Set([...voters, ...votersOutgoing])].filter((id) => id !== replica.localId);
    this.isAsking = true;
    this.nextCheckAtMs = nowMs + CHECK_INTERVAL_MS;
    const reports = await Promise.all(others.map((id) => this.reportOf(id)));
    this.isAsking = false;
    if (this.problem === undefined || !replica.hasLeader) return;
    const ofLeader = reports[others.indexOf(replica.leader)];
    // The fault is then probably on this side, for example a pause, and says nothing about the others.
    if (ofLeader === undefined && others.includes(replica.leader)) return;
    const healthy = others.filter((id, i) => hasSpace(id, reports[i], ofLeader));
    const isSpared = replica.isLearner || (isQuorum(healthy, voters) && isQuorum(healthy, votersOutgoing));
    if (isSpared && this.verdict !== "spared")
      this.environment.logger.error(
        "the disk is full; the other members have a quorum and keep accepting writes",
        {
          path,
          error: message,
          remedy: "free space or inodes on this disk; this member exits when its WAL cannot grow",
        },
      );
    this.verdict = isSpared ? "spared" : "needed";
    if (!isSpared || !replica.isLeader || nowMs < this.nextTransferAtMs) return;
    this.nextTransferAtMs = nowMs + TRANSFER_INTERVAL_MS;
    await this.placeLeader.handOver("full disk");
  }

  private async reportOf(id: MemberId): Promise<Report> {
    return this.replica.links.reaches(id) ? this.askPeerStatus(id) : undefined;
  }
}

/** Whether a voter is up and is not known to lack space. */
function hasSpace(id: MemberId, report: Report, ofLeader: Report): boolean {
  if (report !== undefined) return report === "unsupported" || report.isDiskFull !== true;
  return typeof ofLeader === "object" && ofLeader.disconnectedFrom?.includes(hexId(id)) === false;
}

/** The outgoing half of a configuration that is not joint is empty, and needs no quorum. */
function isQuorum(ids: readonly MemberId[], voters: readonly MemberId[]): boolean {
  return voters.length === 0 || 2 * voters.filter((id) => ids.includes(id)).length > voters.length;
}
