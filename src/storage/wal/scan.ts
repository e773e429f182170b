// Reads a whole log, segment by segment, mostly into a Replay. Three uses of that: to look for the snapshots that a member may start
// from, to verify a log without touching it, and (in wal.ts) to open it for writing.

import type { AsyncFile, Disk } from "#base";
import type { HardState } from "#proto";
import { listSegments, type SegmentName, segmentsFrom } from "./names.js";
import { WalSnapshot } from "./record.js";
import { Replay } from "./replay.js";
import { SegmentReader, Step } from "./segment-reader.js";
import { findLaterWrite } from "./unsynced-write.js";
import { WalError } from "./wal-error.js";

/** Where a scan ended: the state to go on from. */
export interface ScanEnd {
  /** Offset in the last segment behind its last good record. */
  readonly offset: number;
  /** Size of the last segment. */
  readonly fileBytes: number;
  readonly crc: number;
  /** The last segment ends in a torn record rather than in zeros or at the end of the file. */
  readonly torn: boolean;
}

/** Gets the records of a log, and each end of a segment and of the whole. */
export interface RecordSink {
  accept(reader: SegmentReader): void;
  endSegment?(reader: SegmentReader): void;
  finish?(reader: SegmentReader): void;
}

/**
 * Reads `segments`; throws WalError for damage.
 * @param checkAll check every sum in all segments; otherwise only in the last one, which alone may be torn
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
 * The snapshots that the log vouches for, oldest first: those up to the commit index of the last state. A member may
 * start from one of these only; a snapshot file beyond may belong to a write that never completed. Whatever the member
 * starts from is then read with every sum checked.
 * @param from leaves out segments that only older snapshots than this index need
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
 * Checks every record from `snapshot` on without changing anything; a torn tail is no damage.
 * @returns the last state
 */
export async function verifyWal(disk: Disk, directory: string, snapshot: WalSnapshot): Promise<HardState> {
  const segments = segmentsFrom(await listSegments(disk, directory), snapshot.index, directory);
  const replay = new Replay(snapshot, segments[0].firstIndex, false);
  const end = await scanSegments(disk, directory, segments, replay, true);
  if (!replay.matched) throw snapshotNotFound(directory, snapshot);
  const file = await disk.open(`${directory}/${segments[segments.length - 1].name}`, "r");
  try {
    await endOfTornWrite(file, end, replay.hardState);
  } finally {
    await file.close();
  }
  return replay.hardState;
}

/** Enough for a state record whose last bytes are zeros. */
const STATE_BYTES_MAX = 64;

/**
 * Returns the offset behind the last byte of a torn write, which is `end.offset` when there is none. Throws WalError when
 * more than one write stands behind the last good record.
 * @param state the last good one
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
  // The tail of a new segment is 64 MB of zeros. Pieces that fit a processor's cache, without a change of threads for each, keep a start short.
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
/** Files are filled and copied in pieces of this size. */
export const ZEROS: Uint8Array = new Uint8Array(1 << 20);
