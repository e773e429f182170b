// Iterates over the keys of a range in the in-memory key index as they were at one revision, in either
// direction, or counts them.
//
// A position in the sorted keys is valid only while the index is unchanged. A caller that lets other work run
// must call `suspend()` before and `resume()` afterwards. Iteration then continues after the last visited
// key, even if that key has been removed.

import { compareBytes, copyBytes, EMPTY_BYTES, type Steps } from "#base";
import { KeyRevision } from "./history.js";
import type { KeyIndex } from "./key-index.js";

const LOADED_TOGETHER = 32;

export class KeyCursor {
  /** The ref of the key that `next` found. */
  ref = 0;
  /** Set this if the caller does not need the create revision and version in `revision`. */
  isBrief = false;
  /** The found key's latest revision as of the revision being read. */
  readonly revision = new KeyRevision();
  /** The number of keys that the last `countLeaf` call had to examine. */
  lookedAt = 0;
  /** The keys that the last `countLeaf` call covered, including those that do not exist at the revision. */
  covered = 0;
  /** Counts the keys that `next` has passed over, and the leaves of deleted keys. The caller may reset it. */
  skipped = 0;
  /** Keeps the compiler from removing the reads of `loadAhead`. */
  loadedSum = 0;
  private start: Uint8Array = EMPTY_BYTES;
  private end: Uint8Array | undefined = undefined;
  private atRevision = 0;
  private descending = false;
  private words: Uint32Array = NO_WORDS;
  private base = 0;
  // The unvisited slots of the current leaf are [low, high). The rest of the range is in the following (or,
  // when descending, preceding) leaves, through `lastLeaf`.
  private low = 0;
  private high = 0;
  private leaf = 0;
  private lastLeaf = 0;
  private lastBound = 0;
  private visited = 0;
  /** True if the bound at which iteration resumes is a key that has already been visited. */
  private started = false;

  constructor(public index: KeyIndex) {}

  /**
   * Positions the cursor at the start of [start, end), or at its end if `descending`. The caller must not
   * modify the two buffers afterwards.
   */
  seek(start: Uint8Array, end: Uint8Array | undefined, atRevision: number, descending: boolean): void {
    this.start = start;
    this.end = end;
    this.atRevision = atRevision;
    this.descending = descending;
    this.started = false;
    this.position();
  }

  /** Advances to the next key that existed at the revision. Returns false at the end of the range. */
  next(): boolean {
    for (;;) {
      const isFound = this.nextInLeaf();
      if (isFound !== undefined) return isFound;
    }
  }

  /** Like `next`, but returns undefined once it has passed over the rest of one leaf. */
  nextInLeaf(): boolean | undefined {
    const index = this.index;
    while (this.low >= this.high) if (!this.nextLeaf()) return false;
    while (this.low < this.high) {
      if (this.low % LOADED_TOGETHER === 0 && !this.descending) this.loadAhead();
      // Word 0 of a leaf is its key count, so slot i is at word i + 1.
      const ref = this.words[this.base + (this.descending ? this.high-- : ++this.low)];
      this.visited = ref;
      if (index.resolve(ref, this.atRevision, this.revision, this.isBrief)) {
        this.ref = ref;
        return true;
      }
      this.skipped++;
    }
    return undefined;
  }

  /**
   * Counts the remaining keys of one leaf, or returns -1 at the end of the range. Works only in ascending
   * order.
   */
  countLeaf(): number {
    this.lookedAt = 1;
    while (this.low === this.high) if (!this.nextLeaf()) return -1;
    this.covered = this.high - this.low;
    const order = this.index.order;
    const whole = this.low === 0 && this.high === this.words[this.base];
    this.visited = this.words[this.base + this.high];
    if (whole && this.atRevision >= order.changedAt(this.leaf)) {
      this.low = this.high;
      return order.liveCount(this.leaf);
    }
    let count = 0;
    this.lookedAt = this.covered;
    while (this.low < this.high) {
      if (this.index.resolve(this.words[this.base + ++this.low], this.atRevision, this.revision, true))
        count++;
    }
    return count;
  }

  /** The leaves of the range that follow the current one. */
  get leavesLeft(): number {
    return Math.abs(this.lastLeaf - this.leaf);
  }

  /** The last key that was found, passed over or counted. The view is valid until the index changes. */
  get visitedKey(): Uint8Array {
    return this.index.entries.keyView(this.visited);
  }

  /** Saves the position as a key. Call this before the index may change. */
  suspend(): void {
    if (this.visited === 0) return;
    this.started = true;
    const key = copyBytes(this.visitedKey);
    if (this.descending) this.end = key;
    else this.start = key;
  }

  /** Finds the saved position again. Call this after the index may have changed. */
  resume(): void {
    this.position();
  }

  /** Yields once. Meanwhile the index may change, and a snapshot may give `owner` another one. */
  *pause(owner: { readonly index: KeyIndex }): Steps {
    this.suspend();
    yield;
    this.index = owner.index;
    this.resume();
  }

  /** Returns `skipped`, and resets it. */
  takeSkipped(): number {
    const { skipped } = this;
    this.skipped = 0;
    return skipped;
  }

  /**
   * Loads the next keys into the CPU's cache. In this short loop the CPU waits for all of them at once, while a
   * range with other work between two keys would wait for each in turn.
   */
  private loadAhead(): void {
    const { words } = this;
    const { entries } = this.index;
    const first = this.base + this.low + 1;
    const end = first + Math.min(LOADED_TOGETHER, this.high - this.low);
    let sum = 0;
    for (let at = first; at < end; at++) sum ^= entries.keyLength(words[at]);
    for (let at = first; at < end; at++) sum ^= entries.sub(words[at]);
    this.loadedSum = sum;
  }

  private nextLeaf(): boolean {
    const { order } = this.index;
    while (this.leaf !== this.lastLeaf) {
      this.leaf += this.descending ? -1 : 1;
      // Workloads such as queues leave whole leaves of deleted keys until the next compaction. Skip those.
      const isDead = order.liveCount(this.leaf) === 0 && this.atRevision >= order.changedAt(this.leaf);
      if (!isDead) {
        this.enterLeaf();
        return true;
      }
      this.skipped++;
    }
    return false;
  }

  private enterLeaf(): void {
    const { order } = this.index;
    this.words = order.leafMemory(this.leaf);
    this.base = order.leafStart(this.leaf);
    this.low = this.descending && this.leaf === this.lastLeaf ? this.lastBound : 0;
    this.high = !this.descending && this.leaf === this.lastLeaf ? this.lastBound : this.words[this.base];
  }

  /** Locates both ends of the remaining range. */
  private position(): void {
    const order = this.index.order;
    this.visited = 0;
    if (order.leafCount === 0 || (this.end !== undefined && compareBytes(this.end, this.start) <= 0)) {
      this.leaf = this.lastLeaf = this.low = this.high = 0;
      return;
    }
    const found = order.locate(this.start);
    const startLeaf = order.leafAt;
    const startSlot = order.slotAt + (found && this.started && !this.descending ? 1 : 0);
    let endLeaf = order.leafCount - 1;
    let endSlot = order.keyCount(endLeaf);
    if (this.end !== undefined) {
      order.locate(this.end);
      endLeaf = order.leafAt;
      endSlot = order.slotAt;
    }
    this.leaf = this.descending ? endLeaf : startLeaf;
    this.lastLeaf = this.descending ? startLeaf : endLeaf;
    this.lastBound = this.descending ? startSlot : endSlot;
    this.enterLeaf();
    if (this.descending) this.high = endSlot;
    else this.low = startSlot;
  }
}

const NO_WORDS = new Uint32Array(1);
