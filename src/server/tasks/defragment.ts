// Gives space back to the file system. A compaction frees pages inside the database file. Commits move the last pages of the file into
// free ones, but a member without writes has no commits. So each member compares its file with the most that its records would have
// taken in a new one during the last minutes, and has the backend shrink a much larger one. It waits, because history grows until the next
// compaction and needs the space again; only a member that is out of space shrinks its file as soon as that helps. Requests are served
// meanwhile, and clients and other members see no difference. Maintenance.Defragment does the same work on request.

import { errorText, Panic } from "#base";
import type { Environment } from "#config";
import type { Store } from "#mvcc";
import type { StorageBackend } from "#storage";
import type { MaintenanceStatistics } from "../metrics/maintenance-statistics.js";
import type { BackgroundTask } from "./background-task.js";
import type { NoSpace } from "./no-space.js";

/** A smaller file is left alone. */
const FILE_BYTES_MIN = 64 * 1024 * 1024;
/** A file is too large when it is larger by this factor than a new one would have been at any time in the present period and the one
 *  before. */
const GROWTH_MAX = 1.25;
const PERIOD_MS = 60_000;
/** After that the duty rests for this multiple of the time that it took. */
const REST_FACTOR = 4;

export class Defragment implements BackgroundTask {
  private running: Promise<void> | undefined;
  /** When the present period ends; undefined before the first. */
  private periodEnd: number | undefined;
  /** The most that the records would have taken in a new file, in the present period and in the one before. */
  private needed = 0;
  private neededBefore = Number.POSITIVE_INFINITY;
  private restUntil = 0;
  /** What the records took at the last rewrite of this period: another one gives space back only if they take less. */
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
    // While a snapshot, a backup or a hash reads old pages, their space would not come back.
    if (this.running !== undefined || this.backend.viewCount() > 0) return;
    this.run().catch((error: unknown) => this.report(error));
  }

  /** Rewrites the file. Calls that come while this is being done share it. */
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

  /** The file is as it was. */
  private report(error: unknown): void {
    const { logger, failure } = this.environment;
    logger.warn("failed to defragment", { error: errorText(error) });
    if (error instanceof Panic) failure.report(error);
  }
}
