// Assembles a member from its configuration, and binds it to this machine's disk, clock and network. `boot`
// in the server module opens the data directory and decides between a first start, a join and a restart. This
// file supplies what `boot` needs, and builds the server and its peer connections from the result. Nothing is
// served yet; etcd.ts does that.

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import {
  DiskError,
  errorText,
  Failure,
  isBundled,
  LEAVE_EXTERNAL,
  type Logger,
  NODE_CLOCK,
  Panic,
  SeededRandom,
} from "#base";
import { dialOptionsOf } from "#certificates";
import { ConfigError, dataDirOf, type EtcdConfig, type MemoryPlan } from "#config";
import { discoverCluster } from "#discovery";
import type { ZapShapedLogger } from "#observability";
import { Ask, PeerHttpClient, Peers } from "#peer";
import { ETCD_VERSION } from "#proto";
import { type AuditQueue, boot, openServer, RemovedError, type Server } from "#server";
import {
  BboltBackend,
  dataDirPaths,
  MemoryDisk,
  NodeDisk,
  openMemberDatabase,
  type StorageBackend,
  useNativeCrc32c,
} from "#storage";
import { countAuditRun } from "./audit-log.js";
import { createPasswords, createTokens } from "./authentication.js";
import { type AutoJoin, type AutoJoinOptions, logOutdated } from "./auto-join.js";
import { localAddressOf } from "./config.js";
import type { EmbedOptions } from "./embed-options.js";
import { serveWhileForcing } from "./forcing.js";
import type { Listeners } from "./listeners.js";
import { awaitInstructions } from "./restore-instructions.js";

/** The size of an in-memory WAL segment. It is small because segments are preallocated. */
const MEMORY_SEGMENT_BYTES = 1024 * 1024;

/** A server whose files are open, with its connections to the other members. */
export interface MemberParts {
  readonly server: Server;
  readonly peers: Peers;
  /** Reports the fatal error that stops the member, if one occurs. */
  readonly failure: Failure;
}

export async function createMember(
  config: EtcdConfig,
  options: EmbedOptions,
  listeners: Listeners,
  logger: ZapShapedLogger,
  autoJoin: AutoJoin | undefined,
  auditQueue: AuditQueue | undefined,
  memory: MemoryPlan | undefined,
): Promise<MemberParts> {
  if (options.memory === true) checkMemoryOption(config, logger);
  if (isBundled()) checkNeedsNoThreads(config);
  useNativeCrc32c();
  const disk = options.memory === true ? (options.memoryDisk ?? new MemoryDisk()) : new NodeDisk();
  const failure = new Failure();
  const tokens = createTokens(config, NODE_CLOCK, logger);
  const { certificates } = listeners;
  const client = new PeerHttpClient(() => dialOptionsOf(certificates.peers), localAddressOf(config));
  const ask = new Ask(client, logger);
  const environment = {
    config: options.memory === true ? config : withAbsolutePaths(config),
    clock: NODE_CLOCK,
    random: new SeededRandom((Math.random() * 0x100000000) | 0),
    logger,
    failure,
    auditQueue,
    bounds: options.memory === true ? { memory, walSegmentBytes: MEMORY_SEGMENT_BYTES } : { memory },
  };
  const bootOptions: AutoJoinOptions = {
    ...environment,
    disk,
    ask,
    onForcing: (members) => serveWhileForcing(listeners, members),
    discover: (described) => discoverCluster(described, logger, options.signal),
    // A server in memory is meant to start empty.
    findBackups:
      options.memory === true || !(config.backupDir || config.backupUrl)
        ? undefined
        : (found) => awaitInstructions(found, logger, options.signal),
    openBackend: async (directory): Promise<StorageBackend> => {
      if (options.memory === true)
        return BboltBackend.open({ disk, path: `${directory}/db`, inProcess: true });
      return openMemberDatabase(directory, {
        disk,
        unsafeNoFsync: config.unsafeNoFsync,
        lockPages: config.memoryMlock,
        cacheBytes: memory?.recordCacheBytes,
        logger,
      });
    },
  };
  const booting = autoJoin?.boot(bootOptions) ?? boot(bootOptions);
  const booted = await booting.finally(() => listeners.releaseInterim());
  if (auditQueue !== undefined)
    await countAuditRun(auditQueue, disk, dataDirPaths(dataDirOf(environment.config)).member, logger);
  const { localId: id, clusterId } = booted;
  const identity = { id, clusterId, version: ETCD_VERSION, peerUrls: config.initialAdvertisePeerUrls };
  const peers = new Peers({
    identity,
    client,
    logger,
    readTimeoutMs: config.raftReadTimeoutMs,
    writeTimeoutMs: config.raftWriteTimeoutMs,
  });
  certificates.peers?.onChange(() => peers.reconnect());
  const passwords = createPasswords(config, logger);
  const server = await openServer(booted, { links: peers, ask }, { tokens, passwords }, environment);
  client.historyClaim = () => server.history.claim;
  failure.listen((error) => {
    if (autoJoin?.outdatedBy(error) !== undefined) return logOutdated(error, logger);
    logFatal(error, logger);
    options.onFatal?.(error);
  });
  return { server, peers, failure };
}

/** Makes the paths absolute, because the embedding application may change its working directory. */
function withAbsolutePaths(config: EtcdConfig): EtcdConfig {
  const walDir = config.walDir && resolve(config.walDir);
  return { ...config, dataDir: resolve(dataDirOf(config)), walDir };
}

function logFatal(error: unknown, logger: ZapShapedLogger): void {
  if (!(error instanceof RemovedError)) return logger.fatal(errorText(error), fieldsOf(error));
  logger.warn("server error", { error });
  logger.warn("data-dir used by this member must be removed", {
    remedy:
      "move it away, and keep it if another member has forced a new cluster: it may have writes which that one lacks",
  });
}

/** Returns the log fields for a fatal error, such as the file and the remedy. */
function fieldsOf(error: unknown): Readonly<Record<string, unknown>> {
  if (error instanceof Panic) return error.fields;
  if (!(error instanceof DiskError)) return {};
  const remedy = error.isFull
    ? "free up space on this disk and restart the member; all acknowledged writes are safe in the WAL"
    : "check the system log for disk errors before restarting the member";
  return { path: error.path, remedy };
}

/** @throws ConfigError if the configured data directory holds data, which an in-memory server would ignore */
function checkMemoryOption(config: EtcdConfig, logger: Logger): void {
  if (config.dataDir === "") return;
  if (existsSync(`${dataDirOf(config)}/member`)) {
    throw new ConfigError(
      `dataDir ${config.dataDir} holds data, and a server with { memory: true } would start empty: leave out ` +
        "{ memory: true } to open it, or dataDir to start empty",
    );
  }
  logger.warn("keeping everything in memory; nothing is written to the data directory", {
    "data-dir": config.dataDir,
  });
}

/**
 * A bundled member cannot start worker threads. Without this check it would start, and never save a full backup.
 * @throws ConfigError if the member has backups
 */
function checkNeedsNoThreads({ backupDir, backupUrl }: EtcdConfig): void {
  if (backupDir === "" && backupUrl === "") return;
  throw new ConfigError(
    `a server with backups needs worker threads, which etcd-ts cannot start from a bundle. ${LEAVE_EXTERNAL}`,
  );
}
