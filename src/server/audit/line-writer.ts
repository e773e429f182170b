// Encodes the JSON lines of the audit log as bytes into a reused buffer. This runs once per write, and
// building an object for JSON.stringify would cost several times as much.
//
// Keys and names are chosen by clients, so they are escaped. A backslash, a byte that is not valid UTF-8, and
// each byte of a control or invisible character become \xNN. That is reversible, and it leaves nothing that
// could end a line or change how a terminal displays it.

import { createHash } from "node:crypto";
import { copyInto, hexId, sequenceLength, utf8 } from "#base";
import { AUDIT_KEY_BYTES_MAX, AUDIT_NAME_BYTES_MAX } from "../limits.js";

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const KEY_FIELD = new Uint8Array(utf8(',"key":'));
const HEX = utf8("0123456789abcdef");
/** The size of an escaped byte in JSON, in which its backslash is doubled. */
const ESCAPE_BYTES = 5;
const INT32_MAX = 0x7fffffff;

/** The ranges of control characters, line separators, bidirectional controls and zero-width characters. */
// biome-ignore format: a table
const INVISIBLE = [
  [0x80, 0xa0], [0xad, 0xad], [0x61c, 0x61c], [0x180e, 0x180e], [0x200b, 0x200f], [0x2028, 0x202e],
  [0x2060, 0x206f], [0xfeff, 0xfeff], [0xfff9, 0xffff], [0xe0000, 0xe0fff],
];

/**
 * The methods that take a field name append a comma and that field to an open JSON object. This class does
 * not extend WireWriter, because a second shape would slow down that class on every hot path.
 */
export class LineWriter {
  buf: Uint8Array;
  length = 0;

  constructor(capacity = 256) {
    this.buf = new Uint8Array(capacity);
  }

  /** Returns a copy of what has been written. */
  finish(): Uint8Array {
    return this.buf.slice(0, this.length);
  }

  /** Appends `bytes[start, end)`, which are already encoded. */
  copy(bytes: Uint8Array, start: number, end: number): void {
    this.reserve(end - start);
    copyInto(this.buf, this.length, bytes, start, end);
    this.length += end - start;
  }

  /** Closes the object and the line. */
  endLine(): void {
    this.reserve(2);
    this.buf[this.length++] = 0x7d;
    this.buf[this.length++] = 0x0a;
  }

  /** Appends ASCII text that is not from a client, without escaping it. */
  literal(text: string): void {
    this.reserve(text.length);
    const { buf } = this;
    let at = this.length;
    for (let i = 0; i < text.length; i++) buf[at++] = text.charCodeAt(i);
    this.length = at;
  }

  /** Appends encoded text. For more than a few bytes, this is faster than `literal`. */
  encoded(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.buf.set(bytes, this.length);
    this.length += bytes.length;
  }

  /** Like `literal`, for a string field. */
  word(field: string, text: string): void {
    this.literal(`,"${field}":"${text}"`);
  }

  value(field: string, value: number | bigint | boolean): void {
    this.literal(`,"${field}":${typeof value === "number" && !Number.isFinite(value) ? null : value}`);
  }

  /** Appends the digits of a non-negative safe integer, without creating a string. */
  digits(value: number): void {
    if (value > INT32_MAX) return this.literal(String(value));
    let count = 1;
    for (let bound = 10; bound <= value; bound *= 10) count++;
    this.reserve(count);
    for (let at = this.length + count - 1, rest = value | 0; at >= this.length; at--) {
      const tens = (rest / 10) | 0;
      this.buf[at] = 0x30 + (rest - tens * 10);
      rest = tens;
    }
    this.length += count;
  }

  /** Appends a member or lease ID in hex, as etcdctl prints it. */
  id(field: string, id: bigint): void {
    this.word(field, hexId(id));
  }

  range(key: Uint8Array, rangeEnd?: Uint8Array): void {
    this.data("key", key, AUDIT_KEY_BYTES_MAX);
    if (rangeEnd !== undefined && rangeEnd.length > 0) this.data("range_end", rangeEnd, AUDIT_KEY_BYTES_MAX);
  }

  /** Like `range`, for the single key `message[start, end)`. */
  key(message: Uint8Array, start: number, end: number): void {
    if (end - start > AUDIT_KEY_BYTES_MAX) return this.range(message.subarray(start, end));
    this.copy(KEY_FIELD, 0, KEY_FIELD.length);
    this.quoted(message, start, end);
  }

  name(field: string, text: string): void {
    this.data(field, utf8(text), AUDIT_NAME_BYTES_MAX);
  }

  private reserve(count: number): void {
    if (this.length + count > this.buf.length) this.grow(count);
  }

  private grow(count: number): void {
    const grown = new Uint8Array(2 * (this.length + count));
    grown.set(this.buf);
    this.buf = grown;
  }

  /** Data beyond `bytesMax` is truncated. Its length and hash then still identify it. */
  private data(field: string, bytes: Uint8Array, bytesMax: number): void {
    this.literal(',"');
    this.literal(field);
    this.literal('":');
    this.quoted(bytes, 0, Math.min(bytes.length, bytesMax));
    if (bytes.length <= bytesMax) return;
    this.value(`${field}_bytes`, bytes.length);
    this.word(`${field}_sha256`, createHash("sha256").update(bytes).digest("hex"));
  }

  private quoted(bytes: Uint8Array, start: number, end: number): void {
    this.reserve(2 + ESCAPE_BYTES * (end - start));
    const { buf } = this;
    let at = this.length;
    buf[at++] = QUOTE;
    for (let i = start; i < end;) {
      const byte = bytes[i];
      if (byte >= 0x20 && byte < 0x7f && byte !== BACKSLASH) {
        if (byte === QUOTE) buf[at++] = BACKSLASH;
        buf[at++] = bytes[i++];
        continue;
      }
      const size = visibleLength(bytes, i, end);
      for (const next = i + size; i < next;) buf[at++] = bytes[i++];
      if (size > 0) continue;
      buf[at++] = BACKSLASH;
      buf[at++] = BACKSLASH;
      buf[at++] = 0x78;
      buf[at++] = HEX[byte >> 4];
      buf[at++] = HEX[byte & 15];
      i++;
    }
    buf[at++] = QUOTE;
    this.length = at;
  }
}

/** Returns the length of the visible non-ASCII character at `at`, or 0 if there is none. */
function visibleLength(bytes: Uint8Array, at: number, end: number): number {
  const size = sequenceLength(bytes, at);
  if (size < 2 || at + size > end) return 0;
  let code = bytes[at] & (0x7f >> size);
  for (let i = 1; i < size; i++) code = (code << 6) | (bytes[at + i] & 0x3f);
  return INVISIBLE.some((range) => code >= range[0] && code <= range[1]) ? 0 : size;
}
