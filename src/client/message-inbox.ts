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

  onMessage(message: Uint8Array): void {
    this.messages.push(message);
    if (this.messages.length < INBOX_MAX || this.paused) return;
    this.paused = true;
    this.stream?.pause();
  }

  onEnd(failure: CallFailure | undefined): void {
    this.messages.end(failure === undefined ? undefined : errorOf(failure));
  }

  /** Sends the only request of `stream`, and yields its responses. If it fails, this throws an EtcdError. */
  async *exchange(stream: ClientStream, request: Uint8Array): AsyncGenerator<Uint8Array, void> {
    this.stream = stream;
    if (this.paused) stream.pause();
    try {
      stream.send(request);
      stream.halfClose();
      for (;;) {
        const message = await this.messages.next();
        if (message === undefined) return;
        if (this.paused && this.messages.length === 0) {
          this.paused = false;
          stream.resume();
        }
        yield message;
      }
    } finally {
      if (!this.messages.isEnded) stream.cancel();
    }
  }
}
