// The simulated network between members, and between clients and members. Every Raft message is encoded and
// decoded by the real codecs of the peer protocol. Each directed link has a delay, and may block, lose,
// duplicate or reorder messages; without reordering it keeps their order, like a connection. A link stays
// blocked until the last fault that blocks it is over. Database snapshots have separate streams, which can
// break midway.

import type { SeededRandom } from "#base";
import { type MemberId, MessageType, type RaftMessage, type SnapshotTransfer } from "#proto";
import type { PeerLinks, Server } from "#server";
import { EventKind } from "./event-queue.js";
import type { Host } from "./host.js";
import type { Life } from "./life.js";
import { LinkCodec } from "./link-codec.js";
import { around, type Plan } from "./plan.js";
import { SnapshotDelivery } from "./snapshot-delivery.js";
import type { World } from "./world.js";

/** Faults that affect all links. */
export interface LinkFaults {
  loss: number;
  duplicate: number;
  extraDelayMs: number;
  clientLoss: number;
  /** Probability that a message is delivered after later ones. */
  heldBack: number;
  /** Highest additional delay of requests for votes, in milliseconds. */
  voteDelayMs: number;
}

/** Additional delay of what a member sends, and of what is sent to it. */
export interface Slowness {
  readonly outMs: number;
  readonly inMs: number;
}

const NO_FAULTS: LinkFaults = {
  loss: 0,
  duplicate: 0,
  extraDelayMs: 0,
  clientLoss: 0,
  heldBack: 0,
  voteDelayMs: 0,
};

/** Average delay of a message that is held back. */
const HELD_BACK_MS = 700;
const LATE_SNAPSHOT_MS = 1500;
/** A broken connection is dialled again after this time. */
const REDIAL_MS = 100;

/** One end of a link: a machine or the process on it. */
export type End = Host | Life;

export type SendListener = (life: Life, message: RaftMessage) => void;

export class Network {
  readonly linkFaults: LinkFaults = { ...NO_FAULTS };
  /** Members with slow links, by place. */
  readonly slowHosts = new Map<number, Slowness>();
  /** The probability that a snapshot transfer breaks midway. */
  snapshotCut = 0;
  /** How many of the next snapshots arrive only after their sender has given up. */
  lateSnapshots = 0;
  private lossAlways: number;
  private clientLossAlways: number;
  messages = 0;
  /** Called with each message that a member sends, before any fault applies to it. */
  readonly listeners = new Set<SendListener>();
  private readonly random: SeededRandom;
  private readonly connections = new WeakMap<Life, Map<Life, number>>();
  private readonly hosts = new Map<MemberId, Host>();
  /** Number of faults that block a link. */
  private readonly blocks = new Map<number, number>();
  /** Links whose sender does not notice that they are blocked. */
  private readonly halfOpen = new Set<number>();
  private readonly distancesMs = new Map<number, number>();
  private readonly lastArrival = new Map<number, number>();
  /** Codecs of the streams between members, by link. A broken connection gets a new one. */
  private readonly codecs = new Map<number, LinkCodec>();

  constructor(
    private readonly world: World,
    private readonly plan: Plan,
  ) {
    this.random = world.fork("network");
    this.lossAlways = plan.netLoss;
    this.clientLossAlways = plan.clientLoss;
  }

  join(host: Host): void {
    this.hosts.set(host.memberId, host);
  }

  /** To be called before a machine's member gets another ID. Messages to the former one are lost. */
  changeId(host: Host, id: MemberId): void {
    this.hosts.delete(host.memberId);
    this.hosts.set(id, host);
    for (const other of this.hosts.values())
      for (const link of [linkOf(host, other), linkOf(other, host)]) this.codecs.delete(link);
  }

  /** Returns the links through which a life sends. */
  linksOf(life: Life): PeerLinks {
    life.onOver.push(() => this.tellOfEnd(life));
    return {
      send: (messages) => {
        if (life.isOver) return;
        for (const message of messages) this.send(life, message);
      },
      sendSnapshot: (transfer) => this.sendSnapshot(life, transfer),
      reaches: (id) => this.activeSince(life, id) !== undefined,
      activeSince: (id) => this.activeSince(life, id),
      updateMembers: () => {},
      clockOffsets: () => [],
      isDialed: () => true,
    };
  }

