// All keys of the in-memory key index in sorted order, for range scans and counts: a B+tree with two levels.
// A leaf holds up to 127 addresses ("refs") of keys' memory blocks, and the root is a flat directory of
// leaves (directory.ts).
//
//   word       content of a leaf
//   0          number of keys
//   1 .. 127   refs of the keys' blocks
//   128        length of the prefix that all keys in the leaf are known to share
//   129 ..     each key's tag: its four bytes after that prefix, big-endian, padded with zeros
//
// Keys are scattered in memory, so each one that a search compares is a cache miss. The tags usually
// distinguish the keys in a leaf, which leaves few full comparisons. A search also tries the leaf of the
// previous search first.
//
// Each leaf records how many of its keys are live (their newest revision is not a tombstone), and the last
// revision at which one of them was created or deleted. A count at that revision or any later one can add up
// leaves instead of visiting keys. Overwriting a live key does not touch this structure.
//
// At startup all keys are known before the first search, so they are sorted once and bulk loaded.
//
// The positions that `locate` sets (`leafAt` and `slotAt`) are valid until the next insert or removal.

import type { Steps } from "#base";
import { fourBytesOf, LeafDirectory } from "./directory.js";
import type { KeyEntries } from "./entry.js";
import type { Pieces } from "./pieces.js";
import { sortRefs } from "./sort.js";

const LEAF_BITS = 8;
const LEAF_WORDS = 1 << LEAF_BITS;
const SHARED_AT = LEAF_WORDS / 2;
export const LEAF_KEYS_MAX = SHARED_AT - 1;
/** The number of keys that stay in the left leaf after a split. */
const LEFT_KEYS = (LEAF_KEYS_MAX + 1) >>> 1;
/**
 * A leaf with fewer keys than this is merged with its neighbour, if together they fill at most three quarters
 * of a leaf.
 */
const MERGE_BELOW = 32;
/**
 * The keys per leaf in a bulk load. It leaves some slack, so that the next insert does not split the leaf.
 */
const BUILD_KEYS = 104;
const CHUNK_LEAVES_BITS = 6; // 64 KiB
const CHUNK_LEAVES = 1 << CHUNK_LEAVES_BITS;

export class OrderedKeys {
  /** Set by `locate`: the directory position of the leaf. */
  leafAt = 0;
  /**
   * Set by `locate`: the key's slot in that leaf, or the slot where it would be inserted (possibly one past
   * the last).
   */
  slotAt = 0;
  private readonly chunks: Uint32Array[] = [];
  private liveOf = new Uint32Array(16); // Indexed by leaf number, not by directory position.
  private changedOf = new Float64Array(16); // Indexed by leaf number.
  private freeLeaves: number[] = [];
  private leavesMade = 0;
  private readonly directory: LeafDirectory;
  /** Set by `locate`: the length of the prefix that the key shares with the leaf's first key. */
  private matchedFirst = 0;

  constructor(private readonly entries: KeyEntries) {
    this.directory = new LeafDirectory(entries);
  }

  /** The number of leaves in use. Valid directory positions are [0, leafCount). */
  get leafCount(): number {
    return this.directory.count;
  }

  keyCount(position: number): number {
    const leaf = this.directory.leafAt(position);
    return this.chunks[leaf >>> CHUNK_LEAVES_BITS][(leaf & (CHUNK_LEAVES - 1)) << LEAF_BITS];
  }

  refAt(position: number, slot: number): number {
    const leaf = this.directory.leafAt(position);
    return this.chunks[leaf >>> CHUNK_LEAVES_BITS][((leaf & (CHUNK_LEAVES - 1)) << LEAF_BITS) + 1 + slot];
  }

  /**
   * Returns the chunk that contains a leaf. The key count is at `leafStart`, followed by the refs. Valid
   * until the next insert.
   */
  leafMemory(position: number): Uint32Array {
    return this.chunks[this.directory.leafAt(position) >>> CHUNK_LEAVES_BITS];
  }

