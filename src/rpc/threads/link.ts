// One connection's end of a channel. It sends the connection's bytes and events in order, and has the flow control of
// both directions. A sender may have a window of bytes that the other end has not confirmed. So the reader of a channel
// never has to stop, and a client that does not read delays no other.

import { Ring } from "#base";
import { BUDGETS } from "../budgets.js";
import type { Channel } from "./channel.js";

/** The kinds of records. */
export enum Kind {
  /** Plaintext of the connection. */
  Data,
  /** Confirms `threadCreditBytes` of data. */
  Credit,
  /** No more data follows. */
  End,
  /** From an I/O thread: the client is accepted. The payload is an `Opening` in JSON. */
  Open,
  /** From an I/O thread: the kernel has accepted everything up to the main thread's End. */
  Flushed,
  /** From an I/O thread: the socket is closed. This is the last record of every connection. */
  Closed,
  /** From the main thread: close the socket now, close it once the kernel has accepted its output, or reset it. */
  Close,
  Finish,
  Reset,
}

const NO_PAYLOAD = new Uint8Array(0);

export class Link {
  /** The data that was sent, and that the other end has not confirmed. */
  unconfirmedBytes = 0;
  /** The data that was consumed here, and that this end has not confirmed. */
  private consumedBytes = 0;
  private readonly outbox = new Ring<{ readonly kind: Kind; readonly payload: Uint8Array; sent: number }>(2);
  private awaitsRoom = false;

  /** @param onSent called when everything that was queued has been copied into the channel */
  constructor(
    private readonly channel: Channel,
    private readonly id: number,
    private readonly windowBytes: number,
    private readonly onSent: () => void,
  ) {}

  get hasQueued(): boolean {
    return this.outbox.length > 0;
  }

  /** Queues data until the next `send`. It must not change until `onSent`. */
  queue(payload: Uint8Array): void {
    this.outbox.push({ kind: Kind.Data, payload, sent: 0 });
  }

  /** Sends a record after everything that is queued. Only the payload of data may exceed `threadRecordBytes`. */
  send(kind: Kind, payload: Uint8Array = NO_PAYLOAD): void {
    this.outbox.push({ kind, payload, sent: 0 });
    this.pump();
  }

  /** Sends the last record. Data that still waits is dropped, as by a socket that is destroyed. */
  close(kind: Kind): void {
    this.outbox.clear();
    this.send(kind);
  }

  /** Lets the other end send this many bytes more. */
  confirm(bytes: number): void {
    this.consumedBytes += bytes;
    if (this.consumedBytes >= BUDGETS.threadCreditBytes) this.pump();
  }

  onCredit(): void {
    this.unconfirmedBytes -= BUDGETS.threadCreditBytes;
    this.pump();
  }

  private pump(): void {
    if (this.awaitsRoom) return;
    if (this.channel.hasWaiting) this.awaitRoom();
    else this.write();
  }

  private awaitRoom(): void {
    this.awaitsRoom = true;
    this.channel.awaitRoom(() => {
      this.awaitsRoom = false;
      this.write();
    });
  }

  private write(): void {
    const { channel, id, outbox } = this;
    // Credits overtake the data, or two ends with full windows would wait for each other.
    for (; this.consumedBytes >= BUDGETS.threadCreditBytes; this.consumedBytes -= BUDGETS.threadCreditBytes) {
      if (!channel.hasRoom) return this.awaitRoom();
      channel.send(Kind.Credit, id, NO_PAYLOAD, 0, 0);
    }
    if (outbox.length === 0) return;
    for (let next = outbox.peek(); next !== undefined; next = outbox.peek()) {
      const { kind, payload, sent } = next;
      if (kind === Kind.Data && this.unconfirmedBytes >= this.windowBytes) return;
      if (!channel.hasRoom) return this.awaitRoom();
      next.sent = Math.min(payload.length, sent + BUDGETS.threadRecordBytes);
      channel.send(kind, id, payload, sent, next.sent);
      if (kind === Kind.Data) this.unconfirmedBytes += next.sent - sent;
      if (next.sent === payload.length) outbox.shift();
    }
    this.onSent();
  }
}
