// Rebuilds the store's in-memory state at startup or after a snapshot is installed. The key index is built in
// one pass over the revision log, unless the member saved it during a graceful shutdown (which it does only
// for a large index).
//
// The current revision must never be lower than before the restart, or a revision would be assigned twice.
// The newest record is not enough to determine it: a compaction at the current revision may have deleted that
// record, and the member may have crashed before the compaction was marked as finished. Both compaction
// markers therefore count too. The first one is written before anything is deleted.

import type { Compactor } from "./compaction.js";
import { KeyIndex } from "./keys/key-index.js";
import { Pieces } from "./keys/pieces.js";
import { FINISHED_COMPACTION, readMark, SCHEDULED_COMPACTION } from "./meta.js";
import type { Leases } from "./ports.js";
import { RecordHead } from "./record.js";
import type { StoreState } from "./state.js";

/** The version of the saved index format. Increment it whenever the index's memory layout changes. */
const LAYOUT = 4;

/**
 * Yields the index's memory, together with the other values that startup would compute from the revision log.
 */
export function* saveIndex({ index, logSpace, currentRevision }: StoreState): Generator<ArrayBufferView> {
  yield Float64Array.of(LAYOUT, logSpace, currentRevision);
  yield* index.save();
}

/**
 * Rebuilds all in-memory state from `state.backend`.
 * @param kept the output of `saveIndex` for exactly this backend content, if available
 */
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
  state.recordLengths = undefined;
  state.epoch++;
  const newest = Math.max(1, loadIndex(state, kept) ?? restoreIndex(state), finished, scheduled);
  state.currentRevision = newest;
  compactor.resume(finished, scheduled);
  state.index.forEachLeased((key, lease) => leases.attach(lease, key));
}

/**
 * Loads a saved index and returns the current revision. Returns undefined if there is none, or if its layout
 * version differs.
 */
function loadIndex(state: StoreState, kept: readonly ArrayBuffer[] | undefined): number | undefined {
  if (kept === undefined) return undefined;
  const pieces = new Pieces(kept);
  const [layout, logSpace, currentRevision] = pieces.numbers();
  if (layout !== LAYOUT) return undefined;
  state.logSpace = logSpace;
  state.index.load(pieces);
  return currentRevision;
}

/**
 * Builds the index from the revision log. Returns the main revision of the newest record, or 0 if there are
 * no records.
 */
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