  leafStart(position: number): number {
    return (this.directory.leafAt(position) & (CHUNK_LEAVES - 1)) << LEAF_BITS;
  }

  /** Returns the number of live keys in a leaf. */
  liveCount(position: number): number {
    return this.liveOf[this.directory.leafAt(position)];
  }

  /** Returns a main revision after which no key in the leaf was created or deleted. */
  changedAt(position: number): number {
    return this.changedOf[this.directory.leafAt(position)];
  }

  /**
   * Sets `leafAt` and `slotAt` to the position of `key`, or to where it would be inserted. Returns true if
   * the key exists.
   */
  locate(key: Uint8Array): boolean {
    const { directory, entries } = this;
    this.slotAt = 0;
    if (directory.count === 0) {
      this.leafAt = 0;
      return false;
    }
    const position = directory.find(key, this.leafAt);
    this.leafAt = position;
    // Read the leaf before comparing the key, so that the CPU can overlap the two cache misses.
    const words = this.leafMemory(position);
    const leaf = this.leafStart(position);
    const shared = words[leaf + SHARED_AT];
    const order = entries.compare(directory.firstAt(position), key, directory.matched);
    this.matchedFirst = entries.matched;
    if (order >= 0) return order === 0;
    if (this.matchedFirst < shared) {
      // The key is greater than the first key and differs within the leaf's common prefix, so it is greater
      // than all keys in the leaf.
      this.slotAt = words[leaf];
      return false;
    }
    return this.searchLeaf(words, leaf, key, shared);
  }

  /** Like `locate`, for a key whose ref is known. It is fast if the key follows the one located before. */
  locateRef(ref: number): boolean {
    const { leafAt, slotAt } = this;
    const hasNext = leafAt < this.leafCount && slotAt + 1 < this.keyCount(leafAt);
    if (!hasNext || this.refAt(leafAt, slotAt + 1) !== ref) return this.locate(this.entries.keyView(ref));
    this.slotAt++;
    return true;
  }

  /** Inserts a key that is not present yet. If `live`, it counts as live from revision `main` on. */
  insert(key: Uint8Array, ref: number, live: boolean, main: number): void {
    this.locate(key);
    const isFull = this.leafCount > 0 && this.keyCount(this.leafAt) === LEAF_KEYS_MAX;
    if (this.leafCount === 0) this.addLeaf(0, ref);
    else if (isFull && this.slotAt === LEAF_KEYS_MAX && this.leafAt === this.leafCount - 1) {
      // Start a new leaf instead of splitting, so that keys inserted in ascending order produce full leaves.
      this.addLeaf(++this.leafAt, ref);
    } else {
      if (isFull) this.split(ref);
      this.insertInLeaf(ref);
    }
    if (live) this.adjustLiveCount(this.leafAt, 1, main);
  }

  /** Bulk loads an empty tree. The keys' newest revisions must already be written. Sorts `refs` in place. */
  *build(refs: Uint32Array): Steps {
    yield* sortRefs(this.entries, refs);
    for (let from = 0; from < refs.length; from += BUILD_KEYS) {
      this.buildLeaf(refs.subarray(from, Math.min(refs.length, from + BUILD_KEYS)));
      yield;
    }
  }

  /** Records that a key in the leaf at `position` was created (+1) or deleted (-1) at revision `main`. */
  adjustLiveCount(position: number, change: number, main: number): void {
    const leaf = this.directory.leafAt(position);
    this.liveOf[leaf] += change;
    this.changedOf[leaf] = main;
  }

  /** Removes the key at a position; it must not be live. */
  removeAt(position: number, slot: number): void {
    const words = this.leafWords(position);
    const count = words[0] - 1;
    words.copyWithin(slot + 1, slot + 2, count + 2);
    words.copyWithin(SHARED_AT + slot + 1, SHARED_AT + slot + 2, SHARED_AT + count + 2);
    words[0] = count;
    if (slot === 0 && count > 0) this.directory.setFirst(position, words[1]);
  }