  /** Tells the connected members that a process has exited, as a refused connection would. */
  private tellOfEnd(ended: Life): void {
    const { place, memberId } = ended;
    for (const { life } of this.hosts.values()) {
      if (life === undefined || life.place === place) continue;
      const tell = (): void => {
        if (this.hosts.get(memberId)?.life === undefined && !this.isBlocked(life, ended))
          life.server?.replica.onGone(memberId);
      };
      this.world.after(REDIAL_MS + this.delay(), EventKind.Message, tell, life);
    }
  }

  /** When the connection to a member began, by the clock of `life`. Undefined without one. */
  private activeSince(life: Life, id: MemberId): number | undefined {
    const to = this.hosts.get(id);
    if (to?.life?.server === undefined) return undefined;
    if (this.isBlocked(life, to) || this.isBlocked(to, life) || rejects(to.life, life.server?.history))
      return undefined;
    // The value identifies a connection, so it must not change with the drift of the clock.
    const connections = this.connections.get(life) ?? new Map<Life, number>();
    this.connections.set(life, connections);
    const ageMs = this.world.now - Math.max(life.startedMs, to.life.startedMs);
    if (!connections.has(to.life)) connections.set(to.life, life.clock.now() - ageMs);
    return connections.get(to.life);
  }

  /** Whether something small that one member sends to another one is lost. */
  losesMessage(): boolean {
    return this.random.float() < this.lossAlways + this.linkFaults.loss;
  }

  block(from: End, to: End, silently: boolean): void {
    const link = linkOf(from, to);
    this.blocks.set(link, (this.blocks.get(link) ?? 0) + 1);
    if (silently) this.halfOpen.add(link);
  }

  unblock(from: End, to: End): void {
    const link = linkOf(from, to);
    const count = (this.blocks.get(link) ?? 0) - 1;
    if (count > 0) {
      this.blocks.set(link, count);
      return;
    }
    this.blocks.delete(link);
    this.halfOpen.delete(link);
  }

  isBlocked(from: End, to: End): boolean {
    return this.blocks.has(linkOf(from, to));
  }

  /** Ends all faults and distances. The common delay and the order stay as planned. */
  heal(): void {
    this.lossAlways = 0;
    this.clientLossAlways = 0;
    this.blocks.clear();
    this.halfOpen.clear();
    this.slowHosts.clear();
    this.distancesMs.clear();
    Object.assign(this.linkFaults, NO_FAULTS);
    this.snapshotCut = 0;
    this.lateSnapshots = 0;
  }

  setDistance(a: End, b: End, ms: number): void {
    this.distancesMs.set(linkOf(a, b), ms).set(linkOf(b, a), ms);
  }

  /** The time that a message on this link takes in addition to `delay`. */
  distanceMs(from: End, to: End): number {
    return this.distancesMs.get(linkOf(from, to)) ?? 0;
  }

  /** Reports the shortest round trip to a member, as the real transport's probes do. */
  probe({ life }: Host, to: Host): void {
    if (life === undefined || this.activeSince(life, to.memberId) === undefined) return;
    const ms = 2 * (this.plan.netDelayMs + this.distanceMs(life, to));
    this.world.after(ms, EventKind.Message, () => life.server?.peerHost.onDistance?.(to.memberId, ms), life);
  }

  /** Draws the delay of a small message between members. */
  delay(): number {
    const { netDelayMs, netJitterMs } = this.plan;
    return netDelayMs + around(this.random, netJitterMs) + this.random.float() * this.linkFaults.extraDelayMs;
  }

  /** Draws the delay of a message between a client and a member. */
  clientDelay(): number {
    return this.plan.clientNetDelayMs * (0.5 + this.random.float());
  }

  losesClientMessage(): boolean {
    return this.random.float() < this.clientLossAlways + this.linkFaults.clientLoss;
  }

  /**
   * Delivers a message that was already under way, even if its link is blocked by now. Lost if the receiver
   * ends before.
   */
  sendLate(message: RaftMessage, afterMs: number): void {
    const target = this.hosts.get(message.to)?.life;
    if (target === undefined) return;
    const arrived = new LinkCodec(message.from, message.to).carry(message);
    this.world.after(afterMs, EventKind.Message, () => this.handOver(target, arrived), target);
  }

