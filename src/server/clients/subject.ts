// Extracts the key or range that a request is about, for the per-client load statistics and for the log line
// of a slow request. This subject is found without decoding the request, and never includes a value. An
// invalid request has no subject; its handler rejects it. This runs once per call of the KV service. A
// subject is encoded as:
//
//   offset  size  field
//        0     1  n, the length of the key
//        1     n  the key, cut to LOGGED_KEY_BYTES_MAX
//    1 + n  rest  the end of the range, cut likewise; empty for a single key

import { BytePages, copyInto, printable } from "#base";
import { LOGGED_KEY_BYTES_MAX } from "../limits.js";

/** How a request is laid out. Of a transaction, the subject is that of its first comparison or operation. */
export type SubjectKind = "none" | "key" | "range" | "txn";

const KINDS: Readonly<Record<string, SubjectKind>> = {
  Put: "key",
  Range: "range",
  RangeStream: "range",
  DeleteRange: "range",
  Txn: "txn",
};

/** Tags of length-delimited fields, by number. */
const FIELD_1 = 0x0a;
const FIELD_2 = 0x12;
const FIELD_3 = 0x1a;

const pages = new BytePages();

/** A position in a message. After `enter`, `[start, end)` is the content of the field. */
class Cursor {
  bytes: Uint8Array = new Uint8Array(0);
  start = 0;
  end = 0;

  /**
   * Moves to the content of the length-delimited field whose one-byte tag is at `at`.
   * @returns false if it is truncated
   */
  enter(at: number): boolean {
    const { bytes } = this;
    let length = 0;
    for (let next = at + 1, shift = 0; next < bytes.length && shift < 28; shift += 7) {
      const byte = bytes[next++];
      length |= (byte & 0x7f) << shift;
      if (byte >= 0x80) continue;
      this.start = next;
      this.end = next + length;
      return this.end <= bytes.length;
    }
    return false;
  }

  /** Moves to the field with this tag, if it starts at `at`. */
  enterIf(tag: number, at: number): boolean {
    return at < this.bytes.length && this.bytes[at] === tag && this.enter(at);
  }
}

const cursor = new Cursor();

export function subjectKindOf(method: string): SubjectKind {
  return KINDS[method] ?? "none";
}

/**
 * A copy of the request's subject. Encoders write fields in the order of their numbers, and this relies on
 * it.
 */
export function subjectOf(kind: SubjectKind, message: Uint8Array): Uint8Array | undefined {
  if (kind === "none") return undefined;
  cursor.bytes = message;
  if (!(kind === "txn" ? enterFirstKey() : cursor.enterIf(FIELD_1, 0))) return undefined;
  const keyStart = cursor.start;
  const keyBytes = Math.min(cursor.end - keyStart, LOGGED_KEY_BYTES_MAX);
  const hasEnd = kind === "range" && cursor.enterIf(FIELD_2, cursor.end);
  const endBytes = hasEnd ? Math.min(cursor.end - cursor.start, LOGGED_KEY_BYTES_MAX) : 0;
  const at = pages.reserve(1 + keyBytes + endBytes);
  pages.buf[at] = keyBytes;
  copyInto(pages.buf, at + 1, message, keyStart, keyStart + keyBytes);
  copyInto(pages.buf, at + 1 + keyBytes, message, cursor.start, cursor.start + endBytes);
  return pages.cut(at, at + 1 + keyBytes + endBytes);
}

function enterFirstKey(): boolean {
  const { bytes } = cursor;
  if (cursor.enterIf(FIELD_1, 0)) {
    // A Compare has two enums of one byte each before its key, unless they are zero.
    let at = cursor.start;
    if (bytes[at] === 0x08) at += 2;
    if (bytes[at] === 0x10) at += 2;
    return cursor.enterIf(FIELD_3, at);
  }
  if (!cursor.enterIf(FIELD_2, 0) && !cursor.enterIf(FIELD_3, 0)) return false;
  // A RequestOp that holds a range, a put or a delete. Each has its key in field 1.
  const { start } = cursor;
  const isPlain =
    cursor.enterIf(FIELD_1, start) || cursor.enterIf(FIELD_2, start) || cursor.enterIf(FIELD_3, start);
  return isPlain && cursor.enterIf(FIELD_1, cursor.start);
}

/** The subject as etcd's log has it in "request content". */
export function describeSubject(subject: Uint8Array): string {
  const [key, end] = [subject.subarray(1, 1 + subject[0]), subject.subarray(1 + subject[0])];
  return `key:${quoted(key)}${end.length === 0 ? "" : ` range_end:${quoted(end)}`}`;
}

function quoted(bytes: Uint8Array): string {
  return `"${printable(bytes)}"`;
}
