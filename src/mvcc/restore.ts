// Rebuilds the store's in-memory state at startup or after a snapshot is installed. The key index is built in
// one pass over the revision log, unless the member saved it during a graceful shutdown (which it does only
// for a large index).
//
// The current revision must never be lower than before the restart, or a revision would be assigned twice.
// The newest record is not enough to determine it: a compaction at the current revision may have deleted that
// record, and the member may have crashed before the compaction was marked as finished. Both compaction
// markers therefore count too. The first one is written before anything is deleted.

import { runSteps, type Steps } from "#base";
import type { Backend, RevisionLog, RevisionWalker } from "#proto";
import type { Compactor } from "./compaction.js";
import { KeyIndex } from "./keys/key-index.js";
import { Pieces } from "./keys/pieces.js";
import { FINISHED_COMPACTION, readMark, SCHEDULED_COMPACTION } from "./meta.js";
import type { PrefixRule } from "./prefix-table.js";
import { PrefixUsage } from "./prefix-usage.js";
import { RecordHead } from "./record.js";
import type { StoreState } from "./state.js";

/** The version of the saved index format. Increment it whenever the index's memory layout changes. */
const LAYOUT = 4;

/**
 * Yields the index's memory, together with the other values that startup would compute from the revision log.
 * The counters of prefixes come last, where a member without quotas, or of an older release, ignores them.
 */
export function* saveIndex({
  index,
  logSpace,
  currentRevision,
  prefixUsage,
}: StoreState): Generator<ArrayBufferView> {
  yield Float64Array.of(LAYOUT, logSpace, currentRevision, Number(prefixUsage !== undefined));
  yield* index.save();
  if (prefixUsage !== undefined) yield prefixUsage.save();
}

/** A key index, and what else is computed from the revision log. */
export class BuiltIndex {
  readonly index = new KeyIndex();
  logSpace = 0;
  /** The main revision of the newest record, or 0 if there are no records. */
  revision = 0;
  readonly prefixUsage: PrefixUsage | undefined;

  constructor(rules: readonly PrefixRule[]) {
    this.prefixUsage = rules.length > 0 ? new PrefixUsage(rules) : undefined;
  }
}

/** Replaces all in-memory state. `built` must describe the content of `state.backend`. */
export function restoreState(state: StoreState, compactor: Compactor, built: BuiltIndex): void {
  const { backend } = state;
  const finished = readMark(backend, FINISHED_COMPACTION);
  const scheduled = readMark(backend, SCHEDULED_COMPACTION);
  state.index = built.index;
  state.logSpace = built.logSpace;
  state.prefixUsage = built.prefixUsage;
  state.epoch++;
  const newest = Math.max(1, built.revision, finished, scheduled);
  state.currentRevision = newest;
  compactor.resume(finished, scheduled);
}

/**
 * Returns the index of a backend at once.
 * @param kept the output of `saveIndex` for exactly this content. It is ignored if its layout version differs,
 *   or if it lacks the counters of these rules.
 */
export function loadIndex(
  backend: Backend,
  kept: readonly ArrayBuffer[] | undefined,
  rules: readonly PrefixRule[],
): BuiltIndex {
  const built = new BuiltIndex(rules);
  const pieces = kept && new Pieces(kept);
  const [layout, logSpace, revision, hasCounters] = pieces?.numbers() ?? [];
  const loadCounters = (usage: PrefixUsage | undefined): boolean =>
    usage === undefined || (hasCounters === 1 && usage.load(new Uint8Array(kept!.at(-1)!)));
  if (pieces !== undefined && layout === LAYOUT && loadCounters(built.prefixUsage)) {
    built.index.load(pieces);
    return Object.assign(built, { logSpace, revision });
  }
  backend.walkRevisions(beginIndexing(built, backend));
  runSteps(built.index.endRestore());
  return built;
}

export function* buildIndex(log: RevisionLog, rules: readonly PrefixRule[]): Steps<BuiltIndex> {
  const built = new BuiltIndex(rules);
  yield* log.walk(beginIndexing(built, log));
  yield* built.index.endRestore();
  return built;
}

function beginIndexing(built: BuiltIndex, log: Pick<Backend, "spaceOf">): RevisionWalker {
  const { index, prefixUsage } = built;
  const head = new RecordHead();
  index.beginRestore();
  return (main, sub, tombstone, bytes, start, end, length) => {
    head.read(bytes, start, end);
    const { keyStart, keyEnd, createRevision, version, lease } = head;
    index.restore(bytes, keyStart, keyEnd, main, sub, tombstone, createRevision, version, lease);
    built.logSpace += log.spaceOf(length);
    if (!tombstone) prefixUsage?.count(bytes, keyStart, keyEnd, length, 1);
    built.revision = main;
  };
}
