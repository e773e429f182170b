// Preallocates the next WAL segment in the background, so that switching segments costs only a rename. The
// file alternates between `0.tmp` and `1.tmp`, because the one that was just handed over must not be touched
// again. A `.tmp` file left by a crash or by etcd is removed when the WAL is opened.
//
// A failed preallocation is not yet a failure of the WAL, whose current segment still has space. `problem`
// tells the member to stop accepting writes in time. If the segment is needed anyway, `acquire` falls back to
// an empty file.

import { type AsyncFile, type Disk, DiskError } from "#base";
import { createFilled } from "./segment-file.js";

/**
 * The free space that must remain after preallocating, as a fraction of a segment. The database also grows
 * while the segment fills up.
 */
const ROOM_BESIDE = 1 / 4;

/** Removes segments that were preallocated and never used. The WAL must not be open. */
export async function removePrepared(disk: Disk, directory: string): Promise<void> {
  for (const round of [0, 1]) await disk.remove(preparedPath(directory, round));
}

export function preparedPath(directory: string, round: number): string {
  return `${directory}/${round % 2}.tmp`;
}

export class NextSegment {
  /** Why the last attempt failed; undefined while all is well. */
  problem: unknown;
  private round = 0;
  private isBusy = false;
  private preparing: Promise<AsyncFile | undefined> | undefined;

  constructor(
    private readonly disk: Disk,
    private readonly directory: string,
    private readonly segmentBytes: number,
    private readonly sync: boolean,
  ) {}

  /** Starts preallocating a file in the background, unless one is ready or in progress. */
  prepare(): void {
    this.preparing ??= this.create(false);
  }

  /** Hands over the file (its path still ends in .tmp), waiting for it if need be. */
  async acquire(): Promise<AsyncFile> {
    this.prepare();
    const file = await this.preparing;
    this.preparing = undefined;
    const path = this.path();
    // Advance only here. If failed attempts did, they could come back to the file that is handed over.
    this.round++;
    // Cleaners of temporary files delete it.
    if (file !== undefined && (await file.isInPlace?.()) !== false) return file;
    await file?.close();
    return this.disk.open(path, "w+");
  }

  /**
   * Retries a failed preallocation. `problem` stays set until that has succeeded or failed again.
   * @param needsReserve only if the disk has space for two segments
   */
  retry(needsReserve: boolean): void {
    if (this.problem === undefined || this.isBusy) return;
    this.preparing = this.create(needsReserve);
  }

  /** Waits for the background work, and removes the file that it created. */
  async close(): Promise<void> {
    const file = await this.preparing;
    this.preparing = undefined;
    if (file === undefined) return;
    await file.close();
    await this.disk.remove(file.path);
  }

  private async create(needsReserve: boolean): Promise<AsyncFile | undefined> {
    this.isBusy = true;
    try {
      const free = await this.disk.freeBytes(this.directory);
      if (needsReserve && free < 2 * this.segmentBytes) return undefined;
      // Check first: filling the disk even briefly could make a database write fail, and stop the member.
      if (free < (1 + ROOM_BESIDE) * this.segmentBytes) throw new DiskError("ENOSPC", "write", this.path());
      const file = await createFilled(this.disk, this.path(), this.segmentBytes, this.sync, true);
      this.problem = undefined;
      return file;
    } catch (error) {
      this.problem = error;
      await this.giveSpaceBack();
      return undefined;
    } finally {
      this.isBusy = false;
    }
  }

  /** A partly written file would occupy the last free space of a full disk. */
  private async giveSpaceBack(): Promise<void> {
    try {
      await this.disk.remove(this.path());
    } catch (error) {
      this.problem = new AggregateError([this.problem, error], "cannot prepare the next segment");
    }
  }

  private path(): string {
    return preparedPath(this.directory, this.round);
  }
}
