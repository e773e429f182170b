// Builds small databases in the format of earlier releases, for the tests of their migration. The headers of
// lmdb-tree.ts and lmdb-database.ts describe the layouts.

import { crc32c, type DiskFile, utf8Text } from "#base";
import type { StoredRecord } from "../backend/exchange.js";
import { MemoryDisk } from "../disk/memory-disk.js";
import type { LmdbEntry } from "./lmdb-tree.js";

/** Returns an entry whose value has these flags and a valid CRC-32C. */
export function checkedEntry(key: Buffer, flags: number, content: Uint8Array | string): LmdbEntry {
  const value = Buffer.concat([Buffer.of(flags), Buffer.from(content), Buffer.alloc(4)]);
  value.writeUInt32LE(crc32c(0, Buffer.concat([key, value.subarray(0, -4)])), value.length - 4);
  return [key, value];
}

/** @param bucket 1 is alarm, 2 is auth, 6 is lease, and 9 is meta */
export function bucketEntry(bucket: number, key: string, content: Uint8Array | string): LmdbEntry {
  return checkedEntry(Buffer.concat([Buffer.of(bucket), Buffer.from(key)]), 0, content);
}

export function revisionEntry(main: number, content: string): LmdbEntry {
  const key = Buffer.of(0x80, 0, 0, 0, 0, 0, 0, 0);
  key.writeUIntBE(main, 2, 6);
  return checkedEntry(key, 0, content);
}

/** Returns a file of transaction 7, whose only leaf has these entries. */
export function lmdbFile(entries: readonly LmdbEntry[], pageSize = 512): Buffer {
  const file = Buffer.alloc(3 * pageSize);
  const [first, second, leaf] = [0, 1, 2].map((page) => file.subarray(page * pageSize));
  for (const meta of [first, second]) {
    Object.assign(meta, { 18: 8, 28: 2 });
    meta.writeUInt32LE(0xbeefc0de, 24);
    meta.writeUInt32LE(pageSize, 48);
  }
  Object.assign(second, { 102: 1, 128: entries.length, 136: 2, 144: 2, 152: 7 });
  Object.assign(leaf, { 0: 2, 8: 7, 18: 2, 20: 2 * entries.length });
  let node = 24 + 2 * entries.length;
  for (const [i, [key, value]] of entries.entries()) {
    leaf.writeUInt16LE(node - 24, 24 + 2 * i);
    leaf.writeUInt32LE(value.length, node);
    leaf.writeUInt16LE(key.length, node + 6);
    node += 8 + Buffer.concat([key, value]).copy(leaf, node + 8);
  }
  return file;
}

export async function fileWith(bytes: Uint8Array): Promise<DiskFile> {
  const file = await new MemoryDisk().open("/db.lmdb", "w+");
  await file.write(0, bytes);
  return file;
}

/** Describes records as "bucket key=value". A key of the revision log is shown as its main revision. */
export function shown(records: Iterable<StoredRecord>): string[] {
  return Array.from(records, ({ bucket, key, value }) => {
    const name = bucket === "key" ? Buffer.from(key).readBigUInt64BE() : utf8Text(key);
    return `${bucket} ${name}=${utf8Text(value)}`;
  });
}
