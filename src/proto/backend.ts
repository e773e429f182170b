// Defines `Backend`, the interface through which the MVCC store, leases, auth and membership read and write a
// member's database. The storage module implements it. It lives here so that those pure modules need not
// import storage. Writes become durable later, in order and in whole transactions; the code that applies the
// Raft log decides when to commit.

import type { Steps } from "#base";

/** The small buckets, under etcd's names. The revisions themselves are in etcd's bucket "key". */
export type BucketName =
  "alarm" | "auth" | "authRoles" | "authUsers" | "cluster" | "lease" | "members" | "members_removed" | "meta";

/** Visits one revision record, and returns false to stop. `value` is valid only during the call. */
export type RevisionVisitor = (main: number, sub: number, tombstone: boolean, value: Uint8Array) => unknown;

/**
 * Visits one revision record. `bytes[start, end)` is the encoded KeyValue, which may lack its value and is
 * valid only during the call.
 * @param length the length of the record including the value
 */
export type RevisionWalker = (
  main: number,
  sub: number,
  tombstone: boolean,
  bytes: Uint8Array,
  start: number,
  end: number,
  length: number,
) => void;

/**
 * Visits one entry of a small bucket, and returns false to stop. Both views are valid only during the call.
 */
export type EntryVisitor = (key: Uint8Array, value: Uint8Array) => unknown;

/** Reads see every earlier write, and writes become durable at the next commit. */
export interface Backend {
  /**
   * Appends a record. (main, sub) must be greater than that of every record ever appended.
   * @param value the encoded KeyValue, with only the key for a tombstone; it is valid only during the call
   */
  appendRevision(main: number, sub: number, tombstone: boolean, value: Uint8Array): void;
  /** Returns the record's value as a view that is valid only until the next call on the backend. */
  readRevision(main: number, sub: number): Uint8Array | undefined;
  /** Returns the length of the record's value if that is known without reading it, and otherwise 0. */
  knownLengthOf(main: number, sub: number): number;
  /** Deletes the record of one revision. */
  deleteRevision(main: number, sub: number): void;
  /** Visits records in ascending order, from (fromMain, fromSub) inclusive. The visitor must not write. */
  scanRevisions(fromMain: number, fromSub: number, visit: RevisionVisitor): void;
  /**
   * Visits all records in ascending order, without creating a view of each. The visitor must not write. It
   * throws on corruption, which may be detected only after the corrupt record was visited, so the caller must
   * then discard everything that it has built.
   */
  walkRevisions(visit: RevisionWalker): void;
  /** Returns the value of a key in a bucket, or undefined if the key does not exist. */
  get(bucket: BucketName, key: Uint8Array): Uint8Array | undefined;
  /** Retains both arrays, which must not change afterwards. The key must not be empty. */
  put(bucket: BucketName, key: Uint8Array, value: Uint8Array): void;
  /** Deletes a key from a bucket. */
  delete(bucket: BucketName, key: Uint8Array): void;
  /** Visits all entries in ascending key order. The visitor must not call the backend. */
  scan(bucket: BucketName, visit: EntryVisitor): void;
  /** Returns the bytes that a record with a value of this length occupies in a defragmented file. */
  spaceOf(valueLength: number): number;
}

/** The revisions of a snapshot's database, before it replaces the backend's content. */
export interface RevisionLog extends Pick<Backend, "spaceOf"> {
  /** Like `Backend.walkRevisions`, in steps. */
  walk(visit: RevisionWalker): Steps;
}
