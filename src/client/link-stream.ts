// Wraps a gRPC stream so that the connection that carries it (a "link") sees its messages and failures, and
// can judge the member's health from them. On failover the link fails every stream that is marked `movable`,
// and the stream's owner reopens it on another member.

import { TICKS_PER_TIMEOUT } from "./health.js";
import type { CallFailure, ClientStream, StreamObserver } from "./transport.js";

/** An idle stream that has lasted this long has made its progress. */
const SETTLED_TICKS = 30 * TICKS_PER_TIMEOUT;

/** The link that carries the stream. */
interface Carrier {
  onResponse(): void;
  onStreamEnd(stream: LinkStream, failure: CallFailure | undefined): void;
  onOverdue(): void;
  readonly isStuck: boolean;
}

export class LinkStream implements ClientStream, StreamObserver {
  inner: ClientStream | undefined;
  isEnded = false;
  /** Whether `distrust` was called after the last message. */
  isOverdue = false;
  /** How often the owner's stream has been moved without making progress. The owner carries it over. */
  resends = 0;
  /**
   * Sends a request that the member always responds to. Behind an HTTP/2 proxy, the link's own probes may reach
   * another member. Returns false if the stream needs no probe.
   */
  probe: (() => boolean) | undefined;
  private quietTicks = 0;
  private ticksSinceTransfer = 0;

  constructor(
    private readonly link: Carrier,
    private readonly observer: StreamObserver,
    readonly movable: boolean,
    readonly hasTimeout: boolean,
  ) {}

  /** Whether the member does not respond or cannot serve, so that messages may be missing. */
  get isStuck(): boolean {
    return this.link.isStuck || this.quietTicks >= 2 * TICKS_PER_TIMEOUT;
  }

  /** @param isTransferring whether a part of a large message has arrived on the connection */
  tick(isTransferring: boolean): void {
    this.ticksSinceTransfer = isTransferring ? 0 : this.ticksSinceTransfer + 1;
    if (this.ticksSinceTransfer === SETTLED_TICKS) this.resends = 0;
    if (isTransferring || this.probe === undefined) return;
    if (++this.quietTicks === TICKS_PER_TIMEOUT && !this.probe()) this.quietTicks = 0;
    if (this.quietTicks >= 2 * TICKS_PER_TIMEOUT * 2 ** this.resends) this.distrust();
  }

  onMessage(message: Uint8Array): void {
    this.isOverdue = false;
    this.quietTicks = 0;
    this.link.onResponse();
    this.observer.onMessage(message);
  }

  onEnd(failure: CallFailure | undefined): void {
    this.end(failure);
    this.observer.onEnd(failure);
  }

  send(message: Uint8Array): void {
    this.inner?.send(message);
  }

  halfClose(): void {
    this.inner?.halfClose();
  }

  cancel(): void {
    this.inner?.cancel();
    this.end();
  }

  pause(): void {
    this.inner?.pause();
  }

  resume(): void {
    this.inner?.resume();
  }

  fail(failure: CallFailure): void {
    this.resends++;
    this.cancel();
    this.observer.onEnd(failure);
  }

  /**
   * Reports that a response is overdue, which only the stream's owner can know. Unless it arrives first, the
   * stream fails as soon as a member has shown that it serves.
   */
  distrust(): void {
    if (this.isOverdue) return;
    this.isOverdue = true;
    this.link.onOverdue();
  }

  private end(failure?: CallFailure): void {
    this.isEnded = true;
    this.link.onStreamEnd(this, failure);
  }
}
