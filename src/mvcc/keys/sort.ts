// Sorts all keys, given by their addresses ("refs"), to bulk load the in-memory key index at startup, where
// inserting the keys one by one would dominate the startup time. It also sorts the keys of a revoked lease.
//
// It is an MSD radix sort: a group of keys is distributed by the byte after its common prefix, and each bucket
// becomes a group. Small groups use insertion sort. All keys are distinct.

import type { Steps } from "#base";
import type { KeyEntries } from "./entry.js";

const INSERTION_MAX = 24;
/** One for the key that ends with the common prefix, and one for each value of the next byte. */
const BUCKETS = 257;
/** How far one pass looks for a common prefix. Without a bound, nested prefixes would take cubic time. */
const LOOKAHEAD_BYTES = 64;
/** The keys that one step passes over. */
const STEP_REFS = 16_384;

/** Sorts `refs` by the bytes of their keys. */
export function sortRefs(entries: KeyEntries, refs: Uint32Array): Steps {
  return new RefSorter(entries, refs).sort();
}

/** The keys at the positions [start, end), which share at least `known` bytes. */
interface Group {
  readonly start: number;
  readonly end: number;
  readonly known: number;
}

class RefSorter {
  private readonly spare: Uint32Array;
  private readonly bucketOf: Uint16Array;
  /** For each bucket, first the number of its keys, and then the position of its next key. */
  private readonly next = new Uint32Array(BUCKETS);
  /** The groups still to be sorted. Recursion could overflow the stack. */
  private readonly groups: Group[] = [];
  /** The keys that the current step has passed over. */
  private passed = 0;

  constructor(
    private readonly entries: KeyEntries,
    private readonly refs: Uint32Array,
  ) {
    this.spare = new Uint32Array(refs.length);
    this.bucketOf = new Uint16Array(refs.length);
  }

  *sort(): Steps {
    this.groups.push({ start: 0, end: this.refs.length, known: 0 });
    while (this.groups.length > 0) {
      const group = this.groups.pop()!;
      if (group.end - group.start <= INSERTION_MAX) this.sortByInsertion(group);
      else yield* this.distribute(group);
      if (this.endsStep(group.end - group.start)) yield;
    }
  }

  /** Calls `visit` for consecutive parts of a group. */
  private *pass({ start, end }: Group, visit: (from: number, to: number) => void): Steps {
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

  private sortByInsertion({ start, end, known }: Group): void {
    const { refs } = this;
    for (let i = start + 1; i < end; i++) {
      const ref = refs[i];
      let at = i;
      while (at > start && this.entries.compareKeys(refs[at - 1], ref, known) > 0) {
        refs[at] = refs[at - 1];
        at--;
      }
      refs[at] = ref;
    }
  }

  private *distribute(group: Group): Steps {
    const { entries, refs, spare, bucketOf, next } = this;
    const shared = yield* this.sharedBytes(group);
    next.fill(0);
    yield* this.pass(group, (from, to) => {
      // Each key is a cache miss. In a loop that does nothing else, the CPU can overlap them.
      for (let i = from; i < to; i++) bucketOf[i] = 1 + entries.byteAt(refs[i], shared);
      for (let i = from; i < to; i++) next[bucketOf[i]]++;
      spare.set(refs.subarray(from, to), from);
    });
    for (let bucket = 0, start = group.start; start < group.end; bucket++) {
      const end = start + next[bucket];
      if (end - start > 1) this.groups.push({ start, end, known: shared + 1 });
      next[bucket] = start;
      start = end;
    }
    yield* this.pass(group, (from, to) => {
      for (let i = from; i < to; i++) refs[next[bucketOf[i]]++] = spare[i];
    });
  }

  /** Returns the length of a prefix that all keys of the group share. */
  private *sharedBytes(group: Group): Steps<number> {
    const { entries, refs } = this;
    const first = refs[group.start];
    let shared = group.known + LOOKAHEAD_BYTES;
    yield* this.pass(group, (from, to) => {
      for (let i = from; i < to && shared > group.known; i++)
        shared = entries.sharedBytes(first, refs[i], shared, group.known);
    });
    return shared;
  }
}
