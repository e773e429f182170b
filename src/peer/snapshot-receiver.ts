// Parses the body of an incoming database snapshot: a length-prefixed Snap message followed by the bbolt file
// (see snapshot-sender.ts). The file is streamed to the local server, which stores it before it passes the
// message to Raft.

import type { IncomingMessage } from "node:http";
import { WireError } from "#base";
import { decodeMessage, type RaftMessage } from "#proto";
import { FrameInput } from "./framing.js";
import { SNAPSHOT_MESSAGE_BYTES_MAX } from "./limits.js";

export interface ReceivedSnapshot {
  readonly message: RaftMessage;
  /** The file's content. The iteration throws if the connection breaks. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** Reads the message at the start of the body. Throws WireError if it is missing or malformed. */
export async function readSnapshot(request: IncomingMessage): Promise<ReceivedSnapshot> {
  const source: AsyncIterator<Uint8Array> = request[Symbol.asyncIterator]();
  const input = new FrameInput();
  await readExactly(input, source, 8);
  const size = input.uint64(SNAPSHOT_MESSAGE_BYTES_MAX, "message length");
  await readExactly(input, source, size);
  const message = decodeMessage(input.bytes, input.start, input.start + size);
  return { message, chunks: restOf(input, source) };
}

async function readExactly(
  input: FrameInput,
  source: AsyncIterator<Uint8Array>,
  count: number,
): Promise<void> {
  while (!input.consume(count)) {
    const next = await source.next();
    if (next.done === true) throw new WireError("unexpected EOF");
    input.push(next.value);
  }
}

async function* restOf(
  input: FrameInput,
  source: AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  yield* input.rest();
  for (;;) {
    const next = await source.next();
    if (next.done === true) return;
    yield next.value;
  }
}
