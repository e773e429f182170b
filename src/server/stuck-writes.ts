// Finds out whether the cluster has stopped committing writes, for the health checks. A follower's own log does
// not always show that: a leader whose disk backlog is full appends nothing, so the cluster looks idle. While
// nothing is committed, a follower therefore asks the leader.

import { type Clock, withDeadline } from "#base";
import type { Replica } from "#replica";
import type { AskPeerStatus } from "./peers.js";

/** Probes commonly time out after a second, and a leader that responds late proves nothing. */
const ASK_MS_MAX = 500;

export class StuckWrites {
  /** The request in flight, which concurrent health checks share. */
  private asking: Promise<boolean> | undefined;

  constructor(
    private readonly replica: Pick<Replica, "hasLeader" | "isLeader" | "health" | "leader">,
    private readonly askPeerStatus: AskPeerStatus,
    private readonly clock: Clock,
  ) {}

  /** Resolves to whether writes have waited for long, here or at the leader, and none was committed. */
  async exist(): Promise<boolean> {
    const { hasLeader, health, isLeader } = this.replica;
    if (health.isStuck || isLeader || !hasLeader || !health.isQuiet) return health.isStuck;
    this.asking ??= this.askLeader().finally(() => {
      this.asking = undefined;
    });
    return this.asking;
  }

  private async askLeader(): Promise<boolean> {
    const peerStatus = await withDeadline(this.askPeerStatus(this.replica.leader), this.clock, ASK_MS_MAX);
    return typeof peerStatus === "object" && peerStatus.isStuck === true;
  }
}
