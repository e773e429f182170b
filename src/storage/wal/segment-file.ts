// Making and mending the files of segments. A new segment has its space before it takes records. Where the disk cannot give that
// without a write, it is filled with real zeros.

import { type AsyncFile, type Disk, DiskError, type Logger } from "#base";
import type { HardState } from "#proto";
import { endOfTornWrite, type ScanEnd, ZEROS } from "./scan.js";

/** Opens a segment to append to it. @param sync each write is synced, so that nothing is gained by the system's cache */
export function openSegment(disk: Disk, path: string, sync: boolean): Promise<AsyncFile> {
  return (sync ? disk.openDirect?.(path) : undefined) ?? disk.open(path, "r+");
}

/**
 * Creates (or empties) the file at `path` and fills it with `bytes` zeros, durably if `sync`. Never blocks for long.
 * @param mayAllocate the disk is asked for the space first, which takes longer than to write a few megabytes
 */
export async function createFilled(
  disk: Disk,
  path: string,
  bytes: number,
  sync: boolean,
  mayAllocate = false,
): Promise<AsyncFile> {
  await (await disk.open(path, "w+")).close();
  const file = await openSegment(disk, path, sync);
  try {
    const hasSpace = mayAllocate && (await disk.allocate?.(path, bytes)) === true;
    if (!hasSpace) await fillZeros(file, 0, bytes, sync);
    if (sync) await file.sync();
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** Written at a time through the cache. Linux keeps in one piece in its cache what was written at once, and a short record in a piece of a megabyte costs its sync a
 *  tenth more, and counts as a megabyte in /proc/PID/io. */
const PIECE_BYTES = 64 * 1024;
/** Between two syncs: small enough that a sync of the log next door does not have to wait long for its turn. */
const SYNC_EVERY_BYTES = 4 * ZEROS.length;

async function fillZeros(file: AsyncFile, from: number, to: number, sync: boolean): Promise<void> {
  const piece = file.isDirect === true ? ZEROS.length : PIECE_BYTES;
  for (let at = from; at < to; at += piece) {
    await file.write(at, ZEROS.subarray(0, Math.min(piece, to - at)));
    if (sync && (at - from + piece) % SYNC_EVERY_BYTES === 0) await file.datasync();
  }
}

/**
 * How much of the end of the log is written once more when it is opened. A longer write, as of a follower that gets much while it waits for
 * its disk, is synced each time that so much of it is written.
 */
export const REWRITE_BYTES = 20 << 20;

/**
 * Makes the last segment end in zeros behind its last good record, so that new records meet nothing old, and makes sure
 * that the medium has what was read. What is cut off was never acknowledged (unsynced-write.ts has the rule); a copy of
 * the file is kept as `<name>.broken` if the disk has room. Throws WalError, before anything is changed, for a tail that was.
 */
export async function mendTail(
  disk: Disk,
  file: AsyncFile,
  end: ScanEnd,
  state: HardState,
  fullAt: number,
  logger: Logger,
): Promise<void> {
  const dataEnd = await endOfTornWrite(file, end, state);
  const isTorn = dataEnd > end.offset || end.torn;
  let copy: string | undefined;
  if (isTorn) {
    logger.warn("repairing", {
      path: file.path,
      offset: end.offset,
      "discarded-bytes": dataEnd - end.offset,
    });
    copy = await keepCopy(disk, file, end.fileBytes, logger);
    await file.truncate(end.offset);
  }
  // After a failed sync Linux goes on showing the bytes that it could not write, as if they were there, also to the next process; a log
  // that trusted them would lose them in the next power failure. Only the last write was not yet synced.
  for (let at = Math.max(0, end.offset - REWRITE_BYTES); at < end.offset; at += ZEROS.length)
    await file.write(at, await file.read(at, Math.min(ZEROS.length, end.offset - at)));
  await file.sync();
  if (isTorn) logger.warn("repaired", { path: file.path, "broken-path": copy });
  const fileBytes = isTorn ? end.offset : end.fileBytes;
  if (fileBytes >= fullAt) return;
  await fillZeros(file, fileBytes, fullAt, true);
  await file.sync();
}

/** Space of a removed segment that is given back at a time. */
const RELEASE_BYTES = 16 << 20;

/**
 * Removes a segment durably, then gives its space back piece by piece: all of it at once keeps the file system, and a disk
 * that discards what is freed, from serving a sync of the log.
 */
export async function removeSegment(disk: Disk, directory: string, name: string): Promise<void> {
  const path = `${directory}/${name}`;
  // Somebody's backup may be hard links to the segments.
  const isLinked = ((await disk.stat(path))?.links ?? 1) > 1;
  const file = await disk.open(path, "r+");
  try {
    await disk.remove(path);
    // A crash must not bring the name back with half of the content.
    await disk.syncDirectory(directory);
    if (isLinked) return;
    for (let left = (await file.size()) - RELEASE_BYTES; left > 0; left -= RELEASE_BYTES) {
      await file.truncate(left);
      await file.datasync();
    }
  } finally {
    await file.close();
  }
}

/** Returns the path of the copy. Nothing depends on it, and a full disk tears logs: without room for it the member starts all the same. */
async function keepCopy(
  disk: Disk,
  file: AsyncFile,
  bytes: number,
  logger: Logger,
): Promise<string | undefined> {
  const path = `${file.path}.broken`;
  try {
    await copyTo(disk, path, file, bytes);
    return path;
  } catch (error) {
    if (!(error instanceof DiskError && error.isFull)) throw error;
    // Half a copy would hold on to the last free space.
    await disk.remove(path);
    logger.warn("no room for a copy of the broken file; repairing without one", { path: file.path, error });
    return undefined;
  }
}

async function copyTo(disk: Disk, path: string, file: AsyncFile, bytes: number): Promise<void> {
  const copy = await disk.open(path, "w+");
  try {
    for (let at = 0; at < bytes; at += ZEROS.length)
      await copy.write(at, await file.read(at, Math.min(ZEROS.length, bytes - at)));
    await copy.sync();
  } finally {
    await copy.close();
  }
}
