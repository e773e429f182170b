// Wraps a gRPC stream so that the connection that carries it (a "link") sees its messages and failures, and
// can judge the member's health from them. On failover the link fails every stream that is marked `movable`,
// and the stream's owner reopens it on another member.

import type { CallFailure, ClientStream, StreamObserver } from "./transport.js";

/** The link that carries the stream. */
interface Carrier {
  onResponse(): void;
  onFailure(failure: CallFailure): void;
  onStreamEnd(stream: LinkStream): void;
  markUnresponsive(): void;
}

export class LinkStream implements ClientStream, StreamObserver {
  inner: ClientStream | undefined;
  isEnded = false;

  constructor(
    private readonly link: Carrier,
    private readonly observer: StreamObserver,
    readonly movable: boolean,
  ) {}

  onMessage(message: Uint8Array): void {
    this.link.onResponse();
    this.observer.onMessage(message);
  }

  onEnd(failure: CallFailure | undefined): void {
    this.end();
    if (failure !== undefined) this.link.onFailure(failure);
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
   * Cancels the stream and makes new calls avoid its member. The stream's owner calls this when a response is
   * overdue, which only the owner can know. The name is part of the released type declarations.
   */
  distrust(): void {
    this.cancel();
    this.link.markUnresponsive();
  }

  private end(): void {
    this.isEnded = true;
    this.link.onStreamEnd(this);
  }
}
