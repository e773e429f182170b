// Start: the key index is rebuilt from the revision log, in one pass over the backend. A member that was stopped in order has kept its index,
// if that is large; then the revisions are not read.
//
// The current revision must never be lower than before the restart, or a revision would be given out twice. The newest
// record alone does not tell: compaction at the current revision may have deleted it, and the crash may have come
// before that was noted as finished. So the compaction marks count as well; the first of them is written before
// anything is deleted.

import type { Compactor } from "./compaction.js";
import { KeyIndex } from "./keys/key-index.js";
import { Pieces } from "./keys/pieces.js";
import { FINISHED_COMPACTION, readMark, SCHEDULED_COMPACTION } from "./meta.js";
import type { Leases } from "./ports.js";
import { RecordHead } from "./record.js";
import type { StoreState } from "./state.js";

/** Tells apart the indexes of different builds. To be raised with every change of what the index has in memory. */
const LAYOUT = 4;

/** The memory of the index, and what else a start would learn from the revisions. */
export function* saveIndex({ index, logSpace, currentRevision }: StoreState): Generator<ArrayBufferView> {
  yield Float64Array.of(LAYOUT, logSpace, currentRevision);
  yield* index.save();
}

/** Rebuilds everything that is kept in memory from `state.backend`. @param kept what `saveIndex` gave for this very content */
export function restoreState(
  state: StoreState,
  compactor: Compactor,
  leases: Leases,
  kept: readonly ArrayBuffer[] | undefined,
): void {
  const { backend } = state;
  const finished = readMark(backend, FINISHED_COMPACTION);
  const scheduled = readMark(backend, SCHEDULED_COMPACTION);
  state.index = new KeyIndex();
  state.epoch++;
  const newest = Math.max(1, loadIndex(state, kept) ?? restoreIndex(state), finished, scheduled);
  state.currentRevision = newest;
  compactor.resume(finished, scheduled);
  state.index.forEachLeased((key, lease) => leases.attach(lease, key));
}

/** @returns the current revision, or undefined if no index was kept, or one of another build */
function loadIndex(state: StoreState, kept: readonly ArrayBuffer[] | undefined): number | undefined {
  if (kept === undefined) return undefined;
  const pieces = new Pieces(kept);
  const [layout, logSpace, currentRevision] = pieces.numbers();
  if (layout !== LAYOUT) return undefined;
  state.logSpace = logSpace;
  state.index.load(pieces);
  return currentRevision;
}

/** @returns the main revision of the newest record, 0 if there is none */
function restoreIndex(state: StoreState): number {
  const { index } = state;
  const head = new RecordHead();
  let newest = 0;
  state.logSpace = 0;
  index.beginRestore();
  state.backend.walkRevisions((main, sub, tombstone, bytes, start, end, length) => {
    head.read(bytes, start, end);
    const { keyStart, keyEnd, createRevision, version, lease } = head;
    index.restore(bytes, keyStart, keyEnd, main, sub, tombstone, createRevision, version, lease);
    state.logSpace += state.backend.spaceOf(length);
    newest = main;
  });
  index.endRestore();
  return newest;
}
