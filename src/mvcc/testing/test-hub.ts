// A watch hub over the model store of watch/testkit.ts, with short forms for its writes, watchers and responses.
// A put of a one-letter key without a value has a record of 11 bytes, and takes 15 in a response.

import { SeededRandom, utf8 } from "#base";
import { roundsWhile } from "#testing";
import type { EventBatch } from "../watch/events.js";
import { WatchHub, type WatchHubOptions } from "../watch/hub.js";
import { WatchStream } from "../watch/stream.js";
import { type DecodedResponse, ModelStore, pullResponse } from "../watch/testkit.js";
import type { WatchSpec } from "../watch/watcher.js";

/** @param keys one key, or a range such as `a-z` */
export function specOf(keys: string, fields: Partial<WatchSpec> = {}): WatchSpec {
  const [key, rangeEnd = ""] = keys.split("-");
  const flags = { noPut: false, noDelete: false, prevKv: false, progressNotify: false, fragment: false };
  return { key: utf8(key), rangeEnd: utf8(rangeEnd), startRevision: 0, watchId: 0n, ...flags, ...fields };
}

/** Returns the keys k0, k1 and so on. */
export function manyKeys(length: number): string[] {
  return Array.from({ length }, (_, i) => `k${i}`);
}

export class TestHub {
  readonly store = new ModelStore();
  readonly hub: WatchHub;

  constructor(options: Partial<WatchHubOptions> = {}) {
    const defaults = { random: new SeededRandom(1), fragmentBytes: 1 << 20, progressIntervalMs: 1000 };
    this.hub = new WatchHub(this.store, { ...defaults, ...options });
  }

  /** Returns a new stream with `count` equal watchers, whose confirmations have been read. */
  watch(keys: string, fields: Partial<WatchSpec> = {}, count = 1): WatchStream {
    const stream = new WatchStream(this.hub, () => {}, 0);
    for (let i = 0; i < count; i++) stream.create(specOf(keys, fields));
    for (let i = 0; i < count; i++) pullResponse(stream);
    return stream;
  }

  /** Writes one revision to the store alone. A string stands for its letters, each of which is a key. */
  batch(keys: Iterable<string>, valueBytes = 0): EventBatch {
    const value = "v".repeat(valueBytes);
    return this.store.apply(Array.from(keys, (key) => ({ key, value })))!;
  }

  /** Writes one revision in an event-loop iteration of its own. */
  put(keys: Iterable<string>, valueBytes = 0): void {
    this.hub.onEvents(this.batch(keys, valueBytes));
    this.hub.flush();
  }

  delete(keys: Iterable<string>): void {
    this.hub.onEvents(this.store.apply(Array.from(keys, (key) => ({ key, value: undefined })))!);
    this.hub.flush();
  }

  /** Reads all that is queued for a stream, in the backlogs, or in history. */
  read(stream: WatchStream): string[] {
    const responses = pullAll(stream);
    for (const _ of roundsWhile(() => stream.catchingUp || this.hub.hasBacklog, 100_000)) {
      this.hub.deliverStep(false);
      this.hub.syncStep(stream);
      responses.push(...pullAll(stream));
    }
    return responses;
  }
}

/** Reads the queue of a stream. Events are shown as their revisions, such as `2 3x5` for one at 2 and five at 3. */
export function pullAll(stream: WatchStream): string[] {
  const responses: string[] = [];
  for (let next = pullResponse(stream); next !== undefined; next = pullResponse(stream))
    responses.push(summaryOf(next));
  return responses;
}

function summaryOf({
  created,
  canceled,
  compactRevision,
  events,
  fragment,
  revision,
}: DecodedResponse): string {
  if (canceled) return compactRevision === 0 ? "canceled" : `compacted ${compactRevision}`;
  if (events.length === 0) return created ? "created" : `progress ${revision}`;
  const counts = new Map<number, number>();
  for (const { kv } of events) counts.set(kv.mod, (counts.get(kv.mod) ?? 0) + 1);
  const words = Array.from(counts, ([mod, count]) => (count > 1 ? `${mod}x${count}` : `${mod}`));
  return words.join(" ") + (fragment ? " ..." : "");
}
