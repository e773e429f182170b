// One direction of a link between two members, without sockets. Each message passes through the codec of the
// stream that would carry it. Both ends of a stream are reset together, so a lost connection is modelled by
// creating a new codec.

import { WireWriter } from "#base";
import { APPENDS, MESSAGES } from "#peer";
import { type MemberId, MessageType, type RaftMessage } from "#proto";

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
