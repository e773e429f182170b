// Log snapshots. A snapshot records that the backend durably has everything up to an index, so that the log can be cut there. The
// state itself is in the backend; the snapshot file only holds index, term and membership.
//
// Order, which is what a crash at any point rests on:
//   1. the WAL has the entries up to the index, and the backend commits their effects,
//   2. the snapshot file is written and synced,
//   3. the log gets a record that the snapshot exists,
//   4. raft's log in memory is cut, and segments that hold nothing newer are released.
//
// A snapshot is due after more than a number of entries, as in etcd, or after a number of bytes, whichever comes first; entries kept behind it for slow
// followers are bounded both ways too.

import { errorText, isFullDisk, type Timer } from "#base";
import type { Environment } from "#config";
import type { ConfState, Entry, HardState, MemberId, Snapshot } from "#proto";
import { type MemoryLogStorage, ProgressState, type RawNode, type Status } from "#raft";
import { WalSnapshot } from "#storage";
import type { Committer } from "./committer.js";
import { installDatabaseSnapshot } from "./database-snapshots.js";
import {
  CATCHUP_LOG_BYTES,
  LAGGING_ENTRIES_MAX,
  LAGGING_LOG_BYTES,
  PURGE_INTERVAL_MS,
  SNAPSHOT_LOG_BYTES,
  SPILL_FREE_BYTES_MIN,
  SPILL_FROM_BYTES,
  SPILL_SHARE_MAX,
} from "./limits.js";
import type { Origin } from "./origin.js";
import type { Links, StateMachine } from "./ports.js";
import type { SpilledLog } from "./spilled-log.js";

/** The log that is cut. */
export interface CutLog {
  readonly committer: Pick<Committer, "appliedIndex" | "commit">;
  /** The configuration as of the applied index. */
  readonly confState: ConfState;
  readonly node: Pick<RawNode, "status">;
  readonly links: Pick<Links, "reaches">;
  /** Resolves once the WAL has the entries up to `index`. Undefined if it has them already. */
  whenDurable(index: number): Promise<void> | undefined;
}

export class LogSnapshots {
  /** Index of the last snapshot taken. */
  private lastIndex: number;
  private bytesSince = 0;
  private isRequested = false;
  private work: Promise<void> | undefined;
  /** Ends when a file of entries that no member needed any more is gone. */
  private dropping: Promise<void> | undefined;
  private purgeTimer: Timer | undefined;
  private isPurging = false;
  private stopped = false;

  constructor(
    private readonly origin: Origin,
    private readonly state: Pick<StateMachine, "snapshotData">,
    private readonly spilled: SpilledLog,
    private readonly log: CutLog,
    private readonly environment: Pick<Environment, "bounds" | "clock" | "config" | "failure" | "logger">,
  ) {
    this.lastIndex = origin.snapshot?.index ?? 0;
  }

  start(): void {
    this.purgeTimer = this.environment.clock.setTimer(PURGE_INTERVAL_MS, () => this.purge());
  }

  stop(): void {
    this.stopped = true;
    if (this.purgeTimer !== undefined) this.environment.clock.clearTimer(this.purgeTimer);
    this.purgeTimer = undefined;
  }

  /** Takes a snapshot with the next batch, or with the present one, however few entries there are since the last. */
  request(): void {
    this.isRequested = true;
  }

  /** Takes a snapshot when one is due; to be called after each applied batch. */
  onApplied(entries: readonly Entry[]): void {
    for (const entry of entries) this.bytesSince += entry.data.length;
    const index = this.log.committer.appliedIndex;
    const due =
      this.isRequested ||
      index - this.lastIndex > this.environment.config.snapshotCount ||
      this.bytesSince >= SNAPSHOT_LOG_BYTES;
    if (!due || this.work !== undefined || this.stopped) return;
    this.work = this.createSnapshot(index).then(
      () => {
        this.work = undefined;
        if (this.isRequested) this.onApplied([]);
      },
      (error: unknown) => {
        this.work = undefined;
        // The log keeps its segments until there is room.
        if (isFullDisk(error)) this.isRequested = true;
        else this.environment.failure.report(error);
      },
    );
  }

  /** Waits for the snapshot under way. No member gets old entries from this one afterwards. */
  async settle(): Promise<void> {
    await this.work;
    await this.dropping;
    await this.spilled.drop();
  }

  /** A received snapshot: its file, and its record in the log together with the state without which the record would not
   *  count, before anything is replaced. */
  async recordSnapshot(snapshot: Snapshot, state: HardState | undefined): Promise<void> {
    const { snapshotter, wal } = this.origin;
    await this.settle();
    this.environment.logger.info("applying snapshot", { "snapshot-index": snapshot.index });
    await snapshotter.save(snapshot);
    await wal.saveSnapshot(new WalSnapshot(snapshot.index, snapshot.term, snapshot.confState), state);
  }

  /** Makes the image that came with an announced snapshot the member's state. After a crash in between, the next start finishes
   *  the installation (server/boot). */
  async installSnapshot(snapshot: Snapshot, onReplaced: () => void): Promise<void> {
    const { snapshotter, backend, keptHeads } = this.origin;
    const install = (): Promise<void> =>
      installDatabaseSnapshot(snapshotter, backend, snapshot.index, onReplaced);
    await keptHeads.useForSnapshot(backend, snapshotter.databasePath(snapshot.index), install);
    this.lastIndex = snapshot.index;
    this.bytesSince = 0;
    this.environment.logger.info("applied snapshot", { "snapshot-index": snapshot.index });
  }

