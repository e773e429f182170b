// Delivers new events to the watchers that are up to date ("synced"). Watchers of the same key or range form
// a group, and events are gathered per group, so the cost per event does not depend on the number of watchers
// in a group. Once per event-loop iteration, each group's events become one response that its watchers share
// and that is encoded once. A watcher that matches hundreds of writes in one iteration therefore gets a
// single message.
//
// A large response is split, but only on revision boundaries. Watchers with different filters or prev_kv
// settings get different variants of a response. A watcher whose start revision falls among the gathered
// events gets a response of its own.

import type { CatchUp } from "./catch-up.js";
import { type EventBatch, type SharedEvent, segmentsOf } from "./events.js";
import type { History } from "./history.js";
import {
  FAN_OUT_MATCHES,
  FAN_OUT_MATCHES_PER_EVENT,
  FAN_OUT_STEP_EVENTS,
  GATHERED_BYTES_MAX,
} from "./limits.js";
import { eventResponse, type Response } from "./response.js";
import { VARIANTS, type Watcher, type WatcherGroup } from "./watcher.js";
import type { WatcherIndex } from "./watcher-index.js";

/** What a group has gathered of a large revision. It is summed up step by step, so that the flush is short. */
interface Totals {
  deletes: number;
  size: number;
  sizeWithPrev: number;
}

export class FanOut {
  /** The groups that have gathered events since the last flush. */
  private readonly groups: WatcherGroup[] = [];
  /** The total size of the gathered events. */
  bytes = 0;
  /** Of the revision that is being gathered: the bytes of its previous values, and its matches. */
  private prevBytes = 0;
  private matches = 0;
  private readonly totals = new Map<WatcherGroup, Totals>();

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
   * Gathers one step of a revision's changes, from index `start` on, for the groups that watch them.
   * @returns the index at which to continue, or undefined if their previous values are too large, or if too
   *   many groups watch them
   */
  gather({ events: changes }: EventBatch, start: number): number | undefined {
    const { index, found, groups } = this;
    if (start === 0) this.prevBytes = this.matches = 0;
    const matchesMax = FAN_OUT_MATCHES + FAN_OUT_MATCHES_PER_EVENT * changes.length;
    const end = Math.min(changes.length, start + FAN_OUT_STEP_EVENTS);
    const bytesMax = this.bytes + GATHERED_BYTES_MAX;
    for (let i = start; i < end; i++) {
      if (this.bytes > bytesMax) return i;
      const event = changes[i];
      while (found.length > 0) found.pop();
      index.collect(event.key, found);
      if (found.length === 0) continue;
      for (let j = 0; j < found.length; j++) {
        const group = found[j];
        // Look it up now, because a compaction in the same event-loop iteration could remove the previous
        // value.
        if (group.prevWatchers > 0) this.prevBytes += event.resolvePrev(this.history);
        if (group.gather(event)) groups.push(group);
        if (isLarge(changes)) this.sumUp(group, event);
      }
      this.bytes += event.bytes;
      this.matches += found.length;
      if (this.prevBytes > this.revisionBytesMax || this.matches > matchesMax) return undefined;
    }
    return end;
  }

  private sumUp(group: WatcherGroup, event: SharedEvent): void {
    const totals = this.totals.get(group) ?? { deletes: 0, size: 0, sizeWithPrev: 0 };
    if (totals.size === 0) this.totals.set(group, totals);
    if (event.isDelete) totals.deletes++;
    totals.size += event.size(false);
    totals.sizeWithPrev += event.size(true);
  }

  /** Drops what has been gathered of the newest revision. */
  discard(revision: number): void {
    for (const group of this.groups) group.discard(revision);
    this.totals.clear();
  }

  /** Queues all gathered events on the watchers' streams. */
  flush(): void {
    const { groups } = this;
    if (groups.length === 0) return;
    for (let i = 0; i < groups.length; i++) this.deliver(groups[i]);
    groups.length = 0;
    if (this.totals.size > 0) this.totals.clear();
    this.bytes = 0;
  }

  private deliver(group: WatcherGroup): void {
    for (const events of segmentsOf(group.takeGathered(), this.responseBytesMax))
      this.deliverSegment(group.watchers, events, this.totals.get(group));
  }

  private deliverSegment(
    watchers: readonly Watcher[],
    events: readonly SharedEvent[],
    totals?: Totals,
  ): void {
    const { variants, overflowed } = this;
    const first = events[0].revision;
    variants.fill(undefined);
    for (let i = 0; i < watchers.length; i++) {
      const watcher = watchers[i];
      let response: Response | null | undefined;
      if (watcher.cursor <= first) {
        response = variants[watcher.variant];
        if (response === undefined)
          response = variants[watcher.variant] = responseTo(watcher, events, totals);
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

/** Whether a revision must be gathered alone, between two flushes. */
export function isLarge(changes: EventBatch["events"]): boolean {
  return changes.length > FAN_OUT_STEP_EVENTS;
}

/** Builds a response with the events that pass the watcher's filters, or returns null if none does. */
function responseTo(watcher: Watcher, events: readonly SharedEvent[], totals?: Totals): Response | null {
  const { noPut, noDelete, prevKv } = watcher;
  if (totals !== undefined) {
    const passing = (noPut ? 0 : events.length - totals.deletes) + (noDelete ? 0 : totals.deletes);
    if (passing === 0) return null;
    if (passing === events.length)
      return eventResponse(events[0].revision, events, prevKv, prevKv ? totals.sizeWithPrev : totals.size);
  }
  const wanted = noPut || noDelete ? events.filter((event) => watcher.wants(event.isDelete)) : events;
  if (wanted.length === 0) return null;
  return eventResponse(wanted[wanted.length - 1].revision, wanted, prevKv);
}

function fromRevision(events: readonly SharedEvent[], revision: number): readonly SharedEvent[] {
  if (events[events.length - 1].revision < revision) return [];
  let start = 0;
  while (start < events.length && events[start].revision < revision) start++;
  return events.slice(start);
}
