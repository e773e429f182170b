// Removes compacted revisions from the in-memory key index incrementally, so that requests can run in
// between. It walks the index's B+tree leaf by leaf, so the smallest step is one leaf of up to 127 keys. Keys
// may be added or removed between steps, so the walk remembers the first key of the next leaf instead of a
// position. Visiting a key twice is harmless, and a key that was created in the meantime has nothing to
// compact.

import { copyBytes, EMPTY_BYTES } from "#base";
import type { KeyIndex } from "./key-index.js";

export class KeyCompaction {
  /** True if any key keeps a record at or below the compaction revision in the log. */
  keptAny = false;
  private nextKey: Uint8Array = EMPTY_BYTES;
  private done = false;

  constructor(
    private readonly index: KeyIndex,
    readonly revision: number,
  ) {}

  /**
   * Compacts leaves until about `keysMax` keys are done.
   * @returns true when the whole index is done
   */
  step(keysMax: number): boolean {
    const order = this.index.order;
    if (this.done || order.leafCount === 0) return true;
    order.locate(this.nextKey);
    let position = order.leafAt;
    for (let visited = 0; visited < keysMax && position < order.leafCount;) {
      visited += order.keyCount(position);
      this.compactLeaf(position);
      // A leaf that was merged with its right neighbour has gained keys, so process it again.
      if (!order.tidy(position)) position++;
    }
    this.done = position >= order.leafCount;
    if (!this.done) this.nextKey = copyBytes(this.index.entries.keyView(order.refAt(position, 0)));
    return this.done;
  }

  private compactLeaf(position: number): void {
    const { index } = this;
    // Iterate backwards, because removing a key shifts the keys after it.
    for (let slot = index.order.keyCount(position) - 1; slot >= 0; slot--) {
      const gone = index.compactKey(index.order.refAt(position, slot), this.revision);
      if (index.keptOlder) this.keptAny = true;
      if (gone) index.removeAt(position, slot);
    }
  }
}
