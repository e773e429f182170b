// Reduces a KV request to the list of key ranges that it reads or writes, which is the input to the
// permission check. The list references the same bytes that are later executed. It covers both branches of
// every transaction, at any nesting depth, whichever one would run, because even the choice of branch reveals
// information about the compared keys.

import { EMPTY_BYTES } from "#base";
import { DeleteRangeRequest, type LeaseId, NO_LEASE, PutRequest, type RequestOp, TxnRequest } from "#proto";

export class Access {
  constructor(
    readonly key: Uint8Array,
    /** As in a request: empty for a single key, or "\0" for all keys from `key` on. */
    readonly rangeEnd: Uint8Array,
    readonly write: boolean,
  ) {}
}

/** Returns the keys that are attached to a lease, or none if the lease does not exist. */
export type KeysOfLease = (id: LeaseId) => readonly Uint8Array[];

/** Returns the accesses of a Range, Put, DeleteRange or Txn request. */
export function accessesOf(request: RequestOp, keysOfLease: KeysOfLease): Access[] {
  const accesses: Access[] = [];
  addRequest(accesses, request, onceEach(keysOfLease));
  return accesses;
}

/**
 * Lists the keys of each lease only once. A transaction may put a hundred keys with a lease that already has
 * ten thousand.
 */
function onceEach(keysOfLease: KeysOfLease): KeysOfLease {
  const listed = new Set<LeaseId>();
  return (id) => {
    if (listed.has(id)) return [];
    listed.add(id);
    return keysOfLease(id);
  };
}

function addRequest(to: Access[], request: RequestOp, keysOfLease: KeysOfLease): void {
  if (request === undefined) return;
  if (request instanceof PutRequest) return addPut(to, request, keysOfLease);
  if (request instanceof TxnRequest) {
    for (const { key, rangeEnd } of request.compare) to.push(new Access(key, rangeEnd, false));
    for (const op of [...request.success, ...request.failure]) addRequest(to, op, keysOfLease);
    return;
  }
  const isDelete = request instanceof DeleteRangeRequest;
  if (isDelete) to.push(new Access(request.key, request.rangeEnd, true));
  if (!isDelete || request.prevKv) to.push(new Access(request.key, request.rangeEnd, false));
}

/**
 * Revoking a lease deletes its keys, so it requires write permission on all of them. Attaching another key to
 * the lease requires the same.
 */
function addPut(to: Access[], request: PutRequest, keysOfLease: KeysOfLease): void {
  to.push(new Access(request.key, EMPTY_BYTES, true));
  if (request.prevKv) to.push(new Access(request.key, EMPTY_BYTES, false));
  if (request.lease === NO_LEASE) return;
  for (const key of keysOfLease(request.lease)) to.push(new Access(key, EMPTY_BYTES, true));
}
