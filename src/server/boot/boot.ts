// The first step of starting a member: locks its data directory, and opens its database and its WAL. plan.ts
// decides whether this is a first start, a join or a restart. If any step fails, everything that was opened
// is closed again.

import type { Disk, Logger, Panic } from "#base";
import type { Member } from "#cluster";
import { dataDirOf, type Environment } from "#config";
import type { MemberId } from "#proto";
import { type Origin, ReplicaStatistics } from "#replica";
import {
  databasePaths,
  KeptFile,
  KeptIndex,
  LeafCache,
  openDataDir,
  restartCachePaths,
  Snapshotter,
  type StorageBackend,
} from "#storage";
import type { Joined } from "../auto-join/joined.js";
import { HistoryFile } from "../history/history-file.js";
import { KeptTokens, TOKENS_FILE } from "../kept-tokens.js";
import {
  type BootContext,
  type BootQuestions,
  closeAll,
  type LocalMember,
  type MemberFiles,
  type OpenFiles,
} from "./open-files.js";
import { type ClusterSources, openOrCreateLog } from "./plan.js";
import { RemovalMark } from "./removal-mark.js";

const MEBIBYTE = 1024 * 1024;

export interface BootOptions
  extends ClusterSources,
    Pick<BootContext, "onForcing">,
    Pick<Environment, "config" | "clock" | "logger" | "failure" | "bounds" | "random"> {
  readonly disk: Disk;
  readonly openBackend: (snapDirectory: string) => Promise<StorageBackend>;
  readonly ask: BootQuestions;
}

/** A member whose files are open, from which `openServer` creates a running server. */
export interface Booted extends Pick<LocalMember, "isForced" | "parentIndex"> {
  readonly clusterId: bigint;
  readonly localId: MemberId;
  /** The members of the running cluster that this member has just joined; otherwise empty. */
  readonly learned: readonly Member[];
  /** With --auto-join, how the member has found its place. */
  readonly joined?: Joined;
  readonly origin: Origin;
  readonly files: OpenFiles;
  readonly keptIndex: KeptIndex;
  readonly keptTokens: KeptTokens;
  readonly historyFile: HistoryFile;
  readonly removalMark: RemovalMark;
}

export async function boot(options: BootOptions): Promise<Booted> {
  const files: OpenFiles = [];
  try {
    return await openMemberFiles(options, files);
  } catch (error) {
    await closeAll(files).catch((again: unknown) => {
      // Only log this error, because the reason why the start failed matters more.
      options.logger.warn("failed to close files", { error: again });
    });
    throw error;
  }
}

export type FileOptions = Pick<
  BootOptions,
  "clock" | "config" | "disk" | "logger" | "openBackend" | "random"
>;

/** Locks the data directory, and opens everything but the WAL. */
export async function openFiles(
  { clock, config, disk, logger, openBackend, random }: FileOptions,
  files: OpenFiles,
  walOptions: MemberFiles["walOptions"],
): Promise<MemberFiles> {
  const dataDir = await openDataDir(disk, { dataDir: dataDirOf(config), walDir: config.walDir, logger });
  files.push(() => dataDir.release());
  const { memberDirectory, walDirectory, snapDirectory } = dataDir;
  const snapshotter = new Snapshotter(disk, snapDirectory, logger);
  await snapshotter.removeLeftovers();
  const backend = await openBackend(snapDirectory);
  files.push(() => backend.close());
  const historyFile = new HistoryFile(disk, { member: memberDirectory, wal: walDirectory }, logger);
  const removalMark = new RemovalMark(disk, memberDirectory);
  await removalMark.load();
  const opened = { dataDir, snapshotter, backend, historyFile, removalMark };
  return { ...opened, config, clock, disk, files, walOptions, logger, random };
}

async function openMemberFiles(options: BootOptions, files: OpenFiles): Promise<Booted> {
  const { ask, config, disk, logger, clock, failure, onForcing } = options;
  const statistics = new ReplicaStatistics(clock);
  const parts = await openFiles(options, files, {
    segmentBytes: options.bounds?.walSegmentBytes,
    unsafeNoFsync: config.unsafeNoFsync,
    logger,
    clock,
    syncTimes: statistics.walFsync,
    writeTimes: statistics.walWrite,
    onFailure: (panic: Panic) => failure.report(panic),
  });
  const { backend, dataDir, historyFile, removalMark, snapshotter } = parts;
  const { memberDirectory, snapDirectory } = dataDir;
  await defragmentIfWorthwhile(backend, config.bootstrapDefragThresholdMegabytes, logger);
  const log = await openOrCreateLog({ ...parts, ask, onForcing }, options);
  await dataDir.pinWal();
  const { clusterId, localId, learned, isForced, parentIndex } = log;
  const { bbolt } = databasePaths(snapDirectory);
  const caches = restartCachePaths(memberDirectory);
  const keptIndex = new KeptIndex(disk, caches.index, bbolt, logger);
  const leafCache = new LeafCache(disk, caches.heads, logger, options.bounds?.leafCacheBytes);
  const origin = { ...log, disk, backend, leafCache, snapshotter, statistics };
  const tokensFile = new KeptFile(disk, `${memberDirectory}/${TOKENS_FILE}`, logger);
  const keptTokens = new KeptTokens(tokensFile, clock, logger);
  return {
    clusterId,
    localId,
    learned,
    files,
    origin,
    keptIndex,
    keptTokens,
    historyFile,
    removalMark,
    isForced,
    parentIndex,
  };
}

/** Implements --bootstrap-defrag-threshold-megabytes. */
async function defragmentIfWorthwhile(
  backend: StorageBackend,
  thresholdMegabytes: number,
  logger: Logger,
): Promise<void> {
  if (thresholdMegabytes === 0) return;
  const fields = {
    "current-db-size-bytes": backend.sizeOnDisk(),
    "current-db-size-in-use-bytes": backend.sizeInUse(),
    "threshold-bytes": thresholdMegabytes * MEBIBYTE,
  };
  const free = backend.sizeOnDisk() - backend.sizeInUse();
  if (free < thresholdMegabytes * MEBIBYTE) return logger.info("Skipping defragmentation", fields);
  logger.info("defragmenting before the member starts", fields);
  await backend.defragment();
}
