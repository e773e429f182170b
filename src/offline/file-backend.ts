// Lets offline tools such as `etcdutl hashkv` run the MVCC store on a database file without changing it. The
// file is presented as a read-only storage backend, which is enough for the store to load itself and to hash
// its history. A store that resumes an unfinished compaction writes metadata; those writes are kept in memory
// and never reach the file.

import { panic, readUint64BE, utf8 } from "#base";
import type { Backend, BucketName, RevisionVisitor, RevisionWalker } from "#proto";
import { type DatabaseFile, exchangeMain, exchangeSub, openDatabaseFile, REVISION_KEY } from "#storage";

const rejectWrite = (): never => panic("a database file that is only read cannot be written");

export class FileBackend implements Backend {
  private readonly unwritten = new Map<string, Uint8Array>();
  readonly appendRevision = rejectWrite;
  readonly deleteRevision = rejectWrite;
  readonly delete = rejectWrite;

  constructor(private readonly file: DatabaseFile) {}

  scanRevisions(fromMain: number, fromSub: number, visit: RevisionVisitor): void {
    walkRevisions(this.file, (main, sub, tombstone, bytes, start, end) => {
      if (main < fromMain || (main === fromMain && sub < fromSub)) return true;
      return visit(main, sub, tombstone, bytes.subarray(start, end));
    });
  }

  walkRevisions(visit: RevisionWalker): void {
    walkRevisions(this.file, visit);
  }

  get(bucket: BucketName, key: Uint8Array): Uint8Array | undefined {
    return this.unwritten.get(mapKeyOf(bucket, key)) ?? this.file.get(bucket, key);
  }

  scan(bucket: BucketName, visit: (key: Uint8Array, value: Uint8Array) => boolean): void {
    this.file.scan(bucket, visit);
  }

  readRevision(): never {
    panic("a database file has no index of its revisions");
  }

  knownLengthOf(): number {
    return 0;
  }

  put(bucket: BucketName, key: Uint8Array, value: Uint8Array): void {
    this.unwritten.set(mapKeyOf(bucket, key), value);
  }

  spaceOf(valueLength: number): number {
    return valueLength;
  }
}

function walkRevisions(file: DatabaseFile, visit: RevisionWalker): void {
  file.walk("key", (bytes, key, value, end) => {
    const isTombstone = value - key > REVISION_KEY;
    return visit(
      exchangeMain(bytes, key),
      exchangeSub(bytes, key),
      isTombstone,
      bytes,
      value,
      end,
      end - value,
    );
  });
}

function mapKeyOf(bucket: BucketName, key: Uint8Array): string {
  return `${bucket} ${Buffer.from(key).toString("latin1")}`;
}

/** Opens the database file, calls `work` with it, and closes it again. */
export function readDatabase<T>(path: string, work: (file: DatabaseFile) => T): T {
  const file = openDatabaseFile(path);
  try {
    return work(file);
  } finally {
    file.close();
  }
}

/** Returns an index, a term or a main revision from the bucket `meta`, or 0 if it is missing. */
export function metaNumber(file: DatabaseFile, name: string): number {
  const value = file.get("meta", utf8(name));
  return value === undefined ? 0 : readUint64BE(value);
}

/** Returns the revision of the last compaction, even if that is unfinished, or 0 if there was none. */
export function compactedRevisionOf(file: DatabaseFile): number {
  return Math.max(metaNumber(file, "scheduledCompactRev"), metaNumber(file, "finishedCompactRev"));
}

/** Returns the current revision, even if a compaction has removed its record, or 0 if nothing was written. */
export function revisionOf(file: DatabaseFile): number {
  return Math.max(file.lastRevision(), compactedRevisionOf(file));
}
