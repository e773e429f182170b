// What happens to every call before its handler runs. It is attributed to its client, and waits if that client is throttled. Then
// it is checked by its row in the table of methods: whether a learner may serve it, whether a client that requires a leader can
// have one, and whether this client may call the method at all.

import { copyBytes, errorText, Panic } from "#base";
import type { RateLimiter } from "#fairness";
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
import type { Clients } from "../clients/clients.js";
import type { MeteredMethod } from "../clients/session.js";
import type { Throttling } from "../clients/throttling.js";
import { LATE_MESSAGES_MAX } from "../limits.js";
import type { Authorizer } from "./authorizer.js";
import { type Caller, failWith, type Unauthorized } from "./call.js";
import { metadataOf, UNKNOWN_VERSION } from "./client-metadata.js";

/** Client versions that are counted separately. Clients choose this text, so further versions count as unknown. */
const VERSIONS_MAX = 32;

/** Calls of clients that name one version. */
export class VersionCount {
  unary = 0;
  streams = 0;

  constructor(readonly version: string) {}
}

/**
 * Who may call a method while authentication is on.
 *   open      every client, without a token
 *   user      every user with a valid token
 *   root      users with the role root
 *   request   depends on the request, on the keys that it touches above all. The handler gets a call that it cannot answer before
 *             the Authorizer has decided.
 */
export type Access = "open" | "user" | "root" | "request";

/** What a call of a method is checked for. */
export interface MethodRule extends MeteredMethod {
  readonly access: Access;
  /** Whether a learner answers it: from its own state, perhaps stale. Of ranges only the serializable ones. */
  readonly onLearners: boolean;
  /** Whether a call may need space. Under the NOSPACE alarm it is judged when this member has caught up: one more entry in the logs of all
   *  members would take the last space of a full disk, and a member that lags may not know yet that the alarm has ended. */
  readonly grows: boolean;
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
  ) {}

  /** Calls the handler of a method, unless the call is refused.
   *  @param message the one message of a call; empty for methods that take a stream
   *  @param isLate whether this member has to catch up before it can judge the call */
  enter<Call extends Unauthorized<unknown>>(
    method: MethodRule,
    handler: Handler<Call>,
    call: Call,
    message: Uint8Array,
    isLate = (this.authorizer.auth.enabled && this.authorizer.isLate(call)) ||
      (method.grows && this.alarms.noSpace),
  ): CallObserver | undefined {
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
    const refusal = this.check(call, method);
    if (refusal === undefined) return handler(call, message);
    failWith(call, refusal);
    return undefined;
  }

  private enterThrottled<Call extends Unauthorized<unknown>>(
    limiter: RateLimiter,
    method: MethodRule,
    handler: Handler<Call>,
    call: Call,
    message: Uint8Array,
  ): CallObserver {
    const late = new LateCall(call, () => this.run(method, handler, call, message));
    if (!this.throttling.delay(limiter, call, message.length, () => late.onReady()))
      late.onFailed(ErrRequestTooManyRequests);
    return late;
  }

  /** Separate from `enter`, so that the usual call creates no closure. */
  private enterLater<Call extends Unauthorized<unknown>>(
    method: MethodRule,
    handler: Handler<Call>,
    call: Call,
    message: Uint8Array,
  ): CallObserver {
    const late = new LateCall(call, () => this.enter(method, handler, call, message, false));
    this.replica.read(late);
    return late;
  }

  /** The error that answers the call, or undefined when its handler may run. */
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
    return this.authorizer.refusal(call, method.access);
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
 * A call whose handler runs later: its client is throttled, or this member must first catch up with a change of its token or of
 * the NOSPACE alarm. What the client sends until then waits here.
 */
export class LateCall extends ReadWaiter implements CallObserver {
  private observer: CallObserver | undefined;
  private readonly messages: Uint8Array[] = [];
  private isHalfClosed = false;
  private isOver = false;

  /** @param begin calls the method; @returns what the method wants to be told of the call */
  constructor(
    private readonly call: Unauthorized<unknown>,
    private readonly begin: () => CallObserver | undefined,
  ) {
    super();
    this.requiresLeader = metadataOf(call).requiresLeader;
  }

  onReady(): void {
    if (this.isOver || this.call.cancelled) return;
    try {
      this.observer = this.begin();
      for (const message of this.messages) this.observer?.onMessage?.(message);
      if (this.isHalfClosed) this.observer?.onHalfClose?.();
    } catch (error) {
      // The RPC server ends calls whose handlers fail, but this handler runs when the replica says so.
      if (error instanceof Panic) throw error;
      this.call.fail(StatusCode.Internal, errorText(error));
      this.onCancel();
    }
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
