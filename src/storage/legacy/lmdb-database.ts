// Decodes `db.lmdb`, the database of earlier releases, so that it can be migrated at startup (take-over.ts).
// Everything is in one LMDB tree. The first byte of a key identifies its bucket, and the revision log sorts
// last.
//
//   key of the revision log          key of a small bucket
//   offset size                      offset size
//   0      1    0x80                 0      1    number of the bucket, 1..9
//   1      7    main, big-endian     1      n    the key, truncated to 1024 bytes
//   8      0|4  sub, big-endian;     1+n    32   if it was truncated: SHA-256 of the whole key
//               absent when 0
//
//   value
//   0      1    flags: 1 tombstone, 2 the key was truncated, 4 the checksum is a CRC-32
//   1      0|4  with flag 2: the length of the whole key, little-endian, followed by that key
//   .      n    the value
//   .      4    CRC-32C (CRC-32 with flag 4) of the LMDB key and the fields above, little-endian

import { crc32 } from "node:zlib";
import { compareBytes, copyBytes, crc32c, type DiskFile, equalBytes } from "#base";
import { type BucketName, writeRevisionKey } from "#proto";
import { BUCKET_NAMES, REVISION_BUCKET } from "../backend/backend.js";
import { EXCHANGE_KEY_MAX, type StoredRecord } from "../backend/exchange.js";
import { type LmdbEntry, LmdbTree } from "./lmdb-tree.js";

const REVISION_PREFIX = 0x80;
const TOMBSTONE = 1;
const LONG_KEY = 2;
const CRC32 = 4;
const SUM_BYTES = 4;

export class LmdbDatabase {
  readonly tree: LmdbTree;

  /**
   * Throws CorruptBackendError if the file is not an LMDB database. The methods throw it too if they find
   * corruption.
   */
  constructor(file: DiskFile, size: number) {
    this.tree = new LmdbTree(file, size);
  }

  /**
   * Yields all records in the order of a bbolt file: by bucket name, then by key. The revision log is the
   * bucket "key".
   */
  records(): Generator<StoredRecord> {
    return recordsOf(this.entries());
  }

  /** Returns the records of all other buckets, without reading the revision log. */
  smallRecords(): StoredRecord[] {
    const small: StoredRecord[] = [];
    for (const [stored, value] of this.entries()) {
      if (stored[0] === REVISION_PREFIX) break;
      small.push(smallRecord(stored, value));
    }
    return sorted(small, () => true);
  }

  get(bucket: BucketName, key: Uint8Array): Uint8Array | undefined {
    return this.smallRecords().find((one) => one.bucket === bucket && equalBytes(one.key, key))?.value;
  }

  private *entries(): Generator<LmdbEntry> {
    for (const entry of this.tree.entries()) {
      this.check(entry[0], entry[1]);
      yield entry;
    }
  }

  private check(key: Buffer, value: Buffer): void {
    const body = value.length - SUM_BYTES;
    const content = value.subarray(0, Math.max(0, body));
    const sum = (value[0] & CRC32) === 0 ? crc32c(crc32c(0, key), content) : crc32(content, crc32(key));
    if (body < 1 || sum !== value.readUInt32LE(body)) this.tree.damaged("checksum mismatch of a record");
  }
}

/** Converts LMDB entries, which must be in key order, to records. */
export function* recordsOf(entries: Iterable<LmdbEntry>): Generator<StoredRecord> {
  // LMDB has the small buckets first. Buffer them, because in the output some of them follow the revision
  // log.
  const small: StoredRecord[] = [];
  const key = Buffer.alloc(EXCHANGE_KEY_MAX);
  let isLog = false;
  for (const [stored, value] of entries) {
    if (stored[0] !== REVISION_PREFIX) {
      small.push(smallRecord(stored, value));
      continue;
    }
    if (!isLog) yield* sorted(small, (bucket) => bucket < REVISION_BUCKET);
    isLog = true;
    const main = stored.readUIntBE(1, 3) * 0x100000000 + stored.readUInt32BE(4);
    const sub = stored.length === 8 ? 0 : stored.readUInt32BE(8);
    const length = writeRevisionKey(key, main, sub, (value[0] & TOMBSTONE) !== 0);
    yield { bucket: REVISION_BUCKET, key: key.subarray(0, length), value: value.subarray(1, -SUM_BYTES) };
  }
  yield* sorted(small, (bucket) => !isLog || bucket > REVISION_BUCKET);
}

function smallRecord(stored: Buffer, value: Buffer): StoredRecord {
  const isLong = (value[0] & LONG_KEY) !== 0;
  const content = isLong ? 5 + value.readUInt32LE(1) : 1;
  return {
    bucket: BUCKET_NAMES[stored[0] - 1],
    key: copyBytes(isLong ? value.subarray(5, content) : stored.subarray(1)),
    value: copyBytes(value.subarray(content, -SUM_BYTES)),
  };
}

/**
 * Filters the records by bucket and sorts them. Sorting is needed because LMDB orders truncated keys by their
 * hashes.
 */
function sorted(records: readonly StoredRecord[], isWanted: (bucket: string) => boolean): StoredRecord[] {
  return records
    .filter(({ bucket }) => isWanted(bucket))
    .sort((a, b) => (a.bucket === b.bucket ? compareBytes(a.key, b.key) : a.bucket < b.bucket ? -1 : 1));
}
