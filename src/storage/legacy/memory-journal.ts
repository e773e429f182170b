// Reads the journal (`db.journal`) that in-memory servers of the first release kept in their data directory,
// so that its data can be migrated. Nothing writes this format any more.
//
//   frame, one per transaction                     operation in a frame
//   offset size                                    offset size
//   0      4    magic 0x4c4e524a, little-endian    0      1    1 put, 2 delete
//   4      4    number of the frame, from 1        2      2    length of the key, k, little-endian
//   8      4    length of the body, b              4      4    length of the value, v, little-endian
//   12     4    CRC-32C of the first twelve        8      k+v  key and value as in db.lmdb
//               bytes and the body                             (lmdb-database.ts)
//   16     b    operations
//
// A crash can tear only the last frame, which is then dropped.

import { existsSync, readFileSync } from "node:fs";
import { crc32c, type Disk, type Logger } from "#base";
import { CorruptBackendError } from "../backend/backend.js";
import type { StoredRecord } from "../backend/exchange.js";
import { rewriteDatabase } from "../backend/rewrite.js";
import { viewOf } from "../bbolt/format.js";
import { recordsOf } from "./lmdb-database.js";
import type { LmdbEntry } from "./lmdb-tree.js";

const MAGIC = 0x4c4e524a;
const HEADER = 16;
const SUM = 12;
const PUT = 1;
const OPERATION_HEADER = 8;

/** Converts the journal into the database `db`, if there is one. */
export async function takeOverJournal(disk: Disk, snapDirectory: string, logger: Logger): Promise<void> {
  const journal = `${snapDirectory}/db.journal`;
  if (!existsSync(journal)) return;
  await rewriteDatabase(disk, readMemoryJournal(journal), `${snapDirectory}/db`);
  await disk.remove(journal);
  await disk.syncDirectory(snapDirectory);
  logger.info("took over the journal of a server that ran in memory", { path: journal });
}

/** Reads the whole journal. Throws CorruptBackendError if any transaction but the last is corrupt. */
export function readMemoryJournal(path: string): Iterable<StoredRecord> {
  const records = new Map<string, LmdbEntry>();
  const bytes = readFileSync(path);
  let at = 0;
  for (let frame = 1, end = frameEnd(bytes, 0, 1); end !== undefined; end = frameEnd(bytes, at, ++frame)) {
    replay(bytes.subarray(at + HEADER, end), records);
    at = end;
  }
  const magic = Buffer.alloc(4);
  magic.writeUInt32LE(MAGIC);
  for (let next = bytes.indexOf(magic, at + 1); next >= 0; next = bytes.indexOf(magic, next + 1)) {
    const isFrame = next + HEADER <= bytes.length && frameEnd(bytes, next, bytes.readUInt32LE(next + 4));
    if (isFrame)
      throw new CorruptBackendError(path, "an unreadable transaction before a good one", { position: at });
  }
  return recordsOf([...records.keys()].sort().map((name) => records.get(name)!));
}

function replay(body: Buffer, records: Map<string, LmdbEntry>): void {
  for (let at = 0; at < body.length;) {
    const valueStart = at + OPERATION_HEADER + body.readUInt16LE(at + 2);
    const end = valueStart + body.readUInt32LE(at + 4);
    const key = body.subarray(at + OPERATION_HEADER, valueStart);
    const name = key.toString("latin1");
    if (body[at] === PUT) records.set(name, [key, body.subarray(valueStart, end)]);
    else records.delete(name);
    at = end;
  }
}

/** Returns the end of the frame at `at`, or undefined if there is no valid frame with that number. */
function frameEnd(bytes: Buffer, at: number, number: number): number | undefined {
  if (at + HEADER > bytes.length) return undefined;
  const head = viewOf(bytes.subarray(at, at + HEADER));
  if (head.getUint32(0, true) !== MAGIC || head.getUint32(4, true) !== number) return undefined;
  const end = at + HEADER + head.getUint32(8, true);
  if (end > bytes.length) return undefined;
  const sum = crc32c(crc32c(0, bytes, at, at + SUM), bytes, at + HEADER, end);
  return sum === head.getUint32(SUM, true) ? end : undefined;
}
