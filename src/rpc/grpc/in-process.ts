// Connects a client to a server in the same process, without the network. A pair of in-memory sockets carries
// ordinary HTTP/2, so these calls go through the same code as remote ones: metadata, deadlines,
// authentication, flow control, limits and metrics.

import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { NODE_CLOCK } from "#base";
import type { CallOrigin } from "./call-meter.js";
import type { RpcServer } from "./server.js";
import type { ServerConnection } from "./server-connection.js";

/** The client on whose behalf a connection is made. */
export interface Caller {
  /** The address that appears in the server's log. */
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  /** The calling user, who is treated as if a client certificate had this common name. */
  readonly commonName?: string | undefined;
  /** On whose behalf the calls are made. */
  readonly origin?: CallOrigin | undefined;
  /** The most that the client receives in one event-loop iteration. By default there is no limit. */
  readonly bytesPerTurn?: number | undefined;
}

/** The client's end of a connection, which knows the server's end. */
export type InProcessSocket = Socket & { readonly served: ServerConnection };

/** Returns the client's end of a new connection. It emits "connect" in a later event-loop iteration. */
export function connectInProcess(server: RpcServer, caller: Caller = {}): InProcessSocket {
  const near = new MemorySocket({});
  const far = new MemorySocket(caller);
  near.peer = far;
  far.peer = near;
  const connection = server.accept(far as unknown as Socket);
  connection.provedName = caller.commonName;
  connection.origin = caller.origin;
  NODE_CLOCK.setNext(() => near.emit("connect"));
  return Object.assign(near as unknown as Socket, { served: connection });
}

/** One end of the pair. It implements the part of `Socket` that this module uses. */
class MemorySocket extends Duplex {
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  peer: MemorySocket | undefined;
  private readonly bytesPerTurn: number;
  /** Resumes the writer that has filled this end's buffer. */
  private readMore: (() => void) | undefined;

  constructor({ remoteAddress, remotePort, bytesPerTurn = Number.POSITIVE_INFINITY }: Caller) {
    super();
    this.remoteAddress = remoteAddress;
    this.remotePort = remotePort;
    this.bytesPerTurn = bytesPerTurn;
  }

  setNoDelay(): this {
    return this;
  }

  /** An in-memory socket never keeps the process alive. */
  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }

  /**
   * Copies the chunk, because the writer reuses its buffer, and delivers it asynchronously, because the
   * reader must not call back into the writer during a write.
   */
  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.deliver(Buffer.from(chunk), done);
  }

  private deliver(bytes: Buffer, done: () => void): void {
    const piece = bytes.subarray(0, this.bytesPerTurn);
    const next =
      piece.length === bytes.length ? done : () => this.deliver(bytes.subarray(piece.length), done);
    NODE_CLOCK.setNext(() => {
      const { peer } = this;
      if (peer === undefined || peer.destroyed || peer.readableEnded) done();
      else if (peer.push(piece)) next();
      else peer.readMore = next;
    });
  }

  override _read(): void {
    const { readMore } = this;
    this.readMore = undefined;
    readMore?.();
  }

  override _final(done: () => void): void {
    this.endPeer();
    done();
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    this.endPeer();
    done(error);
  }

  /** Signals the end of the stream to the other side, after the data that is still in transit. */
  private endPeer(): void {
    const { peer } = this;
    this.peer = undefined;
    NODE_CLOCK.setNext(() => peer?.push(null));
  }
}
