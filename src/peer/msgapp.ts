// The encoding of the append stream (etcd's "msgappv2"), which carries entries from the leader to a follower.
// Both ends track the term and index that the stream has reached, so most frames can omit the message header.
//
//   first byte | rest                                               | meaning
//   0          | -                                                  | link heartbeat
//   1          | u64 count, count x (u64 length, Entry), u64 commit | append at the tracked position
//   2          | u64 length, Raft message                           | any append; sets the position
//
// The tracked position is the term of the previous frame and the index of its last entry. A frame that is not
// sent must not advance it, so a message may be dropped only before it reaches the framer.

import { WireError, type WireWriter } from "#base";
import {
  decodeEntry,
  type Entry,
  encodeEntry,
  entrySize,
  type MemberId,
  MessageType,
  NO_ENTRIES,
  RaftMessage,
} from "#proto";
import { appendUint64 } from "./framing.js";
import { FRAME_ENTRIES_MAX, MESSAGE_BYTES_MAX } from "./limits.js";
import { type MessageFramer, MessageReader, writeMessageFrame } from "./message-stream.js";

const LINK_HEARTBEAT = 0;
const ENTRIES = 1;
const WHOLE_MESSAGE = 2;

export class AppendFramer implements MessageFramer {
  private term = 0;
  private index = 0;

  write(w: WireWriter, m: RaftMessage): void {
    const { entries } = m;
    if (m.index === this.index && m.logTerm === this.term && m.term === this.term) {
      w.byte(ENTRIES);
      appendUint64(w, entries.length);
      for (const entry of entries) {
        appendUint64(w, entrySize(entry));
        encodeEntry(w, entry);
      }
      appendUint64(w, m.commit);
    } else {
      w.byte(WHOLE_MESSAGE);
      writeMessageFrame(w, m);
    }
    this.term = m.term;
    this.index = m.index + entries.length;
  }

  writeLinkHeartbeat(w: WireWriter): void {
    w.byte(LINK_HEARTBEAT);
  }
}

export class AppendReader extends MessageReader {
  constructor(
    private readonly from: MemberId,
    private readonly to: MemberId,
  ) {
    super();
  }

  protected override *read(): Generator<RaftMessage | undefined, never, void> {
    const { input } = this;
    let term = 0;
    let index = 0;
    for (;;) {
      while (!input.consume(1)) yield undefined;
      const kind = input.bytes[input.start];
      if (kind === LINK_HEARTBEAT) continue;
      if (kind !== ENTRIES && kind !== WHOLE_MESSAGE) throw new WireError(`unknown kind of frame ${kind}`);
      const message = yield* kind === ENTRIES ? this.readEntries(term, index) : this.readWhole();
      if (message.type !== MessageType.App)
        throw new WireError(`message of type ${message.type} among appends`);
      term = message.term;
      index = message.index + message.entries.length;
      yield message;
    }
  }

  /** Reads an append that continues the previous one, which ended at `index`. */
  private *readEntries(term: number, index: number): Generator<undefined, RaftMessage, void> {
    const { input } = this;
    while (!input.consume(8)) yield undefined;
    const count = input.uint64(FRAME_ENTRIES_MAX, "number of entries");
    const entries: Entry[] = [];
    let frameBytes = 0;
    while (entries.length < count) {
      while (!input.consume(8)) yield undefined;
      const size = input.uint64(MESSAGE_BYTES_MAX, "entry length");
      frameBytes += size;
      if (frameBytes > MESSAGE_BYTES_MAX) throw new WireError(`frame is above ${MESSAGE_BYTES_MAX}`);
      while (!input.consume(size)) yield undefined;
      entries.push(decodeEntry(input.bytes, input.start, input.start + size));
    }
    while (!input.consume(8)) yield undefined;
    const message = new RaftMessage(MessageType.App);
    message.from = this.from;
    message.to = this.to;
    message.term = term;
    message.logTerm = term;
    message.index = index;
    message.commit = input.uint64(Number.MAX_SAFE_INTEGER, "commit index");
    message.entries = count === 0 ? NO_ENTRIES : entries;
    return message;
  }
}
