// File operations on WAL segments: creating one with preallocated space, repairing a torn tail, and removing
// one without stalling the disk. Where the file system cannot preallocate, a new segment is filled with
// zeros.

import { type AsyncFile, type Disk, DiskError, type Logger } from "#base";
import type { HardState } from "#proto";
import { copyContent, withFile } from "../disk/whole-file.js";
import { endOfTornWrite, type ScanEnd, ZEROS } from "./scan.js";

/**
 * Opens a segment for appending.
 * @param sync whether each write is fsynced; if so, the page cache gains nothing and is bypassed
 */
export function openSegment(disk: Disk, path: string, sync: boolean): Promise<AsyncFile> {
  return (sync ? disk.openDirect?.(path) : undefined) ?? disk.open(path, "r+");
}

/**
 * Creates or empties the file at `path`, and gives it `bytes` zero bytes, durably if `sync` is set.
 * @param mayAllocate try fallocate first, which is slower than writing only for a few megabytes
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

/**
 * The size of one buffered write. Linux caches what was written at once as one large folio. A short record in
 * a 1 MB folio makes its fsync a tenth slower, and counts as a megabyte in /proc/PID/io.
 */
const CHUNK_BYTES = 64 * 1024;
/** How much is written between two fsyncs. It is small enough not to delay the WAL's own fsyncs much. */
const SYNC_EVERY_BYTES = 4 * ZEROS.length;

async function fillZeros(file: AsyncFile, from: number, to: number, sync: boolean): Promise<void> {
  const chunkBytes = file.isDirect === true ? ZEROS.length : CHUNK_BYTES;
  for (let at = from; at < to; at += chunkBytes) {
    await file.write(at, ZEROS.subarray(0, Math.min(chunkBytes, to - at)));
    if (sync && (at - from + chunkBytes) % SYNC_EVERY_BYTES === 0) await file.datasync();
  }
}

/**
 * How much of the end of the WAL is rewritten when it is opened. No more than this is ever unsynced: a longer
 * write, such as a follower's after a disk stall, is fsynced at these intervals.
 */
export const REWRITE_BYTES = 20 << 20;

/**
 * Repairs the last segment so that only zeros follow its last valid record, and makes sure that what was read
 * is really on disk. Whatever is truncated was never acknowledged (unsynced-write.ts has the rule), and a
 * copy of the file is kept as `<name>.broken` if there is space. If the tail may have been acknowledged, this
 * throws WalError before changing anything.
 */
export async function repairTail(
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
  // After a failed fsync, Linux keeps serving the unwritten bytes from the page cache, even to the next
  // process. A WAL that trusted them would lose them in the next power failure. Only the last write can be
  // affected, so it is written again.
  for (let at = Math.max(0, end.offset - REWRITE_BYTES); at < end.offset; at += ZEROS.length)
    await file.write(at, await file.read(at, Math.min(ZEROS.length, end.offset - at)));
  await file.sync();
  if (isTorn) logger.warn("repaired", { path: file.path, "broken-path": copy });
  const fileBytes = isTorn ? end.offset : end.fileBytes;
  if (fileBytes >= fullAt) return;
  await fillZeros(file, fileBytes, fullAt, true);
  await file.sync();
}

/** How much of a removed segment's space is freed at a time. */
const RELEASE_BYTES = 16 << 20;

/**
 * Removes a segment durably, then frees its space in steps. Freeing it all at once would stall the WAL's
 * fsyncs, in the file system and on a disk that discards freed blocks.
 */
export async function removeSegment(disk: Disk, directory: string, name: string): Promise<void> {
  const path = `${directory}/${name}`;
  // A backup may consist of hard links to the segments, which must not be truncated.
  const isLinked = ((await disk.stat(path))?.links ?? 1) > 1;
  await withFile(disk, path, "r+", async (file) => {
    await disk.remove(path);
    // Otherwise a crash could bring the name back with a truncated file.
    await disk.syncDirectory(directory);
    if (isLinked) return;
    for (let left = (await file.size()) - RELEASE_BYTES; left > 0; left -= RELEASE_BYTES) {
      await file.truncate(left);
      await file.datasync();
    }
  });
}

/**
 * Copies the segment, and returns the copy's path. A full disk is a common cause of torn writes, so the
 * member starts even if there is no space for the copy.
 */
async function keepCopy(
  disk: Disk,
  file: AsyncFile,
  bytes: number,
  logger: Logger,
): Promise<string | undefined> {
  const path = `${file.path}.broken`;
  try {
    await copyContent(disk, file, bytes, path);
    return path;
  } catch (error) {
    if (!(error instanceof DiskError && error.isFull)) throw error;
    // A partial copy would occupy the last free space.
    await disk.remove(path);
    logger.warn("no space for a copy of the broken file; repairing without one", { path: file.path, error });
    return undefined;
  }
}
