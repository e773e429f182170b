// Reads a whole WAL, segment by segment, and passes its records to a consumer, usually the one that recovers
// Raft's entries and hard state. This is used to find the snapshots that a member may start from, to verify a
// WAL without modifying it, and to open it for writing (wal-start.ts).

import type { AsyncFile, Disk } from "#base";
import type { HardState } from "#proto";
import { withFile } from "../disk/whole-file.js";
import { listSegments, type SegmentName, segmentsFrom } from "./names.js";
import { WalSnapshot } from "./record.js";
import { Replay } from "./replay.js";
import { SegmentReader, Step } from "./segment-reader.js";
import { findLaterWrite } from "./unsynced-write.js";
import { WalError } from "./wal-error.js";

/** Where a scan ended, which is where appending would continue. */
export interface ScanEnd {
  /** The offset in the last segment after its last valid record. */
  readonly offset: number;
  /** Size of the last segment. */
  readonly fileBytes: number;
  readonly crc: number;
  /** The last segment ends in a torn record rather than in zeros or at the end of the file. */
  readonly torn: boolean;
}

/** Receives the records of a WAL, the end of each segment, and the end of the whole. */
export interface RecordSink {
  accept(reader: SegmentReader): void;
  endSegment?(reader: SegmentReader): void;
  finish?(reader: SegmentReader): void;
}

/**
 * Reads `segments`, and throws WalError if they are corrupt.
 * @param checkAll verify every checksum in all segments; otherwise only in the last one, which alone can be
 *   torn
 */
export async function scanSegments(
  disk: Disk,
  directory: string,
  segments: readonly SegmentName[],
  sink: RecordSink,
  checkAll: boolean,
): Promise<ScanEnd> {
  let crc = 0;
  for (let i = 0; ; i++) {
    const isLast = i === segments.length - 1;
    const file = await disk.open(`${directory}/${segments[i].name}`, "r");
    try {
      const fileBytes = await file.size();
      const reader = new SegmentReader(file, fileBytes, crc, { isLast, checkAll: checkAll || isLast });
      const step = await scanSegment(reader, sink);
      crc = reader.crc;
      if (!isLast) continue;
      sink.finish?.(reader);
      return { offset: reader.offset, fileBytes, crc, torn: step === Step.Torn };
    } finally {
      await file.close();
    }
  }
}

async function scanSegment(reader: SegmentReader, sink: RecordSink): Promise<Step> {
  for (;;) {
    const step = reader.next();
    if (step === Step.Record) sink.accept(reader);
    else if (step === Step.NeedMore) await reader.fill();
    else {
      sink.endSegment?.(reader);
      return step;
    }
  }
}

/**
 * Returns the snapshot records up to the WAL's last commit index, oldest first. A member may start only from
 * one of these, because a later snapshot file may belong to a write that never completed. Not all checksums
 * are verified here; that happens when the WAL is opened.
 * @param from skips the segments that only snapshots below this index need
 */
export async function validSnapshots(disk: Disk, directory: string, from = 0): Promise<WalSnapshot[]> {
  const all = await listSegments(disk, directory);
  if (all.length === 0) throw noSegments(directory);
  const segments = segmentsFrom(all, Math.max(from, all[0].firstIndex), directory);
  const replay = new Replay(new WalSnapshot(), segments[0].firstIndex, false);
  await scanSegments(disk, directory, segments, replay, false);
  return replay.snapshots.filter((snapshot) => snapshot.index <= replay.hardState.commit);
}

/**
 * Verifies every record from `snapshot` on, without modifying anything. A torn tail is not an error.
 * @returns the last hard state
 */
export async function verifyWal(disk: Disk, directory: string, snapshot: WalSnapshot): Promise<HardState> {
  const segments = segmentsFrom(await listSegments(disk, directory), snapshot.index, directory);
  const replay = new Replay(snapshot, segments[0].firstIndex, false);
  const end = await scanSegments(disk, directory, segments, replay, true);
  if (!replay.matched) throw snapshotNotFound(directory, snapshot);
  const last = `${directory}/${segments[segments.length - 1].name}`;
  await withFile(disk, last, "r", (file) => endOfTornWrite(file, end, replay.hardState));
  return replay.hardState;
}

/** Enough for a state record whose last bytes are zeros. */
const STATE_BYTES_MAX = 64;

/**
 * Returns the offset after the last byte of a torn write, or `end.offset` if there is none. Throws WalError
 * if more than one write follows the last valid record.
 * @param state the last valid hard state
 */
export async function endOfTornWrite(
  file: AsyncFile,
  { offset, fileBytes }: ScanEnd,
  state: HardState,
): Promise<number> {
  const dataEnd = endOfData(file, offset, fileBytes);
  if (dataEnd === offset) return offset;
  const later = findLaterWrite(await file.read(offset, dataEnd - offset + STATE_BYTES_MAX), state);
  if (later < 0) return dataEnd;
  throw new WalError("corrupt", "wal: corrupt record", {
    file: file.path,
    offset,
    cause: `the record is damaged and was synced, because a later write follows at ${offset + later}`,
  });
}

export function noSegments(directory: string): WalError {
  return new WalError("not-found", "wal: file not found", { file: directory, cause: "there is no segment" });
}

export function snapshotNotFound(directory: string, snapshot: WalSnapshot): WalError {
  return new WalError("snapshot-not-found", "wal: snapshot not found", {
    file: directory,
    cause: `no record of snapshot ${snapshot.index} at term ${snapshot.term}`,
  });
}

/** The first byte past the last one in `[from, end)` that is not zero, or `from` when all are zero. */
function endOfData(file: AsyncFile, from: number, end: number): number {
  let last = from;
  // The tail of a new segment is 64 MB of zeros. Reading it synchronously, in chunks that fit the CPU cache,
  // keeps startup short.
  const memory = new Uint8Array(Math.min(TAIL_CHUNK_BYTES, end - from));
  for (let at = from; at < end; at += memory.length) {
    let size = file.readSync(at, memory, 0, Math.min(memory.length, end - at));
    if (Buffer.compare(memory.subarray(0, size), ZEROS.subarray(0, size)) === 0) continue;
    while (memory[size - 1] === 0) size--;
    last = at + size;
  }
  return last;
}

const TAIL_CHUNK_BYTES = 256 << 10;
/** Files are filled and copied in chunks of this size. */
export const ZEROS: Uint8Array = new Uint8Array(1 << 20);
