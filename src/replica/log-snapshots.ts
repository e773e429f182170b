// Takes Raft snapshots and compacts the log. A Raft snapshot records that the database durably contains
// everything up to an index, so that the entries before it can be dropped. Its file holds only the index, the
// term and the membership. Crash safety depends on this order:
//
// 1. The WAL has the entries up to the index, and the database commits their effects.
// 2. The snapshot file is written and fsynced.
// 3. The WAL gets a record of the snapshot.
// 4. Raft's log in memory is compacted, and WAL segments with nothing newer are released.
//
// A snapshot is due after a number of entries, as in etcd, or after a number of bytes, whichever comes first.
// The entries that are kept for slow followers are limited in both ways too. This file also records and
// installs the snapshots that arrive from the leader, and purges old files.

import { errorText, isFullDisk, panic, type Timer } from "#base";
import { type Environment, lowered, type MemoryPlan } from "#config";
import type { ConfState, Entry, HardState, MemberId, RevisionLog, Snapshot } from "#proto";
import { BOOTSTRAP_TERM, type MemoryLogStorage, ProgressState, type RawNode, type Status } from "#raft";
import { WalSnapshot } from "#storage";
import type { Committer } from "./committer.js";
import { installDatabaseSnapshot } from "./database-snapshots.js";
import {
  CATCHUP_LOG_BYTES,
  DATABASE_STALL_MS,
  LAGGING_ENTRIES_MAX,
  LAGGING_LOG_BYTES,
  PURGE_INTERVAL_MS,
  QUEUED_ENTRY_BYTES,
  SNAPSHOT_LOG_BYTES,
  SPILL_FREE_BYTES_MIN,
  SPILL_SHARE_MAX,
} from "./limits.js";
import type { Origin } from "./origin.js";
import type { Links, StateMachine } from "./ports.js";
import type { SpilledLog } from "./spilled-log.js";

/** The replicated log that is compacted. */
export interface CutLog {
  readonly committer: Pick<Committer, "appliedIndex" | "appliedTerm" | "commit">;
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
  private workBeganMs = 0;
  /** Resolves when a spill file that is no longer needed has been deleted. */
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

  /**
   * Requests a snapshot after the current or the next batch, however few entries there are since the last
   * one.
   */
  request(): void {
    this.isRequested = true;
  }

  /** The memory of the entries that have piled up behind a snapshot whose disk has stalled. */
  get heldBytes(): number {
    if (this.work === undefined || this.environment.clock.now() - this.workBeganMs < DATABASE_STALL_MS)
      return 0;
    return this.bytesSince + (this.log.committer.appliedIndex - this.lastIndex) * QUEUED_ENTRY_BYTES;
  }

  /** Takes a snapshot when one is due; to be called after each applied batch. */
  onApplied(entries: readonly Entry[]): void {
    const index = this.log.committer.appliedIndex;
    for (const entry of entries) if (entry.index <= index) this.bytesSince += entry.data.length;
    const due =
      this.isRequested ||
      index - this.lastIndex > this.environment.config.snapshotCount ||
      this.bytesSince >= lowered(SNAPSHOT_LOG_BYTES, this.environment.bounds?.memory?.snapshotLogBytes);
    if (!due || this.work !== undefined || this.stopped) return;
    // At the next start, a snapshot from before the first election would be taken for that of a restore.
    if (this.log.committer.appliedTerm === BOOTSTRAP_TERM) return;
    this.workBeganMs = this.environment.clock.now();
    this.work = this.createSnapshot(index).then(
      () => {
        this.work = undefined;
        if (this.isRequested) this.onApplied([]);
      },
      (error: unknown) => {
        this.work = undefined;
        // The WAL keeps its segments until the disk has space for the snapshot.
        if (isFullDisk(error)) this.isRequested = true;
        else this.environment.failure.report(error);
      },
    );
  }

  /** Waits for the snapshot in progress, and drops the spilled entries. */
  async settle(): Promise<void> {
    await this.work;
    await this.dropping;
    await this.spilled.drop();
  }

  /**
   * The first step of installing a received snapshot, before anything is replaced: writes its metadata file,
   * and its WAL record together with the hard state that makes the record valid.
   */
  async recordSnapshot(snapshot: Snapshot, state: HardState | undefined): Promise<void> {
    const { snapshotter, wal } = this.origin;
    await this.settle();
    this.environment.logger.info("applying snapshot", { "snapshot-index": snapshot.index });
    await snapshotter.save(snapshot);
    await wal.saveSnapshot(new WalSnapshot(snapshot.index, snapshot.term, snapshot.confState), state);
  }

