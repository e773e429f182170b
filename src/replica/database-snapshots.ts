// Sends, receives and installs database snapshots, for followers that are too far behind to catch up from the
// log. A Raft snapshot holds only metadata (index, term and membership); the database snapshot that travels
// with it is a copy of the whole database. Raft's Snap message names the leader's last Raft snapshot, but the
// leader sends its current state, so that metadata is replaced.
//
// The receiver first stores and verifies the file. Only then does Raft get the message, and only if Raft
// accepts it does the file replace the database (log-snapshots.ts).

import type { DiskFile } from "#base";
import type { Environment } from "#config";
import { type ConfState, type MemberId, type RaftMessage, type RevisionLog, Snapshot } from "#proto";
import { type Snapshotter, type StorageBackend, withFile, writeSnapshot } from "#storage";
import type { Origin } from "./origin.js";
import type { Links, StateMachine } from "./ports.js";

const WITHHELD_RETRY_MS = 1000;

/** The replica that sends a snapshot. */
interface Sender {
  readonly origin: Pick<Origin, "backend" | "localId">;
  readonly committer: { readonly appliedIndex: number; readonly appliedTerm: number };
  readonly confState: ConfState;
  readonly links: Pick<Links, "sendSnapshot">;
  onSnapshotSent(to: MemberId, delivered: boolean): void;
}

/** Sends a Snap message together with a view of the applied state. */
export function sendDatabaseSnapshot(
  message: RaftMessage,
  sender: Sender,
  state: Pick<StateMachine, "isCorrupt" | "snapshotData">,
  { clock, logger }: Pick<Environment, "clock" | "logger">,
): void {
  const { committer, confState, links, origin } = sender;
  const { to } = message;
  // A corrupt database must not replace a good one, which could give the wrong data a majority.
  if (state.isCorrupt?.(origin.localId)) {
    logger.warn("not sending a database snapshot, because the CORRUPT alarm names this member", {
      to,
      remedy:
        "compare the hashes, and move leadership to a member with the right data; if that is this one, disarm the alarm",
    });
    return void clock.setTimer(WITHHELD_RETRY_MS, () => sender.onSnapshotSent(to, false));
  }
  const { appliedIndex, appliedTerm } = committer;
  message.snapshot = new Snapshot(appliedIndex, appliedTerm, confState, state.snapshotData());
  // The view is taken before anything else can be applied.
  origin.backend.openView().then(
    (view) => links.sendSnapshot({ message, open: () => view.exportSnapshot(), close: () => view.close() }),
    (error: unknown) => {
      logger.warn("failed to prepare a database snapshot", { to, error });
      sender.onSnapshotSent(to, false);
    },
  );
}

/**
 * Replaces the database by the one that was received with the Raft snapshot at `index`, and deletes older
 * received files.
 * `StorageBackend.replaceWith` describes the two callbacks.
 */
export async function installDatabaseSnapshot(
  snapshotter: Snapshotter,
  backend: StorageBackend,
  index: number,
  onReplaced?: () => void,
  prepare?: (log: RevisionLog) => Promise<void>,
): Promise<void> {
  await backend.replaceWith(snapshotter.databasePath(index), onReplaced, prepare);
  await snapshotter.removeOrphanDatabases(index + 1);
}

/** Stores incoming database snapshots until Raft decides to install them. */
export class SnapshotReceiver {
  private receivedCount = 0;
  /** Resolves when all snapshots that are arriving have finished. It never rejects. */
  private arriving: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly files: Pick<Origin, "disk" | "snapshotter" | "statistics"> & {
      readonly backend: Pick<StorageBackend, "checkFile">;
    },
    private readonly environment: Pick<Environment, "clock" | "logger">,
  ) {}

  /**
   * Verifies the database for the snapshot at `index`, and stores it durably. A second one with the same
   * index, which may arrive concurrently, replaces the first.
   */
  save(index: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const saving = this.receive(index, chunks);
    this.arriving = Promise.allSettled([this.arriving, saving]).then(() => {});
    return saving;
  }

  /** Waits for the snapshots that are arriving. Close their connections first, or this may take long. */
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

  private write(path: string, chunks: AsyncIterable<Uint8Array>): Promise<number> {
    return withFile(this.files.disk, path, "w+", async (file) => {
      const bytes = await writeSnapshot(file, chunks);
      await Promise.all([this.sync(file), this.files.backend.checkFile(path)]);
      return bytes;
    });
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
