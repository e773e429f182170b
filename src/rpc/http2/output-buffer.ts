// Collects the bytes that a connection produces in one event-loop iteration, so that they are sent with a
// single write.
//
// Buffers come from a pool. A connection takes one when it produces its first byte, and returns it once the
// kernel has accepted the bytes. That usually happens during the write itself, so the next connection reuses
// memory that is still in the CPU cache, and idle connections hold no buffer at all.
//
// The first buffer of an iteration is small, enough for a few responses. Output that does not fit moves to a
// large buffer, and a full large buffer is written at once.
//
// Large parts of a message are not copied into the buffer. `append` inserts a view of them between the
// surrounding bytes, and the flush passes everything to the socket as one vectored write (writev).

import type { Socket } from "node:net";
import { assert, Pool, Ring } from "#base";
import { BUDGETS } from "../budgets.js";

const NONE: Buffer = Buffer.alloc(0);
const small = new Pool<Buffer>(
  () => Buffer.allocUnsafeSlow(BUDGETS.outputSmallBytes),
  BUDGETS.outputSmallPooled,
);
const large = new Pool<Buffer>(
  () => Buffer.allocUnsafeSlow(BUDGETS.outputLargeBytes),
  BUDGETS.outputLargePooled,
);

/** How to release bytes that were sent without a copy: a buffer to return to its pool, or a callback. */
export type Lent = Buffer | (() => void);

function giveBack(lent: Lent): void {
  if (typeof lent === "function") lent();
  else (lent.length === BUDGETS.outputSmallBytes ? small : large).giveBack(lent);
}

/**
 * Returns an uninitialized buffer of `outputLargeBytes`. Adding it to `OutputBuffer.lent` returns it later.
 */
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
  /** The total number of bytes passed to the socket. */
  bytesWritten = 0;
  /** The most that the socket has buffered at a time. TLS keeps a buffer of that size. */
  peakBytes = 0;
  /** True while the socket buffers `socketBufferBytes` or more. No output is produced until it drains. */
  blocked = false;
  /**
   * The peer has lowered its HPACK table limit, so the next header block must begin with a size update (RFC
   * 9113 §4.3.1).
   */
  owesTableUpdate = false;
  /** The output that precedes `buf[partStart, length)`: earlier ranges of `buf`, and appended views. */
  private readonly parts: Uint8Array[] = [];
  private partStart = 0;
  /** The borrowed memory in this flush. It is released once the kernel has accepted the bytes. */
  lent: Lent[] = [];
  /** The buffers of each write that the kernel has not accepted yet. */
  private readonly inFlight = new Ring<Buffer | Lent[]>(4);
  /** The number of writes whose buffers were released before the socket called back. */
  private doneEarly = 0;
  private readonly onWritten = (): void => {
    if (this.doneEarly > 0) {
      this.doneEarly--;
      return;
    }
    const taken = this.inFlight.shift();
    if (Array.isArray(taken)) taken.forEach(giveBack);
    else if (taken !== undefined) giveBack(taken);
  };

  constructor(private readonly socket: Socket) {}

  /** Reserves `count` bytes, and returns the offset in `buf` at which the caller must write them. */
  reserve(count: number): number {
    const at = this.length;
    if (at + count > this.buf.length) return this.switchBuffer(count);
    this.length = at + count;
    return at;
  }

  /** Appends bytes without a copy, so they must not change. A frame header must have been reserved before. */
  append(view: Uint8Array): void {
    this.parts.push(this.buf.subarray(this.partStart, this.length), view);
    this.partStart = this.length;
  }

  /** Passes all buffered output to the socket in one write. */
  flush(): void {
    if (this.length === 0) return;
    const buf = this.buf;
    if (this.parts.length > 0) this.writeParts();
    else {
      this.bytesWritten += this.length;
      this.socket.write(buf.subarray(0, this.length), this.onWritten);
    }
    this.buf = NONE;
    this.length = 0;
    const unwritten = this.socket.writableLength;
    if (unwritten === 0) {
      // The kernel has accepted everything. The write's callback still runs, and must not release the buffer
      // again.
      this.doneEarly++;
      giveBack(buf);
      this.lent.forEach(giveBack);
      this.lent.length = 0;
      return;
    }
    if (unwritten > this.peakBytes) this.peakBytes = unwritten;
    if (this.lent.length === 0) this.inFlight.push(buf);
    else {
      this.lent.push(buf);
      this.inFlight.push(this.lent);
      this.lent = [];
    }
    if (unwritten >= BUDGETS.socketBufferBytes) this.blocked = true;
  }

  /** Drops the buffered output of a closed connection. */
  discard(): void {
    if (this.buf !== NONE) giveBack(this.buf);
    this.buf = NONE;
    this.length = 0;
    this.parts.length = 0;
    this.partStart = 0;
  }

  /** Writes all parts with one writev, which the socket does for writes that are made while it is corked. */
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
    socket.write(parts[last], this.onWritten);
    socket.uncork();
    parts.length = 0;
    this.partStart = 0;
  }

  private switchBuffer(count: number): number {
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
