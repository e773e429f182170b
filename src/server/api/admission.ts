// The checks that every gRPC call passes before its handler runs. The call is attributed to its client, and
// is delayed if that client is throttled. Its row in the method table (methods.ts) then decides whether a
// learner may serve it and whether the user may call the method. A client that requires a leader is rejected
// while there is none.

import { copyBytes, errorText, Panic } from "#base";
import { QUANTUM, type RateLimiter } from "#fairness";
import {
  ErrNoLeader,
  ErrNotSupportedForLearner,
  ErrRequestTooManyRequests,
  ErrStopped,
  type RpcError,
  StatusCode,
} from "#proto";
import { ReadWaiter, type Replica } from "#replica";
import type { CallObserver } from "#rpc";
import type { Alarms } from "#state";
import type { AuditRule } from "../audit/rules.js";
import type { Clients } from "../clients/clients.js";
import type { Scheduler } from "../clients/scheduler.js";
import { accountOf, type MeteredMethod } from "../clients/session.js";
import type { Throttling } from "../clients/throttling.js";
import { LATE_MESSAGES_MAX } from "../limits.js";
import type { Authorizer } from "./authorizer.js";
import { type Caller, failWith, resume, type Unauthorized } from "./call.js";
import { metadataOf, UNKNOWN_VERSION } from "./client-metadata.js";

/**
 * How many client versions are counted separately. Clients choose the string, so further versions are counted
 * as unknown.
 */
const VERSIONS_MAX = 32;

/** Counts the calls of the clients that report one API version. */
export class VersionCount {
  unary = 0;
  streams = 0;

  constructor(readonly version: string) {}
}

/**
 * Who may call a method while authentication is enabled:
 *   open      every client, even without a token
 *   user      every user with a valid token
 *   root      users with the root role
 *   request   depends on the request, mainly on its keys. The handler cannot respond until the Authorizer
 *             has permitted the call.
 */
export type Access = "open" | "user" | "root" | "request";

/** The rules that admission enforces for one method. */
export interface MethodRule extends MeteredMethod {
  readonly access: Access;
  /** Whether a learner serves it from its own, possibly stale, state. Ranges must also be serializable. */
  readonly onLearners: boolean;
  /**
   * Whether a call may need disk space. Under the NOSPACE alarm, such a call is checked only after this
   * member has caught up. One more entry in every WAL could use up the last space of a full disk, and a
   * lagging member may not know yet that the alarm has been cleared.
   */
  readonly grows: boolean;
  /** What the audit log records of a call. */
  readonly audit: AuditRule | undefined;
}

export type Handler<Call> = (call: Call, message: Uint8Array) => CallObserver | undefined;

export class Admission {
  readonly requests = new Map<string, VersionCount>();

  constructor(
    private readonly replica: Replica,
    private readonly authorizer: Authorizer,
    private readonly alarms: Alarms,
    private readonly clients: Clients,
    private readonly throttling: Throttling,
    private readonly scheduler: Pick<Scheduler, "afterResponse">,
    private readonly auditor:
      | { onEntered(call: Caller, method: MethodRule, message: Uint8Array): void }
      | undefined,
  ) {}

  /**
   * Calls the handler of a method, unless the call is rejected.
   * @param message the request; empty for methods that receive a stream
   * @param isLate whether this member has to catch up before it can check the call
   */
  enter<Call extends Unauthorized<unknown>>(
    method: MethodRule,
    handler: Handler<Call>,
    call: Call,
    message: Uint8Array,
    isLate = (this.authorizer.auth.enabled && this.authorizer.isLate(call)) ||
      (method.grows && this.alarms.noSpace),
  ): CallObserver | undefined {
    this.auditor?.onEntered(call, method, message);
    if (isLate) return this.enterLater(method, handler, call, copyBytes(message));
    const session = this.clients.attribute(call, method, message);
    const limiter = method.isUrgent ? undefined : this.throttling.delayOf(session, message.length);
    if (limiter === undefined) return this.run(method, handler, call, message);
    return this.enterThrottled(limiter, method, handler, call, copyBytes(message));
  }

  private run<Call extends Unauthorized<unknown>>(
    method: MethodRule,
    handler: Handler<Call>,
    call: Call,
    message: Uint8Array,
  ): CallObserver | undefined {
    const rejection = this.check(call, method);
    if (rejection === undefined) return handler(call, message);
    failWith(call, rejection);
    return undefined;
  }

