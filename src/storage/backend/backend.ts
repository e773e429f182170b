// The interface of the backend, which is the database that holds a member's applied state. It contains the
// revision log, with every version of every key ordered by revision and only ever appended to, and a few
// small buckets with etcd's names. It does not interpret the bytes that it stores.
//
// Everything that is written between two commits becomes durable atomically. Reads see writes immediately,
// long before they are durable; after a crash, replaying the WAL restores what was lost.
//
// BboltBackend is the implementation. It accesses files only through the `Disk` interface, so it also runs on
// the in-memory disks of embedded servers and of tests.

import { type Disk, type DiskFile, Panic } from "#base";
import type { Backend, BucketName, DatabaseSnapshot, RevisionLog } from "#proto";

/** The name of the bucket that holds the revision log in etcd's file. */
export const REVISION_BUCKET = "key";

/**
 * All small buckets, sorted by name. Databases of earlier releases identify a bucket by its position here,
 * counted from 1, so existing positions must not change.
 */
export const BUCKET_NAMES: readonly BucketName[] = [
  "alarm",
  "auth",
  "authRoles",
  "authUsers",
  "cluster",
  "lease",
  "members",
  "members_removed",
  "meta",
];

/** The full interface of a backend, for its owner, the replica. */
export interface StorageBackend extends Backend {
  /**
   * Called at the start of every commit, including those for a view or a defragmentation. Whatever it writes
   * is still part of that transaction, so the owner uses it for data that must be committed together with the
   * rest. If it returns a promise, the transaction waits for it, and fails if it rejects.
   */
  beforeCommit: () => Promise<void> | undefined;
  /**
   * An open file written by `saveHeads`. While it is set, `walkRevisions` reads records without their values
   * from there, and only the rest from the database.
   */
  leafCache: DiskFile | undefined;
  /** The number of operations since the last call of `commit`. */
  readonly pendingWrites: number;
  /** The memory that those operations use, in bytes. */
  readonly pendingBytes: number;
  /** As `pendingBytes`, plus the operations of commits that have not finished. */
  readonly uncommittedBytes: number;
  /** The newest revision among the pending operations, or 0 if they append none. */
  readonly pendingRevision: number;
  /**
   * Keeps the records after revision `main`, and all that are appended later, out of commits, views and the
   * figures above. Reads still see them. None of them may have been committed yet.
   */
  withholdAfter(main: number): void;
  /** Makes the withheld records part of the next commit. */
  releaseWithheld(): void;
  /**
   * Makes everything written before the call durable in one transaction, off the main thread. Writes made
   * meanwhile belong to a later one. Rejects with a DiskError if the disk fails; the writes then stay pending
   * for the next commit. Rejects with a Panic if the backend can no longer be trusted.
   */
  commit(): Promise<void>;
  /** The size of the file after the next commit, including free pages. The quota is compared with this. */
  sizeOnDisk(): number;
  /** The size of the file without its free pages, plus what the next commit adds. */
  sizeInUse(): number;
  /**
   * Commits, and returns a view of exactly what was written before the call. The view must be closed, because
   * it keeps old pages from being reused.
   * @param isBrief the view is only for `saveHeads`, and is opened in constant time even for a large database
   */
  openView(isBrief?: boolean): Promise<BackendView>;
  /** The number of open views. */
  viewCount(): number;
  /** The total size of the pages that were written since startup. */
  bytesWritten(): number;
  /**
   * Returns free pages to the file system, once no view is open, and erases those that remain. When it
   * resolves, the file has no trace of what was deleted before the call. Requests are served meanwhile.
   */
  defragment(): Promise<void>;
  /**
   * Frees the memory and the thread that only commits need, until the next commit. Does nothing while writes
   * are pending.
   */
  rest(): Promise<void>;
  /**
   * Verifies a whole database file from another member. Rejects with a CorruptImageError if it is corrupt.
   */
  checkFile(path: string): Promise<void>;
  /**
   * Installs a snapshot: replaces the database by a file that `checkFile` has accepted, and drops all pending
   * writes. After a crash at any moment, the member has either the old content or the new.
   * @param onReplaced called synchronously at the moment when reads begin to see the new content
   * @param prepare may read the new revisions before that, while all other reads see the old content
   */
  replaceWith(
    snapshotPath: string,
    onReplaced?: () => void,
    prepare?: (log: RevisionLog) => Promise<void>,
  ): Promise<void>;
  /** Fails if another program has deleted, moved or replaced the file. */
  checkInPlace(): Promise<void>;
  /** Closes without committing what is pending. Nothing may be called afterwards. */
  close(): Promise<void>;
}

/** A consistent, read-only view of the whole backend. For real files, its work runs off the main thread. */
export interface BackendView {
  /** Streams the view as a bbolt file. This costs no more than reading the file. */
  exportSnapshot(): Promise<DatabaseSnapshot>;
  /** Computes etcd's Hash, a CRC-32C of all bucket names, keys and values (tree-hash.ts). */
  hash(): Promise<number>;
  /**
   * Writes or updates the file for `leafCache`.
   * @param signal aborts the work, which then rejects
   */
  saveHeads(disk: Disk, path: string, signal?: AbortSignal): Promise<void>;
  close(): Promise<void>;
}

/** The database file is corrupt. The message names the file, the problem, and the remedy. */
export class CorruptBackendError extends Panic {
  /** What is wrong, without the remedy. */
  readonly detail: string;

  constructor(path: string, detail: string, fields: Readonly<Record<string, unknown>> = {}) {
    const where = Object.entries(fields).map(([name, value]) => `${name} ${String(value)}`);
    const what = where.length === 0 ? detail : `${detail} (${where.join(", ")})`;
    super(
      `database file ${path} is damaged: ${what}. Remedy: if it is a backup or a copy, use another one. ` +
        "Otherwise stop this member, remove it from the cluster, move its data directory away and add it again " +
        "as a new member; on a single-member cluster restore the latest snapshot (etcdutl snapshot restore)",
      { path, detail, ...fields },
    );
    this.name = "CorruptBackendError";
    this.detail = what;
  }
}
