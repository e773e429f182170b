// Follows the changes of the leader as this member sees them. It logs and counts them, and tells a leadership
// transfer from the loss of a leader.

import type { Environment } from "#config";
import { type MemberId, NO_MEMBER } from "#proto";
import type { RawNode } from "#raft";
import type { Origin } from "./origin.js";

export class LeaderChanges {
  private known = NO_MEMBER;
  /** When the last leader was lost, by `Clock.now`; undefined while there is one. */
  private lostAt: number | undefined;
  private lastLeaderTerm = Number.NaN;

  constructor(
    private readonly node: Pick<RawNode, "isCutOff" | "leader" | "term">,
    private readonly origin: Pick<Origin, "localId" | "statistics">,
    private readonly environment: Pick<Environment, "clock" | "config" | "logger">,
  ) {}

  /**
   * Whether the election that is under way began while there still was a leader. A transfer takes milliseconds,
   * and the cluster may have started it by itself, so calls wait for it.
   */
  get looksLikeTransfer(): boolean {
    if (this.node.isCutOff || this.node.term !== this.lastLeaderTerm + 1) return false;
    // Raft forgets the leader when a message arrives, but `note` is called only in the next turn.
    if (this.lostAt === undefined) return true;
    const { clock, config } = this.environment;
    return clock.now() - this.lostAt < config.electionTimeoutMs / 2;
  }

  /** Returns whether a leader was elected since the last call, even if it is the same one as before. */
  note(isLearner: boolean): boolean {
    const { leader, term } = this.node;
    const { clock, logger } = this.environment;
    const { localId, statistics } = this.origin;
    if (leader === NO_MEMBER) this.lostAt ??= clock.now();
    if (leader === this.known) return false;
    logger.info(`raft.node: ${localId.toString(16)} ${describe(this.known, leader)} at term ${term}`);
    this.known = leader;
    if (leader === NO_MEMBER) return false;
    if (this.lostAt !== undefined) statistics.delays.note("no leader", clock.now() - this.lostAt);
    this.lostAt = undefined;
    // A standby forgets its leader when its own link fails, which is no election. A voter counts that, as in etcd.
    if (!isLearner || term !== this.lastLeaderTerm) statistics.leaderChanges++;
    this.lastLeaderTerm = term;
    return true;
  }
}

/** The wording is etcd's, because existing tools follow the leader by parsing the log. */
function describe(from: MemberId, to: MemberId): string {
  if (from === NO_MEMBER) return `elected leader ${to.toString(16)}`;
  if (to === NO_MEMBER) return `lost leader ${from.toString(16)}`;
  return `changed leader from ${from.toString(16)} to ${to.toString(16)}`;
}
