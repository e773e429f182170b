// Splits a request body into a sequence of JSON objects. Reading pauses while the consumer is busy, so a body
// of any length needs only the memory for one object. A large object may have to wait while memory is tight,
// and reading counts toward its client's share of the event loop.

import type { IncomingMessage } from "node:http";
import { StatusCode } from "#proto";
import { BUDGETS, type ServerConnection } from "#rpc";
import { BodyUpload } from "./body-upload.js";
import { failure } from "./errors.js";

/**
 * The maximum number of braces, brackets, commas and strings in one object. Parsing this many blocks the
 * event loop for a quarter of a second. A raised --max-request-bytes allows more.
 */
const PARTS_MAX = 500_000;

const [QUOTE, BACKSLASH, COMMA] = Buffer.from('"\\,');
const OPENING: ReadonlySet<number> = new Set(Buffer.from("{["));
const CLOSING: ReadonlySet<number> = new Set(Buffer.from("}]"));
const SPACE: ReadonlySet<number> = new Set(Buffer.from(" \t\r\n"));

/** About how many bytes of JSON are read or written in a millisecond. */
export const JSON_BYTES_PER_MS = 128 * 1024;
/** About how long it takes to translate a request and its response, apart from their bytes. */
export const REQUEST_MS = 0.5;
/** Small objects that arrive together share a turn, up to this size. A turn for each would starve renewals. */
const TURN_BYTES = 4096;

/**
 * Yields the JSON objects in a body, in order.
 * @param served the server's end of the connection that the objects are sent on
 * @param bytesMax the maximum size of one object
 * @throws RpcStatusError if an object is too large, or if the body contains anything else
 */
export async function* jsonObjects(
  body: IncomingMessage,
  served: ServerConnection,
  bytesMax: number,
): AsyncGenerator<Uint8Array> {
  let held: Buffer[] = [];
  let length = 0;
  let upload: BodyUpload | undefined;
  let paidBytes = 0;
  const declaredBytes = Number(body.headers["content-length"] ?? 0);
  const bodyBytes = Math.min(declaredBytes || served.maxReceiveBytes, bytesMax);
  const end = new ObjectEnd(Math.max(PARTS_MAX, Math.floor(bytesMax / 20)));
  // Most bodies arrive with their headers, and setting up a stream's iterator takes longer than parsing them.
  // Node passes them on only after the request's listener has returned.
  await Promise.resolve();
  const hasArrived = declaredBytes > 0 && body.readableLength === declaredBytes;
  try {
    for await (const chunk of hasArrived
      ? [body.read(declaredBytes)]
      : body.iterator({ destroyOnReturn: false })) {
      served.group.onRead((chunk as Buffer).length);
      for (let rest = chunk as Buffer; rest.length > 0;) {
        const at = end.find(rest);
        const part = rest.subarray(0, at);
        rest = rest.subarray(part.length);
        held.push(part);
        length += part.length;
        if (length > bytesMax) throw tooLong(length, bytesMax);
        if (length > BUDGETS.smallMessageBytes) {
          upload ??= new BodyUpload(body, served, at === undefined ? bodyBytes : length);
          await upload.onArrived(length, at !== undefined);
        }
        if (part.length > paidBytes) {
          paidBytes = part.length + Math.min(rest.length + body.readableLength, TURN_BYTES);
          await served.group.dispatcher.turnFor(served.account, REQUEST_MS + paidBytes / JSON_BYTES_PER_MS);
        }
        paidBytes -= part.length;
        if (at === undefined) continue;
        yield Buffer.concat(held);
        held = [];
        upload?.close();
        upload = undefined;
        length = 0;
      }
    }
    if (end.isInside) throw failure(StatusCode.InvalidArgument, "unexpected EOF");
  } finally {
    upload?.close();
  }
}

/** Finds the end of a JSON object that arrives in chunks. */
class ObjectEnd {
  private depth = 0;
  private parts = 0;
  private isInString = false;
  private isEscaped = false;

  constructor(private readonly partsMax: number) {}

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
    if (++this.parts > this.partsMax)
      throw failure(StatusCode.InvalidArgument, `more than ${this.partsMax} names and values`);
    if (this.depth > 0) return false;
    this.parts = 0;
    return true;
  }
}

function tooLong(bytes: number, bytesMax: number): Error {
  const text = `grpc: received message larger than max (${bytes} vs. ${bytesMax})`;
  return failure(StatusCode.ResourceExhausted, text);
}
