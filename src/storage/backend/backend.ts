// The backend: where the applied state of a member lives. It is two things in one transaction: the revision log (every
// version of every key, keyed by revision and only ever appended at its right edge) and a handful of small buckets
// named as in etcd. It knows nothing of what the bytes mean.
//
// Invariant: everything written between two commits becomes durable together or not at all. Writes are visible to
// reads at once, long before they are durable; the write-ahead log replays what a crash takes away.
//
// BboltBackend is the implementation. It reaches files through the Disk port only; in memory mode and in the simulation that is a disk in
// memory.

import { type Disk, type DiskFile, Panic } from "#base";
import type { Backend, BucketName, DatabaseSnapshot } from "#proto";

/** Name of the revision log where databases are exchanged. */
export const REVISION_BUCKET = "key";

/** Every small bucket, in byte order of the names. The position (from 1) is its number in the database of earlier releases: append only. */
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

/** The whole of a backend, as its owner (the driver) sees it. */
export interface StorageBackend extends Backend {
  /**
   * Called at the start of every commit, those of a view and of a defragmentation included, before the
   * transaction is closed: what it writes belongs to it. The owner writes here what must never be committed apart from
   * the rest. If it returns a promise, the transaction is written only after that has resolved, and fails if it
   * rejects.
   */
  beforeCommit: () => Promise<void> | undefined;
  /** An open file of `saveHeads`, from which `walkRevisions` takes what it has without the values of keys. The rest comes from the database. */
  keptHeads: DiskFile | undefined;
  /** Operations since the last call of `commit`. */
  readonly pendingWrites: number;
  /** The memory that they take, in bytes. */
  readonly pendingBytes: number;
  /** As `pendingBytes`, plus the operations of commits that have not finished. */
  readonly uncommittedBytes: number;
  /**
   * Makes everything written before the call durable in one atomic transaction, off the main thread. Writes made
   * meanwhile belong to a later one. Rejects with a DiskError when the disk refused (what was pending stays pending and
   * goes with the next commit) and with a Panic when the backend can no longer be trusted.
   */
  commit(): Promise<void>;
  /** Bytes of the file, free pages included, as it will be after the next commit: what the quota counts. */
  sizeOnDisk(): number;
  /** Bytes in use: the file without its free pages, and what the next commit adds. */
  sizeInUse(): number;
  /** A view of exactly what was written before the call, durable. Close it: it keeps old pages from being reused.
   *  @param isBrief for `saveHeads` alone: it takes no longer for a large database */
  openView(isBrief?: boolean): Promise<BackendView>;
  /** Views that are open. */
  viewCount(): number;
  /** Bytes of pages that are new since the start. */
  bytesWritten(): number;
  /** Gives free pages back to the file system. Requests go on meanwhile. */
  defragment(): Promise<void>;
  /** Gives back the memory and the thread that only commits need; the next commit makes them again. Does nothing while something is pending. */
  rest(): Promise<void>;
  /** Reads a file that came from elsewhere whole. Rejects with a CorruptImageError if it is damaged. */
  checkFile(path: string): Promise<void>;
  /**
   * Replaces the whole content by a file that `checkFile` has accepted, for the installation of a snapshot. The file takes the place of the database, and what was
   * pending is dropped. After a crash at any moment the member has either the old content or the new.
   * @param onReplaced called in the turn in which reads begin to find the new content
   */
  replaceWith(snapshotPath: string, onReplaced?: () => void): Promise<void>;
  /** Closes without committing what is pending. Nothing may be called afterwards. */
  close(): Promise<void>;
}

/** A consistent state of the whole backend. Its work runs off the main thread where there is one to run on. */
export interface BackendView {
  /** The database as one file, as the view sees it. It costs no more than reading it. */
  exportSnapshot(): Promise<DatabaseSnapshot>;
  /** etcd's Hash: CRC-32C over every bucket name, key and value, without the meta keys that members may differ in. */
  hash(): Promise<number>;
  /** Writes a file for `keptHeads`, or brings it up to date. @param signal ends it, with an error */
  saveHeads(disk: Disk, path: string, signal?: AbortSignal): Promise<void>;
  close(): Promise<void>;
}

/** The file is not what this backend wrote. Says which file, what is wrong, and what an operator can do. */
export class CorruptBackendError extends Panic {
  /** What is wrong, without the remedy. */
  readonly detail: string;

  constructor(path: string, detail: string, fields: Readonly<Record<string, unknown>> = {}, cause?: unknown) {
    const where = Object.entries(fields).map(([name, value]) => `${name} ${String(value)}`);
    const what = where.length === 0 ? detail : `${detail} (${where.join(", ")})`;
    super(
      `database file ${path} is damaged: ${what}. Remedy: stop this member, remove it from the cluster, move its ` +
        "data directory away and add it again as a new member; on a single-member cluster restore the latest snapshot " +
        "(etcdutl snapshot restore)",
      { path, detail, ...fields },
      cause,
    );
    this.name = "CorruptBackendError";
    this.detail = what;
  }
}
