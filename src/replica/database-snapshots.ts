// Database images between members. A follower that is too far behind for the log gets the whole database: raft's message
// says at which index, the image says what. The message that raft made names its last log snapshot; what is sent is newer,
// the state applied by now, so index, term and configuration are replaced by those of the image.
//
// A member that receives one writes the image beside its place first; only then does raft get the message, and only when raft
// accepts it does the image replace the content of the backend (log-snapshots.ts).

import type { DiskFile } from "#base";
import type { Environment } from "#config";
import type { RaftMessage, Snapshot, SnapshotTransfer } from "#proto";
import { type Snapshotter, type StorageBackend, writeSnapshot } from "#storage";
import type { Origin } from "./origin.js";

/** An image of the current state, and the message that announces it. @param snapshot index, term and configuration of what is
 *  applied */
export async function prepareSnapshotTransfer(
  backend: StorageBackend,
  message: RaftMessage,
  snapshot: Snapshot,
): Promise<SnapshotTransfer> {
  // The view is taken before anything else can be applied.
  const view = await backend.openView();
  message.snapshot = snapshot;
  return { message, open: () => view.exportSnapshot(), close: () => view.close() };
}

/** Makes the image that came with the log snapshot at `index` the content of the backend. Afterwards no start needs the file.
 *  @param onReplaced as for `StorageBackend.replaceWith` */
export async function installDatabaseSnapshot(
  snapshotter: Snapshotter,
  backend: StorageBackend,
  index: number,
  onReplaced?: () => void,
): Promise<void> {
  await backend.replaceWith(snapshotter.databasePath(index), onReplaced);
  await snapshotter.removeOrphanDatabases(index + 1);
}

/** Keeps the images that arrive until raft asks for them. */
export class SnapshotReceiver {
  private receivedCount = 0;
  /** Ends with the last of those that are arriving; never rejects. */
  private arriving: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly files: Pick<Origin, "disk" | "snapshotter" | "statistics"> & {
      readonly backend: Pick<StorageBackend, "checkFile">;
    },
    private readonly environment: Pick<Environment, "clock" | "logger">,
  ) {}

  /** Writes the image for the snapshot at `index` durably under its name, unless it is damaged. A second image of the same
   *  index, which may arrive at the same time, takes the place of the first. */
  save(index: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const saving = this.receive(index, chunks);
    this.arriving = Promise.allSettled([this.arriving, saving]).then(() => {});
    return saving;
  }

  /** Waits for the images that are arriving. Their connections must have ended, or it may take long. */
  async settle(): Promise<void> {
    await this.arriving;
  }

  private async receive(index: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const began = this.environment.clock.now();
    const temporary = this.files.snapshotter.temporaryDatabasePath(index, this.receivedCount++);
    let bytes: number;
    try {
      bytes = await this.write(temporary, chunks);
      await this.files.disk.rename(temporary, this.files.snapshotter.databasePath(index));
    } catch (error) {
      await this.discard(temporary);
      throw error;
    }
    await this.files.disk.syncDirectory(this.files.snapshotter.directory);
    this.files.statistics.receivedSnapshotSave.observe(this.secondsSince(began));
    this.environment.logger.info("saved database snapshot to disk", { "snapshot-index": index, bytes });
  }

  private async write(path: string, chunks: AsyncIterable<Uint8Array>): Promise<number> {
    const file = await this.files.disk.open(path, "w+");
    try {
      const bytes = await writeSnapshot(file, chunks);
      await Promise.all([this.sync(file), this.files.backend.checkFile(path)]);
      return bytes;
    } finally {
      await file.close();
    }
  }

  private async sync(file: DiskFile): Promise<void> {
    const began = this.environment.clock.now();
    await file.sync();
    this.files.statistics.receivedSnapshotFsync.observe(this.secondsSince(began));
  }

  private secondsSince(began: number): number {
    return (this.environment.clock.now() - began) / 1000;
  }

  private async discard(path: string): Promise<void> {
    try {
      await this.files.disk.remove(path);
    } catch (error) {
      this.environment.logger.warn("failed to remove an unfinished database snapshot", {
        path,
        error: String(error),
      });
    }
  }
}
