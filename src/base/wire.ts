// Protobuf wire format primitives (see "Encoding" at protobuf.dev) for the hand-written codecs: a reader that
// parses a byte range in place, and a writer that appends to one growing buffer. Revisions, indexes, terms,
// sizes and enums are `number`. Only opaque 64-bit IDs are `bigint`, because a bigint varint is about nine
// times slower.

import { copyInto, EMPTY_BYTES } from "./bytes.js";

const TWO_32 = 0x100000000;
/** Converts between a bigint and two 32-bit halves. Arithmetic would allocate a new bigint at each step. */
const HALVES = new DataView(new ArrayBuffer(8));

/** Thrown when bytes are not a valid encoding of the expected protobuf message. */
export class WireError extends Error {
  override readonly name = "WireError";
}

/**
 * Parses `buf[pos, end)`. The views that `bytes()` returns share memory with `buf`.
 *
 * Every numeric field is kept in V8's small-integer representation, which is the reason for `>>> 0` and for
 * the signed varint halves. A single offset that came from floating-point arithmetic would make V8 store the
 * field as a double for the life of the process, and slow down every read.
 */
export class WireReader {
  buf: Uint8Array = EMPTY_BYTES;
  pos = 0;
  end = 0;

  constructor(buf?: Uint8Array, start = 0, end = buf === undefined ? 0 : buf.length) {
    if (buf !== undefined) this.reset(buf, start, end);
  }

  /** Reuses the reader for another byte range. */
  reset(buf: Uint8Array, start: number, end: number): this {
    this.buf = buf;
    this.pos = start >>> 0;
    this.end = end >>> 0;
    return this;
  }

  get done(): boolean {
    return this.pos >= this.end;
  }

  /**
   * Reads a field tag, (field number << 3) | wire type, or returns 0 at the end. Field numbers outside 1 to
   * 2^29 - 1 are rejected.
   */
  tag(): number {
    const { buf, pos } = this;
    if (pos >= this.end) return 0;
    if (buf[pos] < 0x80) {
      this.pos = pos + 1;
      if (buf[pos] < 8) throw new WireError("proto: illegal tag 0");
      return buf[pos];
    }
    // A fast path for fields 16 to 2047, whose tags have two bytes. Every log entry has such a field.
    if (pos + 1 < this.end && buf[pos + 1] < 0x80 && buf[pos + 1] > 0) {
      this.pos = pos + 2;
      return (buf[pos] & 0x7f) | (buf[pos + 1] << 7);
    }
    this.varint64();
    const low = this.low >>> 0;
    if (this.high !== 0 || low < 8) throw new WireError("proto: illegal tag");
    return low;
  }

  /** Reads a varint and returns its low 32 bits, unsigned. */
  uint32(): number {
    const { buf, pos } = this;
    if (pos < this.end && buf[pos] < 0x80) {
      this.pos = pos + 1;
      return buf[pos];
    }
    this.varint64();
    return this.low >>> 0;
  }

  /** Reads an int32 or enum: a sign-extended varint that is truncated to 32 bits, as protobuf specifies. */
  int32(): number {
    return this.uint32() | 0;
  }

  bool(): boolean {
    this.varint64();
    return (this.low | this.high) !== 0;
  }

  /**
   * Reads an int64 as a number. Values beyond ±(2^53 - 1) are clamped, which preserves their order relative
   * to all smaller values.
   */
  int64(): number {
    this.varint64();
    const value = this.high * TWO_32 + (this.low >>> 0);
    if (value > Number.MAX_SAFE_INTEGER) return Number.MAX_SAFE_INTEGER;
    if (value < -Number.MAX_SAFE_INTEGER) return -Number.MAX_SAFE_INTEGER;
    return value;
  }

  /**
   * Reads a uint64 as a number. Values above 2^53 - 1 are rejected, because no legitimate index, term or size
   * is that large.
   */
  uint64(): number {
    this.varint64();
    const value = (this.high >>> 0) * TWO_32 + (this.low >>> 0);
    if (value > Number.MAX_SAFE_INTEGER) throw new WireError("integer beyond 2^53");
    return value;
  }

  /** Reads an int64 without loss of precision. */
  bigInt64(): bigint {
    this.varint64();
    HALVES.setInt32(0, this.high);
    HALVES.setInt32(4, this.low);
    return HALVES.getBigInt64(0);
  }

