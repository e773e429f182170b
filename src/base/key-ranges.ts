// Ranges of keys, and sets of them. Reads, permissions and replays all interpret a range through
// `exclusiveEndOf`, so they agree on which keys it contains.

import { compareBytes, copyBytes } from "./bytes.js";
import { partitionPoint } from "./search.js";

/** A key or a range of keys, as in a request. */
export interface KeyRange {
  readonly key: Uint8Array;
  /** Empty for a single key, and one zero byte for all keys from `key` on. */
  readonly rangeEnd: Uint8Array;
}

/** Returns the exclusive end of a range, or undefined if it has all keys from `key` on. */
export function exclusiveEndOf(key: Uint8Array, rangeEnd: Uint8Array): Uint8Array | undefined {
  if (rangeEnd.length === 0) return successorOf(key);
  return rangeEnd.length === 1 && rangeEnd[0] === 0 ? undefined : rangeEnd;
}

/** Returns the smallest key that is greater than `key`. */
export function successorOf(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/** Compares keys or exclusive ends. An undefined end sorts last. */
export function compareEnds(a: Uint8Array | undefined, b: Uint8Array | undefined): number {
  if (a === undefined) return b === undefined ? 0 : 1;
  return b === undefined ? -1 : compareBytes(a, b);
}

/** The keys in [start, end). An undefined end means no limit. */
interface Interval {
  readonly start: Uint8Array;
  end: Uint8Array | undefined;
}

const UNMERGED_MIN = 1024;

/** A union of ranges. Overlapping and adjacent ones are merged, so a test is a binary search. */
export class KeyRanges {
  private intervals: Interval[] = [];
  /** How many intervals, from the first one on, are sorted and disjoint. */
  private mergedCount = 0;

  constructor(ranges: readonly KeyRange[] = []) {
    for (const range of ranges) this.add(range);
  }

  add({ key, rangeEnd }: KeyRange): void {
    const end = exclusiveEndOf(key, copyBytes(rangeEnd));
    if (compareEnds(key, end) >= 0) return;
    this.intervals.push({ start: copyBytes(key), end });
    // Locks and elections name the same range over and over.
    if (this.intervals.length > 2 * this.mergedCount + UNMERGED_MIN) this.merge();
  }

  has(key: Uint8Array): boolean {
    return this.intervalWith(key) !== undefined;
  }

  /** Whether the set has every key of the range. It must have the start key even if the range is empty. */
  covers(key: Uint8Array, rangeEnd: Uint8Array): boolean {
    const found = this.intervalWith(key);
    if (found === undefined) return false;
    return rangeEnd.length === 0 || compareEnds(exclusiveEndOf(key, rangeEnd), found.end) <= 0;
  }

  private intervalWith(key: Uint8Array): Interval | undefined {
    if (this.intervals.length > this.mergedCount) this.merge();
    const next = partitionPoint(this.intervals, ({ start }) => compareBytes(start, key) <= 0);
    if (next === 0) return undefined;
    const interval = this.intervals[next - 1];
    return compareEnds(key, interval.end) < 0 ? interval : undefined;
  }

  private merge(): void {
    const merged: Interval[] = [];
    for (const next of this.intervals.sort((a, b) => compareBytes(a.start, b.start))) {
      const last = merged.at(-1);
      if (last === undefined || compareEnds(last.end, next.start) < 0) merged.push(next);
      else if (compareEnds(last.end, next.end) < 0) last.end = next.end;
    }
    this.intervals = merged;
    this.mergedCount = merged.length;
  }
}
