// The root level of the two-level B+tree that keeps the keys of the in-memory index sorted (order.ts). It
// lists all leaves in key order, each with the address ("ref") of its first key. It is one flat array. Ten
// million keys need about 110,000 leaves, so a split moves at most 1.8 MB about once in sixty inserts, which
// is cheaper than maintaining more tree levels.
//
// Keys are scattered in memory, so each key that a search compares is a cache miss. To avoid most of those,
// the directory stores a numeric tag for each leaf: the six bytes of its first key that follow the prefix
// common to all first keys, padded with zeros. Full keys are compared only when tags are equal. If a new
// first key shortens the common prefix, all tags are recomputed. `shared`, the length of that prefix, never
// grows, so this happens at most once per byte of it.
//
// Invariants: `shared` is at most the length of the common prefix of all first keys, and tags never decrease
// from one position to the next.

import type { KeyEntries } from "./entry.js";
import type { Pieces } from "./pieces.js";

export class LeafDirectory {
  /** The number of leaves. Valid positions are [0, count). */
  count = 0;
  /**
   * Set by `find`: how many leading bytes the key is known to share with the first key of the leaf that was
   * found.
   */
  matched = 0;
  private leaves = new Uint32Array(16);
  private firsts = new Uint32Array(16);
  private tags = new Float64Array(16);
  private shared = 0;

  constructor(private readonly entries: KeyEntries) {}

  /** The leaf at a position. */
  leafAt(position: number): number {
    return this.leaves[position];
  }

  /** The ref of the first key of the leaf at a position. */
  firstAt(position: number): number {
    return this.firsts[position];
  }

  /**
   * Returns the position of the last leaf whose first key is <= `key`, or 0 if there is none. The directory
   * must not be empty.
   * @param hint a position to try first
   */
  find(key: Uint8Array, hint: number): number {
    const { entries, tags, shared, count } = this;
    const order = entries.compare(this.firsts[0], key, 0);
    if (entries.matched < shared) {
      this.matched = entries.matched;
      return order < 0 ? count - 1 : 0;
    }
    this.matched = shared;
    const tag = sixBytesOf(key, shared);
    if (hint < count && tags[hint] < tag && (hint + 1 === count || tag < tags[hint + 1])) return hint;
    let low = 0;
    let high = count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (tags[middle] < tag) low = middle + 1;
      else high = middle;
    }
    return Math.max(0, this.findAmongEqual(key, tag, low) - 1);
  }

  /** Adds a leaf with the given first key. */
  insert(position: number, leaf: number, first: number): void {
    if (this.count === this.leaves.length) this.grow(this.count * 2);
    if (this.count === 0) this.shared = this.entries.keyLength(first);
    this.leaves.copyWithin(position + 1, position, this.count);
    this.firsts.copyWithin(position + 1, position, this.count);
    this.tags.copyWithin(position + 1, position, this.count);
    this.leaves[position] = leaf;
    this.count++;
    this.setFirst(position, first);
  }

  /** Records that the leaf at `position` has a new first key. */
  setFirst(position: number, first: number): void {
    this.firsts[position] = first;
    // Any key between two others shares at least their common prefix, so comparing with one end is enough.
    const other = position === 0 ? this.firsts[this.count - 1] : this.firsts[0];
    const shared = this.entries.sharedBytes(first, other, this.shared);
    if (shared === this.shared) this.tags[position] = this.entries.sixBytes(first, shared);
    else this.tagAll(shared);
  }

  remove(position: number): void {
    this.leaves.copyWithin(position, position + 1, this.count);
    this.firsts.copyWithin(position, position + 1, this.count);
    this.tags.copyWithin(position, position + 1, this.count);
    this.count--;
  }

  *save(): Generator<ArrayBufferView> {
    yield Float64Array.of(this.count, this.shared);
    yield this.leaves;
    yield this.firsts;
    yield this.tags;
  }

  load(pieces: Pieces): void {
    [this.count, this.shared] = pieces.numbers();
    this.leaves = pieces.words();
    this.firsts = pieces.words();
    this.tags = pieces.numbers();
  }

  /**
   * Returns the first position whose first key is greater than `key`. `from` must be the first position whose
   * tag is >= `tag`.
   */
  private findAmongEqual(key: Uint8Array, tag: number, from: number): number {
    const { tags, count } = this;
    let low = from;
    let step = 1;
    while (low + step < count && tags[low + step] === tag) step *= 2;
    let high = Math.min(count, low + step);
    while (low < high) {
      const middle = (low + high) >>> 1;
      const isAfter = tags[middle] > tag || this.entries.compare(this.firsts[middle], key, this.shared) > 0;
      if (isAfter) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  private tagAll(shared: number): void {
    this.shared = shared;
    for (let i = 0; i < this.count; i++) this.tags[i] = this.entries.sixBytes(this.firsts[i], shared);
  }

  private grow(length: number): void {
    const { leaves, firsts, tags } = this;
    this.leaves = new Uint32Array(length);
    this.firsts = new Uint32Array(length);
    this.tags = new Float64Array(length);
    this.leaves.set(leaves);
    this.firsts.set(firsts);
    this.tags.set(tags);
  }
}

/** Returns four bytes of the key, starting at `at`, as a big-endian number padded with zeros. */
export function fourBytesOf(key: Uint8Array, at: number): number {
  const a = at < key.length ? key[at] : 0;
  const b = at + 1 < key.length ? key[at + 1] : 0;
  const c = at + 2 < key.length ? key[at + 2] : 0;
  const d = at + 3 < key.length ? key[at + 3] : 0;
  return ((a << 24) | (b << 16) | (c << 8) | d) >>> 0;
}

function sixBytesOf(key: Uint8Array, at: number): number {
  return fourBytesOf(key, at) * 0x10000 + (fourBytesOf(key, at + 4) >>> 16);
}
