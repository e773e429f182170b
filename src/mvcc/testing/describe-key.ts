// Lists everything that the key index holds of a key, including the revisions that no read can reach.

import { KeyRevision, readCell } from "../keys/history.js";
import type { KeyIndex } from "../keys/key-index.js";
import { offsetOf } from "../slabs.js";

/** Formats a key's revisions, oldest first, as `main.sub` with a `t` after tombstones. */
export function describeKey({ entries }: KeyIndex, ref: number): string {
  const revisions = [new KeyRevision()];
  entries.read(ref, revisions[0]);
  for (let block = entries.older(ref); block !== 0;) {
    const slab = entries.memory.slabOf(block);
    const at = offsetOf(block);
    const [older, , first, end] = slab.u32.subarray(at * 2);
    for (let cell = end - 1; cell >= first; cell--) {
      revisions.unshift(new KeyRevision());
      readCell(slab, at, cell, revisions[0]);
    }
    block = older;
  }
  return revisions.map(({ main, sub, tombstone }) => `${main}.${sub}${tombstone ? "t" : ""}`).join(" ");
}