  /** Reads a uint64 without loss of precision. */
  bigUint64(): bigint {
    this.varint64();
    HALVES.setInt32(0, this.high);
    HALVES.setInt32(4, this.low);
    return HALVES.getBigUint64(0);
  }

  /**
   * Reads a length prefix and returns the offset at which the field ends. Its content then starts at `pos`.
   */
  delimited(): number {
    this.varint64();
    const length = this.low >>> 0;
    if (this.high !== 0 || length > this.end - this.pos) throw new WireError("unexpected EOF");
    return this.pos + length;
  }

  /** Reads a length-delimited field as a view of the buffer. Copy it to retain it. */
  bytes(): Uint8Array {
    const end = this.delimited();
    const start = this.pos;
    this.pos = end;
    if (start === end) return EMPTY_BYTES;
    // On a Buffer, `subarray` would create another Buffer, which is several times slower.
    const { buffer, byteOffset } = this.buf;
    return new Uint8Array(buffer, byteOffset + start, end - start);
  }

  /** Reads a nested message with the given decoder. */
  message<T>(decode: (buf: Uint8Array, start: number, end: number) => T): T {
    const end = this.delimited();
    const message = decode(this.buf, this.pos, end);
    this.pos = end;
    return message;
  }

  /** Skips a length-delimited field and returns its length. */
  skipBytes(): number {
    const end = this.delimited();
    const length = end - this.pos;
    this.pos = end;
    return length;
  }

  /** Skips the value of an unknown field. */
  skip(tag: number): void {
    switch (tag & 7) {
      case 0:
        this.varint64();
        return;
      case 1:
        return this.advance(8);
      case 2:
        this.pos = this.delimited();
        return;
      case 3:
        return this.skipGroup(tag >>> 3, 0);
      case 5:
        return this.advance(4);
      default:
        throw new WireError(`proto: illegal wireType ${tag & 7}`);
    }
  }

  low = 0;
  high = 0;

  /** Reads a varint into `low` and `high`: 32 bits each, as signed numbers. */
  varint64(): void {
    const buf = this.buf;
    let pos = this.pos;
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      if (pos >= this.end) throw new WireError("unexpected EOF");
      const byte = buf[pos++];
      const bits = byte & 0x7f;
      if (shift < 28) low |= bits << shift;
      else if (shift === 28) {
        low |= bits << 28;
        high = bits >>> 4;
      } else if (shift < 63) high |= bits << (shift - 32);
      else if (bits > 1) throw new WireError("proto: integer overflow");
      else high |= bits << 31;
      if (byte < 0x80) {
        this.pos = pos;
        this.low = low;
        this.high = high;
        return;
      }
    }
    throw new WireError("proto: integer overflow");
  }

  private advance(count: number): void {
    this.pos += count;
    if (this.pos > this.end) throw new WireError("unexpected EOF");
  }

  private skipGroup(field: number, depth: number): void {
    if (depth > 100) throw new WireError("proto: groups nested too deep");
    for (;;) {
      const tag = this.tag();
      if ((tag & 7) === 4) {
        if (tag >>> 3 !== field) throw new WireError("proto: mismatched group end");
        return;
      }
      if ((tag & 7) === 3) this.skipGroup(tag >>> 3, depth + 1);
      else this.skip(tag);
    }
  }
}

/** Yields a view of each length-delimited field that has one of these tags. It is not meant for hot paths. */
export function* delimitedFields(message: Uint8Array, ...tags: readonly number[]): Generator<Uint8Array> {
  const r = new WireReader(message);
  for (let tag = r.tag(); tag > 0; tag = r.tag()) {
    if (tags.includes(tag)) yield r.bytes();
    else r.skip(tag);
  }
}

/** The initial size of the buffer that replaces one that has grown too large. */
const GROWN_AGAIN_BYTES = 64 * 1024;

/**
 * Appends to one growing buffer. `view()` shares that buffer until the next write, and `finish()` returns a
 * copy.
 */
export class WireWriter {
  buf: Buffer;
  length = 0;

  constructor(capacity = 256) {
    this.buf = Buffer.allocUnsafeSlow(capacity);
  }

  reset(): void {
    this.length = 0;
  }

  /** Like `reset`, but also releases the buffer if it has grown beyond `bytesMax`. */
  resetWithin(bytesMax: number): void {
    if (this.buf.length > bytesMax) this.buf = Buffer.allocUnsafeSlow(Math.min(bytesMax, GROWN_AGAIN_BYTES));
    this.length = 0;
  }

