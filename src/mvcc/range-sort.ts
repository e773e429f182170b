// Sorts the results of a range by a field other than the key, without blocking the event loop. Results arrive
// in key order and are sorted in fixed-size runs as they arrive. The runs are merged through a heap as the
// results are read, so no single step is slow, however large the range. The sort is stable: equal elements
// stay in key order. (etcd does not guarantee that, but does sort small results stably.)
//
// Values are large, so a sort by value holds only their first bytes, and only for the open run and the next
// element of every other run. It reads a value again during the merge, and if those bytes do not decide.

import { compareBytes, copyBytes, EMPTY_BYTES, WireWriter } from "#base";

const RUN_KEYS = 4096;
/** A run ends early when its whole values take this much, because sorting it may have to read them again. */
const RUN_BYTES = 1024 * 1024;
const PREFIX_BYTES = 1024;
/** An element has three array slots and a place in a run, and the arrays have spare capacity. */
const ELEMENT_BYTES = 36;

/** Holds one of two whole values while they are compared. */
const held = new WireWriter(PREFIX_BYTES);

export class RangeSort {
  private readonly mains: number[] = [];
  private readonly subs: number[] = [];
  private readonly numbers: number[] = [];
  private readonly values: Uint8Array[] = [];
  private readonly runs: Uint32Array[] = [];
  private readonly nextInRun: number[] = [];
  /** A min-heap of run numbers, ordered by each run's next element. */
  private readonly heap: number[] = [];
  private runStart = 0;
  private runBytes = 0;

  /** @param readValue returns the value of a revision, in a buffer that is valid until the next call */
  constructor(
    private readonly descending: boolean,
    private readonly readValue: (main: number, sub: number) => Uint8Array,
  ) {}

  get length(): number {
    return this.mains.length;
  }

  /** The approximate memory that it holds. */
  get bytes(): number {
    return this.length * ELEMENT_BYTES + this.runBytes;
  }

  addNumber(sortBy: number, main: number, sub: number): void {
    this.numbers.push(sortBy);
    this.add(main, sub);
  }

  /** Like `addNumber`, but keeps only the element that comes first. */
  keepFirst(sortBy: number, main: number, sub: number): void {
    if (this.length === 0) return this.addNumber(sortBy, main, sub);
    if (this.descending ? sortBy <= this.numbers[0] : sortBy >= this.numbers[0]) return;
    this.numbers[0] = sortBy;
    this.mains[0] = main;
    this.subs[0] = sub;
  }

  /** Adds an element that is sorted by value. */
  addValue(main: number, sub: number): void {
    const value = this.readValue(main, sub);
    this.values.push(prefixOf(value));
    this.runBytes += value.length;
    this.add(main, sub);
  }

  mainOf(element: number): number {
    return this.mains[element];
  }

  subOf(element: number): number {
    return this.subs[element];
  }

  /** Call after the last `add` and before the first `next`. */
  finish(): void {
    if (this.runStart < this.mains.length) this.closeRun();
  }

  /** Returns the next element in sorted order, or -1 after the last one. */
  next(): number {
    if (this.heap.length === 0) return -1;
    const run = this.heap[0];
    const element = this.runs[run][this.nextInRun[run]++];
    if (this.nextInRun[run] === this.runs[run].length) {
      const last = this.heap.pop() ?? run;
      if (this.heap.length > 0) this.heap[0] = last;
    } else if (this.values.length > 0) {
      const head = this.head(run);
      this.values[head] = prefixOf(this.wholeValue(head));
    }
    if (this.values.length > 0) this.values[element] = EMPTY_BYTES;
    this.sink(0);
    return element;
  }

  private add(main: number, sub: number): void {
    this.mains.push(main);
    this.subs.push(sub);
    const keys = this.mains.length - this.runStart;
    if (keys === RUN_KEYS || this.runBytes >= RUN_BYTES) this.closeRun();
  }

  private closeRun(): void {
    const run = new Uint32Array(this.mains.length - this.runStart);
    for (let i = 0; i < run.length; i++) run[i] = this.runStart + i;
    run.sort((a, b) => this.order(a, b));
    if (this.values.length > 0) for (const element of run.subarray(1)) this.values[element] = EMPTY_BYTES;
    this.nextInRun.push(0);
    this.rise(this.runs.push(run) - 1);
    this.runBytes = 0;
    this.runStart = this.mains.length;
  }

  private order(a: number, b: number): number {
    const order = this.values.length > 0 ? this.compareValues(a, b) : this.numbers[a] - this.numbers[b];
    if (order === 0) return a - b;
    return this.descending ? -order : order;
  }

  private compareValues(a: number, b: number): number {
    const order = compareBytes(this.values[a], this.values[b]);
    if (order !== 0 || this.values[a].length < PREFIX_BYTES) return order;
    held.reset();
    held.raw(this.wholeValue(a));
    return compareBytes(held.view(), this.wholeValue(b));
  }

  private wholeValue(element: number): Uint8Array {
    return this.readValue(this.mains[element], this.subs[element]);
  }

  /** Adds a run to the heap. */
  private rise(run: number): void {
    const heap = this.heap;
    let at = heap.length;
    for (; at > 0 && this.order(this.head(run), this.head(heap[(at - 1) >> 1])) < 0; at = (at - 1) >> 1)
      heap[at] = heap[(at - 1) >> 1];
    heap[at] = run;
  }

  private sink(at: number): void {
    const heap = this.heap;
    for (;;) {
      let least = at;
      for (let child = at * 2 + 1; child <= at * 2 + 2 && child < heap.length; child++) {
        if (this.order(this.head(heap[child]), this.head(heap[least])) < 0) least = child;
      }
      if (least === at) return;
      [heap[at], heap[least]] = [heap[least], heap[at]];
      at = least;
    }
  }

  private head(run: number): number {
    return this.runs[run][this.nextInRun[run]];
  }
}

function prefixOf(value: Uint8Array): Uint8Array {
  return copyBytes(value.subarray(0, PREFIX_BYTES));
}
