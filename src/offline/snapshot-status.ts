// Implements `etcdutl snapshot status`. It reads a database file and computes its hash, revision, key count
// and size in the same way as etcd.

import { crc32c, EMPTY_BYTES, utf8, utf8Text } from "#base";
import { KeyCounter } from "#mvcc";
import { CorruptBackendError, CorruptImageError, type DatabaseFile, REVISION_KEY } from "#storage";
import { readDatabase } from "./file-backend.js";
import { OfflineError } from "./offline-error.js";
import { checkSnapshotHash } from "./snapshot-hash.js";

/** The facts about a snapshot file that `etcdutl snapshot status` prints. */
export interface SnapshotStatus {
  /** The CRC-32C of every bucket's name, keys and values. */
  readonly hash: number;
  /** The main revision of the last record. */
  readonly revision: number;
  /** The number of keys that exist at that revision. */
  readonly totalKey: number;
  /** The total size of the file's pages in bytes. */
  readonly totalSize: number;
  /** The storage version, empty in databases of etcd before 3.6. */
  readonly version: string;
}

/**
 * Reads the whole file.
 * @throws OfflineError if the file is corrupt, or the system's error if it cannot be read
 */
export function snapshotStatus(path: string): SnapshotStatus {
  checkSnapshotHash(path);
  return statusOfRecords(path);
}

/** Like `snapshotStatus`, for a caller that checks the SHA-256 itself. */
export function statusOfRecords(path: string): SnapshotStatus {
  try {
    return readDatabase(path, statusOf);
  } catch (error) {
    if (!(error instanceof CorruptImageError || error instanceof CorruptBackendError)) throw error;
    throw new OfflineError(`snapshot file integrity check failed. 1 errors found.\n${error.message}`);
  }
}

function statusOf(file: DatabaseFile): SnapshotStatus {
  let hash = 0;
  const keys = new KeyCounter();
  for (const bucket of file.buckets) {
    hash = crc32c(hash, utf8(bucket));
    // Adjacent records are hashed together, because each call of the native CRC has a fixed cost.
    let [from, to] = [0, 0];
    file.walk(bucket, (bytes, key, value, end, _, hasNext) => {
      if (key !== to) {
        hash = crc32c(hash, bytes, from, to);
        from = key;
      }
      to = end;
      if (!hasNext) {
        hash = crc32c(hash, bytes, from, to);
        from = to;
      }
      if (bucket === "key") keys.add(bytes, value, end, value - key > REVISION_KEY);
    });
  }
  const version = utf8Text(file.get("meta", utf8("storageVersion")) ?? EMPTY_BYTES);
  return { hash, revision: file.lastRevision(), totalKey: keys.count, totalSize: file.pageBytes, version };
}