  /**
   * Rebalances after removals: drops an empty leaf, or merges a sparse one with its right neighbour. Returns
   * true if a leaf was removed.
   */
  tidy(position: number): boolean {
    const words = this.leafWords(position);
    const count = words[0];
    if (count === 0) {
      this.removeLeaf(position);
      return true;
    }
    if (count >= MERGE_BELOW || position + 1 === this.leafCount) return false;
    const right = this.leafWords(position + 1);
    if (count + right[0] > (LEAF_KEYS_MAX * 3) / 4) return false;
    words.set(right.subarray(1, right[0] + 1), count + 1);
    words[0] = count + right[0];
    this.retag(words);
    const leaf = this.directory.leafAt(position);
    const rightLeaf = this.directory.leafAt(position + 1);
    this.liveOf[leaf] += this.liveOf[rightLeaf];
    this.changedOf[leaf] = Math.max(this.changedOf[leaf], this.changedOf[rightLeaf]);
    this.removeLeaf(position + 1);
    return true;
  }

  *save(): Generator<ArrayBufferView> {
    yield Float64Array.of(this.leavesMade, this.chunks.length);
    yield Uint32Array.from(this.freeLeaves);
    yield this.liveOf;
    yield this.changedOf;
    yield* this.chunks;
    yield* this.directory.save();
  }

  load(pieces: Pieces): void {
    const [leavesMade, chunks] = pieces.numbers();
    this.leavesMade = leavesMade;
    this.freeLeaves = [...pieces.words()];
    this.liveOf = pieces.words();
    this.changedOf = pieces.numbers();
    for (let chunk = 0; chunk < chunks; chunk++) this.chunks.push(pieces.words());
    this.directory.load(pieces);
  }

  /** Inserts the key that was just located into its leaf, which is not full. */
  private insertInLeaf(ref: number): void {
    const words = this.leafMemory(this.leafAt);
    const leaf = this.leafStart(this.leafAt);
    const at = leaf + 1 + this.slotAt;
    const end = leaf + 1 + words[leaf]++;
    const shared = Math.min(words[leaf + SHARED_AT], this.matchedFirst);
    words.copyWithin(at + 1, at, end);
    words[at] = ref;
    if (shared === words[leaf + SHARED_AT]) {
      words.copyWithin(SHARED_AT + at + 1, SHARED_AT + at, SHARED_AT + end);
      words[SHARED_AT + at] = this.entries.fourBytes(ref, shared);
    } else this.tag(this.leafWords(this.leafAt), shared);
    if (this.slotAt === 0) this.directory.setFirst(this.leafAt, ref);
  }

  /** Appends a leaf with the given keys, which must be sorted. */
  private buildLeaf(refs: Uint32Array): void {
    const { entries } = this;
    const position = this.leafCount;
    const leaf = this.addLeaf(position, refs[0]);
    const words = this.leafWords(position);
    words.set(refs, 1);
    words[0] = refs.length;
    // Run this tight loop before `retag`, because in it the CPU can overlap the cache misses on the keys.
    let live = 0;
    let changed = 0;
    for (let i = 0; i < refs.length; i++) {
      if (!entries.isTombstone(refs[i])) live++;
      // This is an upper bound on when the key was created. The exact revision would cost another cache miss.
      changed = Math.max(changed, entries.main(refs[i]));
    }
    this.liveOf[leaf] = live;
    this.changedOf[leaf] = changed;
    this.retag(words);
  }

