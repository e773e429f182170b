// The connection to one endpoint, with the health checks of the member behind it. The balancer routes calls
// by `state`:
//
//   dialing    The connection is not established yet.
//   ready      The member is healthy, and gets its share of the calls.
//   unable     The member responds but cannot serve, for example because it is partitioned or has no leader.
//   silent     The member has stopped responding.
//   draining   The link accepts no new calls, and waits for the responses to those in flight.
//   closed     The connection is gone.
//
// A call that finds the link without a connection was certainly not sent, so even a write may go elsewhere.
//
// The connections of a frozen or unreachable member stay open. Keepalive pings need half a minute to detect
// that, because servers reject frequent pings. So the link sends its own probe: after half of `silentAfterMs`
// without a response while a call or stream is open, and immediately when a call times out. If the probe gets
// no response during the other half, or shows that the member has no leader, the link is stuck. As soon as
// another member passes a probe, a stuck link fails over: its streams are reopened and its reads are retried
// elsewhere. Writes that are not `repeatable` stay, because they may already have been applied.
//
// Time is counted in ticks of the balancer's timer, not read from a clock. If the client process itself was
// suspended, only one tick has passed, so it does not mistake its own pause for a silent member.

import { errorText } from "#base";
import { StatusCode } from "#proto";
import type { ResolvedConfig } from "./config.js";
import type { CallMetadata } from "./credentials.js";
import { cannotServe, isLeaderNew, isTimeout, requiresUser } from "./failure-kinds.js";
import { LinkStream } from "./link-stream.js";
import {
  CallFailure,
  type CallSettings,
  type Connection,
  type StreamObserver,
  type Target,
} from "./transport.js";

/** The number of health timer ticks per `silentAfterMs`. */
export const TICKS_PER_TIMEOUT = 8;

/**
 * Any running member responds to this probe. With the metadata `hasleader`, it fails if there is no leader.
 */
const LIVENESS_PROBE = { path: "/grpc.health.v1.Health/Check", request: new Uint8Array(0) };
/**
 * This probe is a linearizable member list, so it succeeds as soon as the member can reach a quorum. With
 * authentication enabled it is denied to a client without a user, such as a proxy.
 */
const QUORUM_PROBE = { path: "/etcdserverpb.Cluster/MemberList", request: Uint8Array.of(0x08, 1) };
/** Members time out a request sooner than this, so the limit applies only to a probe that was lost. */
const PROBE_TIMEOUT_MS = 15_000;

export type LinkState = "dialing" | "ready" | "unable" | "silent" | "draining" | "closed";

export interface LinkOwner {
  /** Returns the gRPC metadata for probes. */
  metadata(requireLeader: boolean): CallMetadata;
  /** `state` has changed. Unless the link is ready, `cause` gives the reason. */
  onChange(link: Link): void;
  /** A call, stream or probe has started, so the health timer must run. */
  onBusy(): void;
  /** The member is not serving. The owner should probe the other members, in order to fail over to one. */
  onStuck(link: Link): void;
  /** The member has just passed a probe. */
  onHealthy(link: Link): void;
}

export class Link {
  state: LinkState = "dialing";
  /** Why calls should go elsewhere. Undefined while the link is ready. */
  cause: CallFailure | undefined;
  /** When the connection was established, on the clock of `performance.now()`. */
  connectedAt: number | undefined;
  private connection: Connection | undefined;
  private readonly givenUp = new AbortController();
  private readonly calls = new Set<OpenCall>();
  private readonly streams = new Set<LinkStream>();
  /** The number of consecutive ticks without a response. */
  private quietTicks = 0;
  /** Whether a probe is in flight. */
  private isProbing = false;
  private mayListMembers = true;

