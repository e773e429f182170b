// Faults that the cluster simulator injects at a precisely chosen moment. They watch the messages that
// members send, and strike when Raft is most vulnerable, for example right after a vote or a new leader's
// first append. Random faults reach the same moments, but too rarely.

import type { SeededRandom } from "#base";
import { type MemberId, MessageType, type RaftMessage } from "#proto";
import type { SimCluster } from "./cluster.js";
import { EventKind } from "./event-queue.js";
import type { Host } from "./host.js";
import type { Life } from "./life.js";
import type { Network, SendListener } from "./network.js";
import { type Plan, pick } from "./plan.js";
import type { World } from "./world.js";

/** Number of election timeouts after which the fault no longer waits for a new leader. */
const FLAPPING_TIMEOUTS = 16;
const VOTING_TIMEOUTS = 5;
/** Number of a leader's appends that are held back. */
const HELD_MAX = 8;

export class AimedFaults {
  private readonly listening = new Set<SendListener>();
  private isStopped = false;

  constructor(
    private readonly world: World,
    private readonly plan: Plan,
    private readonly cluster: SimCluster,
    private readonly network: Network,
  ) {}

  stop(): void {
    this.isStopped = true;
    for (const listener of this.listening) this.network.listeners.delete(listener);
  }

  /**
   * Partitions each of the next few leaders at its first append, which reaches one follower or none. Each of
   * them then has entries that no other log has, and returns with them in a later term.
   */
  flapLeader(random: SeededRandom): string {
    const { electionTimeoutMs } = this.plan;
    let left = 2 + random.below(4);
    const text = `the next ${left} leaders`;
    const struck = new Set<number>();
    const onSend = (life: Life, message: RaftMessage): void => {
      if (!isOwnAppend(message) || struck.has(message.term)) return;
      struck.add(message.term);
      this.cutOff(life, random, (1.2 + 2.5 * random.float()) * electionTimeoutMs);
      if (--left === 0) this.unlisten(onSend);
    };
    this.listen(onSend, FLAPPING_TIMEOUTS * electionTimeoutMs);
    return text;
  }

  /**
   * Partitions a leader as it appends. Its appends reach each follower right after that follower has
   * acknowledged a later leader's entry with the same index.
   */
  delayAppends(random: SeededRandom): void {
    const { electionTimeoutMs } = this.plan;
    const held: RaftMessage[] = [];
    let heldTerm = 0;
    const onSend = (life: Life, message: RaftMessage): void => {
      if (isOwnAppend(message) && (heldTerm === 0 || (message.term === heldTerm && held.length < HELD_MAX))) {
        if (heldTerm === 0) this.cutOff(life, random, (1.5 + 2 * random.float()) * electionTimeoutMs);
        heldTerm = message.term;
        held.push(message);
      }
      if (message.type !== MessageType.AppResp || message.reject || message.term <= heldTerm) return;
      const at = held.findIndex(({ to, index }) => to === life.memberId && message.index > index);
      if (heldTerm > 0 && at >= 0) this.network.sendLate(held.splice(at, 1)[0], random.float());
    };
    this.listen(onSend, FLAPPING_TIMEOUTS * electionTimeoutMs);
  }

  /** Crashes the leader, delays requests for votes, and restarts each member right after it has voted. */
  crashVoters(random: SeededRandom): string {
    const { electionTimeoutMs } = this.plan;
    const { linkFaults } = this.network;
    const lastsMs = VOTING_TIMEOUTS * electionTimeoutMs;
    linkFaults.voteDelayMs = electionTimeoutMs * random.float();
    this.later(lastsMs, () => {
      linkFaults.voteDelayMs = 0;
    });
    this.listen((life, message) => {
      const isVote = message.type === MessageType.VoteResp && !message.reject;
      if ((!isVote && message.type !== MessageType.Vote) || random.below(2) === 0) return;
      const kind = random.below(2) === 0 ? "crash" : "power loss";
      this.later(random.float() * 2, () => {
        if (life.isOver) return;
        this.cluster.byId(life.memberId)?.crash(kind, "with its vote just given", 1 + random.float() * 20);
      });
    }, lastsMs);
    const leader = this.cluster.leader;
    leader?.crash("crash", "", electionTimeoutMs * random.float());
    return leader === undefined ? "" : `m${leader.place} leads`;
  }

  /** Delays the next snapshot, so that it arrives after a later one. */
  lateSnapshot(lastsMs: number): void {
    const { network } = this;
    network.lateSnapshots++;
    this.later(lastsMs, () => {
      network.lateSnapshots = 0;
    });
  }

  /**
   * Liveness phase: restarts the leader and another voter, and drops all messages to that voter. A majority
   * stays connected.
   * @returns false if the cluster was not ready for it
   */
  turnDeaf(random: SeededRandom): boolean {
    const { cluster, network } = this;
    const leader = cluster.leader;
    const configuration = leader?.server?.replica.node.configuration;
    if (leader === undefined || configuration === undefined || configuration.isJoint) return false;
    const voters = hostsOf(cluster, configuration.voters.ids());
    const others = voters.filter((host) => host !== leader);
    // A leader that was demoted keeps leading, but is not a voter.
    if (voters.length < 3 || voters.some((host) => !host.isServing)) return false;
    const deaf = pick(random, others);
    for (const host of cluster.active) if (host !== deaf) network.block(host, deaf, true);
    deaf.isDeaf = true;
    deaf.crash("crash", "and receives nothing", 1);
    leader.crash("crash", "while another receives nothing", 1);
    return true;
  }

  /** Blocks both directions, and sometimes leaves one follower connected. */
  private cutOff(leader: Life, random: SeededRandom, lastsMs: number): void {
    const { cluster, network, world } = this;
    const others = cluster.active.filter(({ place }) => place !== leader.place);
    const spared = random.below(3) === 0 ? pick(random, others) : undefined;
    const cut = others.filter((other) => other !== spared);
    world.say(() => `m${leader.place} is cut off as it leads, for ${Math.round(lastsMs)} ms`);
    for (const other of cut) {
      network.block(leader, other, true);
      network.block(other, leader, true);
    }
    this.later(lastsMs, () => {
      for (const other of cut) {
        network.unblock(leader, other);
        network.unblock(other, leader);
      }
    });
  }

  private listen(listener: SendListener, lastsMs: number): void {
    this.listening.add(listener);
    this.network.listeners.add(listener);
    this.later(lastsMs, () => this.unlisten(listener));
  }

  private unlisten(listener: SendListener): void {
    this.listening.delete(listener);
    this.network.listeners.delete(listener);
  }

  private later(ms: number, run: () => void): void {
    this.world.after(ms, EventKind.Fault, () => {
      if (!this.isStopped) run();
    });
  }
}

/** Returns true if the message appends an entry of the leader's own term. */
function isOwnAppend({ type, entries, term }: RaftMessage): boolean {
  return type === MessageType.App && entries.at(-1)?.term === term;
}

function hostsOf(cluster: SimCluster, ids: readonly MemberId[]): Host[] {
  return ids.map((id) => cluster.byId(id)).filter((host) => host !== undefined);
}
