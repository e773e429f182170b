import type { MemberId } from "#proto";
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
