// Test helpers: the entries of a log, and the segments that archive them.

import { EMPTY_BYTES, utf8 } from "#base";
import { Entry, EntryType, Operation, wrapRequest } from "#proto";
import { segmentPath } from "../archive/names.js";
import { encodeSegment, entryChecksum } from "../archive/segment.js";
import type { AskPeers } from "./ask-peers.js";

export const UNREACHABLE = {
  peerStatus: async () => undefined,
  members: async () => ({ ok: false }),
  autoJoinReport: async () => ({ state: "unreachable", reason: "refused", liveness: "stopped" }),
} as unknown as AskPeers;

export function entryOf(index: number, term: number, field: number, body: Uint8Array): Entry {
  const data = wrapRequest(1, index, EMPTY_BYTES, field, body, 0, body.length);
  return new Entry(term, index, EntryType.Normal, data);
}

/** Returns an entry that creates a key of its own. */
export function put(index: number, term = 2): Entry {
  return entryOf(index, term, Operation.Put.field, Operation.Put.encode({ key: utf8(`${index}/${term}`) }));
}

/** Returns the path and the content of a segment. Its revision is the last index minus 2. */
export function segmentOf(directory: string, previous: Entry, ...entries: Entry[]): [string, Uint8Array] {
  const last = entries.at(-1)!;
  const range = {
    sequence: last.index,
    first: previous.index + 1,
    last: last.index,
    revision: last.index - 2,
  };
  const path = segmentPath(directory, { ...range, timeMs: 0, checksum: entryChecksum(last), writer: "1" });
  return [path, encodeSegment({ path, previous: entryChecksum(previous), entries, marks: [] })];
}
