// The bytes that a connection writes in one turn of the event loop. They are gathered in one buffer and leave in one write.
//
// The buffers come from a pool. A connection holds one only between its first byte and the flush, and gives it back when the
// kernel has taken the bytes. Mostly that happens during the write, so the next connection writes into memory that is still
// in the processor's cache. Ten thousand idle connections hold no buffer.
//
// The first buffer of a turn is small, the size of a few replies. Output that does not fit moves to a large one. A full
// large buffer is written at once.
//
// Large pieces of a message are not copied into the buffer. `append` lays a view of them between the bytes around it, and
// the flush hands all of them to the socket as one gathered write (writev).

import type { Socket } from "node:net";
import { assert, Pool, Ring } from "#base";
import { BUDGETS } from "./budgets.js";

const NONE: Buffer = Buffer.alloc(0);
const small = new Pool<Buffer>(
  () => Buffer.allocUnsafeSlow(BUDGETS.outputSmallBytes),
  BUDGETS.outputSmallPooled,
);
const large = new Pool<Buffer>(
  () => Buffer.allocUnsafeSlow(BUDGETS.outputLargeBytes),
  BUDGETS.outputLargePooled,
);

/** Whose bytes are sent without a copy: a buffer of the output pools, or what the owner of the bytes is called with afterwards. */
export type Lent = Buffer | (() => void);

function giveBack(lent: Lent): void {
  if (typeof lent === "function") lent();
  else (lent.length === BUDGETS.outputSmallBytes ? small : large).giveBack(lent);
}

/** A buffer of `outputLargeBytes`, not cleared. `OutputBuffer.lent` returns it. */
export function takeLargeBuffer(): Buffer {
  return large.acquire();
}

/** Frees pooled buffers that were not needed since the last call. */
export function trimOutputPools(): void {
  small.trim();
  large.trim();
}

/** Frees all pooled buffers. */
export function clearOutputPools(): void {
  small.clear();
  large.clear();
}

export class OutputBuffer {
  /** The buffer to write into, at the offset that `reserve` returned. */
  buf: Buffer = NONE;
  length = 0;
  /** Bytes ever handed to the socket. */
  bytesWritten = 0;
  /** True while the socket holds `socketBufferBytes` or more. Nothing is produced until it drains. */
  blocked = false;
  /** The peer has lowered the limit of the HPACK table: the next header block begins with an update of its size (RFC 9113 §4.3.1). */
  owesTableUpdate = false;
  /** What precedes `buf[partStart, length)`: bytes of `buf`, and appended views. */
  private readonly parts: Uint8Array[] = [];
  private partStart = 0;
  /** Bytes that this flush writes, besides those of `buf`. Their owners get them back once the kernel has taken them. */
  lent: Lent[] = [];
  /** The buffers of each write that the kernel has not taken yet. */
  private readonly inFlight = new Ring<Buffer | Lent[]>(4);
  /** Writes whose buffers were given back before the socket reported them as done. */
  private doneEarly = 0;
  private readonly onTaken = (): void => {
    if (this.doneEarly > 0) {
      this.doneEarly--;
      return;
    }
    const taken = this.inFlight.shift();
    if (Array.isArray(taken)) taken.forEach(giveBack);
    else if (taken !== undefined) giveBack(taken);
  };

  constructor(private readonly socket: Socket) {}

  /** Makes room for `count` bytes and returns the offset in `buf` where they go; `length` already counts them. */
  reserve(count: number): number {
    const at = this.length;
    if (at + count > this.buf.length) return this.makeRoom(count);
    this.length = at + count;
    return at;
  }

  /** Adds bytes without copying them; they must not change any more. A frame header has been reserved before. */
  append(view: Uint8Array): void {
    this.parts.push(this.buf.subarray(this.partStart, this.length), view);
    this.partStart = this.length;
  }

  /** Hands everything gathered to the socket, in one write. */
  flush(): void {
    if (this.length === 0) return;
    const buf = this.buf;
    if (this.parts.length > 0) this.writeParts();
    else {
      this.bytesWritten += this.length;
      this.socket.write(buf.subarray(0, this.length), this.onTaken);
    }
    this.buf = NONE;
    this.length = 0;
    const unwritten = this.socket.writableLength;
    if (unwritten === 0) {
      // The kernel has taken everything. The callback of this write still follows and must not give the buffer back again.
      this.doneEarly++;
      giveBack(buf);
      this.lent.forEach(giveBack);
      this.lent.length = 0;
      return;
    }
    if (this.lent.length === 0) this.inFlight.push(buf);
    else {
      this.lent.push(buf);
      this.inFlight.push(this.lent);
      this.lent = [];
    }
    if (unwritten >= BUDGETS.socketBufferBytes) this.blocked = true;
  }

  /** Drops the gathered output of a connection that is gone. */
  discard(): void {
    if (this.buf !== NONE) giveBack(this.buf);
    this.buf = NONE;
    this.length = 0;
    this.parts.length = 0;
    this.partStart = 0;
  }

  /** One gathered write: while corked, the socket only collects. */
  private writeParts(): void {
    const { socket, parts } = this;
    if (this.length > this.partStart) parts.push(this.buf.subarray(this.partStart, this.length));
    socket.cork();
    const last = parts.length - 1;
    for (let i = 0; i < last; i++) {
      this.bytesWritten += parts[i].length;
      socket.write(parts[i]);
    }
    this.bytesWritten += parts[last].length;
    socket.write(parts[last], this.onTaken);
    socket.uncork();
    parts.length = 0;
    this.partStart = 0;
  }

  private makeRoom(count: number): number {
    assert(count <= BUDGETS.outputLargeBytes, "no single write is larger than an output buffer");
    if (this.buf === NONE) {
      this.buf = (count <= BUDGETS.outputSmallBytes ? small : large).acquire();
    } else if (this.parts.length === 0 && this.length + count <= BUDGETS.outputLargeBytes) {
      const larger = large.acquire();
      this.buf.copy(larger, 0, 0, this.length);
      giveBack(this.buf);
      this.buf = larger;
    } else {
      this.flush();
      this.buf = large.acquire();
    }
    const at = this.length;
    this.length = at + count;
    return at;
  }
}
