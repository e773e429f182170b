// Reassembles the frames of a peer stream from network chunks, which can end anywhere. The streams consist of
// fields of known length, most of them with a 64-bit big-endian length prefix. `FrameInput` returns a field
// in place if it lies within one chunk, and copies it only if it spans several. Memory is allocated in
// proportion to the bytes that have arrived, because an announced length could be forged.

import { copyBytes, EMPTY_BYTES, Ring, readUint32, WireError, type WireWriter, writeUint64BE } from "#base";

/** A field gets its buffer once this part of it has arrived. */
const ARRIVED_PART_MIN = 1 / 64;

export class FrameInput {
  /** After a successful `consume`, the buffer that holds the bytes. They begin at `start`. */
  bytes: Uint8Array = EMPTY_BYTES;
  start = 0;
  private chunk: Uint8Array = EMPTY_BYTES;
  private at = 0;
  private readonly later = new Ring<Uint8Array>();
  private laterBytes = 0;
  /** The size of the field that `consume` waits for, or 0. */
  private awaited = 0;
  /** The buffer of that field while `pushCopy` fills it. `chunk` is its filled part. */
  private field: Uint8Array | undefined = undefined;

  /**
   * Adds received bytes. The caller must not modify them afterwards, because `consume` returns views of them.
   */
  push(chunk: Uint8Array): void {
    if (this.at === this.chunk.length && this.laterBytes === 0) {
      this.chunk = chunk;
      this.at = 0;
      return;
    }
    this.later.push(chunk);
    this.laterBytes += chunk.length;
  }

  /**
   * Adds bytes that are valid only during the call. TLS delivers a large entry in dozens of chunks, which go
   * directly to their place. An input uses either this method or `push`.
   */
  pushCopy(bytes: Uint8Array): void {
    const { awaited, length } = this;
    const arrived = length + bytes.length;
    if (arrived < awaited && arrived >= awaited * ARRIVED_PART_MIN) this.field ??= this.join(length, awaited);
    const { field } = this;
    if (field === undefined) return this.push(copyBytes(bytes));
    const count = Math.min(bytes.length, field.length - length);
    field.set(bytes.subarray(0, count), length);
    this.chunk = field.subarray(0, length + count);
    this.at = 0;
    if (arrived >= field.length) this.field = undefined;
    if (count < bytes.length) this.push(copyBytes(bytes.subarray(count)));
  }

  /** The number of bytes that have been received but not consumed. */
  get length(): number {
    return this.chunk.length - this.at + this.laterBytes;
  }

  /** Consumes the next `count` bytes. Returns false, and consumes nothing, if they have not all arrived. */
  consume(count: number): boolean {
    const { chunk, at } = this;
    this.awaited = 0;
    if (count <= chunk.length - at) {
      this.bytes = chunk;
      this.start = at;
      this.at = at + count;
      return true;
    }
    if (count > this.length) {
      this.awaited = count;
      return false;
    }
    this.bytes = this.join(count);
    this.start = 0;
    return true;
  }

  /** Interprets the bytes just taken as a 64-bit length or count. Throws WireError if it exceeds `max`. */
  uint64(max: number, name: string): number {
    const value = readUint32(this.bytes, this.start) * 0x100000000 + readUint32(this.bytes, this.start + 4);
    if (value > max) throw new WireError(`${name} ${value} is above ${max}`);
    return value;
  }

  /** Consumes and yields all remaining bytes, chunk by chunk. */
  *rest(): Generator<Uint8Array> {
    while (this.length > 0) {
      if (this.at < this.chunk.length) {
        const rest = this.chunk.subarray(this.at);
        this.at = this.chunk.length;
        yield rest;
      }
      this.nextChunk();
    }
  }

  /** Consumes `count` bytes into the start of a new buffer. */
  private join(count: number, capacity = count): Uint8Array {
    const joined = new Uint8Array(capacity);
    let filled = 0;
    for (;;) {
      const size = Math.min(count - filled, this.chunk.length - this.at);
      joined.set(this.chunk.subarray(this.at, this.at + size), filled);
      this.at += size;
      filled += size;
      if (filled === count) return joined;
      this.nextChunk();
    }
  }

  private nextChunk(): void {
    this.chunk = this.later.shift() ?? EMPTY_BYTES;
    this.at = 0;
    this.laterBytes -= this.chunk.length;
  }
}

/** Appends a length or count as 8 big-endian bytes. */
export function appendUint64(w: WireWriter, value: number): void {
  w.reserve(8);
  writeUint64BE(w.buf, w.length, value);
  w.length += 8;
}
