// The output of `etcdutl snapshot status` for a database file, computed as etcd computes it.

import { crc32c, readUint64BE, utf8, utf8Text } from "#base";
import { keyOfRecord } from "#mvcc";
import { isTombstoneKey } from "#proto";
import { CorruptBackendError, CorruptImageError, type DatabaseFile } from "#storage";
import { readDatabase } from "./file-backend.js";
import { OfflineError } from "./offline-error.js";
import { checkSnapshotHash } from "./snapshot-hash.js";

export interface SnapshotStatus {
  /** CRC-32C over each bucket's name and its keys and values. */
  readonly hash: number;
  /** Main revision of the last record. */
  readonly revision: number;
  /** Keys that are there at that revision. */
  readonly totalKey: number;
  /** Bytes of the file's pages. */
  readonly totalSize: number;
  /** The storage version, empty in databases of etcd before 3.6. */
  readonly version: string;
}

/** Reads the whole file. Throws OfflineError when it is damaged and the system's error when it cannot be read. */
export function snapshotStatus(path: string): SnapshotStatus {
  try {
    checkSnapshotHash(path);
    return readDatabase(path, statusOf);
  } catch (error) {
    if (!(error instanceof CorruptImageError || error instanceof CorruptBackendError)) throw error;
    throw new OfflineError(`snapshot file integrity check failed. 1 errors found.\n${error.message}`);
  }
}

function statusOf(file: DatabaseFile): SnapshotStatus {
  let hash = 0;
  let revision = 0;
  let version = "";
  const keys = new Set<string>();
  const names = [...file.buckets];
  let current = "";
  /** Adds the names up to this bucket's, which follow each other when buckets are empty. */
  const enter = (bucket: string): void => {
    while (current !== bucket) {
      current = names.shift() ?? bucket;
      hash = crc32c(hash, utf8(current));
    }
  };
  for (const { bucket, key, value } of file.records()) {
    enter(bucket);
    hash = crc32c(crc32c(hash, key), value);
    if (bucket === "meta" && utf8Text(key) === "storageVersion") version = utf8Text(value);
    if (bucket !== "key") continue;
    revision = readUint64BE(key);
    const name = Buffer.from(keyOfRecord(value)).toString("latin1");
    if (isTombstoneKey(key)) keys.delete(name);
    else keys.add(name);
  }
  for (const name of names) hash = crc32c(hash, utf8(name));
  return { hash, revision, totalKey: keys.size, totalSize: file.pageBytes, version };
}
