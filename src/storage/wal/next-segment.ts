// Keeps one empty segment file ready that has its space, so that changing over to the next segment costs a rename and
// nothing more. The file is `0.tmp` or `1.tmp` in turn: the one just renamed must not be touched any more. A `.tmp` left by
// a crash, or by an etcd, means nothing and is removed when the log is opened.
//
// Failing to prepare one is not yet a failure of the log, whose current segment has its space: `problem` tells the
// member to stop taking writes while there is still room. `take` then tries once more with an empty file.

import { type AsyncFile, type Disk, DiskError } from "#base";
import { createFilled } from "./segment-file.js";

/** What must stay free beside a new segment, as a part of one: the database grows while the segment is being filled. */
const ROOM_BESIDE = 1 / 4;

/** Gives back the space of segments that were prepared and never used. For a log that is not open. */
export async function removePrepared(disk: Disk, directory: string): Promise<void> {
  for (const round of [0, 1]) await disk.remove(preparedPath(directory, round));
}

function preparedPath(directory: string, round: number): string {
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

  /** Begins to prepare a file in the background, unless one is ready or under way. */
  prepare(): void {
    this.preparing ??= this.create(false);
  }

  /** Hands over the file (its path still ends in .tmp), waiting for it if need be. */
  async acquire(): Promise<AsyncFile> {
    this.prepare();
    const file = await this.preparing;
    this.preparing = undefined;
    const path = this.path();
    // Only here: attempts that fail must not lead back to the file that is handed over.
    this.round++;
    return file ?? this.disk.open(path, "w+");
  }

  /** Tries a failed preparation again. `problem` stays until it has worked or failed anew. @param needsReserve only with room for two segments */
  retry(needsReserve: boolean): void {
    if (this.problem === undefined || this.isBusy) return;
    this.preparing = this.create(needsReserve);
  }

  /** Waits for the background work to end and removes what it made. */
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
      // To fill the disk and give the space back would end the member: the database cannot be written in between.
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

  /** A half-filled file would hold on to the last free space of a full disk. */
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
