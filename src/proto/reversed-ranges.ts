// Makes a transaction with a reversed range, whose end is before its start, mean the same to Go members. Such a
// range contains no key, and we permit it if its start key is permitted. etcd may deny it even then, depending
// on the shape of the tree that holds the user's permissions, and would skip the transaction's writes. A range
// that ends at its start contains no key either, and every version decides it as we do.

import { compareBytes } from "#base";
import { type Compare, PutRequest, type RequestOp, TxnRequest } from "./kv.js";

/** Changes every reversed range of a transaction to end at its start. Returns true if there was one. */
export function closeReversedRanges({ compare, success, failure }: TxnRequest): boolean {
  let isChanged = false;
  for (const parts of [compare, success, failure])
    for (const part of parts) if (close(part)) isChanged = true;
  return isChanged;
}

function close(part: Compare | RequestOp): boolean {
  if (part === undefined || part instanceof PutRequest) return false;
  if (part instanceof TxnRequest) return closeReversedRanges(part);
  const { key, rangeEnd } = part;
  // An empty end means one key, and "\0" means all keys from `key` on.
  const isLiteral = rangeEnd.length > 1 || (rangeEnd.length === 1 && rangeEnd[0] !== 0);
  if (!isLiteral || compareBytes(rangeEnd, key) >= 0) return false;
  part.rangeEnd = key;
  return true;
}
