// Buffers the messages of a server stream for a reader that awaits them one at a time. A full buffer pauses
// the stream, so a slow reader applies backpressure to the server through HTTP/2 flow control.

import { errorOf } from "./errors.js";
import { Queue } from "./queue.js";
import type { CallFailure, ClientStream, StreamObserver } from "./transport.js";

/** The number of unread messages at which the stream is paused. */
const INBOX_MAX = 16;

export class MessageInbox implements StreamObserver {
  private readonly messages = new Queue<Uint8Array>();
  private stream: ClientStream | undefined;
  private paused = false;

  get isEnded(): boolean {
    return this.messages.isEnded;
  }

  attach(stream: ClientStream): void {
    this.stream = stream;
    if (this.paused) stream.pause();
  }

  onMessage(message: Uint8Array): void {
    this.messages.push(message);
    if (this.messages.length < INBOX_MAX || this.paused) return;
    this.paused = true;
    this.stream?.pause();
  }

  onEnd(failure: CallFailure | undefined): void {
    this.messages.end(failure === undefined ? undefined : errorOf(failure));
  }

  /** Returns the next message, or undefined at the end. If the stream failed, it throws an EtcdError. */
  async next(): Promise<Uint8Array | undefined> {
    const message = await this.messages.next();
    if (this.paused && this.messages.length === 0) {
      this.paused = false;
      this.stream?.resume();
    }
    return message;
  }
}