  /** Searches a leaf for a key that has the leaf's common prefix, which is `shared` bytes long. */
  private searchLeaf(words: Uint32Array, leaf: number, key: Uint8Array, shared: number): boolean {
    const entries = this.entries;
    const tags = leaf + SHARED_AT + 1;
    const wanted = fourBytesOf(key, shared);
    let low = 0;
    let high = words[leaf];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (words[tags + middle] < wanted) low = middle + 1;
      else high = middle;
    }
    high = words[leaf];
    // Keys with equal tags are rare and adjacent. Find the end of their run by exponential search.
    let step = 1;
    while (low + step < high && words[tags + low + step] === wanted) step *= 2;
    high = Math.min(high, low + step);
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order =
        words[tags + middle] > wanted ? 1 : entries.compare(words[leaf + 1 + middle], key, shared);
      if (order === 0) {
        this.slotAt = middle;
        return true;
      }
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    this.slotAt = low;
    return false;
  }

  /** Recomputes a leaf's common prefix and the tags of its keys. */
  private retag(words: Uint32Array): void {
    this.tag(words, this.entries.sharedBytes(words[1], words[words[0]], Number.POSITIVE_INFINITY));
  }

  private tag(words: Uint32Array, shared: number): void {
    words[SHARED_AT] = shared;
    for (let slot = 1; slot <= words[0]; slot++) {
      words[SHARED_AT + slot] = this.entries.fourBytes(words[slot], shared);
    }
  }

  /** The words of a leaf. */
  private leafWords(position: number): Uint32Array {
    const start = this.leafStart(position);
    return this.leafMemory(position).subarray(start, start + LEAF_WORDS);
  }

  /**
   * Splits the full leaf at `leafAt`, and moves the position to the half in which the located key belongs.
   */
  private split(ref: number): void {
    const position = this.leafAt;
    const left = this.directory.leafAt(position);
    const right = this.addLeaf(position + 1, this.refAt(position, LEFT_KEYS));
    const words = this.leafWords(position);
    const rightWords = this.leafWords(position + 1);
    rightWords.set(words.subarray(LEFT_KEYS + 1, SHARED_AT), 1);
    rightWords[0] = LEAF_KEYS_MAX - LEFT_KEYS;
    words[0] = LEFT_KEYS;
    this.retag(words);
    this.retag(rightWords);
    let live = 0;
    for (let slot = 1; slot <= rightWords[0]; slot++) if (!this.entries.isTombstone(rightWords[slot])) live++;
    this.liveOf[right] = live;
    this.liveOf[left] -= live;
    this.changedOf[right] = this.changedOf[left];
    if (this.slotAt > LEFT_KEYS) {
      this.leafAt = position + 1;
      this.slotAt -= LEFT_KEYS;
      this.matchedFirst = this.entries.sharedBytes(rightWords[1], ref, this.entries.keyLength(ref));
    }
  }

  /** Creates a leaf that contains one key, and returns its leaf number. */
  private addLeaf(position: number, ref: number): number {
    const leaf = this.freeLeaves.pop() ?? this.leavesMade++;
    if (leaf >>> CHUNK_LEAVES_BITS === this.chunks.length) {
      this.chunks.push(new Uint32Array(CHUNK_LEAVES * LEAF_WORDS));
    }
    if (leaf >= this.liveOf.length) {
      this.liveOf = grown(this.liveOf, new Uint32Array(this.liveOf.length * 2));
      this.changedOf = grown(this.changedOf, new Float64Array(this.changedOf.length * 2));
    }
    this.liveOf[leaf] = 0;
    this.changedOf[leaf] = 0;
    this.directory.insert(position, leaf, ref);
    const words = this.leafMemory(position);
    const start = this.leafStart(position);
    words[start] = 1;
    words[start + 1] = ref;
    words[start + SHARED_AT] = this.entries.keyLength(ref);
    words[start + SHARED_AT + 1] = 0;
    return leaf;
  }

  private removeLeaf(position: number): void {
    this.freeLeaves.push(this.directory.leafAt(position));
    this.directory.remove(position);
  }
}

function grown<T extends Uint32Array | Float64Array>(old: T, bigger: T): T {
  bigger.set(old);
  return bigger;
}
