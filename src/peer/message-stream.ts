// The encoding of the general message stream between two members, which carries all Raft messages other than
// appends and snapshots. Each frame is one complete message:
//
//   u64 length | raft Message
//
// The stream also carries link heartbeats to keep it alive. They are Heartbeat messages from member 0 to
// member 0, and are never passed to Raft. Between our members, some carry lease renewals (renewal-channel.ts).
// The message that precedes a database snapshot uses the same framing.

import { type WireWriter, writeUint64BE } from "#base";
import { decodeMessage, encodeMessage, MessageType, NO_MEMBER, RaftMessage } from "#proto";
import { appendUint64, FrameInput } from "./framing.js";
import { MESSAGE_BYTES_MAX } from "./limits.js";

/**
 * Decodes a stream into messages. `push` the received bytes, and then call `next` until it returns undefined.
 */
export abstract class MessageReader {
  protected readonly input = new FrameInput();
  private readonly messages = this.read();

  /** Copies the bytes, because the read buffer is reused and Raft retains entries for a long time. */
  push(chunk: Uint8Array): void {
    this.input.pushCopy(chunk);
  }

  /** Returns the next complete message. Throws WireError for malformed input. */
  next(): RaftMessage | undefined {
    return this.messages.next().value;
  }

  /** Yields each message, or undefined whenever it needs more input. */
  protected abstract read(): Generator<RaftMessage | undefined, never, void>;

  /** Reads one length-prefixed message. */
  protected *readWhole(): Generator<undefined, RaftMessage, void> {
    const { input } = this;
    while (!input.consume(8)) yield undefined;
    const size = input.uint64(MESSAGE_BYTES_MAX, "message length");
    while (!input.consume(size)) yield undefined;
    return decodeMessage(input.bytes, input.start, input.start + size);
  }
}

/** Encodes messages for one kind of stream. */
export interface MessageFramer {
  write(w: WireWriter, message: RaftMessage): void;
  writeLinkHeartbeat(w: WireWriter): void;
}

/** Appends a length-prefixed message. */
export function writeMessageFrame(w: WireWriter, message: RaftMessage): void {
  const at = w.length;
  appendUint64(w, 0);
  encodeMessage(w, message);
  writeUint64BE(w.buf, at, w.length - at - 8);
}

export const MESSAGE_FRAMER: MessageFramer = {
  write: writeMessageFrame,
  writeLinkHeartbeat: (w) => writeMessageFrame(w, new RaftMessage(MessageType.Heartbeat)),
};

export class MessageStreamReader extends MessageReader {
  protected override *read(): Generator<RaftMessage | undefined, never, void> {
    for (;;) {
      const message = yield* this.readWhole();
      if (!isLinkHeartbeat(message) || message.index + message.commit > 0) yield message;
    }
  }
}

export function isLinkHeartbeat(message: RaftMessage): boolean {
  return message.type === MessageType.Heartbeat && message.to === NO_MEMBER && message.from === NO_MEMBER;
}
