// A running server with its listeners: what the `etcd` command runs and what a program embeds. Nothing here decides anything about
// data; this file binds the server to this machine's disk, clock and ports, in the order of a start:
//
//   1. every address is taken         listeners.ts
//   2. the files are opened           #server boot; how the member starts is decided there
//   3. peers and monitoring are served, and the server takes part in its cluster
//   4. once it is ready, clients are served

import { resolve } from "node:path";
import { Backups } from "#backup";
import { DiskError, errorText, Failure, Panic, SeededRandom } from "#base";
import { closeCertificates, dialOptionsOf, loadCertificates, type ServerCertificates } from "#certificates";
import type { Client, ClientConfig } from "#client";
import { dataDirOf, type EtcdConfig } from "#config";
import { createLogger, SpanExporter, traceCalls, type ZapShapedLogger } from "#observability";
import { Ask, PeerHttpClient, Peers } from "#peer";
import { ETCD_VERSION } from "#proto";
import { inProcessConnector } from "#proxy";
import { NODE_CLOCK, RpcServer } from "#rpc";
import { boot, openServer, RemovedError, registerMethods, type Server } from "#server";
import { GRPC_OVERHEAD_BYTES } from "#state";
import {
  BboltBackend,
  MemoryDisk,
  NodeDisk,
  openMemberDatabase,
  type StorageBackend,
  useNativeCrc32c,
} from "#storage";
import { createPasswords, createTokens } from "./authentication.js";
import type { ClusterOptions, EtcdCluster } from "./cluster.js";
import { completeConfig, type EtcdSettings, localAddressOf } from "./config.js";
import { checkConfig } from "./config-check.js";
import { discoverCluster } from "./discovery.js";
import { checkNames, EMBED_OPTIONS, type EmbedOptions } from "./embed-options.js";
import { createHttp, type Poller } from "./http.js";
import { Listeners } from "./listeners.js";
import { type Member, memberOf } from "./member.js";
import { checkMemoryOption, takeOverJournal } from "./memory-data.js";
import { OpenClients } from "./open-clients.js";
import { Recipes } from "./recipes.js";
import { logMonitoring, logServing, logStart } from "./start-log.js";

/** How long open calls may take to end when the server stops. */
const DRAIN_MS = 2000;
/** Bytes of a segment of the log in memory: a segment is filled before it is used. */
const MEMORY_SEGMENT_BYTES = 1024 * 1024;

/** A server that serves clients. */
export class Etcd {
  private readonly server: Server;
  private readonly peers: Peers;
  private readonly certificates: ServerCertificates;
  private readonly rpc: RpcServer;
  private readonly recipes: Recipes;
  private readonly spans: SpanExporter | undefined;
  private readonly clients = new OpenClients();
  private readonly backups: Backups | undefined;
  private pollers: readonly Poller[] = [];
  private stopping: Promise<void> | undefined;
  /** Ends a log that is this server's own. */
  private closeLog = (): void => {};

  private constructor(
    readonly config: EtcdConfig,
    readonly logger: ZapShapedLogger,
    opened: Opened,
    private readonly listeners: Listeners,
  ) {
    this.server = opened.server;
    this.peers = opened.peers;
    this.certificates = opened.certificates;
    this.rpc = createRpcServer(config, this.server, logger);
    this.recipes = new Recipes(this.rpc, () => this.server.replica.isLearner);
    this.backups = Backups.of(config, opened.server, NODE_CLOCK, logger);
    this.spans = config.tracing.enabled ? new SpanExporter(config.tracing, logger) : undefined;
    opened.failure.listen(() => {
      // The process may go on. Clients would send every third write here, and other members hand leadership to this one.
      this.peers.close();
      void listeners.leave();
      void this.rpc.stop(DRAIN_MS);
    });
  }

