// Three members in front of the one store of server.ts. There is no Raft here, only what a client can observe
// of it: a member serves while it is in touch with a leader that has a quorum, and an election takes one to
// two election timeouts. Until its own timeout, a follower still believes in a leader that is gone.

import type { Scheduler } from "./scheduler.js";
import type { Server } from "./server.js";

export const ELECTION_MS = 1000;

/**
 * - killed: its connections are reset, and new ones are refused.
 * - frozen: it responds to nothing, and later handles everything that it was sent.
 * - powerless: its packets vanish, and its connections are reset when it returns.
 * - partitioned: it responds to clients, but cannot reach the other members.
 */
export type Condition = "healthy" | "killed" | "frozen" | "powerless" | "partitioned";

export class Member {
  condition: Condition = "healthy";
  /** Counts the starts. A connection does not outlive one. */
  boots = 0;
  /** Since when the member has not been able to serve. Undefined while it serves. */
  failingSince: number | undefined;

  constructor(readonly name: string) {}

  get responds(): boolean {
    return this.condition === "healthy" || this.condition === "partitioned";
  }

  get serves(): boolean {
    return this.failingSince === undefined;
  }
}

export class Cluster {
  readonly members = ["m1", "m2", "m3"].map((name) => new Member(name));
  /** Called after each change of a member, of the leader or of the network. */
  readonly listeners = new Set<() => void>();
  leader: Member | undefined = this.members[0];
  private isElecting = false;

  /** @param balancerLagMs how long the load balancer takes to notice that a member has failed */
  constructor(
    private readonly scheduler: Scheduler,
    private readonly server: Server,
    private readonly balancerLagMs: number,
    private readonly onElection: () => void,
  ) {}

  set(member: Member, condition: Condition): void {
    if (member.condition === "killed" || member.condition === "powerless") member.boots++;
    member.condition = condition;
    this.scheduler.say(() => `${member.name} is ${condition}`);
    this.update();
  }

  notify(): void {
    for (const listener of [...this.listeners]) listener();
  }

  /** Whether the member has been without a leader for at least `ms`. */
  isFailingFor({ failingSince }: Member, ms: number): boolean {
    return failingSince !== undefined && this.scheduler.now - failingSince >= ms;
  }

  /** The member to which the load balancer sends a new connection. Undefined if it drops the packets. */
  balanced(): Member | undefined {
    const alive = this.members.filter(({ condition }) => condition !== "killed");
    const ready = alive.filter((member) => !this.isFailingFor(member, this.balancerLagMs));
    const choices = ready.length > 0 ? ready : alive;
    return choices.length > 0 ? this.scheduler.pick(choices) : undefined;
  }

  private get voters(): Member[] {
    const healthy = this.members.filter(({ condition }) => condition === "healthy");
    return healthy.length >= 2 ? healthy : [];
  }

  private update(): void {
    const { scheduler, voters } = this;
    if (this.leader !== undefined && !voters.includes(this.leader)) this.leader = undefined;
    for (const member of this.members) {
      if (this.leader !== undefined && voters.includes(member)) member.failingSince = undefined;
      else member.failingSince ??= scheduler.now;
    }
    this.server.hasLeader = this.leader !== undefined;
    if (this.leader === undefined && voters.length > 0 && !this.isElecting) {
      this.isElecting = true;
      scheduler.after(ELECTION_MS * (1 + scheduler.random.float()), undefined, () => this.elect());
    }
    this.notify();
  }

  private elect(): void {
    const { scheduler, voters } = this;
    this.isElecting = false;
    if (voters.length === 0) return;
    const leader = scheduler.pick(voters);
    this.leader = leader;
    scheduler.say(() => `${leader.name} leads`);
    this.onElection();
    this.server.extendAll();
    this.update();
  }
}
