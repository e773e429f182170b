// Identifies the user of a call and enforces RBAC. Reads are authorized here, in the same event-loop
// iteration in which they are served. Writes are proposed together with their user's name, and every member
// authorizes them when it applies the entry.
//
// The type system keeps handlers from skipping the check. A method whose access is "request" receives an
// `Unauthorized` call, which cannot send a response. Only this file, and WriteReply for applied entries,
// converts it into one that can.
//
// This is on the hot path: with authentication disabled, a request costs only a few flag checks.

import { Access, ANONYMOUS, type Auth, type Identity } from "#auth";
import type { Clock } from "#base";
import { ErrInvalidAuthToken, type LeaseId, type LogOperation, type RequestOp, type RpcError } from "#proto";
import type { Replica, Waiter } from "#replica";
import type { State } from "#state";
import type { Scheduler } from "../clients/scheduler.js";
import { type Caller, failWith, type Unauthorized } from "./call.js";
import { metadataOf } from "./client-metadata.js";
import { earlyDenial } from "./early-denial.js";

export class Authorizer {
  readonly auth: Auth;

  constructor(
    private readonly state: Pick<State, "alarms" | "auth" | "members">,
    private readonly replica: Replica,
    private readonly scheduler: Scheduler,
    private readonly clock: Clock,
    /** Whether a client certificate identifies the user (--client-cert-auth). */
    private readonly clientCertAuth: boolean,
  ) {
    this.auth = state.auth;
  }

  /** Whether the token was issued by a log entry that this member has not applied yet. */
  isLate(caller: Caller): boolean {
    const client = metadataOf(caller);
    if (client.token === undefined) return false;
    if (client.tokenIndex < 0) client.tokenIndex = this.auth.issuedAt(client.token);
    return client.tokenIndex > this.replica.appliedIndex;
  }

  /** Returns the caller's identity, or undefined if its token is invalid. */
  identify(caller: Caller): Identity | undefined {
    if (!this.auth.enabled) return ANONYMOUS;
    const commonName = this.clientCertAuth ? caller.commonName : undefined;
    return this.auth.identify(metadataOf(caller).token, commonName, this.clock.now());
  }

  /** Whether a request with this token, and without a certificate, may use the methods that need a user. */
  admits(token: string | undefined): boolean {
    const identity = this.auth.identify(token, undefined, this.clock.now());
    return identity !== undefined && this.auth.checkKnown(identity) === undefined;
  }

  /** The auth revision, which changes with any permission; 0 while authentication is disabled. */
  get epoch(): number {
    return this.auth.enabled ? this.auth.revision : 0;
  }

  /** Returns an error if the user may not read or watch the range. */
  rangeRejection(identity: Identity, key: Uint8Array, rangeEnd: Uint8Array): RpcError | undefined {
    if (this.auth.permitsAll(identity)) return undefined;
    return this.auth.check(identity, [new Access(key, rangeEnd, false)]);
  }

  /** Returns an error unless the caller is a valid user or, for "root", has the root role. */
  rejection(caller: Caller, access: "user" | "root"): RpcError | undefined {
    if (!this.auth.enabled) return undefined;
    return this.judge(caller, (user) =>
      access === "root" ? this.auth.checkRoot(user) : this.auth.checkKnown(user),
    );
  }

  /** Returns an error if the caller may not renew the lease. */
  renewalRejection(caller: Caller, id: LeaseId): RpcError | undefined {
    if (!this.auth.enabled) return undefined;
    return this.judge(caller, (user) => this.auth.checkKnown(user) ?? this.auth.checkLease(user, id));
  }

  /**
   * Authorizes a Range or Txn request that is served from local state.
   * @returns the call, which may be responded to in this event-loop iteration; undefined if it was denied, in
   *   which case the error has been sent
   */
  authorize<Call>(call: Unauthorized<Call>, request: RequestOp): Call | undefined {
    return settle(call, this.requestRejection(call, request));
  }

  /** Returns an error unless the permissions that this member has applied so far allow the request. */
  requestRejection(caller: Caller, request: RequestOp): RpcError | undefined {
    if (!this.auth.enabled) return undefined;
    // A token with a newer auth revision is rejected: this member does not know its permissions yet.
    const check = (user: Identity) => this.auth.checkRequest(user, request) ?? this.auth.checkUnchanged(user);
    return this.judge(caller, check);
  }

  /** Like `authorize`, for a request that needs only a valid user, or the root role. */
  authorizeAs<Call>(call: Unauthorized<Call>, access: "user" | "root"): Call | undefined {
    return settle(call, this.rejection(call, access));
  }

  /** Like `authorize`, for a request that reveals the keys of leases. All of them must be readable. */
  authorizeKeys<Call>(call: Unauthorized<Call>, keys: () => readonly Uint8Array[]): Call | undefined {
    if (!this.auth.enabled) return call as Call;
    const check = (user: Identity) => this.auth.checkKnown(user) ?? this.auth.checkKeys(user, keys, false);
    return settle(call, this.judge(call, check));
  }

  /** Proposes a request together with its user, who is authorized when the entry is applied. */
  propose(
    call: Unauthorized<unknown>,
    operation: LogOperation,
    body: Uint8Array,
    waiter: Waiter,
    workCost = 0,
  ): void {
    const user = this.writerOf(call, operation, body);
    if ("code" in user) waiter.onFailed(user);
    else this.scheduler.propose(call, operation, body, waiter, user, workCost, this);
  }

  /** Returns the identity with which a request is proposed now, or why it must not be proposed. */
  writerOf(caller: Caller, operation: LogOperation, body: Uint8Array): Identity | RpcError {
    const identity = this.identify(caller);
    if (identity === undefined) return ErrInvalidAuthToken;
    return earlyDenial(this.state, identity, operation, body) ?? identity;
  }

  private judge(caller: Caller, check: (user: Identity) => RpcError | undefined): RpcError | undefined {
    const identity = this.identify(caller);
    return identity === undefined ? ErrInvalidAuthToken : check(identity);
  }
}

/** Admits a stream without a check, because each of its requests is authorized separately. */
export function authorizedEach<Call>(call: Unauthorized<Call>): Call {
  return call as Call;
}

function settle<Call>(call: Unauthorized<Call>, rejection: RpcError | undefined): Call | undefined {
  if (rejection === undefined) return call as Call;
  failWith(call, rejection);
  return undefined;
}
