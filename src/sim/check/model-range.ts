// Computes the response that the simulator's reference model of etcd expects for a Range over given records:
// filters, sort, limit and count, following the documented semantics of RangeRequest. Two rules are easy to
// get wrong. `count` includes all keys in the range, regardless of filters and limit. With a sort target
// other than the key but no sort order, only the first limit + 1 keys are sorted, ascending.

import { SortOrder, SortTarget } from "#proto";
import type { Kv, RangeOp, RangeResult } from "../history.js";

/**
 * Returns true if `candidate` is in [key, rangeEnd). An empty end means one key, "\0" all keys from `key` on.
 */
export function isInRange(candidate: string, key: string, rangeEnd: string): boolean {
  if (rangeEnd === "") return candidate === key;
  return candidate >= key && (rangeEnd === "\0" || candidate < rangeEnd);
}

/**
 * @param live the records of the range in order of their keys
 * @param headerRevision revision of the response header
 */
export function evaluateRange(op: RangeOp, live: readonly Kv[], headerRevision: number): RangeResult {
  const count = live.length;
  if (op.countOnly) return { type: "range", revision: headerRevision, kvs: [], more: false, count };
  let kept = hasFilters(op) ? live.filter((kv) => passes(op, kv)) : live.slice();
  if (op.sortTarget !== SortTarget.Key && op.sortOrder === SortOrder.None && !hasFilters(op) && op.limit > 0)
    kept = kept.slice(0, op.limit + 1);
  sortKvs(kept, op);
  const more = op.limit > 0 && kept.length > op.limit;
  if (more) kept = kept.slice(0, op.limit);
  const kvs = op.keysOnly ? kept.map((kv) => ({ ...kv, value: "" })) : kept;
  return { type: "range", revision: headerRevision, kvs, more, count };
}

/** Returns the property that a range is sorted by. */
export function sortKey(kv: Kv, sortTarget: number): number | string {
  switch (sortTarget) {
    case SortTarget.Version:
      return kv.version;
    case SortTarget.Create:
      return kv.createRevision;
    case SortTarget.Mod:
      return kv.modRevision;
    case SortTarget.Value:
      return kv.value;
    default:
      return kv.key;
  }
}

function sortKvs(kvs: Kv[], op: RangeOp): void {
  if (op.sortTarget === SortTarget.Key && op.sortOrder !== SortOrder.Descend) return; // already in this order
  const sign = op.sortOrder === SortOrder.Descend ? -1 : 1;
  kvs.sort((a, b) => {
    const x = sortKey(a, op.sortTarget);
    const y = sortKey(b, op.sortTarget);
    return x < y ? -sign : x > y ? sign : 0;
  });
}

function hasFilters(op: RangeOp): boolean {
  return (
    op.minModRevision !== 0 ||
    op.maxModRevision !== 0 ||
    op.minCreateRevision !== 0 ||
    op.maxCreateRevision !== 0
  );
}

function passes(op: RangeOp, kv: Kv): boolean {
  return (
    (op.minModRevision === 0 || kv.modRevision >= op.minModRevision) &&
    (op.maxModRevision === 0 || kv.modRevision <= op.maxModRevision) &&
    (op.minCreateRevision === 0 || kv.createRevision >= op.minCreateRevision) &&
    (op.maxCreateRevision === 0 || kv.createRevision <= op.maxCreateRevision)
  );
}
