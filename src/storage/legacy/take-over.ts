// Migrates the database of earlier releases, `db.lmdb`, to the bbolt file `db` at startup, and then removes
// the old file.
//
// The migration is crash safe. `db` is built under a temporary name, fsynced and renamed before `db.lmdb` is
// removed, so a crash at any step leaves a complete database and the next start continues from there. If both
// files exist, for example because a Go etcd has also run in this directory, the one with the higher applied
// index wins, since both follow the same log.

import { type Disk, type Logger, readUint64BE, utf8 } from "#base";
import { rewriteDatabase } from "../backend/rewrite.js";
import { openReader } from "../bbolt/database.js";
import { LmdbDatabase } from "./lmdb-database.js";
import { isLmdb } from "./lmdb-tree.js";
import { takeOverJournal } from "./memory-journal.js";

const APPLIED_INDEX = utf8("consistent_index");

/** Converts whatever an earlier release has left in place of the database `db`. */
export async function takeOverOldDatabase(disk: Disk, snapDirectory: string, logger: Logger): Promise<void> {
  await takeOverJournal(disk, snapDirectory, logger);
  await takeOverLmdb(disk, snapDirectory, logger);
}

/**
 * Does nothing if there is no `db.lmdb`. If a file is corrupt, it throws CorruptBackendError and leaves both
 * files unchanged.
 */
export async function takeOverLmdb(disk: Disk, snapDirectory: string, logger: Logger): Promise<void> {
  const old = `${snapDirectory}/db.lmdb`;
  const current = `${snapDirectory}/db`;
  const stat = await disk.stat(old);
  if (stat === undefined) return;
  // Earlier releases could leave an empty file after a power failure during their first start. It contains no
  // data.
  if (stat.size > 0) {
    const file = await disk.open(old, "r");
    try {
      const database = new LmdbDatabase(file, stat.size);
      const index = indexOf(database.get("meta", APPLIED_INDEX));
      if (index > (await appliedInFile(disk, current))) {
        logger.info("copying the database of an earlier release", { path: old, "consistent-index": index });
        await rewriteDatabase(disk, database.records(), current);
      }
    } finally {
      await file.close();
    }
  }
  await convertSnapshots(disk, snapDirectory);
  for (const rest of ["", "-lock", ".new", ".new-lock"]) await disk.remove(`${old}${rest}`);
  await disk.syncDirectory(snapDirectory);
  logger.info("removed the database of an earlier release", { path: old });
}

/**
 * Converts LMDB snapshots that were received from a leader of an earlier release but not yet installed. They
 * are installed after this.
 */
async function convertSnapshots(disk: Disk, snapDirectory: string): Promise<void> {
  for (const name of await disk.list(snapDirectory)) {
    if (!name.endsWith(".snap.db")) continue;
    const path = `${snapDirectory}/${name}`;
    const file = await disk.open(path, "r");
    try {
      if (isLmdb(file))
        await rewriteDatabase(disk, new LmdbDatabase(file, await file.size()).records(), path);
    } finally {
      await file.close();
    }
  }
}

/** Returns the applied index of a bbolt file, or -1 if the file does not exist or is empty. */
async function appliedInFile(disk: Disk, path: string): Promise<number> {
  if (((await disk.stat(path))?.size ?? 0) === 0) return -1;
  const { reader } = await openReader(disk, path);
  try {
    return indexOf(reader.get("meta", APPLIED_INDEX));
  } finally {
    await reader.close();
  }
}

function indexOf(value: Uint8Array | undefined): number {
  return value === undefined ? 0 : readUint64BE(value);
}
