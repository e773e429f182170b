// Delivers new events to the watchers that are up to date ("synced"). Watchers of the same key or range form
// a group, and events are gathered per group, so the cost per event does not depend on the number of watchers
// in a group. Once per event-loop iteration, each group's events become one response that its watchers share
// and that is encoded once. A watcher that matches hundreds of writes in one iteration therefore gets a
// single message.
//
// A large response is split, but only on revision boundaries. Watchers with different filters or prev_kv
// settings get different variants of a response. A watcher whose start revision falls among the gathered
// events gets a response of its own.

import { EventType } from "#proto";
import type { CatchUp } from "./catch-up.js";
import { SharedEvent, type StoreEvent } from "./events.js";
import type { History } from "./history.js";
import { FAN_OUT_MATCHES, FAN_OUT_MATCHES_PER_EVENT } from "./limits.js";
import { eventResponse, type Response } from "./response.js";
import { VARIANTS, type Watcher, type WatcherGroup } from "./watcher.js";
import type { WatcherIndex } from "./watcher-index.js";

export class FanOut {
  /** The groups that have gathered events since the last flush. */
  private readonly groups: WatcherGroup[] = [];
  /** The total size of the gathered events. */
  bytes = 0;

  // Scratch arrays, reused to avoid allocations per event.
  private readonly found: WatcherGroup[] = [];
  private readonly overflowed: Watcher[] = [];
  /**
   * The response to the current segment for each variant. Null means that the variant's filters reject every
   * event.
   */
  private readonly variants: (Response | null | undefined)[] = new Array(VARIANTS).fill(undefined);

  constructor(
    private readonly history: History,
    private readonly catchUp: CatchUp,
    /** The synced watchers. */
    private readonly index: WatcherIndex,
    private readonly responseBytesMax: number,
    private readonly revisionBytesMax: number,
  ) {}

  get size(): number {
    return this.index.size;
  }

  /** Adds a watcher that has caught up, and marks it as synced. */
  add(watcher: Watcher): void {
    watcher.synced = true;
    this.index.add(watcher);
  }

  remove(watcher: Watcher): void {
    watcher.synced = false;
    this.index.remove(watcher);
  }

  /** Hands a synced watcher over to catch-up, which continues from the watcher's cursor. */
  fallBehind(watcher: Watcher): void {
    this.remove(watcher);
    this.catchUp.add(watcher);
  }

  /**
   * Gathers the changes of one revision for the groups that watch them. Returns false, and gathers none, if
   * their previous values are too large, or if too many groups watch them.
   */
  gather(revision: number, changes: readonly StoreEvent[]): boolean {
    const { index, found, groups } = this;
    let prevBytes = 0;
    let matchesLeft = FAN_OUT_MATCHES + FAN_OUT_MATCHES_PER_EVENT * changes.length;
    for (let i = 0; i < changes.length; i++) {
      const { type, key, kv } = changes[i];
      found.length = 0;
      index.collect(key, found);
      if (found.length === 0) continue;
      const event = new SharedEvent(revision, type === EventType.Delete, key, kv);
      for (let j = 0; j < found.length; j++) {
        const group = found[j];
        // Look it up now, because a compaction in the same event-loop iteration could remove the previous
        // value.
        if (group.prevWatchers > 0) prevBytes += event.resolvePrev(this.history);
        if (group.gather(event)) groups.push(group);
      }
      this.bytes += event.bytes;
      matchesLeft -= found.length;
      if (prevBytes > this.revisionBytesMax || matchesLeft < 0) {
        for (const group of groups) group.discard(revision);
        return false;
      }
    }
    return true;
  }

  /** Queues all gathered events on the watchers' streams. */
  flush(): void {
    const { groups } = this;
    if (groups.length === 0) return;
    for (let i = 0; i < groups.length; i++) this.deliver(groups[i]);
    groups.length = 0;
    this.bytes = 0;
  }

  private deliver(group: WatcherGroup): void {
    const events = group.takeGathered();
    for (let start = 0; start < events.length; ) {
      const end = this.segmentEnd(events, start);
      this.deliverSegment(group.watchers, end - start === events.length ? events : events.slice(start, end));
      start = end;
    }
  }

  /**
   * Returns the end of the response that starts at `events[start]`: as many whole revisions as fit, but at
   * least one.
   */
  private segmentEnd(events: readonly SharedEvent[], start: number): number {
    let end = start;
    let bytes = 0;
    while (end < events.length) {
      const { revision } = events[end];
      let next = end;
      while (next < events.length && events[next].revision === revision) bytes += events[next++].bytes;
      if (end > start && bytes > this.responseBytesMax) break;
      end = next;
    }
    return end;
  }

  private deliverSegment(watchers: readonly Watcher[], events: readonly SharedEvent[]): void {
    const { variants, overflowed } = this;
    const first = events[0].revision;
    variants.fill(undefined);
    for (let i = 0; i < watchers.length; i++) {
      const watcher = watchers[i];
      let response: Response | null | undefined;
      if (watcher.cursor <= first) {
        response = variants[watcher.variant];
        if (response === undefined) response = variants[watcher.variant] = responseTo(watcher, events);
      } else response = responseTo(watcher, fromRevision(events, watcher.cursor));
      if (response === null) continue;
      if (!watcher.stream.hasRoom) {
        overflowed.push(watcher);
        continue;
      }
      watcher.idle = false;
      watcher.stream.push(watcher, response);
    }
    if (overflowed.length > 0) this.settleOverflowed(first);
  }

  /** Hands the watchers whose queue was full over to catch-up, starting at `revision`. */
  private settleOverflowed(revision: number): void {
    for (const watcher of this.overflowed) {
      watcher.cursor = Math.max(watcher.cursor, revision);
      this.fallBehind(watcher);
    }
    this.overflowed.length = 0;
  }
}

/** Builds a response with the events that pass the watcher's filters, or returns null if none does. */
function responseTo(watcher: Watcher, events: readonly SharedEvent[]): Response | null {
  const wanted =
    watcher.noPut || watcher.noDelete ? events.filter((event) => watcher.wants(event.isDelete)) : events;
  if (wanted.length === 0) return null;
  return eventResponse(wanted[wanted.length - 1].revision, wanted, watcher.prevKv);
}

function fromRevision(events: readonly SharedEvent[], revision: number): readonly SharedEvent[] {
  let start = 0;
  while (start < events.length && events[start].revision < revision) start++;
  return events.slice(start);
}
