// Opens a database file read-only, for the offline tools. The file may be a bbolt file or the `db.lmdb` of an
// earlier release. If an etcd-ts member is writing to the file at the same time, this may see a torn state
// and report corruption.

import { closeSync, fstatSync, openSync } from "node:fs";
import { type DiskFile, errorCode } from "#base";
import { readTable } from "../bbolt/database.js";
import { type CorruptImageError, hasTrailer } from "../bbolt/format.js";
import { TreeReader, visitLeaf } from "../bbolt/tree-reader.js";
import { DataDirError } from "../datadir.js";
import { flock } from "../disk/flock.js";
import { useNativeCrc32c } from "../disk/native-crc.js";
import { NodeFile } from "../disk/node-file.js";
import { openLmdb } from "../legacy/inspect-lmdb.js";
import { REVISION_BUCKET } from "./backend.js";
import type { DatabaseFile, RecordFilter } from "./database-file.js";
import { exchangeMain, type StoredRecord } from "./exchange.js";

/**
 * Opens the file. This and the methods throw CorruptBackendError or CorruptImageError if the file is corrupt
 * or is not a database. Throws DataDirError if an etcd is writing to it.
 * @param onLostSums called instead of throwing if only the checksums are known to be corrupt
 */
export function openDatabaseFile(
  path: string,
  onLostSums?: (error: CorruptImageError) => void,
): DatabaseFile {
  const fd = openSync(path, "r");
  // The tools compute checksums over whole databases.
  useNativeCrc32c();
  try {
    if (isTaken(fd))
      throw new DataDirError(
        `${path} is in use by a running etcd: stop it, or read a snapshot of it (etcdctl snapshot save)`,
        { isInUse: true },
      );
    const file = new NodeFile(path, fd);
    const { size } = fstatSync(fd);
    const opened = openLmdb(file, size) ?? openBbolt(file, size, onLostSums);
    return { ...opened, close: () => closeSync(fd) };
  } catch (error) {
    closeSync(fd);
    throw error;
  }
}

function isTaken(fd: number): boolean {
  if (process.platform !== "linux") return false;
  try {
    return !flock(fd, "shared");
  } catch (error) {
    // On a system that cannot lock files, reading without the lock does no harm.
    if (errorCode(error) === "ENOLCK") return false;
    throw error;
  }
}

function openBbolt(
  file: DiskFile,
  bytes: number,
  onLostSums?: (error: CorruptImageError) => void,
): Omit<DatabaseFile, "close"> {
  const { meta, table } = readTable(file, bytes, onLostSums);
  const { pageSize, pages, transaction } = meta;
  const { free } = table;
  const pin = { entries: table.copy(), state: { ...meta, free } };
  const reader = new TreeReader(file, pin);
  return {
    facts: { bytes, pageSize, pages, free, transaction, hasHash: hasTrailer(bytes) },
    buckets: reader.buckets(),
    pageBytes: pages * pageSize,
    records: (keeps) => recordsOf(new TreeReader(file, pin), keeps),
    walk: (bucket, visit) => reader.walk(bucket, undefined, visit),
    lastRevision: () => {
      const key = reader.lastKey(REVISION_BUCKET);
      return key === undefined ? 0 : exchangeMain(key);
    },
    scan: (bucket, visit) => reader.scan(bucket, undefined, visit),
    get: (bucket, key) => reader.get(bucket, key)?.slice(),
  };
}

/** The records are views of the reader's buffer, so nothing else may use that reader meanwhile. */
export function* recordsOf(reader: TreeReader, keeps?: RecordFilter): Generator<StoredRecord> {
  for (const bucket of reader.buckets()) {
    const filter = bucket === REVISION_BUCKET ? keeps : undefined;
    for (const leaf of reader.leavesOf(bucket)) {
      const { buffer, byteOffset } = leaf.bytes;
      const records: StoredRecord[] = [];
      visitLeaf(leaf, undefined, 0, (_, keyStart, valueStart, end) => {
        const key = new Uint8Array(buffer, byteOffset + keyStart, valueStart - keyStart);
        const value = new Uint8Array(buffer, byteOffset + valueStart, end - valueStart);
        if (filter?.(key, value) ?? true) records.push({ bucket, key, value });
      });
      yield* records;
    }
  }
}
