// Builds the database of a restore point, from which restore.ts makes a data directory.

import { formatTime, isInFuture, type Logger } from "#base";
import { HISTORY_CAUSES, type History } from "#cluster";
import { lineageOfArchive, lineageOfBackup } from "../labels.js";
import { fileIn } from "../store/index.js";
import { type BumpRequest, checkBump } from "./check-bump.js";
import { choose } from "./choose.js";
import type { Inventory } from "./inventory.js";
import { linesOf } from "./lines.js";
import type { Route } from "./route.js";
import { BackupSource, type SourceOptions } from "./source.js";
import type { ResolvedPoint, RestorePoint } from "./types.js";

/** The TTL of a lease that a full backup no longer has. Its owner has this long to renew it. */
const LOST_LEASE_TTL_SECONDS = 60;

export interface RestoredPoint extends Omit<ResolvedPoint, "historyId"> {
  /** For a time: when the archive recorded the next entry, if it has one. */
  readonly nextMs: number | undefined;
  /** See `Route`. */
  readonly completeMs: number | undefined;
  /** The arguments of `etcdutl snapshot restore` that give this state even if the location changes. */
  readonly pinned: readonly string[];
}

interface Request extends SourceOptions, BumpRequest {
  readonly snapshotPath: string;
  readonly point?: RestorePoint;
  /** An existing directory for temporary files. */
  readonly scratchParent: string;
  readonly skipHashCheck: boolean;
}

/**
 * Calls `use` with a verified database file.
 * @param use also gets the history of the state, if the labels know it and the database does not, and the
 *   amount of the bump
 */
export async function withDatabaseAt(
  request: Request,
  logger: Logger,
  use: (path: string, history: History | undefined, bumpRevision: number) => Promise<void>,
): Promise<RestoredPoint> {
  const { snapshotPath, scratchParent, point = "newest" } = request;
  const hash = request.skipHashCheck ? "ignored" : "required";
  const warn = (message: string): void => logger.warn(message);
  const source = await BackupSource.open(
    snapshotPath,
    { ...request, warn },
    {
      scratchParent,
      hash,
      isForKeys: false,
    },
  );
  const isPinned =
    source.listed === undefined || (point !== "newest" && "revision" in point && point.index !== undefined);
  const bump = { ...request, isPinned, warn };
  const build = async (): Promise<RestoredPoint> => {
    const wanted = await source.routeTo(point);
    try {
      const route = await source.intact(wanted);
      const labeled = labeledHistory(source, route);
      const start = await source.startOf(route);
      const isInDatabase = labeled?.id === start.historyId;
      const { revision, index } = await useEndOf(source, route, logger, async (path, reached) => {
        const [file, isRewound] = [source.pathOf(route.backup), reached < start.revision];
        const amount = await checkBump({ ...bump, file, revision: reached, isRewound }, source.listed);
        return use(path, isInDatabase ? undefined : labeled, amount);
      });
      const { history, backup, nextMs, completeMs } = route;
      const pinned = pinnedArguments(source, route, point, revision, index);
      const timeMs = credibleTime(source, route);
      return { revision, timeMs, nextMs, completeMs, history: history?.id, backup, pinned };
    } catch (error) {
      throw await source.explained(error, wanted.backup);
    }
  };
  return build().finally(() => source.close());
}

async function useEndOf(
  source: BackupSource,
  route: Route,
  logger: Logger,
  use: (path: string, revision: number) => Promise<void>,
): Promise<{ revision: number; index: number }> {
  const backup = await source.startOf(route);
  const isRewound = route.revision !== undefined && route.revision < backup.revision;
  if (route.segments.length === 0 && route.revision === backup.revision) {
    await use(backup.path, backup.revision);
    return backup;
  }
  return source.withStateAt(route, undefined, async ({ path, replayer }, index) => {
    source.releaseBackup();
    if (isRewound) {
      logger.warn(
        "only the keys are restored to this revision; users, roles and leases are those of the backup",
        {
          "backup-revision": backup.revision,
          "leases-granted-again": replayer.grantMissingLeases(LOST_LEASE_TTL_SECONDS),
          "their-ttl": `${LOST_LEASE_TTL_SECONDS}s`,
        },
      );
    }
    await replayer.flush();
    await replayer.close();
    await use(path, replayer.revision);
    return { revision: replayer.revision, index };
  });
}

/** A full backup from before its cluster had a history ID has none, or still that of the cluster's parent. */
function labeledHistory({ listed }: BackupSource, { history, backup }: Route): History | undefined {
  if (listed === undefined) return undefined;
  const { labels } = listed;
  const lineage =
    (history && lineageOfArchive(labels, history.clusterId, history.id)) ?? lineageOfBackup(labels, backup);
  const origin = labels.histories.find(({ id }) => id === lineage?.id);
  const cause = HISTORY_CAUSES.find((one) => one === origin?.cause) ?? "upgrade";
  return lineage && { ...lineage, cause, createdMs: origin?.createdMs ?? 0 };
}

function credibleTime(source: BackupSource, { timeMs }: Route): number | undefined {
  if (timeMs === undefined || !isInFuture(timeMs, Date.now())) return timeMs;
  source.warn(
    `the time of this state is unknown: the backup says ${formatTime(timeMs)}, so a clock is wrong`,
  );
  return undefined;
}

function pinnedArguments(
  source: BackupSource,
  { history, backup }: Route,
  point: RestorePoint,
  revision: number,
  index: number,
): string[] {
  const byRevision = ["--at-revision", String(revision)];
  if (history === undefined)
    return [source.pathOf(backup), ...(point !== "newest" && "revision" in point ? byRevision : [])];
  // Members with their own directories share the history ID, but not always the name of the archive.
  const lines = linesOf(source.listed!).filter((line) => line.history !== undefined);
  const id = lines.find((line) => line.history === history)?.lineage?.id;
  const isUnique = id !== undefined && lines.filter(({ lineage }) => lineage?.id === id).length === 1;
  return [source.name, "--history", isUnique ? id : history.id, ...byRevision, "--at-index", String(index)];
}

/**
 * Returns the arguments of `etcdutl snapshot restore` for the newest state, from the names of files alone.
 * @throws OfflineError if that state is incomplete or ambiguous
 */
export function newestArguments(inventory: Inventory): string[] {
  const choice = choose(inventory, "newest", Date.now())!;
  if ("backup" in choice) return [fileIn(inventory, choice.backup.name)];
  const { history, span } = choice;
  return [inventory.location, "--history", history.id, "--at-revision", String(span.to.revision)];
}