  private send(life: Life, message: RaftMessage): void {
    for (const listener of this.listeners) listener(life, message);
    const to = this.hosts.get(message.to);
    if (to === undefined || to.isRetired) return;
    this.messages++;
    const link = linkOf(life, to);
    if (this.blocks.has(link)) return this.refuse(life, message.to, link);
    const { plan, linkFaults, random } = this;
    if (random.float() < this.lossAlways + linkFaults.loss) return;
    const codec = this.codecOf(link, life.memberId, message.to);
    const arrived = codec.carry(message);
    this.deliver(life, to, link, arrived, this.heldBackMs(message));
    // A forwarded proposal would count twice. Real connections repeat nothing, and neither etcd nor Raft
    // expects it.
    if (message.type === MessageType.Prop) return;
    if (random.float() < plan.netDuplicate + linkFaults.duplicate)
      this.deliver(life, to, link, codec.carry(message), 0);
  }

  private codecOf(link: number, from: MemberId, to: MemberId): LinkCodec {
    let codec = this.codecs.get(link);
    if (codec === undefined) {
      codec = new LinkCodec(from, to);
      this.codecs.set(link, codec);
    }
    return codec;
  }

  /** Members have several connections, so a message that is delayed on one is overtaken on the others. */
  private heldBackMs(message: RaftMessage): number {
    const { linkFaults, random } = this;
    let ms = 0;
    if (linkFaults.heldBack > 0 && random.float() < linkFaults.heldBack) ms += around(random, HELD_BACK_MS);
    if (linkFaults.voteDelayMs > 0 && message.type === MessageType.Vote)
      ms += random.float() * linkFaults.voteDelayMs;
    return ms;
  }

  private deliver(life: Life, to: Host, link: number, message: RaftMessage, heldMs: number): void {
    const busy = Math.max(0, life.busyUntil - this.world.now);
    const slowness = (this.slowHosts.get(life.place)?.outMs ?? 0) + (this.slowHosts.get(to.place)?.inMs ?? 0);
    let arrival = this.world.now + busy + this.delay() + this.distanceMs(life, to) + slowness;
    if (heldMs > 0) arrival += heldMs;
    else if (!this.plan.netReorders) {
      arrival = Math.max(arrival, (this.lastArrival.get(link) ?? 0) + 0.001);
      this.lastArrival.set(link, arrival);
    }
    const target = to.life;
    if (target === undefined) return;
    const history = life.server?.history;
    const receive = (): void => {
      if (!this.blocks.has(link)) this.handOver(target, message, history);
    };
    this.world.after(arrival - this.world.now, EventKind.Message, receive, target);
  }

  /** Passes a message to a member as the real transport does, whose requests carry the sender's URLs. */
  private handOver(target: Life, message: RaftMessage, history?: Server["history"]): void {
    const { server, memberId } = target;
    // The machine may have got another member ID while the message was under way.
    if (message.to !== memberId) return;
    const sender = this.hosts.get(message.from);
    if (sender !== undefined) server?.peerHost.onSender({ id: message.from, peerUrls: [sender.peerUrl] });
    if (!rejects(target, history)) server?.peerHost.receive(message);
  }

  /** Drops a message on a blocked link. The sender notices it unless the connection is half open. */
  private refuse(life: Life, to: MemberId, link: number): void {
    this.codecs.delete(link);
    if (this.halfOpen.has(link) || this.random.below(4) !== 0) return;
    const report = (): void => life.server?.replica.onUnreachable(to);
    this.world.after(this.delay(), EventKind.Message, report, life);
  }

  private sendSnapshot(life: Life, transfer: SnapshotTransfer): void {
    const to = this.hosts.get(transfer.message.to);
    const isBlocked = (a: Life, b: Life): boolean => this.isBlocked(a, b) || rejects(b, a.server?.history);
    const delivery = new SnapshotDelivery(this.world, life, to, transfer, () => this.delay(), isBlocked);
    if (this.random.float() < this.snapshotCut) delivery.cutAfter(this.random.below(6));
    else if (this.lateSnapshots > 0) {
      this.lateSnapshots--;
      delivery.beLate(around(this.random, LATE_SNAPSHOT_MS));
    }
    delivery.start();
  }
}

/** Whether the receiver rejects the sender's requests, as the real transport does. */
function rejects({ server }: Life, sender: Server["history"] | undefined): boolean {
  if (server === undefined || sender === undefined) return false;
  // The real transport parses a claim once per connection, so skip that work for the usual message.
  if (sender.current !== null && sender.current.id === server.history.current?.id) return false;
  return server.history.rejects(sender.claim);
}

function linkOf(from: End, to: End): number {
  return from.place * 64 + to.place;
}
