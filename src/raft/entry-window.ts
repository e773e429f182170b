// A ring buffer that holds the contiguous log entries [firstIndex, endIndex). Its capacity is a power of two,
// so the low bits of a log index are the entry's slot. Appending, truncating the tail (after a conflict) and
// dropping the head (after compaction, or once entries are durable) touch only the affected entries. Raft
// uses it both for the entries that are not durable yet and for its in-memory copy of the durable ones.
// Unused slots hold a placeholder, so that dropped entries can be garbage collected.

import { panic, slotsOf } from "#base";
import { Entry, NO_ENTRIES } from "#proto";

const VACANT: Entry = Object.freeze(new Entry());

export class EntryWindow {
  /** One past the index of the last entry. */
  endIndex: number;
  private slots: Entry[];
  private mask: number;

  /** @param capacity the initial capacity, a power of two. It doubles whenever the buffer is full. */
  constructor(
    /**
     * The index of the first entry. If the window is empty, the index at which the next append must start.
     */
    public firstIndex: number,
    capacity = 64,
  ) {
    this.slots = slotsOf(capacity, VACANT);
    this.mask = capacity - 1;
    this.endIndex = firstIndex;
  }

  /** Number of entries. */
  get length(): number {
    return this.endIndex - this.firstIndex;
  }

  /** The entry at `index`, which must be inside the window. */
  at(index: number): Entry {
    if (index < this.firstIndex || index >= this.endIndex) this.outside(index, index + 1);
    return this.slots[index & this.mask];
  }

  /** Appends entries whose indexes continue the window. */
  append(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    if (entries[0].index !== this.endIndex) {
      panic("log entries are not contiguous", { next: this.endIndex, got: entries[0].index });
    }
    const needed = this.endIndex - this.firstIndex + entries.length;
    if (needed > this.slots.length) this.grow(needed);
    const slots = this.slots;
    const mask = this.mask;
    for (let i = 0; i < entries.length; i++) slots[this.endIndex++ & mask] = entries[i];
  }

  /** Removes every entry at or after `index`. */
  truncateFrom(index: number): void {
    for (let i = Math.max(index, this.firstIndex); i < this.endIndex; i++) this.slots[i & this.mask] = VACANT;
    this.endIndex = Math.min(this.endIndex, Math.max(index, this.firstIndex));
  }

  /** Removes every entry before `index`, which is at most `endIndex`. */
  dropBefore(index: number): void {
    if (index <= this.firstIndex) return;
    if (index > this.endIndex) this.outside(index, index);
    for (let i = this.firstIndex; i < index; i++) this.slots[i & this.mask] = VACANT;
    this.firstIndex = index;
  }

  /** Removes all entries. The next append starts at `firstIndex`. */
  reset(firstIndex: number): void {
    this.truncateFrom(this.firstIndex);
    this.firstIndex = this.endIndex = firstIndex;
  }

  /** Returns the entries in [lo, hi) as an array that later changes to the window do not affect. */
  slice(lo: number, hi: number): readonly Entry[] {
    if (lo < this.firstIndex || hi > this.endIndex || lo > hi) this.outside(lo, hi);
    if (lo === hi) return NO_ENTRIES;
    const start = lo & this.mask;
    const end = start + (hi - lo);
    if (end <= this.slots.length) return this.slots.slice(start, end);
    return this.slots.slice(start).concat(this.slots.slice(0, end & this.mask));
  }

  private grow(needed: number): void {
    let size = this.slots.length;
    while (size < needed) size *= 2;
    const slots = slotsOf(size, VACANT);
    for (let i = this.firstIndex; i < this.endIndex; i++) slots[i & (size - 1)] = this.slots[i & this.mask];
    this.slots = slots;
    this.mask = size - 1;
  }

  private outside(lo: number, hi: number): never {
    panic("log index outside the window", { lo, hi, firstIndex: this.firstIndex, endIndex: this.endIndex });
  }
}
