// A database file as the offline tools read it (inspect.ts), whatever its format.

import type { BucketName, EntryVisitor } from "#proto";
import type { PlaceVisitor } from "../bbolt/tree-reader.js";
import type { StoredRecord } from "./exchange.js";

/** Both views are valid only during the call. */
export type RecordFilter = (key: Uint8Array, value: Uint8Array) => boolean;

export interface DatabaseFile {
  /** Facts about the file, by name. */
  readonly facts: Readonly<Record<string, number | boolean>>;
  /** The names of all buckets in order, including empty ones. */
  readonly buckets: readonly string[];
  /** The size of all pages, including free ones, but not of a checksum that may follow them. */
  readonly pageBytes: number;
  /**
   * All records: buckets by name, keys ascending.
   * @param keeps selects records of the revision log. It is called once for each, in order.
   */
  records(keeps?: RecordFilter): Iterable<StoredRecord>;
  /** Visits a bucket's records in order, without creating views of them. The visitor must not use this file. */
  walk(bucket: string, visit: PlaceVisitor): void;
  /** The main revision of the last record in the revision log, or 0 if there is none. */
  lastRevision(): number;
  /** Visits the entries of one small bucket. */
  scan(bucket: BucketName, visit: EntryVisitor): void;
  /** Returns a copy of one value in a small bucket. */
  get(bucket: BucketName, key: Uint8Array): Uint8Array | undefined;
  close(): void;
}
