// A growable FIFO queue in a ring buffer whose size is a power of two. Unlike `Array.shift`, dequeuing moves
// no elements, and once the buffer has grown, enqueuing allocates nothing.

/** A ring that has grown beyond this many slots shrinks back when it becomes empty. */
const KEPT_SLOTS = 1024;

export class Ring<T> {
  private slots: (T | undefined)[];
  private mask: number;
  private head = 0;
  length = 0;

  /** @param capacity the initial size, rounded up to a power of two. It doubles whenever the ring is full. */
  constructor(capacity = 16) {
    let size = 2;
    while (size < capacity) size *= 2;
    this.slots = new Array(size).fill(undefined);
    this.mask = size - 1;
  }

  push(item: T): void {
    if (this.length === this.slots.length) this.resize(this.length * 2);
    this.slots[(this.head + this.length) & this.mask] = item;
    this.length++;
  }

  /** Removes and returns the oldest item, or undefined when empty. */
  shift(): T | undefined {
    if (this.length === 0) return undefined;
    const item = this.slots[this.head];
    this.slots[this.head] = undefined;
    this.head = (this.head + 1) & this.mask;
    this.length--;
    if (this.length === 0 && this.slots.length > KEPT_SLOTS) this.resize(KEPT_SLOTS);
    return item;
  }

  /** Removes and returns the newest item, or undefined when empty. */
  pop(): T | undefined {
    if (this.length === 0) return undefined;
    const at = (this.head + --this.length) & this.mask;
    const item = this.slots[at];
    this.slots[at] = undefined;
    return item;
  }

  /** The item at `offset` from the oldest (0-based), or undefined past the end. */
  peek(offset = 0): T | undefined {
    return offset < this.length ? this.slots[(this.head + offset) & this.mask] : undefined;
  }

  clear(): void {
    this.slots.fill(undefined);
    this.head = 0;
    this.length = 0;
  }

  private resize(size: number): void {
    const old = this.slots;
    const slots: (T | undefined)[] = new Array(size).fill(undefined);
    for (let i = 0; i < this.length; i++) slots[i] = old[(this.head + i) & this.mask];
    this.slots = slots;
    this.mask = size - 1;
    this.head = 0;
  }
}

/**
 * Returns an array filled with `count` copies of `value`. It is built by doubling, because `new Array(n)`
 * creates a "holey" array, which V8 reads more slowly.
 */
export function slotsOf<T>(count: number, value: T): T[] {
  let slots = count === 0 ? [] : [value];
  while (slots.length < count) slots = slots.concat(slots.slice(0, count - slots.length));
  return slots;
}
