// A database file as a backend for reading: enough for the store to restore itself and to hash its history. A store that goes on
// with an unfinished compaction notes that; such entries stay in memory.

import { panic, readUint64BE } from "#base";
import { type Backend, type BucketName, isTombstoneKey, type RevisionVisitor } from "#proto";
import { type DatabaseFile, openDatabaseFile } from "#storage";

const refuseWrite = (): never => panic("a database file that is only read cannot be written");

export class FileBackend implements Backend {
  private readonly noted = new Map<string, Uint8Array>();
  readonly appendRevision = refuseWrite;
  readonly deleteRevision = refuseWrite;
  readonly delete = refuseWrite;

  constructor(private readonly file: DatabaseFile) {}

  scanRevisions(fromMain: number, fromSub: number, visit: RevisionVisitor): void {
    for (const { bucket, key, value } of this.file.records()) {
      if (bucket !== "key") continue;
      const main = readUint64BE(key);
      const sub = readUint64BE(key.subarray(9));
      if (main < fromMain || (main === fromMain && sub < fromSub)) continue;
      if (!visit(main, sub, isTombstoneKey(key), value)) return;
    }
  }

  walkRevisions(visit: Parameters<Backend["walkRevisions"]>[0]): void {
    this.scanRevisions(0, 0, (main, sub, tombstone, value) => {
      visit(main, sub, tombstone, value, 0, value.length, value.length);
      return true;
    });
  }

  get(bucket: BucketName, key: Uint8Array): Uint8Array | undefined {
    let found = this.noted.get(nameOf(bucket, key));
    if (found !== undefined) return found;
    this.file.scan(bucket, (name, value) => {
      if (Buffer.compare(name, key) === 0) found = value.slice();
    });
    return found;
  }

  scan(bucket: BucketName, visit: (key: Uint8Array, value: Uint8Array) => boolean): void {
    this.file.scan(bucket, visit);
  }

  readRevision(): never {
    panic("a database file has no index of its revisions");
  }

  put(bucket: BucketName, key: Uint8Array, value: Uint8Array): void {
    this.noted.set(nameOf(bucket, key), value);
  }

  spaceOf(valueLength: number): number {
    return valueLength;
  }
}

function nameOf(bucket: BucketName, key: Uint8Array): string {
  return `${bucket} ${Buffer.from(key).toString("latin1")}`;
}

/** Calls `work` with the database file, which is open until that returns. */
export function readDatabase<T>(path: string, work: (file: DatabaseFile) => T): T {
  const file = openDatabaseFile(path);
  try {
    return work(file);
  } finally {
    file.close();
  }
}
