// Lets the offline tools read the `db.lmdb` of an earlier release without converting it.

import { concatBytes, type DiskFile } from "#base";
import { REVISION_BUCKET } from "../backend/backend.js";
import type { DatabaseFile } from "../backend/database-file.js";
import { EXCHANGE_BUCKETS, exchangeMain, type StoredRecord } from "../backend/exchange.js";
import { LmdbDatabase } from "./lmdb-database.js";
import { isLmdb } from "./lmdb-tree.js";

/** Returns undefined if the file is not an LMDB database. */
export function openLmdb(file: DiskFile, bytes: number): Omit<DatabaseFile, "close"> | undefined {
  if (!isLmdb(file)) return undefined;
  const database = new LmdbDatabase(file, bytes);
  const { pageSize, root } = database.tree;
  return {
    facts: { bytes, pageSize, ...root },
    buckets: EXCHANGE_BUCKETS,
    pageBytes: root.pages * pageSize,
    *records(keeps): Generator<StoredRecord> {
      for (const record of database.records())
        if (record.bucket !== REVISION_BUCKET || (keeps?.(record.key, record.value) ?? true)) yield record;
    },
    walk: (wanted, visit) => {
      for (const { bucket, key, value } of database.records()) {
        if (bucket !== wanted) continue;
        if (visit(concatBytes([key, value]), 0, key.length, key.length + value.length) === false) return;
      }
    },
    lastRevision: () => {
      let last = 0;
      for (const { bucket, key } of database.records())
        if (bucket === REVISION_BUCKET) last = exchangeMain(key);
      return last;
    },
    get: (bucket, key) => database.get(bucket, key),
    scan: (wanted, visit) => {
      for (const { bucket, key, value } of database.smallRecords()) if (bucket === wanted) visit(key, value);
    },
  };
}
