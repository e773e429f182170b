// Elections that need not wait for the election timeouts of 1 to 2 s. One follows the end of a leader's process, or its removal from the
// cluster: when nothing listens at its address any more, or the removal is applied, each follower forgets it, so that it grants votes. The
// other one follows the start of all members. The voters stand for election one after another, so that they do not split the votes.
//
// A wrong report does no harm: members that still have the leader refuse the pre-vote, and the leader's next message makes it
// known again. Renewals of leases stay safe, because a leader gives every lease an election timeout more than the leader before
// it can have acknowledged.

import { type MemberId, NO_MEMBER } from "#proto";
import type { RawNode } from "#raft";
import type { RaftDriver } from "./driver.js";

/** Time for the other members to notice the end of the leader, before the first candidate asks for their votes. */
export const NOTICE_MS = 10;

export class Succession {
  /** Each member has this time for its candidacy. Then it is the next one's turn. */
  private readonly stepMs: number;
  private turnAtMs = Number.POSITIVE_INFINITY;
  /** Term of the leader that is gone, or of the start. */
  private term = 0;

  constructor(
    private readonly driver: Pick<RaftDriver, "report" | "node">,
    private readonly localId: MemberId,
    electionTimeoutMs: number,
  ) {
    this.stepMs = electionTimeoutMs / 2;
  }

  /** The process of this member has ended, or it was removed. */
  onGone(id: MemberId, nowMs: number): void {
    const { node } = this.driver;
    if (node.leader !== id || node.isLeader) return;
    this.driver.report((raft) => raft.forgetLeader());
    const heirs = [...node.configuration.voters.ids()]
      .filter((voter) => voter !== id)
      .sort((a, b) => (a < b ? -1 : 1));
    const rank = heirs.indexOf(this.localId);
    if (rank >= 0) this.scheduleCampaign(rank, nowMs + NOTICE_MS);
  }

  /** The voters have no leader and stand for election from now on. @param rank of this member among them, 0 for the first */
  scheduleCampaign(rank: number, nowMs: number): void {
    this.term = this.driver.node.term;
    this.turnAtMs = nowMs + rank * this.stepMs;
  }

  /** To be called every 100 ms or so, and `NOTICE_MS` after `onGone`. */
  onTick(nowMs: number): void {
    if (nowMs < this.turnAtMs) return;
    // Repeated, as the others may not be ready to vote yet.
    if (nowMs < this.turnAtMs + this.stepMs) this.driver.report((node) => this.campaign(node));
    else this.turnAtMs = Number.POSITIVE_INFINITY;
  }

  /** Another member may have been elected, or have asked for votes, in the meantime. */
  private campaign(node: RawNode): void {
    if (node.leader === NO_MEMBER && node.term === this.term) node.campaign();
    else this.turnAtMs = Number.POSITIVE_INFINITY;
  }
}
