// Iterates over a watch for code that re-reads its keys whenever the watch ends, such as a client that waits
// for a lock. For such code, a compaction or an unavailable cluster is not an error, so it simply ends the
// iteration.

import { type KeyValue, type ResponseHeader, StatusCode } from "#proto";
import { EtcdError, WatchCanceledError } from "../errors.js";
import type { WatchEvent } from "../messages.js";
import type { Watcher, WatchResponse } from "../watcher.js";

export interface SingleEvent {
  readonly type: WatchEvent["type"];
  readonly kv: KeyValue;
  readonly header: ResponseHeader;
}

/** Like `responsesOf`, but yields one event at a time. */
export async function* eventsOf(watcher: Watcher): AsyncGenerator<SingleEvent, void> {
  for await (const { header, events } of responsesOf(watcher)) {
    for (const { type, kv } of events) yield { type, kv, header };
  }
}

/** Ends without an error if the watch is closed, its history is compacted, or the cluster is unavailable. */
export async function* responsesOf(watcher: Watcher): AsyncGenerator<WatchResponse, void> {
  try {
    yield* watcher;
  } catch (error) {
    const isCompacted = error instanceof WatchCanceledError && error.compactRevision > 0;
    const isUnreachable = error instanceof EtcdError && error.code === StatusCode.Unavailable;
    if (!isCompacted && !isUnreachable) throw error;
  }
}
