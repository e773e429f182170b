// Defragments the database automatically, to return free space to the file system. A compaction only frees
// pages inside the file. Commits then move the last pages into free ones, but a member without writes has no
// commits. So each member compares its file with the most space that its records needed during the last
// minutes, and shrinks a file that is much larger. It waits that long because history grows until the next
// compaction, and needs the space again. Only a member under the NOSPACE alarm shrinks its file as soon as
// that helps.
//
// Requests are served meanwhile. Maintenance.Defragment does the same work on demand.

import { errorText, Panic } from "#base";
import type { Environment } from "#config";
import type { Store } from "#mvcc";
import type { StorageBackend } from "#storage";
import type { MaintenanceStatistics } from "../metrics/maintenance-statistics.js";
import type { BackgroundTask } from "./background-task.js";
import type { NoSpace } from "./no-space.js";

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

export class Defragment implements BackgroundTask {
  private running: Promise<void> | undefined;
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
    private readonly store: Pick<Store, "logSpace">,
    private readonly backend: Pick<StorageBackend, "defragment" | "sizeOnDisk" | "viewCount">,
    private readonly noSpace: Pick<NoSpace, "hasAlarm">,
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
    if (this.running !== undefined || this.backend.viewCount() > 0) return;
    this.run().catch((error: unknown) => this.report(error));
  }

  /** Rewrites the file. Calls that arrive during a rewrite share it. */
  run(): Promise<void> {
    this.running ??= this.rewrite().finally(() => {
      this.running = undefined;
    });
    return this.running;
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
