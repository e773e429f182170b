// The peer connections of one process, by address. The network of the other runs (../network.ts) delivers by
// member ID, which cannot describe two machines with one ID, or an ID that has moved. This one follows the rules
// of src/peer: a member dials a stream to each peer's URL and receives on it, sends on the streams that its
// peers have dialed, and posts to the URL when there is none. Snapshots always go to the URL.

import type { MemberId, RaftMessage, SnapshotTransfer } from "#proto";
import type { PeerLinks } from "#server";
import type { JoiningHost } from "../auto-join/joining-host.js";
import { EventKind } from "../event-queue.js";
import type { Life } from "../life.js";
import { LinkCodec } from "../link-codec.js";
import type { Network } from "../network.js";
import { SnapshotDelivery } from "../snapshot-delivery.js";
import type { World } from "../world.js";

const REDIAL_MS = 300;

/** The machine at an address. */
type Addressee = JoiningHost & {
  readonly transport: Transport | undefined;
  readonly complaints: Set<string>;
};

export interface TransportParts {
  readonly world: World;
  readonly network: Network;
  /** Looks a URL up in the DNS. */
  readonly resolve: (url: string) => Addressee | undefined;
}

interface Peer {
  readonly id: MemberId;
  url: string;
  /** False for a sender that is not a known member. It only gets responses. */
  isMember: boolean;
  readonly codec: LinkCodec;
  /** The other end of the stream that this process has dialed, and since when it is open. */
  dialed: { readonly to: Transport; readonly sinceMs: number } | undefined;
  /** The other end of the stream that the peer has dialed. */
  accepted: Transport | undefined;
  lastArrival: number;
}

export class Transport implements PeerLinks {
  private readonly peers = new Map<MemberId, Peer>();

  constructor(
    private readonly parts: TransportParts,
    private readonly life: Life,
    private readonly url: string,
  ) {
    this.redialAfter(0);
  }

  updateMembers(): void {
    const members = [...(this.life.server?.peerHost.members() ?? [])];
    for (const [id, peer] of this.peers)
      if (peer.isMember && !members.some((member) => member.id === id)) this.peers.delete(id);
    for (const { id, peerUrls } of members) {
      if (id === this.life.memberId) continue;
      const peer = this.peerOf(id, peerUrls[0]);
      if (peer.url !== peerUrls[0]) peer.dialed = undefined;
      peer.url = peerUrls[0];
      peer.isMember = true;
    }
  }

  send(messages: readonly RaftMessage[]): void {
    if (this.life.isOver) return;
    const { world, network } = this.parts;
    for (const message of messages) {
      const peer = this.peers.get(message.to);
      if (peer === undefined || network.losesMessage()) continue;
      const isStreamed = this.isConnectedTo(peer.accepted);
      const to = isStreamed ? peer.accepted : this.request(peer.url);
      if (to === undefined) continue;
      const arrived = peer.codec.carry(message);
      const leavesAt = Math.max(world.now, this.life.busyUntil);
      peer.lastArrival = Math.max(leavesAt + network.delay(), peer.lastArrival + 0.001);
      const receive = (): void => to.receive(this, arrived, isStreamed);
      world.after(peer.lastArrival - world.now, EventKind.Message, receive, to.life);
    }
  }

  sendSnapshot(transfer: SnapshotTransfer): void {
    const { world, network, resolve } = this.parts;
    const url = this.peers.get(transfer.message.to)?.url ?? "";
    const to = this.request(url)?.takes(transfer.message) === true ? resolve(url) : undefined;
    const isBlocked = (a: Life, b: Life): boolean => network.isBlocked(a, b);
    new SnapshotDelivery(world, this.life, to, transfer, () => network.delay(), isBlocked).start();
  }

  reaches(id: MemberId): boolean {
    return this.activeSince(id) !== undefined || this.isConnectedTo(this.peers.get(id)?.accepted);
  }

  activeSince(id: MemberId): number | undefined {
    return this.peers.get(id)?.dialed?.sinceMs;
  }

  isDialed(): boolean {
    return true;
  }

  clockOffsets(): never[] {
    return [];
  }

  private redialAfter(ms: number): void {
    const redial = (): void => {
      this.updateMembers();
      for (const peer of this.peers.values()) if (peer.isMember) this.dial(peer);
      this.redialAfter(REDIAL_MS);
    };
    this.parts.world.after(ms, EventKind.Message, redial, this.life);
  }

  private dial(peer: Peer): void {
    const { server, memberId, clock } = this.life;
    const before = peer.dialed?.to;
    if (this.isConnectedTo(before) && before?.peers.get(memberId)?.accepted === this) return;
    peer.dialed = undefined;
    if (before?.life.isOver === true) server?.peerHost.onGone(peer.id);
    const to = this.request(peer.url, peer.id);
    if (to === undefined) return;
    if (to.life.server?.peerHost.isRemoved(memberId) === true) {
      server?.peerHost.onRemoved(true);
      return;
    }
    const known = to.peers.get(memberId);
    if (known?.isMember !== true) to.meet(this);
    else if (to.life.memberId === peer.id) {
      known.accepted = this;
      peer.dialed = { to, sinceMs: clock.now() };
    }
  }

  /** Returns the process that accepts the headers of a request to a URL, if there is one. */
  private request(url: string, streamTo?: MemberId): Transport | undefined {
    const { network, resolve } = this.parts;
    const machine = resolve(url);
    const { server, memberId } = this.life;
    if (machine?.life === undefined || server === undefined || network.isBlocked(this.life, machine))
      return undefined;
    if (machine.server === undefined) {
      machine.onPeerTraffic(machine.peerUrl === url);
      return undefined;
    }
    const { peerHost, booted, reconciler } = machine.server;
    reconciler?.guard.onCaller([this.url]);
    if (peerHost.rejectsHistory?.(server.history.claim, streamTo) === true) {
      if (memberId !== booted.localId) peerHost.onSender({ id: memberId, peerUrls: [this.url] });
    } else if (booted.clusterId === server.booted.clusterId) return machine.transport;
    machine.complaints.add("rejected a request of another cluster");
    return undefined;
  }

  private receive(from: Transport, message: RaftMessage, isStreamed: boolean): void {
    if (!isStreamed) this.meet(from);
    if (this.takes(message)) this.life.server?.peerHost.receive(message);
  }

  private takes({ from, to }: RaftMessage): boolean {
    return to === this.life.memberId && this.life.server?.peerHost.isRemoved(from) === false;
  }

  private meet({ life: { memberId }, url }: Transport): void {
    if (memberId === this.life.memberId) return;
    this.life.server?.peerHost.onSender({ id: memberId, peerUrls: [url] });
    this.peerOf(memberId, url);
  }

  private peerOf(id: MemberId, url: string): Peer {
    const known = this.peers.get(id);
    if (known !== undefined) return known;
    const codec = new LinkCodec(this.life.memberId, id);
    const peer = { id, url, codec, isMember: false, dialed: undefined, accepted: undefined, lastArrival: 0 };
    this.peers.set(id, peer);
    return peer;
  }

  private isConnectedTo(other: Transport | undefined): boolean {
    return other?.life.server !== undefined && !this.parts.network.isBlocked(this.life, other.life);
  }
}
