// A promise-based wrapper around a streaming call, for tests. `send` sends a message, and `for await`
// iterates over copies of the received messages. Backpressure works in both directions: the server is paused
// while the iteration lags, and `send` resolves late while the server does not read.

import { copyBytes, Ring } from "#base";
import { StatusCode } from "#proto";
import { type CallStatus, RpcStatusError } from "../grpc/call-status.js";
import type { ClientCall, ClientObserver } from "../grpc/client-call.js";
import type { ClientConnection } from "../grpc/client-connection.js";

/** With this many unread messages, flow control pauses the server. */
const HOLD_MESSAGES = 64;

/** Opens a streaming call. The iteration throws when the call fails or cannot connect. */
export function streamOn(connection: ClientConnection, path: string): MessageStream {
  const stream = new MessageStream();
  connection.stream(path, stream).then(
    (call) => stream.attach(call),
    (error: RpcStatusError) => stream.onEnd(error.status),
  );
  return stream;
}

class MessageStream implements ClientObserver, AsyncIterable<Uint8Array> {
  /** The status of the call; undefined until it has ended. */
  status: CallStatus | undefined = undefined;
  private call: ClientCall | undefined = undefined;
  private readonly unread = new Ring<Uint8Array>(8);
  private reader: (() => void) | undefined = undefined;
  private writers: (() => void)[] = [];
  /** The messages that were sent before the call was opened. */
  private readonly early: Uint8Array[] = [];
  private endWanted = false;
  private cancelWanted = false;
  private holding = false;

  /**
   * Sends a copy of the message, and resolves when more may be sent. The result is false if the call is over.
   */
  async send(message: Uint8Array): Promise<boolean> {
    if (this.status !== undefined || this.endWanted) return false;
    if (this.call === undefined) {
      this.early.push(copyBytes(message));
      return true;
    }
    if (this.call.send(message)) return true;
    if (this.status === undefined) await new Promise<void>((resolve) => this.writers.push(resolve));
    return this.status === undefined;
  }

  /** Half-closes the call. */
  end(): void {
    this.endWanted = true;
    this.call?.end();
  }

  cancel(): void {
    this.cancelWanted = true;
    this.call?.cancel();
  }

  /**
   * The messages, in order. Returns when the server has ended the call with OK, else throws RpcStatusError.
   */
  async *[Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    try {
      for (;;) {
        const message = this.unread.shift();
        if (message !== undefined) {
          this.releaseIfRead();
          yield message;
        } else if (this.status !== undefined) {
          if (this.status.code !== StatusCode.OK) throw new RpcStatusError(this.status);
          return;
        } else {
          await new Promise<void>((resolve) => {
            this.reader = resolve;
          });
        }
      }
    } finally {
      // Leaving the loop early cancels the call.
      if (this.status === undefined) this.cancel();
    }
  }

  // -- for the call -------------------------------------------------------------------------------------

  attach(call: ClientCall): void {
    this.call = call;
    for (const message of this.early) call.send(message);
    this.early.length = 0;
    if (this.endWanted) call.end();
    if (this.cancelWanted) call.cancel();
  }

  onMessage(message: Uint8Array): void {
    this.unread.push(copyBytes(message));
    if (this.unread.length >= HOLD_MESSAGES && !this.holding) {
      this.holding = true;
      this.call?.hold();
    }
    this.wakeReader();
  }

  onEnd(status: CallStatus): void {
    this.status = status;
    this.wakeReader();
    this.onDrain();
  }

  onDrain(): void {
    const writers = this.writers;
    this.writers = [];
    for (const resolve of writers) resolve();
  }

  private releaseIfRead(): void {
    if (!this.holding || this.unread.length > 0) return;
    this.holding = false;
    this.call?.release();
  }

  private wakeReader(): void {
    const reader = this.reader;
    this.reader = undefined;
    reader?.();
  }
}