  /**
   * The second step: replaces the database by the one that came with the recorded snapshot. After a crash in
   * between, the next start finishes the installation (server/boot).
   */
  async installSnapshot(
    snapshot: Snapshot,
    onReplaced: () => void,
    prepare: (log: RevisionLog) => Promise<void>,
  ): Promise<void> {
    const { snapshotter, backend, leafCache } = this.origin;
    const install = (): Promise<void> =>
      installDatabaseSnapshot(snapshotter, backend, snapshot.index, onReplaced, prepare);
    await leafCache.useForSnapshot(backend, snapshotter.databasePath(snapshot.index), install);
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
    // A member that needs compacted entries gets the snapshot, so it must cover all of them.
    if (cut > index) panic("the log is compacted beyond its snapshot", { cut, index });
    if (storage.compact(cut)) logger.info("compacted Raft logs", { "compact-index": cut });
    wal.releaseTo(index);
  }

  /**
   * Keeps the entries that lagging members still need, in a file or else in memory.
   * @returns the index of the last entry that may be dropped from memory
   */
  private async prepareCut(index: number): Promise<number> {
    const { log, origin, spilled } = this;
    const { bounds, config } = this.environment;
    const cutFor = (needed: number): number =>
      cutIndex(spilled.memory, index, config.snapshotCatchupEntries, needed, bounds?.memory);
    await this.dropping;
    const usual = cutFor(Number.POSITIVE_INFINITY);
    const maySpill = spilled.bytes < spillBytesMax(origin.backend.sizeInUse(), bounds);
    if (maySpill && this.neededByAny < usual) {
      const hasRoom = (await origin.disk.freeBytes(origin.snapshotter.directory)) >= SPILL_FREE_BYTES_MIN;
      if (hasRoom && (await spilled.spill(this.neededByAny, usual))) return usual;
    }
    await spilled.drop();
    return cutFor(neededBehind(log.node.status(), (id) => log.links.reaches(id)));
  }

  /**
   * The lowest index after which any member needs entries that are still available. Disconnected members
   * count too, because one that is installing a snapshot does not respond for a while.
   */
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
    // Received snapshots up to the applied index are obsolete. A later one may be about to be installed,
    // however old its file is.
    const work: Promise<unknown>[] = [snapshotter.removeOrphanDatabases(this.log.committer.appliedIndex + 1)];
    if (maxWals > 0) work.push(wal.purge(maxWals));
    if (maxSnapshots > 0) work.push(snapshotter.purge(maxSnapshots));
    Promise.all(work)
      // Leftover files only cost space, and the next round tries again.
      .catch((error: unknown) => logger.warn("failed to purge files", { error: errorText(error) }))
      .finally(() => {
        this.isPurging = false;
      });
  }
}

/**
 * Returns the size to which the spill file may grow. It is 0 while memory holds as much. Under a memory
 * limit, the file also holds what memory would hold without one, unless a snapshot is smaller.
 */
function spillBytesMax(databaseBytes: number, bounds: Environment["bounds"]): number {
  const laggingBytes = lowered(LAGGING_LOG_BYTES, bounds?.memory?.laggingLogBytes);
  if (databaseBytes < (bounds?.spillFromBytes ?? laggingBytes / SPILL_SHARE_MAX)) return 0;
  return Math.max(SPILL_SHARE_MAX * databaseBytes, Math.min(databaseBytes, LAGGING_LOG_BYTES));
}

/**
 * Decides how far Raft's log in memory is compacted after a snapshot. Some entries always stay, for members
 * that lag a little. More stay for a connected member that is receiving a database snapshot or has just
 * installed one. Otherwise the log would be compacted again before it caught up, and it would need one
 * snapshot after another.
 * @param index the index of the Raft snapshot
 * @param catchupEntries how many entries stay in any case
 * @param needed the index after which connected members need the log, from `neededBehind`
 * @returns the index of the last entry to remove
 */
export function cutIndex(
  storage: Pick<MemoryLogStorage, "firstWithin">,
  index: number,
  catchupEntries: number,
  needed: number,
  memory?: MemoryPlan,
): number {
  const catchUpBytes = lowered(CATCHUP_LOG_BYTES, memory?.catchUpLogBytes);
  const usual = storage.firstWithin(index, catchupEntries, catchUpBytes) - 1;
  if (needed >= usual) return usual;
  const laggingBytes = lowered(LAGGING_LOG_BYTES, memory?.laggingLogBytes);
  const least = storage.firstWithin(index, LAGGING_ENTRIES_MAX, laggingBytes) - 1;
  return Math.min(usual, Math.max(least, needed));
}

/**
 * Returns the lowest index that any member accepted by `counts` has, or will have after its snapshot. Returns
 * Infinity if there is no such member.
 */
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
