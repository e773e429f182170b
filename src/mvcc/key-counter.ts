// Counts the keys that exist after the records of a revision log. It fills a key index without ever sorting it,
// which takes less time and memory than a Set of strings, and has no limit of 16 million keys.

import { NO_LEASE } from "#proto";
import { KeyIndex } from "./keys/key-index.js";
import { RecordHead } from "./record.js";

export class KeyCounter {
  private readonly index = new KeyIndex();
  private readonly head = new RecordHead();
  /** Stands in for the revisions, because only their order matters. */
  private added = 0;

  constructor() {
    this.index.beginRestore();
  }

  get count(): number {
    return this.index.liveKeys;
  }

  /** Adds the next record, which is `bytes[start, end)`. */
  add(bytes: Uint8Array, start: number, end: number, tombstone: boolean): void {
    const { head } = this;
    const main = ++this.added;
    head.read(bytes, start, end);
    this.index.restore(bytes, head.keyStart, head.keyEnd, main, 0, tombstone, main, 1, NO_LEASE);
  }
}
