// A fault that tempts a follower to confirm a stale read (raft/witnesses.ts). The leader, that follower (the
// reader) and all learners are partitioned and paused, until the other voters have elected a leader and written.
// They resume in the old term, and a client reads from the reader. It can then hear from
//
// - the former leader and the learners,
// - voters that are in the new term,
// - the witnesses of its earlier reads, whose responses arrive once more.
//
// Half of the time, the reader has also missed a change from five voters to three, so that the stranded members
// are a quorum of the voters that it knows. The fault checks nothing: the read is part of the history.

import type { SeededRandom } from "#base";
import { isWitnessMessage, MessageType, type RaftMessage } from "#proto";
import type { SimCluster } from "./cluster.js";
import { EventKind } from "./event-queue.js";
import type { Host } from "./host.js";
import type { Network, SendListener } from "./network.js";
import type { Operator } from "./operator.js";
import type { Plan } from "./plan.js";
import type { World } from "./world.js";

const POLL_MS = 50;
/** The fault is given up if one of its steps takes this many election timeouts. */
const STEP_TIMEOUTS = 5;

export class StrandedLeader {
  private isActive = false;
  private paused: readonly Host[] = [];
  private blocked: (readonly [Host, Host])[] = [];

  constructor(
    private readonly world: World,
    private readonly plan: Plan,
    private readonly cluster: SimCluster,
    private readonly network: Network,
    private readonly operator: Operator,
  ) {}

  /** @returns what is done, or undefined if the cluster is not ready for it */
  begin(random: SeededRandom): string | undefined {
    const { leader, serving } = this.cluster;
    const others = serving.filter((host) => host !== leader);
    if (this.isActive || leader === undefined || others.length < 4) return undefined;
    const followers = Array.from({ length: 4 }, () => others.splice(random.below(others.length), 1)[0]);
    const shrinks = random.below(2) === 0;
    const listener = this.repeatingResponsesTo(followers[0]);
    this.isActive = true;
    this.network.listeners.add(listener);
    this.run(leader, followers, shrinks).finally(() => {
      this.network.listeners.delete(listener);
      this.partition([], []);
      this.paused = [];
      this.isActive = false;
    });
    return `m${leader.place} with m${followers[0].place}${shrinks ? ", which misses a change" : ""}`;
  }

  private async run(leader: Host, followers: readonly Host[], shrinks: boolean): Promise<void> {
    const { cluster, operator, plan } = this;
    const [reader] = followers;
    const majority = followers.slice(shrinks ? 2 : 1);
    if (!(await this.changeVoters(leader, followers))) return;
    if (!(await this.completes(operator.read(reader)))) return;
    // After this long without a read, the next one asks all voters.
    if (!(await this.completes(this.world.sleep(plan.electionTimeoutMs, EventKind.Fault)))) return;
    if (shrinks) {
      this.paused = [reader];
      this.partition([reader], [leader]);
      if (!(await this.changeVoters(leader, majority))) return;
    }
    const stranded = cluster.active.filter((host) => !majority.includes(host));
    this.paused = stranded;
    this.partition(stranded, majority);
    if (!(await this.until(() => majority.some((host) => host === cluster.leader)))) return;
    if (!(await this.completes(operator.write(majority[0])))) return;
    this.partition(stranded, majority, (a, b) => a === reader && b !== cluster.leader);
    this.paused = [];
    void operator.read(reader);
    await this.world.sleep(plan.electionTimeoutMs, EventKind.Fault);
  }

  /** Whenever the reader asks a witness, it also gets that witness's previous response. */
  private repeatingResponsesTo({ memberId }: Host): SendListener {
    const responses = new Map<bigint, RaftMessage>();
    return (_life, message) => {
      if (!isWitnessMessage(message)) return;
      if (message.type === MessageType.ReadIndexResp) {
        if (message.to === memberId) responses.set(message.from, message);
      } else if (message.from === memberId) {
        const previous = responses.get(message.to);
        if (previous !== undefined) this.network.sendLate(previous, 0);
      }
    };
  }

  private changeVoters(leader: Host, followers: readonly Host[]): Promise<boolean> {
    const ids = [leader, ...followers].map(({ memberId }) => memberId);
    // A follower that has not applied the change cannot win an election without the former voters.
    const hasApplied = ({ server }: Host): boolean => {
      const voters = server?.replica.node.configuration.voters;
      return (
        voters?.isJoint === false && voters.incoming.size === ids.length && ids.every((id) => voters.has(id))
      );
    };
    this.operator.joint.changeTo(ids);
    return this.until(() => [leader, ...followers].every(hasApplied));
  }

  /** Replaces this fault's partition. */
  private partition(
    side: readonly Host[],
    rest: readonly Host[],
    spares?: (a: Host, b: Host) => boolean,
  ): void {
    for (const [from, to] of this.blocked) this.network.unblock(from, to);
    this.blocked = [];
    for (const a of side) for (const b of rest) if (!spares?.(a, b)) this.blocked.push([a, b], [b, a]);
    for (const [from, to] of this.blocked) this.network.block(from, to, true);
  }

  private completes(work: Promise<unknown>): Promise<boolean> {
    let isDone = false;
    work.finally(() => {
      isDone = true;
    });
    return this.until(() => isDone);
  }

  /** Keeps the paused members paused while it waits. Returns false if the step or the safety phase runs out. */
  private async until(isDone: () => boolean): Promise<boolean> {
    const { world, plan } = this;
    const endMs = Math.min(world.now + STEP_TIMEOUTS * plan.electionTimeoutMs, plan.safetyMs - 2 * POLL_MS);
    while (world.now < endMs) {
      if (isDone()) return true;
      for (const host of this.paused) host.pause(2 * POLL_MS);
      await world.sleep(POLL_MS, EventKind.Fault);
    }
    return false;
  }
}
