// An I/O thread's end of a connection. It passes the plaintext between the client's socket and the main thread, and
// stops reading the socket while the main thread takes no more.

import type { Socket } from "node:net";
import { BUDGETS } from "../budgets.js";
import { OutputBuffer } from "../http2/output-buffer.js";
import { resetSocket } from "../http2/reset-socket.js";
import { commonNameOf } from "../x509/certificate-names.js";
import type { Channel } from "./channel.js";
import { Kind, Link } from "./link.js";
import type { Opening } from "./protocol.js";

export class SocketRelay {
  private readonly link: Link;
  private readonly out: OutputBuffer;
  private isFlushing = false;
  private bytesConfirmed = 0;
  /** The input that the link has not copied yet. */
  private unsent: Buffer | undefined;

  constructor(
    channel: Channel,
    id: number,
    private readonly socket: Socket,
    private readonly protocol: Opening["protocol"],
  ) {
    const windowBytes =
      protocol === "http/1.1" ? BUDGETS.threadHttpInputWindowBytes : BUDGETS.threadInputWindowBytes;
    this.link = new Link(channel, id, windowBytes, () => this.onSent());
    this.out = new OutputBuffer(socket);
  }

  /**
   * Hands the connection over to the main thread.
   * @param first bytes that have already been read from the socket
   */
  open(port: number, first: Buffer | undefined): void {
    const { protocol, socket } = this;
    const { remoteAddress, remotePort, localAddress, localPort } = socket;
    const addresses = { remoteAddress, remotePort, localAddress, localPort };
    const opening = {
      port,
      protocol,
      addresses,
      isEncrypted: "encrypted" in socket,
      commonName: commonNameOf(socket),
    };
    const payload = Buffer.from(JSON.stringify(opening satisfies Opening));
    // No user has a name of that length.
    if (payload.length > BUDGETS.threadRecordBytes) return void socket.destroy();
    // The main thread decides what follows the client's FIN.
    socket.allowHalfOpen = true;
    socket.on("data", this.onData);
    socket.on("end", () => {
      this.link.send(Kind.End);
      // Node never completes a TLS write that fails after the FIN, as when the client has reset the connection.
      socket.setTimeout(BUDGETS.socketStallMs, () => socket.destroy());
    });
    socket.on("drain", this.flush);
    socket.on("close", () => this.onClosed());
    this.link.send(Kind.Open, payload);
    if (first !== undefined) this.onData(first);
  }

  /** Handles a record from the main thread. */
  receive(kind: Kind, bytes: Buffer, start: number, end: number): void {
    const { link, socket } = this;
    if (kind === Kind.Data) return this.write(bytes, start, end);
    if (kind === Kind.Credit) return link.onCredit();
    if (kind === Kind.Reset) return resetSocket(socket);
    this.flush();
    if (kind === Kind.End) socket.end(() => socket.destroyed || link.send(Kind.Flushed));
    else if (kind === Kind.Finish) socket.destroySoon();
    // A TLS write completes in the next iteration, and only then do the writes behind it reach the kernel.
    else setImmediate(() => setImmediate(() => socket.destroy()));
  }

  private onClosed(): void {
    this.out.discard();
    this.link.close(Kind.Closed);
  }

  private readonly onData = (chunk: Buffer): void => {
    this.unsent = chunk;
    this.link.send(Kind.Data, chunk);
    if (this.link.hasQueued) this.socket.pause();
  };

  private onSent(): void {
    if (this.unsent !== undefined) free(this.unsent);
    this.unsent = undefined;
    this.socket.resume();
  }

  private write(bytes: Buffer, start: number, end: number): void {
    const { out } = this;
    const at = out.reserve(end - start);
    bytes.copy(out.buf, at, start, end);
    if (!this.isFlushing) process.nextTick(this.flush);
    this.isFlushing = true;
  }

  /** Writes what has arrived, and confirms what the kernel has accepted. */
  private readonly flush = (): void => {
    const { out } = this;
    this.isFlushing = false;
    if (this.socket.destroyed) return out.discard();
    out.flush();
    const accepted = out.bytesWritten - this.socket.writableLength;
    this.link.confirm(accepted - this.bytesConfirmed);
    this.bytesConfirmed = accepted;
  };
}

/** The input that this thread could not free since its last collection. */
let garbageBytes = 0;

/**
 * Frees a chunk that a socket has read. V8 would wait until each thread has tens of MiB of them, and the memory guard
 * can collect only the main thread's garbage.
 */
function free({ buffer, length }: Buffer): void {
  if (buffer.byteLength < BUDGETS.threadFreedChunkBytes) return;
  if (length === buffer.byteLength) return void (buffer as ArrayBuffer).transfer(0);
  // Without TLS, the reads of a burst share buffers, so only a collection can free them. `gc` exists in the `etcd` process.
  garbageBytes += length;
  if (garbageBytes < BUDGETS.threadGarbageBytes) return;
  garbageBytes = 0;
  globalThis.gc?.({ type: "minor" });
}
