// A minimal member that consists of Raft and `#peer`, without a store. It follows, votes and leads, and keeps
// the committed entries in a list. As the leader, it passes on the database snapshots that it has received.

import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { type Panic, SeededRandom, SILENT, utf8 } from "#base";
import { type PeerAddress, type PeerHost, PeerHttpClient, type PeerStatus, Peers } from "#peer";
import {
  ConfChange,
  ConfChangeType,
  decodeConfChange,
  type Entry,
  EntryType,
  ErrNotLeader,
  internalpb,
  type MemberId,
  MessageType,
  NO_MEMBER,
  type RaftMessage,
} from "#proto";
import { type BootstrapPeer, MemoryLogStorage, RawNode, type ReadState } from "#raft";
import { RpcListener } from "#rpc";
import { serverRules } from "../../e2e/client/certificates.js";

const TICK_MS = 100;
const REFUSED = { ok: false, error: ErrNotLeader } as const;

export interface PeerMemberOptions {
  readonly id: MemberId;
  readonly clusterId: bigint;
  readonly port: number;
  readonly members: readonly PeerAddress[];
  /** The first members of a new cluster; undefined for a member that joins. */
  readonly bootstrap?: readonly BootstrapPeer[];
  /** Certificate, key and authority, for both directions. */
  readonly tls?: { readonly cert: string; readonly key: string; readonly ca: string };
}

export class PeerMember implements PeerHost {
  readonly id: MemberId;
  readonly peers: Peers;
  readonly committed: Entry[] = [];
  readonly reads: ReadState[] = [];
  /** Kinds of messages that came, in order of first arrival. */
  readonly kinds = new Set<MessageType>();
  addresses: readonly PeerAddress[];
  json = "[]";
  image: { readonly message: RaftMessage; readonly bytes: Buffer } | undefined;
  snapshotsSent = 0;
  wasRemoved = false;
  readonly node: RawNode;
  private readonly storage = new MemoryLogStorage();
  private readonly listener: RpcListener;
  private readonly port: number;
  private timer: NodeJS.Timeout | undefined;
  private isWorking = false;

  constructor(options: PeerMemberOptions) {
    const { id, clusterId, port, tls } = options;
    this.id = id;
    this.addresses = options.members;
    this.port = port;
    const identity = {
      id,
      clusterId,
      version: "3.5.30",
      peerUrls: [`${tls === undefined ? "http" : "https"}://127.0.0.1:${port}`],
    };
    this.peers = new Peers({ identity, client: new PeerHttpClient(tls && (() => tls)), logger: SILENT });
    this.node = new RawNode({ id, storage: this.storage, random: new SeededRandom(Number(id % 1000n)) });
    if (options.bootstrap !== undefined) this.node.bootstrap(options.bootstrap);
    this.listener = new RpcListener({
      http: this.peers.serve(this),
      tls: tls && serverRules(tls),
    });
  }

  async start(): Promise<void> {
    await this.listener.listen({ host: "127.0.0.1", port: this.port });
    let hasFollowed = false;
    this.timer = setInterval(() => {
      // Without ticks it stands for no election: the first leader is one of the reference.
      hasFollowed ||= this.node.leader !== NO_MEMBER;
      if (!hasFollowed) return;
      this.node.tick();
      this.work();
    }, TICK_MS);
  }

  async stop(): Promise<void> {
    clearInterval(this.timer);
    this.peers.close();
    await this.listener.close();
  }

  /** Proposes a put, as a member does for a client. */
  put(id: bigint, key: string, value: string): void {
    this.propose({ header: { ID: id }, put: { key: utf8(key), value: utf8(value) } });
  }

  private propose(request: MessageInitShape<typeof internalpb.InternalRaftRequestSchema>): void {
    const { InternalRaftRequestSchema } = internalpb;
    this.node.propose([toBinary(InternalRaftRequestSchema, create(InternalRaftRequestSchema, request))]);
    this.work();
  }

