// The etcdserverpb.Lease service. Grants and revocations go through the log. Renewals and TimeToLive do not:
// only the leader tracks when leases expire, so other members forward these requests to it.

import { type Clock, runInSlices, type Steps, WireWriter } from "#base";
import { costOf } from "#fairness";
import { type Lease, type Lessor, TTL_SECONDS_MAX } from "#lease";
import { LEASE_GRANT_COST, STEP_KEYS } from "#mvcc";
import { type LeaseTimeToLive, writeTimeToLive } from "#peer";
import {
  type EntryOutcome,
  ErrLeaseNotFound,
  ErrLeaseTTLTooLarge,
  ErrNotLeader,
  ErrStopped,
  type LeaseId,
  NO_LEASE,
  Operation,
  type Outcome,
  type RpcError,
  rpcpb,
} from "#proto";
import type { CallObserver } from "#rpc";
import { auditOf } from "../audit/audited-call.js";
import { LeaseGate } from "../clients/lease-gate.js";
import type { ClientResources } from "../clients/resources.js";
import { Grantee, sessionOf } from "../clients/session.js";
import { LEASE_KEY_COST, LISTED_LEASE_KEYS_MAX } from "../limits.js";
import { confirmed } from "../own-requests.js";
import type { BackgroundTasks } from "../tasks/create-tasks.js";
import { authorizedEach } from "./authorizer.js";
import {
  decodeMessage,
  failWith,
  replyAfter,
  type StreamCall,
  type UnaryCall,
  type Unauthorized,
} from "./call.js";
import { metadataOf } from "./client-metadata.js";
import { KeepAliveStream } from "./keep-alive.js";
import type { LeaderGuard } from "./leader-guard.js";
import { costOfLeases } from "./lease-cost.js";
import { RenewalBatcher } from "./renewal-batcher.js";
import { Renewals } from "./renewals.js";
import { type Responder, WriteReply } from "./responder.js";

export class LeaseService {
  private readonly streams = new Set<KeepAliveStream>();
  /** The calls that list the keys of a lease. */
  private readonly listings: LeaseGate;
  /** Serves the keep-alive streams, and the renewals that other members forward. */
  readonly renewals: Renewals;
  private readonly batcher: RenewalBatcher;
  /** The number of streams that were ended with an error. */
  failures = 0;

  constructor(
    private readonly leases: Lessor,
    private readonly responder: Responder,
    private readonly tasks: Pick<BackgroundTasks, "leader" | "noSpace" | "revokeLeases">,
    private readonly leaderGuard: LeaderGuard,
    private readonly clock: Clock,
    private readonly resources: ClientResources,
  ) {
    const { replica } = responder;
    this.listings = new LeaseGate(LISTED_LEASE_KEYS_MAX * LEASE_KEY_COST, clock);
    this.renewals = new Renewals(leases, replica, tasks.revokeLeases, clock);
    this.batcher = new RenewalBatcher(this.renewals, tasks.leader, clock);
  }

  grant(call: UnaryCall, message: Uint8Array): void {
    const request = decodeMessage(rpcpb.LeaseGrantRequestSchema, message);
    const session = sessionOf(call)!;
    const { forwardedFor } = metadataOf(call);
    const grantee =
      session.grantees.get(forwardedFor) ?? new Grantee(this.resources.ledger, session, forwardedFor);
    const rejection =
      this.tasks.noSpace.rejection(LEASE_GRANT_COST) ??
      this.resources.rejection(session.consumer, "leases", grantee.leases);
    if (rejection !== undefined) return failWith(call, rejection);
    // This is also checked here, because a log entry only preserves TTLs in the valid range.
    if (request.TTL > TTL_SECONDS_MAX) return failWith(call, ErrLeaseTTLTooLarge);
    if (request.ID === NO_LEASE) request.ID = this.newId();
    auditOf(call)?.onCreating("lease", request.ID);
    const reply = new GrantReply(call, this.responder, grantee, () => this.leases.lookup(request.ID));
    this.responder.propose(call, Operation.LeaseGrant, request, reply);
  }

  /** As in etcd, a new lease gets a request ID, unless a client has already chosen that ID for a lease. */
  private newId(): LeaseId {
    const { ids } = this.responder.replica.proposals;
    for (;;) {
      const id = ids.standaloneId(ids.nextSequence());
      if (!this.leases.exists(id)) return id;
    }
  }

  /** Any user may send the request. Permission to delete the lease's keys is checked when it is applied. */
  revoke(call: Unauthorized<UnaryCall>, message: Uint8Array): void {
    const request = decodeMessage(rpcpb.LeaseRevokeRequestSchema, message);
    if (this.responder.authorizer.authorizeAs(call, "user") === undefined) return;
    const reply = new WriteReply(call, this.responder);
    this.responder.propose(
      call,
      Operation.LeaseRevoke,
      request,
      reply,
      costOfLeases(this.leases, [request.ID]),
    );
  }

  timeToLive(asked: Unauthorized<UnaryCall>, message: Uint8Array): void {
    const { ID, keys } = decodeMessage(rpcpb.LeaseTimeToLiveRequestSchema, message);
    if (this.responder.authorizer.authorizeAs(asked, "user") === undefined) return;
    const { leader } = this.tasks;
    const askLeader = () =>
      leader.ask<LeaseTimeToLive | undefined>(
        () => this.timeToLiveHere(ID, keys),
        (ask, urls) => leader.inTurn(asked, "timeToLive", () => ask.leaseTimeToLive(urls, ID, keys)),
        asked,
      );
    const asLeader = keys
      ? this.listings.run(asked, costOf(costOfLeases(this.leases, [ID])), askLeader)
      : askLeader();
    const found = asLeader.then((outcome): typeof outcome =>
      outcome.ok || outcome.error !== ErrLeaseNotFound ? outcome : { ok: true, value: undefined },
    );
    replyAfter(asked, found, (lease = { id: ID, ttl: -1, grantedTtl: 0, keys: [] }) => {
      void runInSlices(
        this.replyTimeToLive(asked, lease),
        this.clock,
        this.responder.replica.applying.sliceMs,
      );
    });
  }

