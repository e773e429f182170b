// Who a call is from, and whether it may have what it asks for. Reads are decided here, in the turn in which they are answered.
// Writes go into the log with the name of their user, and every member decides when it applies them.
//
// The handler of a method whose access is "request" cannot answer its client in another way: it gets an `Unauthorized` call, and
// only this file, and WriteReply for what was applied, make a call of it that can be answered.
//
// Hot: with authentication off a request costs one look at a flag here.

import { Access, ANONYMOUS, type Auth, type Identity } from "#auth";
import type { Clock } from "#base";
import {
  ErrAuthOldRevision,
  ErrInvalidAuthToken,
  type LeaseId,
  type LogOperation,
  type RequestOp,
  type RpcError,
} from "#proto";
import type { Replica, Waiter } from "#replica";
import type { Scheduler } from "../clients/scheduler.js";
import { type Caller, failWith, type Unauthorized } from "./call.js";
import { metadataOf } from "./client-metadata.js";

export class Authorizer {
  constructor(
    readonly auth: Auth,
    private readonly replica: Replica,
    private readonly scheduler: Scheduler,
    private readonly clock: Clock,
    /** Whether a client certificate says who a user is (--client-cert-auth). */
    private readonly clientCertAuth: boolean,
  ) {}

  /** While authentication is on: whether the token was issued by a log entry that this member still has to apply. */
  isLate(caller: Caller): boolean {
    const client = metadataOf(caller);
    if (client.token === undefined) return false;
    if (client.tokenIndex < 0) client.tokenIndex = this.auth.issuedAt(client.token);
    return client.tokenIndex > this.replica.appliedIndex;
  }

  /** @returns undefined for a token that is not valid */
  identify(caller: Caller): Identity | undefined {
    if (!this.auth.enabled) return ANONYMOUS;
    const commonName = this.clientCertAuth ? caller.commonName : undefined;
    return this.auth.identify(metadataOf(caller).token, commonName, this.clock.now());
  }

  /** Changes with the rights of users; 0 while authentication is off. */
  get epoch(): number {
    return this.auth.enabled ? this.auth.revision : 0;
  }

  /** Why what was permitted at `epoch` is not given out now. */
  epochRefusal(epoch: number): RpcError | undefined {
    return epoch === 0 || epoch === this.auth.revision ? undefined : ErrAuthOldRevision;
  }

  /** The same user at the present auth revision. */
  renewed(identity: Identity): Identity {
    return this.auth.renewed(identity);
  }

  /** Why a range may not be read, or watched. */
  rangeRefusal(identity: Identity, key: Uint8Array, rangeEnd: Uint8Array): RpcError | undefined {
    if (this.auth.permitsAll(identity)) return undefined;
    return this.auth.check(identity, [new Access(key, rangeEnd, false)]);
  }

  /** Why a method that every user may call, or root alone, is refused. */
  refusal(caller: Caller, access: "user" | "root"): RpcError | undefined {
    if (!this.auth.enabled) return undefined;
    return this.judge(caller, (user) =>
      access === "root" ? this.auth.checkRoot(user) : this.auth.checkKnown(user),
    );
  }

  /** Why a lease may not be renewed. */
  renewalRefusal(caller: Caller, id: LeaseId): RpcError | undefined {
    if (!this.auth.enabled) return undefined;
    return this.judge(caller, (user) => this.auth.checkKnown(user) ?? this.auth.checkLease(user, id));
  }

  /** For a Range or Txn request that is answered from local state.
   *  @returns the call, which may be answered in this turn; undefined if it was refused: its client then has the error */
  authorize<Call>(call: Unauthorized<Call>, request: RequestOp): Call | undefined {
    if (!this.auth.enabled) return call as Call;
    // A token of a newer revision than this member's: what that revision permits is not known here yet.
    const check = (user: Identity) => this.auth.checkRequest(user, request) ?? this.auth.checkUnchanged(user);
    return settle(call, this.judge(call, check));
  }

  /** As `authorize`, for a request that only root may make, or any user. */
  authorizeAs<Call>(call: Unauthorized<Call>, access: "user" | "root"): Call | undefined {
    return settle(call, this.refusal(call, access));
  }

  /** As `authorize`, for a request that tells of the keys of leases: all of them must be readable. */
  authorizeKeys<Call>(call: Unauthorized<Call>, keys: () => readonly Uint8Array[]): Call | undefined {
    if (!this.auth.enabled) return call as Call;
    const check = (user: Identity) => this.auth.checkKnown(user) ?? this.auth.checkKeys(user, keys, false);
    return settle(call, this.judge(call, check));
  }

  /** Sends a request through the log, where its user is judged. */
  propose(call: Unauthorized<unknown>, operation: LogOperation, body: Uint8Array, waiter: Waiter): void {
    const identity = this.identify(call);
    if (identity === undefined) waiter.onFailed(ErrInvalidAuthToken);
    else this.scheduler.propose(call, operation, body, waiter, identity.caller);
  }

  private judge(caller: Caller, check: (user: Identity) => RpcError | undefined): RpcError | undefined {
    const identity = this.identify(caller);
    return identity === undefined ? ErrInvalidAuthToken : check(identity);
  }
}

/** For a stream that any user may open, because each of its requests is authorized by itself. */
export function authorizedEach<Call>(call: Unauthorized<Call>): Call {
  return call as Call;
}

function settle<Call>(call: Unauthorized<Call>, refusal: RpcError | undefined): Call | undefined {
  if (refusal === undefined) return call as Call;
  failWith(call, refusal);
  return undefined;
}
