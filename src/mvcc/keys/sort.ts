// Sorts all keys, given by their addresses ("refs"), to bulk load the in-memory key index at startup, where
// inserting the keys one by one would dominate the startup time. It also sorts the keys of a revoked lease.
//
// Each key in a group gets a 64-bit tag: the seven bytes after the group's common prefix, followed by how
// many of those bytes the key has. The group is sorted by tag with an LSD radix sort that skips the bytes on
// which all tags agree. Keys with equal tags form smaller groups, which are sorted in the same way on their
// next bytes. The cost therefore does not depend on the length of the common prefix. Small groups use
// insertion sort.
//
// The tag ends with the byte count so that a key sorts before longer keys that continue with zero bytes. All
// keys are distinct.

import type { Steps } from "#base";
import type { KeyEntries } from "./entry.js";

const INSERTION_MAX = 24;
const TAG_KEY_BYTES = 7;
const TAG_BYTES = 8;
/** The keys that one step passes over. */
const STEP_REFS = 16_384;

/** Sorts `refs` by the bytes of their keys. */
export function sortRefs(entries: KeyEntries, refs: Uint32Array): Steps {
  return new RefSorter(entries, refs).sort();
}

/** Refs together with their 64-bit tags, split into high and low words. */
class TaggedRefs {
  readonly high: Uint32Array;
  readonly low: Uint32Array;

  constructor(readonly refs: Uint32Array) {
    this.high = new Uint32Array(refs.length);
    this.low = new Uint32Array(refs.length);
  }

  copyFrom(other: TaggedRefs, start: number, end: number): void {
    this.refs.set(other.refs.subarray(start, end), start);
    this.high.set(other.high.subarray(start, end), start);
    this.low.set(other.low.subarray(start, end), start);
  }
}

class RefSorter {
  private readonly tagged: TaggedRefs;
  private readonly spare: TaggedRefs;
  private readonly next = new Uint32Array(256);
  /**
   * The groups still to be sorted, as (start, end, known prefix length) triples. Recursion could overflow the
   * stack.
   */
  private readonly groups: number[] = [];
  /** The keys that the current step has passed over. */
  private passed = 0;

  constructor(
    private readonly entries: KeyEntries,
    refs: Uint32Array,
  ) {
    this.tagged = new TaggedRefs(refs);
    this.spare = new TaggedRefs(new Uint32Array(refs.length));
  }

  *sort(): Steps {
    this.groups.push(0, this.tagged.refs.length, 0);
    while (this.groups.length > 0) {
      const known = this.groups.pop()!;
      const end = this.groups.pop()!;
      const start = this.groups.pop()!;
      if (end - start <= INSERTION_MAX) this.sortByInsertion(start, end);
      else yield* this.sortGroup(start, end, known);
      if (this.endsStep(end - start)) yield;
    }
  }

  /** Calls `visit` for consecutive parts of [start, end). */
  private *pass(start: number, end: number, visit: (from: number, to: number) => void): Steps {
    for (let from = start; from < end; from += STEP_REFS) {
      const to = Math.min(end, from + STEP_REFS);
      visit(from, to);
      if (this.endsStep(to - from)) yield;
    }
  }

  private endsStep(keys: number): boolean {
    this.passed += keys;
    if (this.passed < STEP_REFS) return false;
    this.passed = 0;
    return true;
  }

  private sortByInsertion(start: number, end: number): void {
    const { refs } = this.tagged;
    for (let i = start + 1; i < end; i++) {
      const ref = refs[i];
      let at = i;
      while (at > start && this.entries.compareKeys(refs[at - 1], ref) > 0) {
        refs[at] = refs[at - 1];
        at--;
      }
      refs[at] = ref;
    }
  }

  private *sortGroup(start: number, end: number, known: number): Steps {
    const shared = yield* this.sharedBytes(start, end, known);
    let isAscending = true;
    yield* this.pass(start, end, (from, to) => {
      // The parts overlap by one key, so that every pair of neighbours is compared.
      if (!this.tag(Math.max(start, from - 1), to, shared)) isAscending = false;
    });
    if (!isAscending) yield* this.sortByTags(start, end);
    this.queueEqualTags(start, end, shared);
  }

  private queueEqualTags(start: number, end: number, shared: number): void {
    const { high, low } = this.tagged;
    for (let i = start, first = start; i < end; i++) {
      if (i + 1 < end && high[i + 1] === high[i] && low[i + 1] === low[i]) continue;
      if (i > first) this.groups.push(first, i + 1, shared + TAG_KEY_BYTES);
      first = i + 1;
    }
  }

  /** Returns the length of a group's common prefix, which is at least `known`. */
  private *sharedBytes(start: number, end: number, known: number): Steps<number> {
    const { refs } = this.tagged;
    const first = refs[start];
    let shared = this.entries.keyLength(first);
    yield* this.pass(start + 1, end, (from, to) => {
      for (let i = from; i < to && shared > known; i++)
        shared = this.entries.sharedBytes(first, refs[i], shared);
    });
    return shared;
  }

  /** Computes the tags of a group. Returns true if they are already in order. */
  private tag(start: number, end: number, shared: number): boolean {
    const { entries } = this;
    const { refs, high, low } = this.tagged;
    let isAscending = true;
    let previousHigh = 0;
    let previousLow = 0;
    for (let i = start; i < end; i++) {
      const ref = refs[i];
      const h = entries.fourBytes(ref, shared);
      const left = Math.min(TAG_KEY_BYTES, entries.keyLength(ref) - shared);
      const l = ((entries.fourBytes(ref, shared + 4) & 0xffffff00) | left) >>> 0;
      if (h < previousHigh || (h === previousHigh && l < previousLow)) isAscending = false;
      high[i] = previousHigh = h;
      low[i] = previousLow = l;
    }
    return isAscending;
  }

  private *sortByTags(start: number, end: number): Steps {
    let from = this.tagged;
    let to = this.spare;
    for (let byte = 0; byte < TAG_BYTES; byte++) {
      const digits = byte < 4 ? from.low : from.high;
      const shift = (byte & 3) * 8;
      if (this.endsStep(end - start)) yield;
      if (!this.countDigits(digits, shift, start, end)) continue;
      yield* this.pass(start, end, (low, high) => scatter(from, to, digits, shift, this.next, low, high));
      [from, to] = [to, from];
    }
    if (from !== this.tagged) this.tagged.copyFrom(from, start, end);
  }

  /**
   * Sets `next` to the output position of the first item with each digit. Returns false if all items have the
   * same digit.
   */
  private countDigits(digits: Uint32Array, shift: number, start: number, end: number): boolean {
    const { next } = this;
    next.fill(0);
    for (let i = start; i < end; i++) next[(digits[i] >>> shift) & 0xff]++;
    if (next[(digits[start] >>> shift) & 0xff] === end - start) return false;
    for (let digit = 0, at = start; digit < 256; digit++) {
      const count = next[digit];
      next[digit] = at;
      at += count;
    }
    return true;
  }
}

function scatter(
  from: TaggedRefs,
  to: TaggedRefs,
  digits: Uint32Array,
  shift: number,
  next: Uint32Array,
  start: number,
  end: number,
): void {
  const { refs, high, low } = from;
  const toRefs = to.refs;
  const toHigh = to.high;
  const toLow = to.low;
  for (let i = start; i < end; i++) {
    const at = next[(digits[i] >>> shift) & 0xff]++;
    toRefs[at] = refs[i];
    toHigh[at] = high[i];
    toLow[at] = low[i];
  }
}