  /** The bytes written so far, as a view that the next write or reset invalidates. */
  view(): Uint8Array {
    return this.buf.subarray(0, this.length);
  }

  /** The bytes written so far as an owned copy; the writer can be reused. */
  finish(): Uint8Array {
    const out = Buffer.allocUnsafeSlow(this.length);
    this.buf.copy(out, 0, 0, this.length);
    return out;
  }

  /** Ensures that the buffer has capacity for `count` more bytes. */
  reserve(count: number): void {
    const need = this.length + count;
    if (need <= this.buf.length) return;
    let size = this.buf.length * 2;
    while (size < need) size *= 2;
    const grown = Buffer.allocUnsafeSlow(size);
    this.buf.copy(grown, 0, 0, this.length);
    this.buf = grown;
  }

  byte(value: number): void {
    if (this.length === this.buf.length) this.reserve(1);
    this.buf[this.length++] = value;
  }

  /** Writes a non-negative safe integer as a varint. Field tags are varints too. */
  varint(value: number): void {
    if (this.length + 10 > this.buf.length) this.reserve(10);
    const buf = this.buf;
    let at = this.length;
    while (value >= 0x80) {
      buf[at++] = (value % 0x80) | 0x80;
      value = value < 0x80000000 ? value >>> 7 : Math.floor(value / 0x80);
    }
    buf[at++] = value;
    this.length = at;
  }

  /** Writes an int64 that is held in a number. Negative values take ten bytes. */
  int64(value: number): void {
    if (value >= 0) this.varint(value);
    else this.bigint(BigInt(value));
  }

  /** Any 64-bit integer, signed or unsigned. */
  bigint(value: bigint): void {
    if (value >= 0n && value <= 0x7fffffffn) return this.varint(Number(value));
    HALVES.setBigUint64(0, value);
    let high = HALVES.getUint32(0);
    let low = HALVES.getUint32(4);
    this.reserve(10);
    const buf = this.buf;
    let at = this.length;
    while (high !== 0 || low > 0x7f) {
      buf[at++] = (low & 0x7f) | 0x80;
      low = ((low >>> 7) | (high << 25)) >>> 0;
      high >>>= 7;
    }
    buf[at++] = low;
    this.length = at;
  }

  /**
   * Writes a varint field, even if it is zero. `tag` is as `WireReader.tag` returns it, and must be below
   * 0x80.
   */
  field(tag: number, value: number): void {
    this.byte(tag);
    this.varint(value);
  }

  // The following methods omit a field that has its default value, as proto3 does.

  int64Field(tag: number, value: number): void {
    if (value > 0) return this.field(tag, value);
    if (value === 0) return;
    this.byte(tag);
    this.int64(value);
  }

  bigintField(tag: number, value: bigint): void {
    if (value === 0n) return;
    this.byte(tag);
    this.bigint(value);
  }

  boolField(tag: number, value: boolean): void {
    if (value) this.field(tag, 1);
  }

  bytesField(tag: number, value: Uint8Array): void {
    if (value.length === 0) return;
    this.byte(tag);
    this.bytes(value);
  }

  /** Appends bytes without a length prefix. */
  raw(bytes: Uint8Array): void {
    this.rawRange(bytes, 0, bytes.length);
  }

  rawRange(bytes: Uint8Array, start: number, end: number): void {
    const count = end - start;
    const at = this.length;
    if (at + count > this.buf.length) this.reserve(count);
    copyInto(this.buf, at, bytes, start, end);
    this.length = at + count;
  }

  /** Length-prefixed bytes. */
  bytes(bytes: Uint8Array): void {
    this.varint(bytes.length);
    this.rawRange(bytes, 0, bytes.length);
  }

  /** Length-prefixed UTF-8. */
  string(text: string): void {
    const size = Buffer.byteLength(text);
    this.varint(size);
    this.reserve(size);
    this.buf.write(text, this.length, size, "utf8");
    this.length += size;
  }
}

/** Writes an unsigned 32-bit integer as a varint, and returns the offset after it. */
export function writeVarint(out: Uint8Array, at: number, value: number): number {
  let rest = value;
  while (rest >= 0x80) {
    out[at++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  out[at++] = rest;
  return at;
}

/** Returns the encoded size of a non-negative safe integer as a varint. */
export function varintSize(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x200000) return 3;
  if (value < 0x10000000) return 4;
  let size = 5;
  for (let rest = Math.floor(value / 0x800000000); rest > 0; rest = Math.floor(rest / 0x80)) size++;
  return size;
}
