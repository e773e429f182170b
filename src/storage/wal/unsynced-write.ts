// Decides whether the bytes after the last valid record of a WAL may be truncated.
//
// A write with entries is fsynced before the next one begins, so only the last write can be torn: some of its
// sectors reached the disk, and the others are still zero. It was never acknowledged, so truncating it is
// correct. But a corrupt record in an earlier write can look the same, if its value happens to contain a
// sector of zeros or the disk has lost a page. Truncating there would lose every acknowledged write after it.
//
// The order of the records tells the two apart. One write, both here and in etcd, has this form:
//
//   states, a snapshot, entries, a state     (each part may be missing)
//
// Lost sectors remove records, but do not reorder them. If the readable records do not fit this form, they
// come from at least two writes. The first of those was fsynced, so the WAL is rejected as corrupt.
//
// After a lost record header, the following bytes may be part of a client's value, which could itself contain
// WAL records. A real WAL never goes back behind its commit index. So a run of records with matching
// checksums is ignored if any of them does that.
//
// Two cases stay ambiguous: corruption in the very last write, and in an entry of the previous write whose
// header is lost too. As in etcd, both are truncated, and a copy of the file is kept.

import { crc32c, WireError } from "#base";
import { decodeEntry, type HardState } from "#proto";
import {
  decodeStateRecord,
  FRAME_HEADER_BYTES,
  parseRecordHead,
  RECORD_BYTES_MIN,
  RecordHead,
  RecordType,
} from "./record.js";

/** Which part of a write the records seen so far have reached. */
const Part = { States: 0, Entries: 1, LastState: 2, NextWrite: 3 } as const;
type Part = (typeof Part)[keyof typeof Part];

/**
 * Searches the bytes after the last valid record for a record of a later write.
 * @param tail those bytes, at least up to the last one that is not zero
 * @param known the last valid hard state
 * @returns the offset of such a record in `tail`, or -1 if there is none
 */
export function findLaterWrite(tail: Uint8Array, known: HardState): number {
  let part: Part = Part.States;
  let at = 0;
  const head = new RecordHead();
  while (at < tail.length) {
    const end = frameEnd(tail, at, head);
    if (end < 0) {
      at = nextRecord(tail, at + 8, known);
      continue;
    }
    part = partAfter(part, head.type);
    if (part === Part.NextWrite) return at;
    at = end;
  }
  return -1;
}

function partAfter(part: Part, type: number): Part {
  if (type === RecordType.Entry) return part <= Part.Entries ? Part.Entries : Part.NextWrite;
  if (type === RecordType.Snapshot) return part === Part.States ? Part.Entries : Part.NextWrite;
  if (type !== RecordType.State) return part;
  if (part === Part.States) return part;
  return part === Part.Entries ? Part.LastState : Part.NextWrite;
}

/** Returns the end of the frame at `at`, or -1 if there is no complete frame. Its data is not verified. */
function frameEnd(buf: Uint8Array, at: number, head: RecordHead): number {
  if (at + FRAME_HEADER_BYTES + RECORD_BYTES_MIN > buf.length) return -1;
  const recordBytes = (buf[at] | (buf[at + 1] << 8) | (buf[at + 2] << 16) | (buf[at + 3] << 24)) >>> 0;
  const padding = -recordBytes & 7;
  if (recordBytes < RECORD_BYTES_MIN || buf[at + 7] !== (padding === 0 ? 0 : 0x80 | padding)) return -1;
  const start = at + FRAME_HEADER_BYTES;
  const end = start + recordBytes;
  if (end > buf.length || !parseRecordHead(buf, start, end, head) || head.dataEnd !== end) return -1;
  return end + padding;
}

/**
 * Finds the next record after one whose length is lost. Frames begin at multiples of 8. Bytes in a value may
 * look like a frame, so a frame counts only if the next one continues its checksum.
 */
function nextRecord(buf: Uint8Array, from: number, known: HardState): number {
  const head = new RecordHead();
  for (let at = from; at < buf.length; at += 8) {
    if (buf[at] === 0 && buf[at + 1] === 0 && buf[at + 2] === 0) continue;
    const second = frameEnd(buf, at, head);
    if (second < 0) continue;
    let isOurs = true;
    let end = second;
    for (let { crc } = head; ; { crc } = head) {
      const next = frameEnd(buf, end, head);
      if (next < 0 || crc32c(crc, buf, head.dataStart, head.dataEnd) !== head.crc) break;
      isOurs &&= mayFollow(buf, head, known);
      end = next;
    }
    if (end === second) continue;
    if (isOurs) return at;
    at = end - 8;
  }
  return buf.length;
}

/** Whether this record, whose checksum is valid, can follow the known hard state. In doubt it can. */
function mayFollow(buf: Uint8Array, { type, dataStart, dataEnd }: RecordHead, known: HardState): boolean {
  try {
    if (type === RecordType.Entry) return decodeEntry(buf, dataStart, dataEnd).index > known.commit;
    if (type !== RecordType.State) return true;
    const { term, commit } = decodeStateRecord(buf, dataStart, dataEnd);
    return term >= known.term && commit >= known.commit;
  } catch (error) {
    if (error instanceof WireError) return true;
    throw error;
  }
}
