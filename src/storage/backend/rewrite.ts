// Copies the records of a database to a new file, optionally with changes. Every offline tool that modifies a
// database works this way: defragmenting is a copy without changes, restoring a snapshot replaces the
// members, and a downgrade sets another storage version.

import { type Disk, EMPTY_BYTES } from "#base";
import type { BucketName } from "#proto";
import { Changes } from "../bbolt/changes.js";
import { openReader, openWriter } from "../bbolt/database.js";
import { parentOf } from "../disk/directories.js";
import { withFile } from "../disk/whole-file.js";
import { REVISION_BUCKET } from "./backend.js";
import { EXCHANGE_BUCKETS, revisionKey, type StoredRecord } from "./exchange.js";

/** Bytes of records in one transaction. */
const TRANSACTION_BYTES = 8 << 20;

/** How the copy differs from its source. */
export interface DatabaseChanges {
  /** Buckets whose entries are left out. */
  readonly cleared?: readonly BucketName[];
  /** Entries to set, or to delete where the value is null. Applied in order, after `cleared`. */
  readonly entries?: readonly { bucket: BucketName; key: Uint8Array; value: Uint8Array | null }[];
  /** The main revision of an empty record to append to the revision log. */
  readonly emptyRevision?: number;
}

/**
 * Writes the records, with `changes` applied, to `path`. The file is renamed into place once it is durable,
 * so a crash leaves either the old file or the new one. The records may be read from the old one.
 */
export async function rewriteDatabase(
  disk: Disk,
  records: Iterable<StoredRecord>,
  path: string,
  changes: DatabaseChanges = {},
): Promise<void> {
  const building = `${path}.tmp`;
  await disk.remove(building);
  try {
    await write(disk, records, building, changes);
  } catch (error) {
    await disk.remove(building);
    throw error;
  }
  await disk.rename(building, path);
  await disk.syncDirectory(parentOf(path));
}

async function write(
  disk: Disk,
  records: Iterable<StoredRecord>,
  path: string,
  changes: DatabaseChanges,
): Promise<void> {
  // One fsync at the end is enough.
  const options = { unsafeNoFsync: true };
  const { reader } = await openReader(disk, path, options);
  await reader.close();
  const writer = await openWriter(disk, path, options);
  try {
    for (const transaction of transactionsOf(records, changes)) await writer.commit(transaction);
  } finally {
    await writer.close();
  }
  await withFile(disk, path, "r+", (file) => file.sync());
}

function* transactionsOf(
  records: Iterable<StoredRecord>,
  { cleared = [], entries = [], emptyRevision }: DatabaseChanges,
): Generator<Changes> {
  let changes = new Changes();
  // etcd expects every bucket, with or without records.
  for (const bucket of EXCHANGE_BUCKETS) changes.of(bucket);
  let bytes = 0;
  for (const { bucket, key, value } of records) {
    if ((cleared as readonly string[]).includes(bucket)) continue;
    changes.put(bucket, key, value);
    bytes += key.length + value.length;
    if (bytes < TRANSACTION_BYTES) continue;
    yield changes;
    changes = new Changes();
    bytes = 0;
  }
  for (const { bucket, key, value } of entries) {
    if (value === null) changes.delete(bucket, key);
    else changes.put(bucket, key, value);
  }
  if (emptyRevision !== undefined) changes.put(REVISION_BUCKET, revisionKey(emptyRevision), EMPTY_BYTES);
  yield changes;
}