  private enterThrottled<Call extends Unauthorized<unknown>>(
    limiter: RateLimiter,
    method: MethodRule,
    handler: Handler<Call>,
    call: Call,
    message: Uint8Array,
  ): CallObserver {
    const late = new LateCall(call, () => this.run(method, handler, call, message), this.scheduler);
    this.throttling.delay(limiter, {
      account: accountOf(call),
      // The connections of a throttled client take turns after every call.
      cost: QUANTUM,
      bytes: message.length,
      call,
      start: () => late.onReady(),
      drop: () => {
        if (!call.cancelled) this.throttling.rejected++;
        late.onFailed(ErrRequestTooManyRequests);
      },
    });
    return late;
  }

  /** Separate from `enter`, so that the usual call creates no closure. */
  private enterLater<Call extends Unauthorized<unknown>>(
    method: MethodRule,
    handler: Handler<Call>,
    call: Call,
    message: Uint8Array,
  ): CallObserver {
    const late = new LateCall(call, () => this.enter(method, handler, call, message, false), this.scheduler);
    this.replica.read(late);
    return late;
  }

  /** Returns the error to fail the call with, or undefined if its handler may run. */
  private check(call: Caller, method: MethodRule): RpcError | undefined {
    const { replica } = this;
    if (replica.isStopped) return ErrStopped;
    if (replica.isLearner && !method.onLearners) return ErrNotSupportedForLearner;
    const client = metadataOf(call);
    const count = this.requests.get(client.version) ?? this.newCount(client.version);
    if (method.kind === "unary") count.unary++;
    else count.streams++;
    if (client.requiresLeader && !replica.hasLeader && !replica.isChangingLeader) return ErrNoLeader;
    if (method.access === "open" || method.access === "request") return undefined;
    return this.authorizer.rejection(call, method.access);
  }

  private newCount(version: string): VersionCount {
    const isOneTooMany = this.requests.size >= VERSIONS_MAX;
    const name = isOneTooMany ? UNKNOWN_VERSION : version;
    const count = this.requests.get(name) ?? new VersionCount(name);
    this.requests.set(name, count);
    return count;
  }
}

/**
 * A call whose handler runs later, either because its client is throttled or because this member must first
 * catch up to check its token or the NOSPACE alarm. Messages that arrive meanwhile are buffered here.
 */
export class LateCall extends ReadWaiter implements CallObserver {
  private observer: CallObserver | undefined;
  private readonly messages: Uint8Array[] = [];
  private isHalfClosed = false;
  private isOver = false;

  /** @param begin runs the handler, and returns its observer of the call */
  constructor(
    private readonly call: Unauthorized<unknown>,
    private readonly begin: () => CallObserver | undefined,
    private readonly scheduler?: Pick<Scheduler, "afterResponse">,
  ) {
    super();
    this.requiresLeader = metadataOf(call).requiresLeader;
  }

  override get isAbandoned(): boolean {
    return this.call.cancelled;
  }

  onReady(): void {
    resume(this.call, () => this.start());
  }

  private start(): void {
    if (this.isOver) return;
    try {
      this.observer = this.begin();
      for (const message of this.messages) this.observer?.onMessage?.(message);
      if (this.isHalfClosed) this.observer?.onHalfClose?.();
    } catch (error) {
      // The RPC server fails a call whose handler throws, but the replica may call this one instead.
      if (error instanceof Panic) throw error;
      this.call.fail(StatusCode.Internal, errorText(error));
      this.onCancel();
    }
    this.scheduler?.afterResponse();
  }

  get backlogBytes(): number {
    return this.observer?.backlogBytes ?? 0;
  }

  onFailed(error: RpcError): void {
    if (!this.isOver && !this.call.cancelled) failWith(this.call, error);
  }

  onMessage(message: Uint8Array): void {
    if (this.observer !== undefined) return this.observer.onMessage?.(message);
    if (this.messages.length < LATE_MESSAGES_MAX) this.messages.push(copyBytes(message));
    else this.end(ErrRequestTooManyRequests);
  }

  onHalfClose(): void {
    this.isHalfClosed = true;
    this.observer?.onHalfClose?.();
  }

  onCancel(): void {
    this.isOver = true;
    this.observer?.onCancel?.();
  }

  onDrain(): void {
    this.observer?.onDrain?.();
  }

  private end(error: RpcError): void {
    this.isOver = true;
    failWith(this.call, error);
  }
}