  private *replyTimeToLive(asked: Unauthorized<UnaryCall>, lease: LeaseTimeToLive): Steps {
    const { authorizer } = this.responder;
    const out = this.responder.begin(0, new WireWriter());
    yield* writeTimeToLive(out, lease);
    for (let at = 0; !asked.cancelled; at += STEP_KEYS) {
      const call = authorizer.authorizeKeys(asked, () => lease.keys.slice(at, at + STEP_KEYS));
      if (call === undefined) return;
      if (at + STEP_KEYS >= lease.keys.length) {
        auditOf(call)?.onLeaseKeysRead(lease.id, lease.keys);
        return call.reply(out.buf, 0, out.length);
      }
      yield;
    }
  }

  /** Returns the remaining TTL as the leader knows it, or ErrNotLeader if this member is not the leader. */
  async timeToLiveHere(id: LeaseId, withKeys: boolean): Promise<Outcome<LeaseTimeToLive>> {
    const { replica } = this.responder;
    const isAlive = this.leases.exists(id) && !this.tasks.revokeLeases.committed.has(id);
    // A faster member may have acknowledged writes that attach or detach keys.
    const mayLackKeys = withKeys && replica.appliedIndex < replica.node.visibleIndex;
    if (!this.leases.isPrimary || !replica.leadsForCertain || !isAlive || mayLackKeys) {
      if (!replica.isLeader) return { ok: false, error: ErrNotLeader };
      // The lease may have been granted by an entry that is not applied here yet, or revoked by another
      // leader.
      const error = await confirmed(replica, true, true);
      if (error !== undefined) return { ok: false, error };
    }
    if (!withKeys) return this.timeToLiveNow(id, false);
    // Unlike the store, a lease has no older version of its keys to show during a long write.
    return new Promise((resolve) =>
      replica.applying.betweenEntries(() => resolve(this.timeToLiveNow(id, true))),
    );
  }

  private async timeToLiveNow(id: LeaseId, withKeys: boolean): Promise<Outcome<LeaseTimeToLive>> {
    if (!this.leases.isPrimary || !this.responder.replica.isLeader) return { ok: false, error: ErrNotLeader };
    const lease = this.leases.lookup(id);
    if (lease === undefined) return { ok: false, error: ErrLeaseNotFound };
    const ttl = this.leases.timeToLive(lease, this.tasks.revokeLeases.nowAfterPause());
    const { applying } = this.responder.replica;
    const keys = withKeys ? await runInSlices(lease.sortedKeysInSteps(), this.clock, applying.sliceMs) : [];
    return { ok: true, value: { id, ttl, grantedTtl: lease.ttl, keys } };
  }

  list(asked: Unauthorized<UnaryCall>, message: Uint8Array): void {
    decodeMessage(rpcpb.LeaseLeasesRequestSchema, message);
    const ids = this.leases.list();
    const keys = () => ids.flatMap((id) => this.leases.lookup(id)?.keys() ?? []);
    const call = this.responder.authorizer.authorizeKeys(asked, keys);
    if (call === undefined) return;
    // Other clients wait meanwhile, and the generated encoder takes many times as long.
    const out = this.responder.begin();
    for (const id of ids) {
      out.field(0x12, 0);
      const start = out.length;
      out.bigintField(0x08, id);
      out.buf[start - 1] = out.length - start;
    }
    this.responder.reply(call);
  }

  keepAlive(asked: Unauthorized<StreamCall>): CallObserver | undefined {
    const call = authorizedEach(asked);
    const rejection = this.resources.streamRejection(call, "keepAlive");
    if (rejection !== undefined) return void failWith(call, rejection);
    this.resources.countStream(call, "keepAlive", 1);
    const forget = (failed: boolean): void => {
      this.leaderGuard.remove(stream);
      if (!this.streams.delete(stream)) return;
      this.resources.countStream(call, "keepAlive", -1);
      if (failed) this.failures++;
    };
    const stream = new KeepAliveStream(call, this.renewals, this.batcher, this.responder, forget);
    this.streams.add(stream);
    if (metadataOf(call).requiresLeader) this.leaderGuard.add(stream);
    return stream;
  }

  /** Fails every keep-alive stream, because the server is stopping. */
  endAll(): void {
    for (const stream of [...this.streams]) stream.end(ErrStopped);
  }
}

/** Counts a lease from its request on, so that concurrent grants cannot exceed a cap. */
class GrantReply extends WriteReply {
  constructor(
    call: UnaryCall,
    responder: Responder,
    private readonly grantee: Grantee,
    private readonly granted: () => Lease | undefined,
  ) {
    super(call, responder);
    grantee.countLeases(1);
  }

  override onApplied(outcome: EntryOutcome): void {
    const lease = outcome.error === undefined ? this.granted() : undefined;
    if (lease === undefined) this.grantee.countLeases(-1);
    else lease.grantee = this.grantee;
    super.onApplied(outcome);
  }

  override onFailed(error: RpcError): void {
    this.grantee.countLeases(-1);
    super.onFailed(error);
  }
}
