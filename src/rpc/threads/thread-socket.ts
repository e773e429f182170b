// The main thread's end of a connection that an I/O thread serves. It has the part of `Socket` that HTTP/2, node:http
// and WebSockets use. The link's window acts like the kernel's send buffer: a write is complete once it has been copied.

import type { Socket } from "node:net";
import { BUDGETS } from "../budgets.js";
import { RelayedSocket } from "../http2/relayed-socket.js";
import { noteCommonName } from "../x509/certificate-names.js";
import type { Channel } from "./channel.js";
import { Kind, Link } from "./link.js";
import type { Opening } from "./protocol.js";

type Done = (error?: Error | null) => void;

export class ThreadSocket extends RelayedSocket {
  bytesRead = 0;
  private readonly link: Link;
  /** The value of `bytesRead` when the stream last asked for more. */
  private bytesConfirmed = 0;
  private onWritten: Done | undefined;
  private onFlushed: Done | undefined;
  private isReset = false;
  private idleTimer: NodeJS.Timeout | undefined;

  /** @param finishes whether the thread should still send what it has been given, if the socket is destroyed now */
  constructor(
    channel: Channel,
    id: number,
    { addresses, isEncrypted, commonName }: Opening,
    private readonly finishes: () => boolean,
  ) {
    // The link's window is the only read-ahead, so the stream asks for more only when it is empty.
    super({ allowHalfOpen: false, readableHighWaterMark: 1 });
    this.link = new Link(channel, id, BUDGETS.threadOutputWindowBytes, () => this.onSent());
    Object.assign(this, addresses, isEncrypted && { encrypted: true, authorized: commonName !== undefined });
    noteCommonName(this.asSocket, commonName);
  }

  get asSocket(): Socket {
    return this as unknown as Socket;
  }

  /** Less than a credit is never confirmed. TLS holds the rest twice, as plaintext and encrypted. */
  get relayedBytes(): number {
    return 2 * Math.max(0, this.link.unconfirmedBytes - BUDGETS.threadCreditBytes);
  }

  /** Unlike the kernel, the I/O thread drops its output at a close. So a connection that ends must wait for that too. */
  // @ts-expect-error The declarations have a property where Node has a getter.
  override get writableLength(): number {
    const own: number = Reflect.get(RelayedSocket.prototype, "writableLength", this);
    return this.writableEnded && !this.writableFinished ? own + this.link.unconfirmedBytes : own;
  }

  /** Handles a record from the I/O thread. */
  receive(kind: Kind, bytes: Buffer, start: number, end: number): void {
    if (this.destroyed) return;
    this.idleTimer?.refresh();
    if (kind === Kind.Data) {
      const chunk = Buffer.allocUnsafe(end - start);
      this.bytesRead += bytes.copy(chunk, 0, start, end);
      this.push(chunk);
    } else if (kind === Kind.Credit) this.link.onCredit();
    else if (kind === Kind.End) this.push(null);
    else if (kind === Kind.Flushed) this.onFlushed?.();
    else this.destroy();
  }

  reset(): void {
    this.isReset = true;
    this.destroy();
  }

  destroySoon(): void {
    this.end(() => this.destroy());
  }

  /** The socket has this option since it was accepted. */
  setNoDelay(): this {
    return this;
  }

  /** Emits "timeout" after this long without traffic. 0 turns that off. */
  setTimeout(ms: number): this {
    clearTimeout(this.idleTimer);
    this.idleTimer =
      ms > 0 && !this.destroyed ? setTimeout(() => this.emit("timeout"), ms).unref() : undefined;
    return this;
  }

  override _read(): void {
    const bytes = this.bytesRead - this.bytesConfirmed;
    this.bytesConfirmed = this.bytesRead;
    this.link.confirm(bytes);
  }

  override _write(chunk: Buffer, _encoding: string, done: Done): void {
    this.idleTimer?.refresh();
    this.onWritten = done;
    this.link.send(Kind.Data, chunk);
  }

  override _writev(writes: { chunk: Buffer }[], done: Done): void {
    for (let i = 0; i < writes.length - 1; i++) this.link.queue(writes[i].chunk);
    this._write(writes.at(-1)!.chunk, "", done);
  }

  override _final(done: Done): void {
    this.onFlushed = done;
    this.link.send(Kind.End);
  }

  override _destroy(error: Error | null, done: Done): void {
    clearTimeout(this.idleTimer);
    // This also completes a write that is under way, so that its buffers are released.
    this.link.close(this.isReset ? Kind.Reset : this.finishes() ? Kind.Finish : Kind.Close);
    done(error);
  }

  private onSent(): void {
    const { onWritten } = this;
    this.onWritten = undefined;
    onWritten?.();
  }
}
