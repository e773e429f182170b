// A minimal HTTP/1.1 response parser (RFC 9112) for peer streams. It parses the header, and then a body that
// is chunked, has a Content-Length, or lasts until the connection closes. It exists for speed: Node's HTTP
// client would pass each Raft message through two readable streams and a call into its native parser.

import { latin1Text, WireError } from "#base";
import { MESSAGE_BYTES_MAX, RESPONSE_HEADER_BYTES_MAX } from "./limits.js";

const CR = 13;
const LF = 10;
const STATUS_LINE = /^HTTP\/1\.[01] (\d{3})/;
const CHUNKED = /\ntransfer-encoding:[^\n]*chunked/i;
const LENGTH = /\ncontent-length:[ \t]*(\d+)/i;
/** A chunk may hold many messages. This limit only keeps the parsed size an exact integer. */
const CHUNK_BYTES_MAX = 1024 * MESSAGE_BYTES_MAX;

const Part = { Head: 0, Size: 1, RestOfSize: 2, Chunk: 3, RestOfChunk: 4, Body: 5, End: 6 } as const;
type Part = (typeof Part)[keyof typeof Part];

export class StreamResponse {
  /** The HTTP status, or 0 until the header is complete. */
  status = 0;
  private part: Part = Part.Head;
  private head = "";
  /** The remaining bytes of the current chunk or body, or -1 before the first digit of a chunk size. */
  private left = -1;

  /** True once the body has ended, according to its length or its final chunk. */
  get hasEnded(): boolean {
    return this.part === Part.End;
  }

  /**
   * Parses the received bytes in `bytes[0, end)`, and moves those that belong to the body to the front of the
   * buffer.
   * @returns the number of body bytes
   * @throws WireError if the input is not a valid response
   */
  extractBody(bytes: Uint8Array, end: number): number {
    let kept = 0;
    let at = this.part === Part.Head ? this.parseHeader(bytes, end) : 0;
    while (at < end && this.part !== Part.End) {
      if (this.part !== Part.Chunk && this.part !== Part.Body) {
        this.parseFraming(bytes[at++]);
        continue;
      }
      const count = Math.min(this.left, end - at);
      if (at > kept) bytes.copyWithin(kept, at, at + count);
      kept += count;
      at += count;
      this.left -= count;
      if (this.left === 0) this.part = this.part === Part.Chunk ? Part.RestOfChunk : Part.End;
    }
    return kept;
  }

  /**
   * Parses header bytes. Returns the offset at which the body starts, or `end` if the header is incomplete.
   */
  private parseHeader(bytes: Uint8Array, end: number): number {
    const before = this.head.length;
    this.head += latin1Text(bytes.subarray(0, Math.min(end, RESPONSE_HEADER_BYTES_MAX - before)));
    const length = this.head.indexOf("\r\n\r\n") + 4;
    if (length < 4) {
      if (this.head.length === RESPONSE_HEADER_BYTES_MAX)
        throw new WireError("the head of the answer does not end");
      if (!"HTTP/".startsWith(this.head.slice(0, 5))) throw new WireError("malformed HTTP response");
      return end;
    }
    const head = this.head.slice(0, length);
    this.head = "";
    this.status = Number(STATUS_LINE.exec(head)?.[1] ?? 0);
    if (this.status === 0) throw new WireError("malformed HTTP response");
    if (CHUNKED.test(head)) this.part = Part.Size;
    else {
      this.left = Number(LENGTH.exec(head)?.[1] ?? Number.POSITIVE_INFINITY);
      this.part = this.left > 0 ? Part.Body : Part.End;
    }
    return length - before;
  }

  /** Parses one byte of a chunk's size line, or of the CRLF after a chunk. */
  private parseFraming(byte: number): void {
    if (this.part === Part.Size) {
      const digit = hexDigit(byte);
      if (digit >= 0) this.left = Math.max(this.left, 0) * 16 + digit;
      else this.part = Part.RestOfSize;
      if (this.left < 0 || this.left > CHUNK_BYTES_MAX) throw new WireError("invalid byte in chunk length");
    } else if (this.part === Part.RestOfChunk && byte !== CR && byte !== LF)
      throw new WireError("malformed chunked encoding");
    if (byte !== LF) return;
    if (this.part === Part.RestOfSize) this.part = this.left > 0 ? Part.Chunk : Part.End;
    else {
      this.part = Part.Size;
      this.left = -1;
    }
  }
}

function hexDigit(byte: number): number {
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  const letter = byte | 0x20;
  return letter >= 0x61 && letter <= 0x66 ? letter - 0x57 : -1;
}
