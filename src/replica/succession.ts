// Starts an election early, without waiting for the election timeout of 1 to 2 s, when it is known that there
// is no leader. That is the case when the leader's process has exited (nothing listens at its address), when
// its removal is applied, and when all members have just started. Followers then forget the leader, so that
// they grant votes, and campaign one after another, so that they do not split the vote.
//
// A false alarm does no harm: members that still have the leader reject the pre-vote, and the leader's next
// message restores it. Lease renewals stay safe, because a new leader extends every lease by an election
// timeout.

import { type MemberId, NO_MEMBER } from "#proto";
import type { RawNode } from "#raft";
import type { RaftDriver } from "./driver.js";

/** How long the first candidate waits, so that the other members also notice that the leader is gone. */
export const NOTICE_MS = 10;

export class Succession {
  /** The time that each member has for its campaign before the next one starts. */
  private readonly stepMs: number;
  private turnAtMs = Number.POSITIVE_INFINITY;
  /** The term of the lost leader, or the term at startup. */
  private term = 0;

  constructor(
    private readonly driver: Pick<RaftDriver, "report" | "node">,
    private readonly localId: MemberId,
    electionTimeoutMs: number,
  ) {
    this.stepMs = electionTimeoutMs / 2;
  }

  /** Called when the process of member `id` has exited, or that member was removed. */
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

  /**
   * Schedules this member's campaign.
   * @param rank its place in the order of the voters, from 0
   */
  scheduleCampaign(rank: number, nowMs: number): void {
    this.term = this.driver.node.term;
    this.turnAtMs = nowMs + rank * this.stepMs;
  }

  /** To be called every 100 ms or so, and `NOTICE_MS` after `onGone`. */
  onTick(nowMs: number): void {
    if (nowMs < this.turnAtMs) return;
    // Campaign at every tick of this member's slot, because the others may not be ready to vote yet.
    if (nowMs < this.turnAtMs + this.stepMs) this.driver.report((node) => this.campaign(node));
    else this.turnAtMs = Number.POSITIVE_INFINITY;
  }

  /** Another member may have been elected, or have asked for votes, in the meantime. */
  private campaign(node: RawNode): void {
    if (node.leader === NO_MEMBER && node.term === this.term) node.campaign();
    else this.turnAtMs = Number.POSITIVE_INFINITY;
  }
}
