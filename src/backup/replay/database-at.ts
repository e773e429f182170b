// Builds the database of a restore point, from which restore.ts makes a data directory.

import { existsSync } from "node:fs";
import { formatTime, isInFuture, type Logger } from "#base";
import { HISTORY_CAUSES, type History } from "#cluster";
import { OfflineError } from "#offline";
import { allOrNothing, NodeDisk } from "#storage";
import { IDLE_WAIT_MS } from "../archive/schedule.js";
import { lineageOfArchive, lineageOfBackup } from "../labels.js";
import { choose } from "./choose.js";
import type { Inventory } from "./inventory.js";
import { linesOf, successorsOf } from "./lines.js";
import type { Route } from "./route.js";
import { BackupSource, type SourceOptions } from "./source.js";
import type { ResolvedPoint, RestorePoint } from "./types.js";

/** The TTL of a lease that a full backup no longer has. Its owner has this long to renew it. */
const LOST_LEASE_TTL_SECONDS = 60;
/** A cluster whose archive has not advanced for this long is taken to have stopped. */
const STOPPED_MS = 4 * IDLE_WAIT_MS;

export interface RestoredPoint extends Omit<ResolvedPoint, "historyId"> {
  /** For a time: when the archive recorded the next entry, if it has one. */
  readonly nextMs: number | undefined;
  /** The arguments of `etcdutl snapshot restore` that give this state even if the location changes. */
  readonly pinned: readonly string[];
}

interface Request extends SourceOptions {
  readonly snapshotPath: string;
  readonly point?: RestorePoint;
  readonly dataDir: string;
  readonly skipHashCheck: boolean;
  readonly bumpRevision: number;
  /** The ID of the cluster that the restore creates, in hex. */
  readonly newClusterId: string;
  readonly memberCount: number;
}

/**
 * Calls `use` with a verified database file. Temporary files go into the data directory, because its parent
 * may be a small or read-only file system. It is removed again if it was created here and the restore fails.
 * @param use also gets the history of the state, if the labels know it and the database does not
 */
export async function withDatabaseAt(
  request: Request,
  logger: Logger,
  use: (path: string, history: History | undefined) => Promise<void>,
): Promise<RestoredPoint> {
  const { snapshotPath, dataDir, point = "newest" } = request;
  const hash = request.skipHashCheck ? "ignored" : "required";
  const source = await BackupSource.open(
    snapshotPath,
    { ...request, warn: (message) => logger.warn(message) },
    {
      scratchParent: dataDir,
      hash,
      isForKeys: false,
    },
  );
  const build = async (): Promise<RestoredPoint> => {
    await new NodeDisk().makeDirectory(dataDir);
    const wanted = await source.routeTo(point);
    try {
      const route = await source.intact(wanted);
      const labeled = labeledHistory(source, route);
      const isInDatabase = labeled?.id === (await source.startOf(route)).historyId;
      const { revision, index } = await useEndOf(source, route, logger, (path, reached) => {
        checkBump(source, route, reached, request);
        return use(path, isInDatabase ? undefined : labeled);
      });
      const { history, backup, nextMs } = route;
      const pinned = pinnedArguments(source, route, point, revision, index);
      return { revision, timeMs: credibleTime(source, route), nextMs, history: history?.id, backup, pinned };
    } catch (error) {
      throw await source.explained(error, wanted.backup);
    }
  };
  return allOrNothing(existsSync(dataDir) ? [] : [dataDir], build).finally(() => source.close());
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

/**
 * --bump-revision is meant to pass every revision that clients have seen. After an earlier restore with the
 * same flag, the same amount no longer does. The amount is not raised here, because all members must use the
 * same one, whatever their copies of the backups contain.
 */
function checkBump(source: BackupSource, { backup }: Route, revision: number, request: Request): void {
  const { bumpRevision, newClusterId, memberCount, point = "newest" } = request;
  if (bumpRevision === 0 || source.listed === undefined) return;
  const bumped = revision + bumpRevision;
  const higher = successorsOf(source.listed, backup)
    .flatMap(({ clusterId, history }) => history?.spans.map((span) => ({ clusterId, ...span })) ?? [])
    .filter(({ to }) => to.revision > bumped);
  if (higher.length === 0) return;
  const highest = Math.max(...higher.map(({ to }) => to.revision));
  const problem =
    `--bump-revision ${bumpRevision} leads to revision ${bumped}, but the archive shows that clients have seen revision ${highest}: ` +
    `restore every member with --bump-revision ${highest - revision + bumpRevision}`;
  // The other members of this very restore may be running and archiving already, if they are a quorum.
  if (
    memberCount < 3 ||
    higher.some(({ clusterId, from }) => clusterId !== newClusterId || from.revision < bumped)
  )
    throw new OfflineError(problem);
  const isPinned = point !== "newest" && "revision" in point && point.index !== undefined;
  if (!isPinned && higher.every(({ to }) => Date.now() - to.timeMs > STOPPED_MS))
    throw new OfflineError(
      `${problem}. To join members that are already restored, use the arguments that their restore printed`,
    );
  source.warn(`${problem}, unless this member joins others that were restored with the same arguments`);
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
  if ("backup" in choice) return [`${inventory.location.replace(/\/+$/, "")}/${choice.backup.name}`];
  return [
    inventory.location,
    "--history",
    choice.history.id,
    "--at-revision",
    String(choice.span.to.revision),
  ];
}
