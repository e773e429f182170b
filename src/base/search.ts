// Binary search. The key index and the B+ tree have loops of their own, which need no callback.

/** Returns the index of the first item that fails `isBefore`, or the length. Those that pass must come first. */
export function partitionPoint<T>(items: readonly T[], isBefore: (item: T) => boolean): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(items[middle])) low = middle + 1;
    else high = middle;
  }
  return low;
}