  private async createSnapshot(index: number): Promise<void> {
    const { log, origin, state } = this;
    const storage = this.spilled.memory;
    const { clock, logger } = this.environment;
    const { snapshotter, wal, statistics } = origin;
    this.lastIndex = index;
    this.bytesSince = 0;
    this.isRequested = false;
    const { confState } = log;
    const data = state.snapshotData();
    await log.whenDurable(index);
    const snapshot = storage.createSnapshot(index, confState, data);
    if (snapshot === undefined) return;
    await log.committer.commit();
    const began = clock.now();
    await snapshotter.save(snapshot);
    statistics.snapSave.observe((clock.now() - began) / 1000);
    await wal.saveSnapshot(new WalSnapshot(snapshot.index, snapshot.term, snapshot.confState));
    logger.info("saved snapshot", { "snapshot-index": index });
    const cut = await this.prepareCut(index);
    if (storage.compact(cut)) logger.info("compacted Raft logs", { "compact-index": cut });
    wal.releaseTo(index);
  }

  /** Keeps what members that lag still need, in a file or else in memory. @returns the index of the last entry that may leave the memory */
  private async prepareCut(index: number): Promise<number> {
    const { log, origin, spilled } = this;
    const { bounds, config } = this.environment;
    const cutFor = (needed: number): number =>
      cutIndex(spilled.memory, index, config.snapshotCatchupEntries, needed);
    await this.dropping;
    const usual = cutFor(Number.POSITIVE_INFINITY);
    const databaseBytes = origin.backend.sizeInUse();
    const maySpill =
      databaseBytes >= (bounds?.spillFromBytes ?? SPILL_FROM_BYTES) &&
      spilled.bytes < SPILL_SHARE_MAX * databaseBytes;
    if (maySpill && this.neededByAny < usual) {
      const hasRoom = (await origin.disk.freeBytes(origin.snapshotter.directory)) >= SPILL_FREE_BYTES_MIN;
      if (hasRoom && (await spilled.spill(this.neededByAny, usual))) return usual;
    }
    await spilled.drop();
    return cutFor(neededBehind(log.node.status(), (id) => log.links.reaches(id)));
  }

  /** Index behind which members need the log, of those that it can still help. One that installs an image answers nothing for a while. */
  private get neededByAny(): number {
    const first = this.spilled.firstIndex();
    return neededBehind(this.log.node.status(), (_, has) => has + 1 >= first);
  }

  private purge(): void {
    if (this.stopped) return;
    this.purgeTimer = this.environment.clock.setTimer(PURGE_INTERVAL_MS, () => this.purge());
    // On a hung disk, each further round would block more threads of Node's pool.
    if (this.isPurging) return;
    this.isPurging = true;
    const { config, logger } = this.environment;
    const { wal, snapshotter } = this.origin;
    const { maxWals, maxSnapshots } = config;
    const { spilled } = this;
    const isUnneeded = spilled.bytes > 0 && this.neededByAny + 1 >= spilled.memory.firstIndex();
    if (isUnneeded && this.work === undefined) this.dropping = spilled.drop();
    // Raft refuses an image that brings nothing new. One behind the applied index may be about to be installed, however old it is.
    const work: Promise<unknown>[] = [snapshotter.removeOrphanDatabases(this.log.committer.appliedIndex + 1)];
    if (maxWals > 0) work.push(wal.purge(maxWals));
    if (maxSnapshots > 0) work.push(snapshotter.purge(maxSnapshots));
    Promise.all(work)
      // Old files that stay cost space, not safety; the next round tries again.
      .catch((error: unknown) => logger.warn("failed to purge files", { error: errorText(error) }))
      .finally(() => {
        this.isPurging = false;
      });
  }
}

/**
 * How much of raft's log in memory may go after a log snapshot. Some entries stay for members that lag a little. A member that
 * is connected and lags more, because it is receiving a database image or has just installed one, keeps what follows its
 * position: otherwise the log would be cut again before it arrives there, and it would need one image after another.
 * @param index of the log snapshot
 * @param catchupEntries entries that stay in any case
 * @param needed index behind which connected members need the log, as `neededBehind` finds it
 * @returns the index of the last entry to remove
 */
export function cutIndex(
  storage: Pick<MemoryLogStorage, "firstWithin">,
  index: number,
  catchupEntries: number,
  needed: number,
): number {
  const usual = storage.firstWithin(index, catchupEntries, CATCHUP_LOG_BYTES) - 1;
  if (needed >= usual) return usual;
  const least = storage.firstWithin(index, LAGGING_ENTRIES_MAX, LAGGING_LOG_BYTES) - 1;
  return Math.min(usual, Math.max(least, needed));
}

/** Returns the lowest index up to which a member that counts has the log, or will have it with its image. Infinity: no limit. */
export function neededBehind(
  { id, members }: Pick<Status, "id" | "members">,
  counts: (id: MemberId, has: number) => boolean,
): number {
  let lowest = Number.POSITIVE_INFINITY;
  for (const member of members) {
    // While entries are pipelined, `next` runs ahead of what has arrived.
    const has =
      member.state === ProgressState.Replicate ? Math.max(member.match, member.received) : member.next - 1;
    if (member.id !== id && counts(member.id, has)) lowest = Math.min(lowest, has);
  }
  return lowest;
}
