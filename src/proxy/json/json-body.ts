// Splits a request body into a sequence of JSON objects. Reading pauses while the consumer is busy, so a body
// of any length needs only the memory for one object. All bodies together also have a memory limit.

import type { IncomingMessage } from "node:http";
import { StatusCode } from "#proto";
import { failure } from "./errors.js";

/** The maximum bytes of incomplete messages that are buffered across all clients. */
const JSON_BYTES_TOTAL = 256 * 1024 * 1024;
/**
 * The maximum number of braces, brackets, commas and strings in one object. Parsing this many blocks the
 * event loop for a quarter of a second.
 */
const PARTS_MAX = 500_000;

const [QUOTE, BACKSLASH, COMMA] = Buffer.from('"\\,');
const OPENING: ReadonlySet<number> = new Set(Buffer.from("{["));
const CLOSING: ReadonlySet<number> = new Set(Buffer.from("}]"));
const SPACE: ReadonlySet<number> = new Set(Buffer.from(" \t\r\n"));

/** The bytes of incomplete objects that are currently buffered across all bodies. */
let bytesHeld = 0;

/**
 * Yields the JSON objects in a body, in order.
 * @param bytesMax the maximum size of one object
 * @throws RpcStatusError if an object is too large, or if the body contains anything else
 */
export async function* jsonObjects(body: IncomingMessage, bytesMax: number): AsyncGenerator<Uint8Array> {
  let held: Buffer[] = [];
  let length = 0;
  const end = new ObjectEnd();
  try {
    for await (const chunk of body.iterator({ destroyOnReturn: false })) {
      for (let rest = chunk as Buffer; rest.length > 0; ) {
        const at = end.find(rest);
        const part = rest.subarray(0, at);
        rest = rest.subarray(part.length);
        held.push(part);
        length += part.length;
        bytesHeld += part.length;
        checkLength(length, bytesMax);
        if (at === undefined) continue;
        yield Buffer.concat(held);
        held = [];
        bytesHeld -= length;
        length = 0;
      }
    }
    if (end.isInside) throw failure(StatusCode.InvalidArgument, "unexpected EOF");
  } finally {
    bytesHeld -= length;
  }
}

/** Finds the end of a JSON object that arrives in chunks. */
class ObjectEnd {
  private depth = 0;
  private parts = 0;
  private isInString = false;
  private isEscaped = false;

  get isInside(): boolean {
    return this.depth > 0;
  }

  /** Returns the offset after the object's closing brace, or undefined if it is not in these bytes. */
  find(bytes: Uint8Array): number | undefined {
    for (let i = 0; i < bytes.length; i++) {
      const byte = bytes[i];
      if (this.isEscaped) this.isEscaped = false;
      else if (this.isInString) {
        if (byte === BACKSLASH) this.isEscaped = true;
        else if (byte === QUOTE) this.isInString = false;
      } else if (this.scanByte(byte)) return i + 1;
    }
    return undefined;
  }

  /** Processes a byte outside a string. Returns true if it closes the object. */
  private scanByte(byte: number): boolean {
    if (OPENING.has(byte)) this.depth++;
    else if (this.depth === 0 && !SPACE.has(byte))
      throw failure(StatusCode.InvalidArgument, "the body has something else than JSON objects");
    else if (CLOSING.has(byte)) this.depth--;
    else if (byte === QUOTE) this.isInString = true;
    else if (byte !== COMMA) return false;
    if (++this.parts > PARTS_MAX)
      throw failure(StatusCode.InvalidArgument, `more than ${PARTS_MAX} names and values`);
    if (this.depth > 0) return false;
    this.parts = 0;
    return true;
  }
}

function checkLength(bytes: number, bytesMax: number): void {
  const tooLong = `grpc: received message larger than max (${bytes} vs. ${bytesMax})`;
  if (bytes > bytesMax) throw failure(StatusCode.ResourceExhausted, tooLong);
  if (bytesHeld > JSON_BYTES_TOTAL)
    throw failure(StatusCode.ResourceExhausted, "etcdserver: too many requests");
}
