// Defragments the database automatically, to return free space to the file system. A compaction only frees
// pages inside the file. Commits then move the last pages into free ones, but a member without writes has no
// commits. So each member compares its file with the most space that its records needed during the last
// minutes, and shrinks a file that is much larger. It waits that long because history grows until the next
// compaction, and needs the space again. Only a member under the NOSPACE alarm shrinks its file as soon as
// that helps.
//
// Requests are served meanwhile. Maintenance.Defragment does the same work on demand. Operators also call it
// to get deleted secrets off the disk, so it discards the restart caches too, which hold the names of keys.

import { errorText, Panic, WorkQueue, withDeadline } from "#base";
import type { Environment } from "#config";
import type { Store } from "#mvcc";
import type { StorageBackend } from "#storage";
import type { MaintenanceStatistics } from "../metrics/maintenance-statistics.js";
import type { BackgroundTask } from "./background-task.js";
import type { Compact } from "./compact.js";
import type { NoSpace } from "./no-space.js";
import type { SaveLeafCache } from "./save-leaf-cache.js";

/** A smaller file is left alone. */
const FILE_BYTES_MIN = 64 * 1024 * 1024;
/**
 * A file is too large if it exceeds by this factor the most that its records needed in the current and the
 * previous period.
 */
const GROWTH_MAX = 1.25;
const PERIOD_MS = 60_000;
/** After a defragmentation, the task waits for this multiple of its duration. */
const REST_FACTOR = 4;
/** How long a request waits for a compaction. etcd does not wait at all, and etcdctl times out after 5 s. */
const COMPACTION_WAIT_MS = 1000;

export class Defragment implements BackgroundTask {
  /** Whether a client has requested a defragmentation since the member started. */
  wasRequested = false;
  private readonly rewrites = new WorkQueue();
  /** When the present period ends; undefined before the first. */
  private periodEnd: number | undefined;
  /**
   * The most space that the records would have needed in a new file, in this period and in the previous one.
   */
  private needed = 0;
  private neededBefore = Number.POSITIVE_INFINITY;
  private restUntil = 0;
  /**
   * The space that the records needed at the last rewrite of this period. Another helps only if they need
   * less.
   */
  private neededAtRewrite = Number.POSITIVE_INFINITY;

  constructor(
    private readonly store: Pick<Store, "compactedRevision" | "logSpace">,
    private readonly backend: Pick<StorageBackend, "defragment" | "sizeOnDisk" | "viewCount">,
    private readonly noSpace: Pick<NoSpace, "hasAlarm">,
    private readonly compact: Pick<Compact, "onceFinished">,
    private readonly leafCache: Pick<SaveLeafCache, "discard">,
    private readonly statistics: MaintenanceStatistics,
    private readonly environment: Pick<Environment, "clock" | "failure" | "logger">,
  ) {}

  onTick(nowMs: number): void {
    this.needed = Math.max(this.needed, this.store.logSpace);
    this.periodEnd ??= nowMs + PERIOD_MS;
    const { noSpace, backend, store } = this;
    const hasShrunk = store.logSpace < this.neededAtRewrite;
    if (noSpace.hasAlarm && hasShrunk && backend.sizeOnDisk() > GROWTH_MAX * store.logSpace)
      return this.rewriteIfPossible(nowMs);
    if (nowMs < this.periodEnd) return;
    const size = backend.sizeOnDisk();
    const isTooLarge = size >= FILE_BYTES_MIN && size > GROWTH_MAX * Math.max(this.needed, this.neededBefore);
    this.neededBefore = this.needed;
    this.needed = 0;
    this.periodEnd = nowMs + PERIOD_MS;
    this.neededAtRewrite = Number.POSITIVE_INFINITY;
    if (isTooLarge) this.rewriteIfPossible(nowMs);
  }

  private rewriteIfPossible(nowMs: number): void {
    if (nowMs < this.restUntil) return;
    // While a snapshot, a backup or a hash still reads old pages, their space cannot be freed.
    if (this.statistics.defragmentsInFlight > 0 || this.backend.viewCount() > 0) return;
    this.rewrites.run(() => this.rewrite()).catch((error: unknown) => this.report(error));
  }

  /** Serves a client's request. It does not share a rewrite in progress, which misses later deletions. */
  async run(): Promise<void> {
    this.wasRequested = true;
    if (!(await this.awaitCompaction()))
      this.environment.logger.warn(
        "a compaction is still running; defragment again when it has finished, to remove the rest of its data",
        { "compact-revision": this.store.compactedRevision },
      );
    await this.rewrites.run(() => this.rewrite());
    await this.leafCache.discard();
  }

  /** Resolves to false if the compaction takes too long. */
  private awaitCompaction(): Promise<boolean> {
    const finished = new Promise<boolean>((resolve) =>
      // A live call would make the compaction urgent, which cancels the slow reads that delay it.
      this.compact.onceFinished(this.store.compactedRevision, { cancelled: true }, () => resolve(true)),
    );
    return withDeadline(finished, this.environment.clock, COMPACTION_WAIT_MS, () => false);
  }

  private async rewrite(): Promise<void> {
    const { store, backend, statistics } = this;
    const { clock, logger } = this.environment;
    const began = clock.now();
    const before = backend.sizeOnDisk();
    this.neededAtRewrite = store.logSpace;
    logger.info("starting defragment", { "current-db-size-bytes": before });
    if (backend.viewCount() > 0)
      logger.info("defragment is waiting until no backup or snapshot reads the database");
    statistics.defragmentsInFlight++;
    try {
      await backend.defragment();
    } finally {
      statistics.defragmentsInFlight--;
      const ended = clock.now();
      this.restUntil = ended + REST_FACTOR * (ended - began);
    }
    const took = clock.now() - began;
    statistics.defragment.observe(took / 1000);
    logger.info("finished defragmenting directory", {
      "current-db-size-bytes-diff": backend.sizeOnDisk() - before,
      "current-db-size-bytes": backend.sizeOnDisk(),
      took: `${took.toFixed(3)}ms`,
    });
  }

  /** Logs a failed rewrite, which leaves the database as it was. */
  private report(error: unknown): void {
    const { logger, failure } = this.environment;
    logger.warn("failed to defragment", { error: errorText(error) });
    if (error instanceof Panic) failure.report(error);
  }
}
