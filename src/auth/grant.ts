// Inserts a granted permission into a role's list at exactly the position where the Go etcd would put it.
//
// After each grant, etcd sorts the permissions by key alone with `sort.Sort`, which is not stable, and later
// grants look only at the first permission with a given key. A member that ordered equal keys differently
// would, after several grants, permit requests that the other members deny.
//
// This file therefore reproduces the decisions of Go's sort: pattern-defeating quicksort (Orson Peters,
// https://arxiv.org/abs/2106.05123) with the constants of Go 1.19 and later. It covers only the paths that a
// list with just its last element out of place can reach. Speed does not matter, because the lists are short.
// `test/compatibility/differential/auth.slow.test.ts` compares the results with a Go etcd.

import { compareBytes, equalBytes } from "#base";
import type { Permission } from "./record.js";

/**
 * Returns the permissions with `granted` added, or with the type updated if the range is already there. Like
 * the Go etcd, it examines only the first permission with the same key, so granting a key's second range
 * again adds a duplicate. All members must behave the same.
 */
export function withPermission(permissions: readonly Permission[], granted: Permission): Permission[] {
  const at = permissions.findIndex(({ key }) => compareBytes(key, granted.key) >= 0);
  const first = permissions[at];
  if (
    first !== undefined &&
    equalBytes(first.key, granted.key) &&
    equalBytes(first.rangeEnd, granted.rangeEnd)
  )
    return permissions.with(at, granted);
  const all = [...permissions, granted];
  const sorter = new Sorter(all);
  if (all.length < LONG) sorter.sort(0, all.length, bitLength(all.length));
  else sorter.sink(all.length - 1, 0);
  return all;
}

const INSERTION_MAX = 12;
/** From this length on, Go first tries to shift the few misplaced elements into position. */
const LONG = 50;

export class Sorter {
  constructor(private readonly list: Permission[]) {}

  /** Sorts [from, to). It falls back to heapsort after `badPivotsLeft` unbalanced partitions. */
  sort(from: number, to: number, badPivotsLeft: number): void {
    let wasBalanced = true;
    let wasPartitioned = true;
    while (to - from > INSERTION_MAX) {
      if (badPivotsLeft === 0) return this.heapSort(from, to);
      if (!wasBalanced) {
        this.scatter(from, to);
        badPivotsLeft--;
      }
      const { pivot, isRising } = this.choosePivot(from, to);
      if (wasBalanced && wasPartitioned && isRising && this.isSorted(from, to)) return;
      if (from > 0 && !this.less(from - 1, pivot)) {
        from = this.partitionEqual(from, to, pivot);
        continue;
      }
      const { middle, swapped } = this.partition(from, to, pivot);
      wasPartitioned = !swapped;
      wasBalanced = Math.min(middle - from, to - middle) >= Math.floor((to - from) / 8);
      if (middle - from < to - middle) {
        this.sort(from, middle, badPivotsLeft);
        from = middle + 1;
      } else {
        this.sort(middle + 1, to, badPivotsLeft);
        to = middle;
      }
    }
    for (let i = from + 1; i < to; i++) this.sink(i, from);
  }

  private less(i: number, j: number): boolean {
    return compareBytes(this.list[i].key, this.list[j].key) < 0;
  }

  private swap(i: number, j: number): void {
    const { list } = this;
    [list[i], list[j]] = [list[j], list[i]];
  }

  /** Moves the element at `i` towards `floor` past all that are greater. */
  sink(i: number, floor: number): void {
    for (; i > floor && this.less(i, i - 1); i--) this.swap(i, i - 1);
  }

  /** Chooses the median of three elements as the pivot, and reports whether the three were in order. */
  private choosePivot(from: number, to: number): { pivot: number; isRising: boolean } {
    const quarter = Math.floor((to - from) / 4);
    let [a, b, c] = [1, 2, 3].map((n) => from + n * quarter);
    const isRising = !this.less(b, a) && !this.less(c, b);
    if (this.less(b, a)) [a, b] = [b, a];
    if (this.less(c, b)) [b, c] = [c, b];
    if (this.less(b, a)) [a, b] = [b, a];
    return { pivot: b, isRising };
  }

  /** Moves the elements that are less than the pivot before it, and the rest after it. */
  private partition(from: number, to: number, pivot: number): { middle: number; swapped: boolean } {
    this.swap(from, pivot);
    let i = from + 1;
    let j = to - 1;
    for (let swapped = false; ; swapped = true) {
      while (i <= j && this.less(i, from)) i++;
      while (i <= j && !this.less(j, from)) j--;
      if (i > j) {
        this.swap(j, from);
        return { middle: j, swapped };
      }
      this.swap(i++, j--);
    }
  }

  /**
   * Moves the elements that equal the pivot, which is the minimum of the range, to the front. Returns the
   * index of the first greater element.
   */
  private partitionEqual(from: number, to: number, pivot: number): number {
    this.swap(from, pivot);
    let i = from + 1;
    let j = to - 1;
    for (;;) {
      while (i <= j && !this.less(from, i)) i++;
      while (i <= j && this.less(from, j)) j--;
      if (i > j) return i;
      this.swap(i++, j--);
    }
  }

  private isSorted(from: number, to: number): boolean {
    let i = from + 1;
    while (i < to && !this.less(i, i - 1)) i++;
    return i === to;
  }

  /**
   * Breaks up patterns by swapping three elements in the middle with others, chosen by a xorshift generator
   * that is seeded with the length.
   */
  private scatter(from: number, to: number): void {
    const length = to - from;
    const mask = (1n << BigInt(bitLength(length))) - 1n;
    const middle = from + Math.floor(length / 4) * 2;
    let random = BigInt(length);
    for (let i = -1; i <= 1; i++) {
      random ^= BigInt.asUintN(64, random << 13n);
      random ^= random >> 7n;
      random ^= BigInt.asUintN(64, random << 17n);
      const other = Number(random & mask);
      this.swap(middle + i, from + (other >= length ? other - length : other));
    }
  }

  private heapSort(from: number, to: number): void {
    const length = to - from;
    for (let i = Math.floor((length - 1) / 2); i >= 0; i--) this.siftDown(from, i, length);
    for (let i = length - 1; i >= 0; i--) {
      this.swap(from, from + i);
      this.siftDown(from, 0, i);
    }
  }

  private siftDown(from: number, root: number, length: number): void {
    for (let child = 2 * root + 1; child < length; child = 2 * root + 1) {
      if (child + 1 < length && this.less(from + child, from + child + 1)) child++;
      if (!this.less(from + root, from + child)) return;
      this.swap(from + root, from + child);
      root = child;
    }
  }
}

function bitLength(value: number): number {
  return 32 - Math.clz32(value);
}
