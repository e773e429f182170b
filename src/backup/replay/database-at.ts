// Builds the database of a restore point, from which restore.ts makes a data directory.

import { existsSync } from "node:fs";
import type { Logger } from "#base";
import { formatTime } from "#base";
import { allOrNothing, NodeDisk } from "#storage";
import { choose } from "./choose.js";
import type { Inventory } from "./inventory.js";
import type { Route } from "./route.js";
import { BackupSource, type SourceOptions } from "./source.js";
import type { ResolvedPoint, RestorePoint } from "./types.js";

/** The TTL of a lease that a full backup no longer has. Its owner has this long to renew it. */
const LOST_LEASE_TTL_SECONDS = 60;

export interface RestoredPoint extends ResolvedPoint {
  /** The arguments of `etcdutl snapshot restore` that give this state even if the location changes. */
  readonly pinned: readonly string[];
}

interface Request extends SourceOptions {
  readonly snapshotPath: string;
  readonly point?: RestorePoint;
  readonly dataDir: string;
  readonly skipHashCheck: boolean;
}

/**
 * Calls `use` with a verified database file. Temporary files go into the data directory, because its parent
 * may be a small or read-only file system. It is removed again if it was created here and the restore fails.
 */
export async function withDatabaseAt(
  request: Request,
  logger: Logger,
  use: (path: string) => Promise<void>,
): Promise<RestoredPoint> {
  const { snapshotPath, dataDir, point = "newest" } = request;
  const hash = request.skipHashCheck ? "ignored" : "required";
  const source = await BackupSource.open(snapshotPath, request, {
    scratchParent: dataDir,
    hash,
    isForKeys: false,
  });
  const build = async (): Promise<RestoredPoint> => {
    await new NodeDisk().makeDirectory(dataDir);
    const route = await source.routeTo(point);
    const revision = await useEndOf(source, route, logger, use);
    const { timeMs, history, backup } = route;
    return {
      revision,
      timeMs,
      history: history?.id,
      backup,
      pinned: pinnedArguments(source, route, point, revision),
    };
  };
  return allOrNothing(existsSync(dataDir) ? [] : [dataDir], build).finally(() => source.close());
}

/** Returns the revision. */
async function useEndOf(
  source: BackupSource,
  route: Route,
  logger: Logger,
  use: (path: string) => Promise<void>,
): Promise<number> {
  const backup = await source.startOf(route);
  const isRewound = route.revision !== undefined && route.revision < backup.revision;
  if (route.segments.length === 0 && route.revision === backup.revision) {
    await use(backup.path);
    return backup.revision;
  }
  return source.withStateAt(route, undefined, async ({ path, replayer }) => {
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
    await use(path);
    return replayer.revision;
  });
}

function pinnedArguments(
  source: BackupSource,
  route: Route,
  point: RestorePoint,
  revision: number,
): string[] {
  const byRevision = ["--at-revision", String(revision)];
  if (route.history === undefined)
    return [source.pathOf(route.backup), ...(point !== "newest" && "revision" in point ? byRevision : [])];
  // Users and leases can change while the revision stays the same, so a time is not replaced by its revision.
  const at = point !== "newest" && "timeMs" in point ? ["--at", formatTime(point.timeMs)] : byRevision;
  return [source.name, "--history", route.history.id, ...at];
}

/**
 * Returns the arguments of `etcdutl snapshot restore` for the newest state, from the names of files alone.
 * @throws OfflineError if that state is incomplete or ambiguous
 */
export function newestArguments(inventory: Inventory): string[] {
  const choice = choose(inventory, "newest")!;
  if ("backup" in choice) return [`${inventory.location.replace(/\/+$/, "")}/${choice.backup.name}`];
  return [
    inventory.location,
    "--history",
    choice.history.id,
    "--at-revision",
    String(choice.span.to.revision),
  ];
}
