// Decides which keys of a full backup are needed to replay some entries and then read one range. The index of
// all keys of a large backup would take hundreds of megabytes, but only these keys can affect the outcome:
//
// - the keys of the range that is read;
// - keys that an entry compares, deletes, or puts with `ignore_value` or `ignore_lease`;
// - the keys of a lease that an entry revokes or attaches a key to, because they decide whether a revision
//   is created and whether the user has permission.
//
// A plain put creates a revision whatever the key's state is. If that key is not relevant, the replay gives it
// a wrong version, which nothing reads.
//
// Single keys are recorded in a bitmap of their hashes, so a few other keys are kept too. Once a record of a
// key is kept, all its later records are kept as well. The store therefore sees what a compaction could have
// left.

import { crc32c, type KeyRange, KeyRanges } from "#base";
import { keyOfRecord } from "#mvcc";
import {
  type Backend,
  DeleteRangeRequest,
  decodeDeleteRangeRequest,
  decodeKeyValue,
  decodePutRequest,
  decodeTxnRequest,
  type Entry,
  EntryType,
  type LeaseId,
  NO_LEASE,
  Operation,
  ParsedRequest,
  PutRequest,
  parseRequest,
  type RequestOp,
  TxnRequest,
} from "#proto";

/** The bitmap takes 8 MiB. With a million relevant keys, it admits 1.5 % of the others. */
const HASH_BITS = 26;

export class RelevantKeys {
  private readonly hashes = new Uint8Array(2 ** HASH_BITS / 8);
  private readonly ranges = new KeyRanges();
  private readonly leases = new Set<LeaseId>();
  private readonly request = new ParsedRequest();

  constructor(read: KeyRange) {
    this.addRange(read);
  }

  /** Records the keys on which the outcome of an entry depends. */
  addEntry({ type, data }: Entry): void {
    if (type !== EntryType.Normal || data.length === 0) return;
    parseRequest(data, this.request);
    const { field, start, end } = this.request;
    if (field === Operation.Put.field) this.addOperation(decodePutRequest(data, start, end));
    else if (field === Operation.Txn.field) this.addOperation(decodeTxnRequest(data, start, end));
    else if (field === Operation.DeleteRange.field) this.addRange(decodeDeleteRangeRequest(data, start, end));
    else if (field === Operation.LeaseRevoke.field)
      this.leases.add(Operation.LeaseRevoke.decode(data, start, end).ID);
  }

  /** Returns whether a record of the revision log is needed. Call it for all records, oldest first. */
  keeps(record: Uint8Array): boolean {
    const { key, lease } = decodeKeyValue(record);
    if (lease !== NO_LEASE && this.leases.has(lease)) this.addKey(key);
    return this.has(key);
  }

  /** Returns a view of a backend that discards the new records of other keys, which nothing reads. */
  filter(backend: Backend): Backend {
    return {
      appendRevision: (main, sub, tombstone, record) => {
        if (this.has(keyOfRecord(record))) backend.appendRevision(main, sub, tombstone, record);
      },
      readRevision: backend.readRevision.bind(backend),
      knownLengthOf: backend.knownLengthOf.bind(backend),
      deleteRevision: backend.deleteRevision.bind(backend),
      scanRevisions: backend.scanRevisions.bind(backend),
      walkRevisions: backend.walkRevisions.bind(backend),
      get: backend.get.bind(backend),
      put: backend.put.bind(backend),
      delete: backend.delete.bind(backend),
      scan: backend.scan.bind(backend),
      spaceOf: backend.spaceOf.bind(backend),
    };
  }

  private has(key: Uint8Array): boolean {
    const bit = bitOf(key);
    return (this.hashes[bit >>> 3] & (1 << (bit & 7))) !== 0 || this.ranges.has(key);
  }

  private addOperation(operation: RequestOp): void {
    if (operation instanceof DeleteRangeRequest) this.addRange(operation);
    else if (operation instanceof PutRequest) {
      if (operation.ignoreValue || operation.ignoreLease) this.addKey(operation.key);
      if (operation.lease !== NO_LEASE) this.leases.add(operation.lease);
    } else if (operation instanceof TxnRequest) {
      for (const compare of operation.compare) this.addRange(compare);
      for (const inner of operation.success) this.addOperation(inner);
      for (const inner of operation.failure) this.addOperation(inner);
    }
  }

  private addRange(range: KeyRange): void {
    if (range.rangeEnd.length === 0) this.addKey(range.key);
    else this.ranges.add(range);
  }

  private addKey(key: Uint8Array): void {
    const bit = bitOf(key);
    this.hashes[bit >>> 3] |= 1 << (bit & 7);
  }
}

function bitOf(key: Uint8Array): number {
  return crc32c(0, key) >>> (32 - HASH_BITS);
}
