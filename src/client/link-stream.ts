// Wraps a gRPC stream so that the connection that carries it (a "link") sees its messages and failures, and
// can judge the member's health from them. On failover the link fails every stream that is marked `movable`,
// and the stream's owner reopens it on another member.

import { StatusCode } from "#proto";
import type { CallFailure, ClientStream, StreamObserver } from "./transport.js";

/** The link that carries the stream. */
interface Carrier {
  onResponse(): void;
  onFailure(failure: CallFailure): void;
  onStreamEnd(stream: LinkStream): void;
  onStreamLost(): void;
  onOverdue(): void;
  readonly isStuck: boolean;
}

export class LinkStream implements ClientStream, StreamObserver {
  inner: ClientStream | undefined;
  isEnded = false;
  /** Whether `distrust` was called after the last message. */
  isOverdue = false;

  constructor(
    private readonly link: Carrier,
    private readonly observer: StreamObserver,
    readonly movable: boolean,
  ) {}

  /** Whether the member does not respond or cannot serve, so that messages may be missing. */
  get isStuck(): boolean {
    return this.link.isStuck;
  }

  onMessage(message: Uint8Array): void {
    this.isOverdue = false;
    this.link.onResponse();
    this.observer.onMessage(message);
  }

  onEnd(failure: CallFailure | undefined): void {
    this.end();
    if (failure !== undefined) this.link.onFailure(failure);
    if (this.movable && failure?.code === StatusCode.Unavailable) this.link.onStreamLost();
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
    this.cancel();
    this.observer.onEnd(failure);
  }

  /**
   * Reports that a response is overdue, which only the stream's owner can know. Unless it arrives first, the
   * stream fails as soon as a member has shown that it serves. The name is part of the released type
   * declarations.
   */
  distrust(): void {
    if (this.isOverdue) return;
    this.isOverdue = true;
    this.link.onOverdue();
  }

  private end(): void {
    this.isEnded = true;
    this.link.onStreamEnd(this);
  }
}
