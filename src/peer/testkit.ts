// Test helpers that run the member-to-member transport on the loopback interface, with a fake server behind
// it that records what it receives.

import type { IncomingMessage } from "node:http";
import { type Logger, type Panic, SILENT } from "#base";
import {
  ErrLeaseNotFound,
  ErrMemberNotLearner,
  type MemberId,
  type Outcome,
  RaftMessage,
  Snapshot,
  type SnapshotTransfer,
} from "#proto";
import { RpcListener, type ServerTls } from "#rpc";
import { freePort, until } from "#testing";
import { PeerHttpClient, type PeerTls } from "./http-client.js";
import { Peers } from "./peers.js";
import type { HashKv, LeaseTimeToLive, PeerAddress, PeerHost, PeerStatus, PeerVersions } from "./ports.js";

export const CLUSTER_ID = 0x82dc13abcaaf0745n;

export class TestHost implements PeerHost {
  readonly received: RaftMessage[] = [];
  readonly snapshots: { readonly message: RaftMessage; readonly bytes: Buffer }[] = [];
  readonly gone: MemberId[] = [];
  readonly unreachable: MemberId[] = [];
  readonly snapshotsSent: [to: MemberId, delivered: boolean][] = [];
  readonly senders = new Map<MemberId, readonly string[]>();
  readonly removed = new Set<MemberId>();
  wasRemoved = false;
  readonly panics: Panic[] = [];
  addresses: readonly PeerAddress[] = [];
  /** If set, snapshots are rejected with this error message. */
  snapshotError = "";

  receive(message: RaftMessage): void {
    this.received.push(message);
  }

  async receiveSnapshot(message: RaftMessage, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    if (this.snapshotError !== "") throw new Error(this.snapshotError);
    this.snapshots.push({ message, bytes: Buffer.concat(parts) });
  }

  onGone(id: MemberId): void {
    this.gone.push(id);
  }

  onUnreachable(id: MemberId): void {
    this.unreachable.push(id);
  }

  async probedPeerStatusOf(id: MemberId): Promise<PeerStatus> {
    return { ...this.peerStatusOf(id), isDiskHung: true };
  }

  peerStatusOf(id: MemberId): PeerStatus {
    return {
      term: 7,
      last: 140,
      lastTerm: 7,
      commit: 136,
      commitTerm: 6,
      acknowledged: Number(id),
      isPublished: true,
      isUnstarted: false,
      hasLeader: true,
    };
  }

  onSnapshotSent(to: MemberId, delivered: boolean): void {
    this.snapshotsSent.push([to, delivered]);
  }

  onSender({ id, peerUrls }: PeerAddress): void {
    this.senders.set(id, peerUrls);
  }

  onRemoved(): void {
    this.wasRemoved = true;
  }

  onPanic(panic: Panic): void {
    this.panics.push(panic);
  }

  members(): readonly PeerAddress[] {
    return this.addresses;
  }

  isRemoved(id: MemberId): boolean {
    return this.removed.has(id);
  }

  membersJson(): string {
    return `[${this.addresses.map((a) => `{"id":${a.id},"peerURLs":${JSON.stringify(a.peerUrls)}}`).join()}]`;
  }

  versions(): PeerVersions {
    return { etcdserver: "3.7.1", etcdcluster: "3.5.0", storage: "3.5.0" };
  }

  async promote(id: MemberId, token: string): Promise<Outcome<void>> {
    return id === 5n && token === "secret"
      ? { ok: true, value: undefined }
      : { ok: false, error: ErrMemberNotLearner };
  }

  async renewLease(id: bigint): Promise<Outcome<number>> {
    return id === 7n ? { ok: true, value: 300 } : { ok: false, error: ErrLeaseNotFound };
  }

  async renewLeases(ids: readonly bigint[]): ReturnType<PeerHost["renewLeases"]> {
    return { ok: true, value: ids.map((id) => (id === 7n ? 300 : undefined)) };
  }

  async leaseTimeToLive(id: bigint, withKeys: boolean): Promise<Outcome<LeaseTimeToLive>> {
    const keys = withKeys ? [new Uint8Array([1])] : [];
    return { ok: true, value: { id, ttl: 299, grantedTtl: 300, keys } };
  }

  async hashKv(revision: number): Promise<Outcome<HashKv>> {
    return {
      ok: true,
      value: { revision: 136, hash: 3393514540, compactRevision: 3, hashRevision: revision },
    };
  }

  async isDowngradeEnabled(): Promise<Outcome<boolean>> {
    return { ok: true, value: false };
  }
}

export interface TestMemberOptions {
  readonly tls?: { readonly client: PeerTls; readonly server: ServerTls };
  readonly onRequest?: (request: IncomingMessage) => void;
  readonly version?: string;
  readonly clusterId?: bigint;
  readonly logger?: Logger;
}

/** A test member that keeps the same port across stops and starts. */
export class TestMember {
  readonly host = new TestHost();
  private listener: RpcListener | undefined;
  private running: Peers | undefined;
  port = 0;
  client: PeerHttpClient | undefined;

  constructor(
    readonly id: MemberId,
    private readonly options: TestMemberOptions = {},
  ) {}

  get url(): string {
    return `${this.options.tls === undefined ? "http" : "https"}://127.0.0.1:${this.port}`;
  }

  get address(): PeerAddress {
    return { id: this.id, peerUrls: [this.url] };
  }

  get peers(): Peers {
    if (this.running === undefined) throw new Error("the member does not run");
    return this.running;
  }

  /** Picks a free port without serving on it, so that the other members can be told the URL first. */
  async reserve(): Promise<void> {
    this.port = await freePort();
  }

  async start(): Promise<void> {
    const { tls, onRequest, version = "3.7.1", clusterId = CLUSTER_ID, logger = SILENT } = this.options;
    const identity = { id: this.id, clusterId, version, peerUrls: [this.url] };
    const client = new PeerHttpClient(tls?.client);
    const peers = new Peers({ identity, client, logger });
    this.client = client;
    this.running = peers;
    const http = peers.serve(this.host);
    if (onRequest !== undefined) http.on("request", onRequest);
    this.listener = new RpcListener({
      http,
      tls: tls?.server,
    });
    await this.listener.listen({ host: "127.0.0.1", port: this.port });
  }

  async stop(): Promise<void> {
    this.running?.close();
    this.running = undefined;
    await this.listener?.close();
    this.listener = undefined;
  }
}

/** Starts a group of members that know each other. */
export async function startMembers(count: number, options: TestMemberOptions = {}): Promise<TestMember[]> {
  const members = Array.from({ length: count }, (_, i) => new TestMember(BigInt(i + 1), options));
  for (const member of members) await member.reserve();
  for (const member of members) member.host.addresses = members.map(({ address }) => address);
  for (const member of members) await member.start();
  return members;
}

/** Waits until every member has both streams open with every other member, in both directions. */
export function connected(members: readonly TestMember[]): Promise<void> {
  return until(() =>
    members.every(({ peers }) =>
      [...peers.statistics().values()].every((counters) => counters.openStreams === 4),
    ),
  );
}

export function snapshotOf(
  to: MemberId,
  from: MemberId,
  chunks: AsyncIterable<Uint8Array>,
): SnapshotTransfer & { isClosed: boolean } {
  const message = new RaftMessage(7);
  message.to = to;
  message.from = from;
  message.snapshot = new Snapshot(177, 2);
  return {
    message,
    open: async () => ({ size: 0, chunks }),
    isClosed: false,
    async close() {
      this.isClosed = true;
    },
  };
}