  /**
   * Starts a server and resolves once it serves clients.
   * Rejects when its files are damaged or in use, or when an address cannot be had; nothing is left open then.
   * @param settings fields that are left out have their defaults; without `advertiseClientUrls` the member list names the URLs
   *   on which clients are served
   */
  static async start(settings: EtcdSettings = {}, options: EmbedOptions = {}): Promise<Etcd> {
    checkNames(options, EMBED_OPTIONS, "Etcd.start");
    const config = completeConfig(settings);
    checkConfig(config);
    // Inside another program a server is quiet unless it is asked to log.
    const isAsked = settings.logLevel !== undefined || settings.logOutputs !== undefined;
    const logger = options.logger ?? createLogger(isAsked ? config : { ...config, logLevel: "error" });
    const closeLog = (): void => (options.logger === undefined ? logger.close() : undefined);
    logStart(config, logger);
    let certificates: ServerCertificates | undefined;
    let listeners: Listeners | undefined;
    let opened: Opened | undefined;
    try {
      certificates = await loadCertificates(config, logger);
      listeners = await Listeners.bind(config, certificates, logger);
      if (settings.advertiseClientUrls === undefined) config.advertiseClientUrls = listeners.urls("clients");
      opened = await open(config, options, certificates, logger);
      const etcd = new Etcd(config, logger, opened, listeners);
      await unlessAborted(etcd.open(), options.signal);
      etcd.closeLog = closeLog;
      return etcd;
    } catch (error) {
      await listeners?.close();
      opened?.peers.close();
      await opened?.server.stop().catch((again: unknown) => {
        // Why the start failed matters more.
        logger.warn("failed to stop after a failed start", { error: again });
      });
      listeners?.endConnections();
      if (certificates !== undefined) closeCertificates(certificates);
      closeLog();
      // What is waited for during a start fails because the server has stopped, not because of what has stopped it.
      throw opened?.failure.error ?? error;
    }
  }

  /** @deprecated Ask the server with a client: `client.maintenance.status()`, `client.cluster.list()`. */
  get member(): Member {
    return memberOf(this.config, this.logger, this.server);
  }

  /** Starts a cluster of `count` members in this process, for tests. They can be killed, frozen, cut off from each other and started again. */
  static async cluster(count: number, options: ClusterOptions = {}): Promise<EtcdCluster> {
    const { EtcdCluster } = await import("./cluster.js");
    return EtcdCluster.start(count, options, (settings, own) => Etcd.start(settings, own));
  }

  /** A client of this server that needs no network. It is closed with the server. */
  client(config: Omit<ClientConfig, "endpoints" | "connector" | "tls"> = {}): Client {
    return this.clients.create({
      ...config,
      endpoints: ["in-process:1"],
      connector: inProcessConnector(this.rpc),
    });
  }

  /** The port of the n-th client listener: for listen URLs with port 0. */
  clientPort(n = 0): number {
    return this.listeners.port("clients", n);
  }

