// The events that a group has too many watchers to be given at once. fan-out.ts queues them in steps, one
// segment after the other. Events that arrive meanwhile wait, and then share their responses, so a group that
// is further behind needs fewer messages per event.

import { type SharedEvent, segmentsOf } from "./events.js";
import { EVENT_OVERHEAD_BYTES } from "./limits.js";
import type { Response } from "./response.js";

/** What a group has gathered of a large revision. It is summed up step by step, so that the flush is short. */
export interface Totals {
  deletes: number;
  size: number;
  sizeWithPrev: number;
}

/**
 * The response to a segment for each variant, followed by those that skip its first event, its first two, and so on.
 * Null means that no event is left.
 */
export type Variants = (Response | null | undefined)[];

export class Backlog<Watcher> {
  /** The watchers that have not been given the first segment yet, last one first. Some may have left the group. */
  unserved: Watcher[];
  variants: Variants = [];
  private waiting: SharedEvent[] = [];
  private waitingBytes = 0;

  /**
   * @param watchers the group's own list
   * @param totals of the first segment
   */
  constructor(
    private readonly watchers: readonly Watcher[],
    public segments: (readonly SharedEvent[])[],
    public totals: Totals | undefined,
  ) {
    this.unserved = watchers.toReversed();
  }

  /** Adds later events. Returns false if more than `bytesMax` would wait, which leaves the backlog incomplete. */
  add(events: readonly SharedEvent[], bytesMax: number): boolean {
    for (const event of events) {
      this.waitingBytes += event.bytes + EVENT_OVERHEAD_BYTES;
      if (this.waitingBytes > bytesMax) return false;
      this.waiting.push(event);
    }
    return true;
  }

  allSegments(responseBytesMax: number): (readonly SharedEvent[])[] {
    // Queued responses keep their segments, which must not grow with `waiting`.
    return [...this.segments, ...segmentsOf(this.waiting.slice(), responseBytesMax)];
  }

  /** Moves on to the next segment. Returns false if there is none. */
  advance(responseBytesMax: number): boolean {
    this.segments.shift();
    if (this.segments.length === 0) {
      this.segments = segmentsOf(this.waiting, responseBytesMax);
      this.waiting = [];
      this.waitingBytes = 0;
    }
    this.unserved = this.watchers.toReversed();
    this.variants = [];
    this.totals = undefined;
    return this.segments.length > 0;
  }
}
