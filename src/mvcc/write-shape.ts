// Tells from a write's request alone whether it must be measured (write-size.ts), and whether its size depends
// on what is stored.

import {
  Compare,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  SortTarget,
  TxnRequest,
} from "#proto";
import { UNMEASURED_OPS } from "./limits.js";

/**
 * A fast path that reads nothing: true for a few single-key operations, or a delete, if at most one value is
 * read. A put with `ignore_value` is never small, because it writes the stored value again.
 */
export function isSmallWrite(req: TxnRequest | DeleteRangeRequest): boolean {
  if (req instanceof DeleteRangeRequest) return !req.prevKv || req.rangeEnd.length === 0;
  const ops = req.compare.length + req.success.length + req.failure.length;
  return (
    ops <= UNMEASURED_OPS &&
    req.compare.every(isSmallOp) &&
    req.success.every(isSmallOp) &&
    req.failure.every(isSmallOp) &&
    valuesReadBy(req.compare) + Math.max(valuesReadBy(req.success), valuesReadBy(req.failure)) <= 1
  );
}

function valuesReadBy(ops: readonly (Compare | RequestOp)[]): number {
  let count = 0;
  for (const op of ops) if (readsValue(op)) count++;
  return count;
}

export function readsValue(op: Compare | RequestOp): boolean {
  if (op instanceof PutRequest || op instanceof DeleteRangeRequest) return op.prevKv;
  if (op instanceof RangeRequest) return !op.countOnly;
  return !(op instanceof TxnRequest) && op?.target === CompareTarget.Value;
}

function isSmallOp(op: Compare | RequestOp): boolean {
  if (op instanceof PutRequest) return !op.ignoreValue;
  return !(op instanceof TxnRequest) && op?.rangeEnd.length === 0;
}

/** Returns true if some put of the transaction, in either branch, has `ignore_value`. */
export function keepsValues(req: TxnRequest): boolean {
  return hasPart(req, (part) => part instanceof PutRequest && part.ignoreValue);
}

/** Returns true if a transaction that is not small returns or keeps stored values. */
export function copiesValues(req: TxnRequest): boolean {
  if (isSmallWrite(req)) return false;
  return keepsValues(req) || hasPart(req, (part) => !(part instanceof Compare) && readsValue(part));
}

/**
 * Returns true if a transaction compares, reads or deletes a range of keys. The request for a lock does not
 * count, because its latency matters and its range is short.
 */
export function scansRanges(req: TxnRequest): boolean {
  return hasPart(req, isRanged) && !isLockRequest(req);
}

/** A lock compares one key, and in each branch handles that key and asks for the oldest one of a range. */
function isLockRequest({ compare, success, failure }: TxnRequest): boolean {
  const isBranch = ([own, first, ...rest]: readonly RequestOp[]): boolean =>
    isSmallOp(own) && isOldest(first) && rest.length === 0;
  return compare.length === 1 && isSmallOp(compare[0]) && isBranch(success) && isBranch(failure);
}

function isOldest(op: RequestOp): boolean {
  return op instanceof RangeRequest && op.limit === 1 && op.sortTarget === SortTarget.Create;
}

function isRanged(part: Compare | RequestOp): boolean {
  return part !== undefined && "rangeEnd" in part && part.rangeEnd.length > 0;
}

/** Returns true if a comparison or an operation of the transaction, or of a nested one, is meant. */
function hasPart(req: TxnRequest, isMeant: (part: Compare | RequestOp) => boolean): boolean {
  const has = (op: RequestOp): boolean => (op instanceof TxnRequest ? hasPart(op, isMeant) : isMeant(op));
  return req.compare.some(isMeant) || req.success.some(has) || req.failure.some(has);
}