  read(context: Uint8Array): void {
    this.node.readIndex(context);
    this.work();
  }

  /** Whether an entry with this text in it is committed. */
  hasCommitted(text: string): boolean {
    return this.committed.some((entry) => Buffer.from(entry.data).includes(text));
  }

  /** Does what raft asks for; storage is memory, so everything is durable at once. */
  work(): void {
    if (this.isWorking) return;
    this.isWorking = true;
    while (this.node.hasReady()) {
      const ready = this.node.ready();
      this.send(ready.messages);
      if (ready.snapshot !== undefined) this.storage.applySnapshot(ready.snapshot);
      if (ready.hardState !== undefined) this.storage.setHardState(ready.hardState);
      this.storage.append(ready.entries);
      this.send(ready.messagesAfterPersist);
      for (const entry of ready.committedEntries) this.apply(entry);
      this.reads.push(...ready.readStates);
      this.node.advance();
    }
    this.isWorking = false;
  }

  private apply(entry: Entry): void {
    this.committed.push(entry);
    if (entry.type === EntryType.ConfChange) this.node.applyConfChange(decodeConfChange(entry.data));
  }

  private send(messages: readonly RaftMessage[]): void {
    this.peers.send(messages.filter((message) => message.type !== MessageType.Snap));
    for (const message of messages) if (message.type === MessageType.Snap) this.sendSnapshot(message);
  }

  private sendSnapshot(message: RaftMessage): void {
    const { image } = this;
    if (image === undefined) throw new Error("there is no database image to send");
    const chunks = (async function* () {
      yield image.bytes;
    })();
    const open = async () => ({ size: image.bytes.length, chunks });
    this.peers.sendSnapshot({ message, open, close: async () => {} });
  }

  async probedPeerStatusOf(): Promise<PeerStatus> {
    return this.peerStatusOf();
  }

  peerStatusOf(): PeerStatus {
    const { index, term } = this.node.committed;
    const known = { acknowledged: 0, isPublished: false, isUnstarted: false, hasLeader: true };
    return { term: this.node.term, last: index, lastTerm: term, commit: index, commitTerm: term, ...known };
  }

  receive(message: RaftMessage): void {
    this.kinds.add(message.type);
    this.node.step(message);
    this.work();
  }

  async receiveSnapshot(message: RaftMessage, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    this.image = { message, bytes: Buffer.concat(parts) };
    this.receive(message);
  }

  onGone(): void {}

  onUnreachable(id: MemberId): void {
    this.node.reportUnreachable(id);
    this.work();
  }

  onSnapshotSent(to: MemberId, delivered: boolean): void {
    if (delivered) this.snapshotsSent++;
    this.node.reportSnapshot(to, delivered);
    this.work();
  }

  onPanic(panic: Panic): void {
    throw panic;
  }

  onSender(): void {}

  onRemoved(): void {
    this.wasRemoved = true;
  }

  members(): readonly PeerAddress[] {
    return this.addresses;
  }

  isRemoved(): boolean {
    return false;
  }

  membersJson(): string {
    return this.json;
  }

  versions() {
    return { etcdserver: "3.5.30", etcdcluster: "3.5.0" };
  }

  /** Promotes at once, whether or not the learner has caught up. */
  async promote(id: MemberId) {
    const context = utf8(`{"id":${id},"peerURLs":null,"isPromote":true}`);
    this.node.proposeConfChange(new ConfChange(99n, ConfChangeType.AddNode, id, context));
    this.work();
    while (!this.node.confState().voters.includes(id)) await new Promise((next) => setTimeout(next, 5));
    return { ok: true, value: undefined } as const;
  }

  async renewLease() {
    return REFUSED;
  }

  async renewLeases() {
    return REFUSED;
  }

  async leaseTimeToLive() {
    return REFUSED;
  }

  async hashKv() {
    return REFUSED;
  }

  async isDowngradeEnabled() {
    return { ok: true, value: false } as const;
  }
}
