// Splits the chunks that a socket delivers into HTTP/2 frames (RFC 9113 §4.1). A frame that lies entirely
// within one chunk is passed on as offsets into that chunk, without a copy. Only a frame that spans chunks is
// copied, into the carry buffer.
//
// A payload stays valid until the whole chunk has been processed, except that DATA on the client side is
// valid only until its handler returns. The reader validates only the length of a frame.

import { readUint32 } from "#base";
import { BUDGETS } from "../budgets.js";
import { FRAME_HEADER_BYTES, FrameType, PREFACE } from "./protocol.js";

export interface FrameHandler {
  /** Receives a complete frame, whose payload is `buf[start, end)`. */
  onFrame(type: number, flags: number, streamId: number, buf: Buffer, start: number, end: number): void;
  /**
   * Called for a frame longer than `frameBytes`, or for input that is not HTTP/2. Reading cannot continue.
   */
  onUnreadable(reason: "preface" | "frame-size" | "text"): void;
}

const NO_CARRY: Buffer = Buffer.alloc(0);

export class FrameReader {
  /** Set when the connection is closing. No more frames are passed on. */
  stopped = false;
  /** The beginning of a frame that spans chunks. */
  private carry: Buffer = NO_CARRY;
  private carried = 0;
  /** How many bytes of the client preface are still expected. Only a server expects one. */
  private prefaceLeft: number;

  constructor(
    private readonly handler: FrameHandler,
    private readonly isServer: boolean,
  ) {
    this.prefaceLeft = isServer ? PREFACE.length : 0;
  }

  /** Whether the last chunk ended inside a DATA frame. */
  get isInsideData(): boolean {
    return this.carried >= FRAME_HEADER_BYTES && this.carry[3] === FrameType.Data;
  }

  feed(chunk: Buffer): void {
    let pos = 0;
    if (this.prefaceLeft > 0) {
      pos = this.readPreface(chunk);
      if (pos < 0) return this.handler.onUnreadable("preface");
    }
    if (this.carried > 0) {
      pos = this.carryFrame(chunk, pos);
      if (pos < 0) return;
    }
    const { handler } = this;
    while (chunk.length - pos >= FRAME_HEADER_BYTES && !this.stopped) {
      const length = (chunk[pos] << 16) | (chunk[pos + 1] << 8) | chunk[pos + 2];
      if (length > BUDGETS.frameBytes) return handler.onUnreadable(reasonFor(chunk[pos + 3]));
      const start = pos + FRAME_HEADER_BYTES;
      if (length > chunk.length - start) break;
      const streamId = readUint32(chunk, pos + 5) & 0x7fff_ffff;
      pos = start + length;
      handler.onFrame(chunk[start - 6], chunk[start - 5], streamId, chunk, start, pos);
    }
    if (pos < chunk.length && !this.stopped) this.carryFrame(chunk, pos);
  }

  /**
   * Begins or continues the carried frame. Returns the offset after it, or -1 if it is incomplete or too long.
   */
  private carryFrame(chunk: Buffer, pos: number): number {
    if (this.carried < FRAME_HEADER_BYTES) {
      pos = this.fillCarry(chunk, pos, FRAME_HEADER_BYTES);
      if (this.carried < FRAME_HEADER_BYTES) return -1;
    }
    const length = (this.carry[0] << 16) | (this.carry[1] << 8) | this.carry[2];
    if (length > BUDGETS.frameBytes) {
      this.handler.onUnreadable(reasonFor(this.carry[3]));
      return -1;
    }
    const need = FRAME_HEADER_BYTES + length;
    pos = this.fillCarry(chunk, pos, need);
    if (this.carried < need) return -1;
    const frame = this.carry;
    // A handler may hold a view of the frame until the end of the chunk, but a client's does not for DATA.
    // Over TLS, every frame of a long response spans two chunks.
    if (this.isServer || frame[3] !== FrameType.Data) this.carry = NO_CARRY;
    this.carried = 0;
    this.handler.onFrame(
      frame[3],
      frame[4],
      readUint32(frame, 5) & 0x7fff_ffff,
      frame,
      FRAME_HEADER_BYTES,
      need,
    );
    return pos;
  }

  /** Copies bytes into the carry buffer until it holds `need` bytes or the chunk is exhausted. */
  private fillCarry(chunk: Buffer, pos: number, need: number): number {
    const count = Math.min(need - this.carried, chunk.length - pos);
    if (this.carry.length < need) {
      const grown = Buffer.allocUnsafeSlow(Math.max(need, 64));
      this.carry.copy(grown, 0, 0, this.carried);
      this.carry = grown;
    }
    chunk.copy(this.carry, this.carried, pos, pos + count);
    this.carried += count;
    return pos + count;
  }

  /** Checks the bytes of the preface. Returns the offset after them, or -1 if they are wrong. */
  private readPreface(chunk: Buffer): number {
    const expected = PREFACE.length - this.prefaceLeft;
    const count = Math.min(this.prefaceLeft, chunk.length);
    if (PREFACE.compare(chunk, 0, count, expected, expected + count) !== 0) return -1;
    this.prefaceLeft -= count;
    return count;
  }
}

/** Classifies an oversized frame. No frame type is a printable character, so such a byte indicates text. */
function reasonFor(type: number): "frame-size" | "text" {
  return type >= 0x20 && type < 0x7f ? "text" : "frame-size";
}
