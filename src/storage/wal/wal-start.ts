// Prepares a WAL for appending. For a new WAL, it creates the first segment atomically. For an existing one,
// it replays the segments and repairs a torn tail.

import {
  type AsyncFile,
  type Clock,
  type Disk,
  type Histogram,
  type Logger,
  type Panic,
  panic,
  SILENT,
} from "#base";
import { type Entry, HardState } from "#proto";
import { makeDurableDirectory, parentOf } from "../disk/directories.js";
import { HISTORY_FILE, listSegments, type SegmentName, segmentName, segmentsFrom } from "./names.js";
import { preparedPath, removePrepared } from "./next-segment.js";
import { RecordEncoder, WalSnapshot } from "./record.js";
import { Replay } from "./replay.js";
import { noSegments, scanSegments, snapshotNotFound } from "./scan.js";
import { createFilled, openSegment, repairTail } from "./segment-file.js";
import { WalError } from "./wal-error.js";

/** etcd's size of a segment. A segment exceeds it by at most one batch. */
export const SEGMENT_BYTES = 64_000_000;
/**
 * The first segment is smaller, because a new member fills it with zeros and every start scans the unused
 * rest.
 */
const FIRST_SEGMENT_BYTES = 8_000_000;

export interface WalOptions {
  readonly segmentBytes?: number;
  /** Skips every fsync, so that a power loss may lose or corrupt the WAL. */
  readonly unsafeNoFsync?: boolean;
  readonly logger?: Logger;
  readonly clock?: Pick<Clock, "now">;
  /** Receive the duration in seconds of each fsync, and of each write without its fsync. */
  readonly syncTimes?: Histogram;
  readonly writeTimes?: Histogram;
  /** Called once when the WAL fails permanently, including in background work. */
  readonly onFailure?: (failure: Panic) => void;
}

/** What a log held when it was opened. */
export interface WalContents {
  readonly metadata: Uint8Array;
  /** The last state; all zero when there is none. */
  readonly hardState: HardState;
  /** One entry for each index after the snapshot at which the WAL was opened. Some may be uncommitted. */
  readonly entries: Entry[];
}

/** Where appending continues. */
export interface WalStart {
  readonly metadata: Uint8Array;
  /** Segments that may hold something needed, oldest first. */
  readonly segments: SegmentName[];
  /** The last segment, open for writing, and where its next record goes. */
  readonly file: AsyncFile;
  readonly offset: number;
  /** How long the last segment may get. */
  readonly fullAt: number;
  /** The running checksum after the last record. */
  readonly crc: number;
  readonly state: HardState;
  readonly lastIndex: number;
}

/**
 * Writes the first segment under a temporary name, and renames it once it is durable. A crash therefore leaves
 * either no WAL or a complete one. Other files in the directory are kept.
 */
export async function buildFirstSegment(
  disk: Disk,
  directory: string,
  metadata: Uint8Array,
  options: WalOptions,
): Promise<WalStart> {
  if ((await listSegments(disk, directory)).length > 0) {
    throw new WalError("exists", "wal: file exists", { file: directory, cause: "there is a log already" });
  }
  const sync = options.unsafeNoFsync !== true;
  const name = segmentName(0, 0);
  const building = preparedPath(directory, 0);
  await makeDurableDirectory(disk, directory);
  // The copy of a history ID describes an earlier WAL.
  await disk.remove(`${directory}/${HISTORY_FILE}`);
  const fullAt = Math.min(FIRST_SEGMENT_BYTES, options.segmentBytes ?? SEGMENT_BYTES);
  const built = await createFilled(disk, building, fullAt, sync);
  const encoder = new RecordEncoder(0);
  try {
    encoder.carryCrc();
    encoder.metadata(metadata);
    encoder.snapshot(new WalSnapshot());
    await built.write(0, encoder.out.view());
    if (sync) await built.datasync();
  } finally {
    await built.close();
  }
  await disk.rename(building, `${directory}/${name}`);
  if (sync) for (const path of [directory, parentOf(directory)]) await disk.syncDirectory(path);
  const segments = [{ name, sequence: 0, firstIndex: 0 }];
  const { crc, out } = encoder;
  const state = new HardState();
  const file = await openSegment(disk, `${directory}/${name}`, sync);
  return { metadata, segments, file, offset: out.length, fullAt, crc, state, lastIndex: 0 };
}

export async function readAndRepair(
  disk: Disk,
  directory: string,
  snapshot: WalSnapshot,
  options: WalOptions,
): Promise<{ start: WalStart; contents: WalContents }> {
  const all = await listSegments(disk, directory);
  if (all.length === 0) throw noSegments(directory);
  const segments = segmentsFrom(all, snapshot.index, directory);
  const replay = new Replay(snapshot, segments[0].firstIndex, true);
  const end = await scanSegments(disk, directory, segments, replay, true);
  if (!replay.matched) throw snapshotNotFound(directory, snapshot);
  const { metadata, hardState, lastIndex, entries } = replay;
  if (metadata === undefined) panic("a log without metadata passed the scan", { directory });
  const path = `${directory}/${segments[segments.length - 1].name}`;
  const repaired = await disk.open(path, "r+");
  const fullAt = Math.min(
    Math.max(end.fileBytes, FIRST_SEGMENT_BYTES),
    options.segmentBytes ?? SEGMENT_BYTES,
  );
  try {
    await removePrepared(disk, directory);
    await repairTail(disk, repaired, end, hardState, fullAt, options.logger ?? SILENT);
    // Directory entries can also be visible without being durable, if an fsync failed in an earlier run.
    await disk.syncDirectory(directory);
    await disk.syncDirectory(parentOf(directory));
  } finally {
    await repaired.close();
  }
  const file = await openSegment(disk, path, options.unsafeNoFsync !== true);
  const { offset, crc } = end;
  const start: WalStart = { metadata, segments, file, offset, fullAt, crc, state: hardState, lastIndex };
  return { start, contents: { metadata, hardState, entries } };
}
