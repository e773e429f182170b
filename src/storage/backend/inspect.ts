// Opens a database file read-only, for the offline tools. The file may be a bbolt file or the `db.lmdb` of an
// earlier release. If an etcd-ts member is writing to the file at the same time, this may see a torn state
// and report corruption.

import { closeSync, fstatSync, openSync } from "node:fs";
import { copyBytes, type DiskFile, errorCode } from "#base";
import { readTable } from "../bbolt/database.js";
import { type CorruptImageError, hasTrailer } from "../bbolt/format.js";
import { TreeReader } from "../bbolt/tree-reader.js";
import { DataDirError } from "../datadir.js";
import { flock } from "../disk/flock.js";
import { useNativeCrc32c } from "../disk/native-crc.js";
import { NodeFile } from "../disk/node-file.js";
import { openLmdb } from "../legacy/inspect-lmdb.js";
import { REVISION_BUCKET } from "./backend.js";
import type { DatabaseFile, RecordFilter } from "./database-file.js";
import { exchangeMain, type StoredRecord } from "./exchange.js";

/** How many bytes of records are copied at a time. */
const BATCH_BYTES = 1 << 18;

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
  const reader = new TreeReader(file, { entries: table.copy(), state: { ...meta, free } });
  return {
    facts: { bytes, pageSize, pages, free, transaction, hasHash: hasTrailer(bytes) },
    buckets: reader.buckets(),
    pageBytes: pages * pageSize,
    records: (keeps) => recordsOf(reader, keeps),
    lastRevision: () => {
      const key = reader.lastKey(REVISION_BUCKET);
      return key === undefined ? 0 : exchangeMain(key);
    },
    scan: (bucket, visit) => reader.scan(bucket, undefined, visit),
    get: (bucket, key) => reader.get(bucket, key)?.slice(),
  };
}

export function* recordsOf(reader: TreeReader, keeps?: RecordFilter): Generator<StoredRecord> {
  for (const bucket of reader.buckets()) {
    const filter = bucket === REVISION_BUCKET ? keeps : undefined;
    let last: Uint8Array | undefined;
    for (let bytes = BATCH_BYTES; bytes >= BATCH_BYTES; ) {
      const batch: StoredRecord[] = [];
      // The scan starts at the last record of the previous batch.
      let isRepeated = last !== undefined;
      bytes = 0;
      reader.scan(bucket, last, (key, value) => {
        if (!isRepeated && (filter?.(key, value) ?? true)) {
          batch.push({ bucket, key: copyBytes(key), value: copyBytes(value) });
          bytes += key.length + value.length;
        }
        isRepeated = false;
        return bytes < BATCH_BYTES;
      });
      last = batch.at(-1)?.key;
      yield* batch;
    }
  }
}
