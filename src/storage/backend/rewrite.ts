// Copies the records of a database to a new file, optionally with changes. Every offline tool that modifies a
// database works this way: defragmenting is a copy without changes, restoring a snapshot replaces the
// members, and a downgrade sets another storage version.

import { copyInto, type Disk, type DiskFile, EMPTY_BYTES } from "#base";
import type { BucketName } from "#proto";
import { Changes } from "../bbolt/changes.js";
import { openReader, writerOf } from "../bbolt/database.js";
import { ScratchMemory } from "../bbolt/scratch-memory.js";
import { parentOf } from "../disk/directories.js";
import { REVISION_BUCKET } from "./backend.js";
import { EXCHANGE_BUCKETS, revisionKey, type StoredRecord } from "./exchange.js";

/** Bytes of records in one transaction. */
const TRANSACTION_BYTES = 8 << 20;
/** The disk writes the pages of this many transactions while the next ones are built. */
const TRANSACTIONS_PER_FLUSH = 4;
/** The file is renamed only after its last fsync, so its transactions need none. */
const UNSYNCED = { unsafeNoFsync: true };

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
    const { reader, file } = await openReader(disk, building, UNSYNCED);
    await write(file, transactionsOf(records, changes)).finally(() => reader.close());
  } catch (error) {
    await disk.remove(building);
    throw error;
  }
  await disk.rename(building, path);
  await disk.syncDirectory(parentOf(path));
}

async function write(file: DiskFile, transactions: Iterable<Changes>): Promise<void> {
  const writer = await writerOf(file, UNSYNCED);
  // It is settled, because it may fail long before it is awaited.
  let flush: Promise<PromiseSettledResult<void>[]> = Promise.resolve([]);
  const awaitFlush = async (): Promise<void> => {
    for (const result of await flush) if (result.status === "rejected") throw result.reason;
  };
  let count = 0;
  try {
    for (const transaction of transactions) {
      await writer.commit(transaction);
      if (++count % TRANSACTIONS_PER_FLUSH !== 0) continue;
      await awaitFlush();
      flush = Promise.allSettled([file.datasync()]);
    }
  } finally {
    // The file must stay open until then.
    await flush;
  }
  await awaitFlush();
  await file.sync();
}

/** Each transaction is valid until the next one is requested. */
function* transactionsOf(
  records: Iterable<StoredRecord>,
  { cleared = [], entries = [], emptyRevision }: DatabaseChanges,
): Generator<Changes> {
  let changes = new Changes();
  // etcd expects every bucket, with or without records.
  for (const bucket of EXCHANGE_BUCKETS) changes.of(bucket);
  const memory = new ScratchMemory();
  let bytes = 0;
  for (const { bucket, key, value } of records) {
    if ((cleared as readonly string[]).includes(bucket)) continue;
    const start = memory.allocate(key.length + value.length);
    copyInto(memory.chunk, start, key, 0, key.length);
    copyInto(memory.chunk, start + key.length, value, 0, value.length);
    changes.of(bucket).add(memory.chunk, start, key.length, value.length);
    bytes += key.length + value.length;
    if (bytes < TRANSACTION_BYTES) continue;
    yield changes;
    changes = new Changes();
    memory.reset();
    bytes = 0;
  }
  for (const { bucket, key, value } of entries) {
    if (value === null) changes.delete(bucket, key);
    else changes.put(bucket, key, value);
  }
  if (emptyRevision !== undefined) changes.put(REVISION_BUCKET, revisionKey(emptyRevision), EMPTY_BYTES);
  yield changes;
}