  /** Graceful stop: no new connections or calls, open calls end, everything applied is committed. */
  stop(): Promise<void> {
    this.stopping ??= this.runStop();
    return this.stopping;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  private async open(): Promise<void> {
    const { config, logger, server, peers, certificates, listeners, rpc, backups } = this;
    const { http, pollers } = createHttp(config, server, peers, rpc, certificates, backups, logger);
    if (this.spans !== undefined) traceCalls(rpc, config.tracing.samplesPerMillion, this.spans);
    listeners.serve("peers", undefined, peers.serve(server.peerHost));
    server.start(rpc.group);
    // Probes and alerts must tell a member that waits for its cluster from one that is down.
    listeners.serve("metrics", undefined, http.createServer(true));
    logMonitoring(config, logger);
    await server.ready();
    server.services.health.setServing(true);
    const isShared = config.listenClientHttpUrls.length === 0;
    listeners.serve("clients", rpc, isShared ? http.createServer() : undefined);
    listeners.serve("http clients", undefined, http.createServer());
    backups?.start(server.state.members.list());
    this.pollers = pollers;
    for (const poller of pollers) poller.start();
    logServing(config, logger);
  }

  private async runStop(): Promise<void> {
    const { config, logger, server, listeners } = this;
    logger.info("closing etcd server", { name: config.name, "data-dir": dataDirOf(config) });
    for (const poller of this.pollers) poller.close();
    await this.backups?.close();
    await server.handOver();
    server.services.health.setServing(false);
    await listeners.close();
    server.services.endStreams();
    this.recipes.close();
    this.clients.closeAll();
    await Promise.all([this.rpc.stop(DRAIN_MS), listeners.answered(DRAIN_MS)]);
    listeners.endConnections();
    // An image that is arriving must end before the files are closed.
    this.peers.close();
    try {
      await server.stop();
    } finally {
      // Also when the disk has failed: what goes on by itself would keep the process running.
      await this.spans?.close();
      closeCertificates(this.certificates);
    }
    logger.info("closed etcd server", { name: config.name, "data-dir": dataDirOf(config) });
    this.closeLog();
  }
}

/** A server whose files are open, and its links to other members. */
interface Opened {
  readonly server: Server;
  readonly peers: Peers;
  readonly certificates: ServerCertificates;
  readonly failure: Failure;
}

function unlessAborted(work: Promise<void>, signal: AbortSignal | undefined): Promise<void> {
  if (signal === undefined) return work;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}

/** The program around the server may change its working directory. */
function withLastingPaths(config: EtcdConfig): EtcdConfig {
  const walDir = config.walDir && resolve(config.walDir);
  return { ...config, dataDir: resolve(dataDirOf(config)), walDir };
}

async function open(
  config: EtcdConfig,
  options: EmbedOptions,
  certificates: ServerCertificates,
  logger: ZapShapedLogger,
): Promise<Opened> {
  if (options.memory === true) checkMemoryOption(config, logger);
  useNativeCrc32c();
  const disk = options.memory === true ? (options.memoryDisk ?? new MemoryDisk()) : new NodeDisk();
  const failure = new Failure();
  const tokens = createTokens(config, NODE_CLOCK, logger);
  const client = new PeerHttpClient(() => dialOptionsOf(certificates.peers), localAddressOf(config));
  const ask = new Ask(client, logger);
  const environment = {
    config: options.memory === true ? config : withLastingPaths(config),
    clock: NODE_CLOCK,
    random: new SeededRandom((Math.random() * 0x100000000) | 0),
    logger,
    failure,
    bounds: options.memory === true ? { walSegmentBytes: MEMORY_SEGMENT_BYTES } : undefined,
  };
  const booted = await boot({
    ...environment,
    disk,
    ask,
    discover: (described) => discoverCluster(described, logger, options.signal),
    openBackend: async (directory): Promise<StorageBackend> => {
      if (options.memory === true)
        return BboltBackend.open({ disk, path: `${directory}/db`, inProcess: true });
      await takeOverJournal(directory, logger);
      return openMemberDatabase(directory, {
        unsafeNoFsync: config.unsafeNoFsync,
        lockPages: config.memoryMlock,
        logger,
      });
    },
  });
  const { localId: id, clusterId } = booted;
  const identity = { id, clusterId, version: ETCD_VERSION, peerUrls: config.initialAdvertisePeerUrls };
  const peers = new Peers({
    identity,
    client,
    logger,
    readTimeoutMs: config.raftReadTimeoutMs,
    writeTimeoutMs: config.raftWriteTimeoutMs,
  });
  const passwords = createPasswords(config, logger);
  const server = await openServer(booted, { links: peers, ask }, { tokens, passwords }, environment);
  failure.listen((error) => {
    logEnd(error, logger);
    options.onFatal?.(error);
  });
  return { server, peers, certificates, failure };
}

function logEnd(error: unknown, logger: ZapShapedLogger): void {
  if (!(error instanceof RemovedError)) return logger.fatal(errorText(error), fieldsOf(error));
  logger.warn("server error", { error });
  logger.warn("data-dir used by this member must be removed");
}

/** The file and the remedy, if the error has them. */
function fieldsOf(error: unknown): Readonly<Record<string, unknown>> {
  if (error instanceof Panic) return error.fields;
  if (!(error instanceof DiskError)) return {};
  const remedy = error.isFull
    ? "make room on this disk and start the member again; what was acknowledged is in the log"
    : "look for the disk's trouble in the system log before starting again";
  return { path: error.path, remedy };
}

function createRpcServer(config: EtcdConfig, server: Server, logger: ZapShapedLogger): RpcServer {
  const rpc = new RpcServer({
    maxReceiveBytes: config.maxRequestBytes + GRPC_OVERHEAD_BYTES,
    maxSendBytes: 0x7fffffff,
    maxConcurrentStreams: config.maxConcurrentStreams,
    keepaliveMinTimeMs: config.grpcKeepaliveMinTimeMs,
    keepaliveIntervalMs: config.grpcKeepaliveIntervalMs,
    keepaliveTimeoutMs: config.grpcKeepaliveTimeoutMs,
    onPanic: (panic) => server.fail(panic),
    logger,
  });
  registerMethods(rpc, server.services);
  return rpc;
}
