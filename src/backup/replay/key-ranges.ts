// A set of key ranges that is tested against millions of keys. The ranges are kept sorted and merged, so a
// test is a binary search.

import { compareBytes, concatBytes, copyBytes } from "#base";
import type { KeyRange } from "./types.js";

/** The keys in [start, end). An undefined end means no limit. */
interface Interval {
  readonly start: Uint8Array;
  end: Uint8Array | undefined;
}

const ZERO = Uint8Array.of(0);
const UNMERGED_MIN = 1024;

export class KeyRanges {
  private intervals: Interval[] = [];
  /** How many intervals, from the first one on, are sorted and disjoint. */
  private mergedCount = 0;

  static of(range: KeyRange): KeyRanges {
    const ranges = new KeyRanges();
    ranges.add(range);
    return ranges;
  }

  add({ key, rangeEnd }: KeyRange): void {
    const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
    const end = rangeEnd.length === 0 ? concatBytes([key, ZERO]) : copyBytes(rangeEnd);
    if (!isOpen && compareBytes(key, end) >= 0) return;
    this.intervals.push({ start: copyBytes(key), end: isOpen ? undefined : end });
    // Locks and elections name the same range over and over.
    if (this.intervals.length > 2 * this.mergedCount + UNMERGED_MIN) this.merge();
  }

  has(key: Uint8Array): boolean {
    if (this.intervals.length > this.mergedCount) this.merge();
    let [low, high] = [0, this.intervals.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes(this.intervals[middle].start, key) <= 0) low = middle + 1;
      else high = middle;
    }
    if (low === 0) return false;
    const { end } = this.intervals[low - 1];
    return end === undefined || compareBytes(key, end) < 0;
  }

  private merge(): void {
    const merged: Interval[] = [];
    for (const next of this.intervals.sort((a, b) => compareBytes(a.start, b.start))) {
      const last = merged.at(-1);
      if (last === undefined || (last.end !== undefined && compareBytes(last.end, next.start) < 0))
        merged.push(next);
      else if (last.end !== undefined && (next.end === undefined || compareBytes(last.end, next.end) < 0))
        last.end = next.end;
    }
    this.intervals = merged;
    this.mergedCount = merged.length;
  }
}