  /** Starts connecting. */
  constructor(
    readonly endpoint: string,
    target: Target,
    config: ResolvedConfig,
    private readonly owner: LinkOwner,
  ) {
    const { tls, dialTimeoutMs: timeoutMs, keepaliveMs, keepaliveTimeoutMs } = config;
    const { maxSendBytes, maxReceiveBytes, connector } = config;
    const { signal } = this.givenUp;
    const onLost = (): void => this.drain(unavailable("the connection was lost"));
    connector
      .connect(target, {
        timeoutMs,
        tls,
        keepaliveMs,
        keepaliveTimeoutMs,
        maxSendBytes,
        maxReceiveBytes,
        signal,
        onLost,
      })
      .then(
        (connection) => this.onConnected(connection),
        (error: unknown) => {
          const isOurs = error instanceof CallFailure;
          this.close(isOurs ? error : new CallFailure(StatusCode.Unavailable, errorText(error), true));
        },
      );
  }

  /** Whether a probe, a call or a stream is open. */
  get isBusy(): boolean {
    return this.isProbing || this.calls.size > 0 || this.streams.size > 0;
  }

  /** Whether new calls should prefer other links. */
  get isAvoided(): boolean {
    return this.state === "unable" || this.state === "silent";
  }

  /** @param movable whether the call may be retried on another connection while it is in flight */
  unary(path: string, request: Uint8Array, settings: CallSettings, movable: boolean): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const { connection } = this;
      if (connection === undefined) return reject(this.notSent());
      const call: OpenCall = { movable, reject };
      this.calls.add(call);
      this.owner.onBusy();
      connection.unary(path, request, settings).then(
        (response) => {
          this.end(call);
          this.onResponse();
          resolve(response);
        },
        (failure: unknown) => {
          this.end(call);
          if (failure instanceof CallFailure) this.onFailure(failure);
          reject(failure);
        },
      );
    });
  }

  /** @param movable whether the stream's owner reopens it on another connection when it fails */
  async stream(
    path: string,
    settings: CallSettings,
    observer: StreamObserver,
    movable: boolean,
  ): Promise<LinkStream> {
    if (this.connection === undefined) throw this.notSent();
    const stream = new LinkStream(this, observer, movable);
    stream.inner = await this.connection.stream(path, settings, stream);
    if (!stream.isEnded) this.streams.add(stream);
    this.owner.onBusy();
    return stream;
  }

  /** Stops accepting calls, fails the movable calls and streams, and closes once the others have finished. */
  retire(): void {
    const failure = unavailable(`${this.endpoint} is no longer an endpoint`);
    if (this.connection === undefined) return this.close(failure);
    this.moveAll(failure);
    this.drain(failure);
  }

  /** Closes the connection or aborts the connection attempt. Calls in flight fail. */
  close(cause: CallFailure): void {
    if (this.state === "closed") return;
    this.givenUp.abort();
    const { connection } = this;
    this.connection = undefined;
    this.become("closed", cause);
    connection?.close();
  }

  /**
   * A message has arrived on a call or stream. While a probe is in flight this does not count as a sign of
   * health, because a member that cannot serve may still send messages. Only the probe's result decides.
   */
  onResponse(): void {
    if (!this.isProbing) this.quietTicks = 0;
  }

  /** Updates the member's health from the failure of a call or stream. */
  onFailure(failure: CallFailure): void {
    if (cannotServe(failure)) this.avoid("unable", failure);
    else if (isTimeout(failure)) this.probe();
    else if (failure.code !== StatusCode.Unavailable) this.onResponse();
  }

  onStreamEnd(stream: LinkStream): void {
    this.streams.delete(stream);
    this.checkIdle();
  }

  /** Makes new calls avoid the member, because a response is overdue. */
  markUnresponsive(): void {
    this.avoid("silent", unavailable(`${this.endpoint} does not answer`));
  }

  /**
   * Runs one step of the health check.
   * @param detectsSilence whether a member that stops responding should be detected
   */
  tick(detectsSilence: boolean): void {
    if (this.isAvoided) this.probe();
    else if (!detectsSilence || !this.isBusy) this.quietTicks = 0;
    else if (++this.quietTicks === TICKS_PER_TIMEOUT / 2) this.probe();
    if (this.isStuck) this.owner.onStuck(this);
  }

  /** Sends a probe, unless one is already in flight. */
  probe(): void {
    const { connection, state } = this;
    if (connection === undefined || this.isProbing) return;
    this.isProbing = true;
    const isReady = state === "ready";
    const isLivenessProbe = !this.mayListMembers || (isReady && this.calls.size === 0);
    const { path, request } = isLivenessProbe ? LIVENESS_PROBE : QUORUM_PROBE;
    const metadata = this.owner.metadata(isReady || isLivenessProbe);
    const onResult = (failure?: unknown): void => {
      // Ignore the result of a probe from an earlier state. The current state has its own probe.
      if (this.state !== state) return;
      this.isProbing = false;
      if (!(failure instanceof CallFailure)) this.onHealthy();
      else if (!isLivenessProbe && requiresUser(failure)) {
        this.mayListMembers = false;
        this.probe();
      } else if (cannotServe(failure) || isTimeout(failure)) this.avoid("unable", failure);
      // Unavailable, from a lost connection or a proxy without a backend, decides nothing. A later probe may.
      else if (failure.code !== StatusCode.Unavailable || isLeaderNew(failure)) this.onHealthy();
    };
    connection
      .unary(path, request, { metadata, timeoutMs: PROBE_TIMEOUT_MS })
      .then(() => onResult(), onResult);
  }

  /**
   * Called when another member is healthy. If this link is stuck, its movable calls and streams move away.
   */
  failOver(): void {
    if (!this.isStuck) return;
    this.markUnresponsive();
    this.moveAll(unavailable(`${this.endpoint} does not serve`));
  }

  private get isStuck(): boolean {
    return this.isAvoided || (this.state === "ready" && this.quietTicks >= TICKS_PER_TIMEOUT);
  }

  /** Makes new calls avoid the link until its member passes a probe. */
  private avoid(state: "unable" | "silent", cause: CallFailure): void {
    if (this.state !== "ready") return;
    this.become(state, cause);
    // Replace any probe in flight with one that waits until the member can serve again.
    this.isProbing = false;
    this.probe();
    this.owner.onBusy();
  }

  private onConnected(connection: Connection): void {
    if (this.state !== "dialing") return connection.close();
    this.connection = connection;
    this.connectedAt = performance.now();
    this.become("ready", undefined);
  }

  private onHealthy(): void {
    this.quietTicks = 0;
    if (this.isAvoided) this.become("ready", undefined);
    this.owner.onHealthy(this);
  }

  private drain(cause: CallFailure): void {
    if (this.state === "draining" || this.state === "closed") return;
    this.become("draining", cause);
    this.checkIdle();
  }

  private become(state: LinkState, cause: CallFailure | undefined): void {
    this.state = state;
    this.cause = cause;
    this.owner.onChange(this);
  }

  private notSent(): CallFailure {
    return new CallFailure(StatusCode.Unavailable, this.cause?.detail ?? "not connected", true);
  }

  private moveAll(failure: CallFailure): void {
    for (const call of this.calls) {
      if (!call.movable) continue;
      this.calls.delete(call);
      call.reject(failure);
    }
    for (const stream of [...this.streams]) if (stream.movable) stream.fail(failure);
  }

  private end(call: OpenCall): void {
    this.calls.delete(call);
    this.checkIdle();
  }

  private checkIdle(): void {
    if (this.state === "draining" && this.calls.size === 0 && this.streams.size === 0)
      this.close(this.cause!);
  }
}

interface OpenCall {
  readonly movable: boolean;
  readonly reject: (failure: unknown) => void;
}

function unavailable(text: string): CallFailure {
  return new CallFailure(StatusCode.Unavailable, text);
}
