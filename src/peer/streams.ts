// Defines the two kinds of HTTP stream that carry Raft messages between members, one for appends and one for
// other messages. Each member opens both to every other member in order to receive, so a pair of members has
// four connections. `LinkCodec` runs the same encodings in memory for tests on a simulated network.

import { WireWriter } from "#base";
import { type MemberId, MessageType, type RaftMessage } from "#proto";
import {
  MESSAGE_FRAMER,
  type MessageFramer,
  type MessageReader,
  MessageStreamReader,
} from "./message-stream.js";
import { AppendFramer, AppendReader } from "./msgapp.js";

export interface StreamKind {
  /** The name in `/raft/stream/<name>/<ID of the dialling member>`. */
  readonly name: string;
  newFramer(): MessageFramer;
  newReader(from: MemberId, to: MemberId): MessageReader;
}

/** Entries from a leader. */
export const APPENDS: StreamKind = {
  name: "msgapp",
  newFramer: () => new AppendFramer(),
  newReader: (from, to) => new AppendReader(from, to),
};

/** Everything else, except snapshots. */
export const MESSAGES: StreamKind = {
  name: "message",
  newFramer: () => MESSAGE_FRAMER,
  newReader: () => new MessageStreamReader(),
};

export const STREAM_KINDS: readonly StreamKind[] = [APPENDS, MESSAGES];

/**
 * One direction of a link between two members, without sockets, for the simulated network. Each message
 * passes through the codec of the stream that would carry it. Both ends of a stream are reset together, so a
 * lost connection is modelled by creating a new codec.
 */
export class LinkCodec {
  private readonly streams;
  private readonly writer = new WireWriter();

  constructor(from: MemberId, to: MemberId) {
    this.streams = [APPENDS, MESSAGES].map((kind) => ({
      framer: kind.newFramer(),
      reader: kind.newReader(from, to),
    }));
  }

  /** Encodes the message and decodes it again. The result shares no memory with the original. */
  carry(message: RaftMessage): RaftMessage {
    const { framer, reader } = this.streams[message.type === MessageType.App ? 0 : 1];
    this.writer.reset();
    framer.write(this.writer, message);
    reader.push(Buffer.from(this.writer.view()));
    const arrived = reader.next();
    if (arrived !== undefined) return arrived;
    throw new Error(`a message of type ${message.type} does not survive its own codec`);
  }
}
