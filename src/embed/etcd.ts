// `Etcd` is a running member with its listeners. The `etcd` command runs one, and applications can embed one.
// This file owns the order in which a member starts and stops. A start has four steps:
//
//   1. Bind every listen address (listeners.ts).
//   2. Open the data directory and assemble the server (create-member.ts).
//   3. Serve peers and metrics, and take part in the cluster (`startServing`).
//   4. Once the server is ready, serve clients (`startServing`).

import { Backups } from "#backup";
import { BACKGROUND_CLOCK, NODE_CLOCK, nodeVersionProblem, unlessAborted } from "#base";
import { closeCertificates, loadCertificates, type ServerCertificates } from "#certificates";
import type { Client, ClientConfig } from "#client";
import {
  ConfigError,
  dataDirOf,
  type EtcdConfig,
  type EtcdSettings,
  featureEnabled,
  type MemoryPlan,
  planMemory,
} from "#config";
import { createLogger, SpanExporter, traceCalls, type ZapShapedLogger } from "#observability";
import type { Peers } from "#peer";
import { inProcessConnector } from "#proxy";
import { RpcServer } from "#rpc";
import {
  EarlyStartError,
  type Identity,
  MemoryGuard,
  type MemoryLimit,
  registerMethods,
  type Server,
} from "#server";
import { GRPC_OVERHEAD_BYTES } from "#state";
import type { ClusterOptions, EtcdCluster } from "#test-cluster";
import { type OpenAuditLog, openAuditLog } from "./audit-log.js";
import { AutoJoin, reportCallers } from "./auto-join.js";
import { completeConfig } from "./config.js";
import { checkConfig } from "./config-check.js";
import { createMember, type MemberParts } from "./create-member.js";
import {
  checkNames,
  EMBED_OPTIONS,
  type EmbedOptions,
  type StartOptions,
  WITH_IO_THREADS,
} from "./embed-options.js";
import { createHttp, type Poller } from "./http.js";
import { Listeners } from "./listeners.js";
import { OpenClients } from "./open-clients.js";
import { bindWithOptionalPeerPort } from "./peer-port.js";
import { Recipes } from "./recipes.js";
import { requireRootPassword } from "./root-password.js";
import { logServing, logStart } from "./start-log.js";

/** How long calls in progress may take to finish when the server stops. */
const DRAIN_MS = 2000;

/** A running etcd member that serves clients. Create one with `Etcd.start`. */
export class Etcd {
  private readonly server: Server;
  private readonly peers: Peers;
  private readonly rpc: RpcServer;
  private readonly recipes: Recipes;
  private readonly spans: SpanExporter | undefined;
  private readonly clients = new OpenClients();
  private readonly backups: Backups | undefined;
  private pollers: readonly Poller[] = [];
  private memoryGuard: MemoryGuard | undefined;
  private stopping: Promise<void> | undefined;
  /** Closes the logger, unless the application supplied it. */
  private closeLog = (): void => {};

  private constructor(
    /** The settings of the member, with all defaults filled in. */
    readonly config: EtcdConfig,
    /** The logger that the member writes to. */
    readonly logger: ZapShapedLogger,
    parts: MemberParts,
    private readonly listeners: Listeners,
    private readonly auditLog: OpenAuditLog | undefined,
  ) {
    this.server = parts.server;
    this.peers = parts.peers;
    this.rpc = createRpcServer(config, this.server, logger);
    this.server.services.resources.ledger.connectionsMax = listeners.connectionsMax;
    this.recipes = new Recipes(this.rpc, () => this.server.replica.isPlainLearner);
    this.backups = Backups.of(config, parts.server, NODE_CLOCK, logger);
    this.spans = config.tracing.enabled ? new SpanExporter(config.tracing, logger) : undefined;
    parts.failure.listen(() => {
      // The process may keep running after a fatal error. If the ports stayed open, clients would keep
      // sending their share of writes here, and other members might transfer leadership to this one.
      this.peers.close();
      void listeners.closeExceptMetrics();
      void this.rpc.stop(DRAIN_MS);
    });
  }

  /**
   * Starts a server and resolves once it serves clients. Rejects if its files are corrupt or in use, or if an
   * address cannot be bound; nothing is left open in that case.
   * @param settings omitted fields get their defaults. Without `advertiseClientUrls`, the member advertises
   *   the URLs on which it listens for clients.
   */
  static async start(settings: EtcdSettings = {}, options: EmbedOptions = {}): Promise<Etcd> {
    checkNames(options, EMBED_OPTIONS, "Etcd.start");
    return Etcd.launch(settings, options);
  }

  private static async launch(settings: EtcdSettings, options: StartOptions): Promise<Etcd> {
    const problem = nodeVersionProblem();
    if (problem !== undefined) throw new ConfigError(problem);
    const config = completeConfig(settings);
    checkConfig(config);
    // Only the owner of the process can measure and free its memory.
    if (
      config.memoryLimitBytes &&
      config.memoryLimitBytes < (options.memoryLimit?.bytes ?? Number.POSITIVE_INFINITY)
    )
      throw new ConfigError(
        "memoryLimitBytes is for the etcd command; pass the limit in the option memoryLimit instead",
      );
    // An embedded server logs only errors unless the application configures logging.
    const isLoggingConfigured = settings.logLevel !== undefined || settings.logOutputs !== undefined;
    const logger =
      options.logger ?? createLogger(isLoggingConfigured ? config : { ...config, logLevel: "error" });
    const closeLog = (): void => (options.logger === undefined ? logger.close() : undefined);
    logStart(config, logger);
    let auditLog: OpenAuditLog | undefined;
    try {
      auditLog = await openAuditLog(config, options.memory === true, logger);
      const attempt = (): Promise<Etcd> => Etcd.attempt(config, settings, options, logger, auditLog);
      const etcd = await attempt().catch(async (error: unknown) => {
        if (!(error instanceof EarlyStartError)) throw error;
        await error.awaitOthers(options.signal);
        return attempt();
      });
      etcd.closeLog = closeLog;
      return etcd;
    } catch (error) {
      await auditLog?.close();
      closeLog();
      throw error;
    }
  }

  /** @param outdated with --auto-join, the identity that the previous attempt has found to be outdated */
  private static async attempt(
    config: EtcdConfig,
    settings: EtcdSettings,
    options: StartOptions,
    logger: ZapShapedLogger,
    auditLog: OpenAuditLog | undefined,
    outdated?: Identity,
  ): Promise<Etcd> {
    let autoJoin: AutoJoin | undefined;
    let certificates: ServerCertificates | undefined;
    let listeners: Listeners | undefined;
    let parts: MemberParts | undefined;
    let guard: MemoryGuard | undefined;
    const { memoryLimit } = options;
    const limitBytes = memoryLimit?.bytes ?? Number.POSITIVE_INFINITY;
    const planFor = (bytes: number): MemoryPlan =>
      planMemory(bytes, config.maxRequestBytes + GRPC_OVERHEAD_BYTES, options[WITH_IO_THREADS]);
    const plan = Number.isFinite(limitBytes) ? planFor(limitBytes) : undefined;
    try {
      const loaded = await loadCertificates(config, logger);
      certificates = loaded;
      const bound = await bindWithOptionalPeerPort(
        config,
        options.requirePeerPort === true,
        logger,
        (wanted) => Listeners.bind(wanted, loaded, logger, options[WITH_IO_THREADS]),
      );
      listeners = bound.listeners;
      options.onBound?.(listeners.port("peers", 0), listeners.port("clients", 0));
      if (settings.advertiseClientUrls === undefined) config.advertiseClientUrls = listeners.urls("clients");
      if (config.autoJoin) autoJoin = new AutoJoin(listeners, options.signal, outdated);
      parts = await createMember(config, options, listeners, logger, autoJoin, auditLog?.queue, plan);
      if (bound.peerError !== undefined && parts.server.state.members.list().length > 1)
        throw bound.peerError;
      const etcd = new Etcd(config, logger, parts, listeners, auditLog);
      if (memoryLimit !== undefined) guard = etcd.guardMemory(memoryLimit, planFor);
      await unlessAborted(etcd.startServing(autoJoin, plan), options.signal);
      return etcd;
    } catch (error) {
      guard?.stop();
      await listeners?.close();
      parts?.peers.close();
      await parts?.server.stop().catch((again: unknown) => {
        // The error that made the start fail is the one to throw, so this one is only logged.
        logger.warn("failed to stop after a failed start", { error: again });
      });
      await listeners?.endConnections(0);
      if (certificates !== undefined) closeCertificates(certificates);
      // After a fatal error, `error` only says that the server has stopped. Throw the root cause instead.
      const cause = parts?.failure.error ?? error;
      const identity = autoJoin?.outdatedBy(cause);
      if (identity === undefined) throw cause;
      return Etcd.attempt(config, settings, options, logger, auditLog, identity);
    }
  }

  /**
   * Starts a cluster of `count` members in this process, for tests. The members can be killed, frozen,
   * partitioned and restarted.
   */
  static async cluster(count: number, options: ClusterOptions = {}): Promise<EtcdCluster> {
    const { CLUSTER_OPTIONS, EtcdCluster } = await import("#test-cluster");
    checkNames(options, CLUSTER_OPTIONS, "Etcd.cluster");
    return EtcdCluster.start(count, options, {
      clients: new OpenClients(),
      async startMember(settings, own) {
        const etcd = await Etcd.launch(settings, own);
        const { booted, replica } = etcd.server;
        const leader = (): bigint | undefined => (replica.isStopped ? undefined : replica.leader);
        return { id: booted.localId, leader, stop: () => etcd.stop() };
      },
    });
  }

  /** Creates a client that calls this server directly, without the network. It is closed with the server. */
  client(config: Omit<ClientConfig, "endpoints" | "connector" | "tls"> = {}): Client {
    return this.clients.create({
      ...config,
      endpoints: ["in-process:1"],
      // A server in the same process cannot go silent.
      silentAfterMs: 0,
      connector: inProcessConnector(this.rpc, { origin: { via: "embedded" } }),
    });
  }

  /** Returns the port of the n-th client listener. This is useful for listen URLs with port 0. */
  clientPort(n = 0): number {
    return this.listeners.port("clients", n);
  }

  /** Reopens the file of the audit log, after an external tool such as logrotate has renamed it. */
  reopenAuditLog(): void {
    this.auditLog?.reopen();
  }

  /**
   * Stops the server gracefully. It stops accepting connections and calls, lets the calls in progress finish,
   * and commits everything that it has applied to the database.
   */
  stop(): Promise<void> {
    this.stopping ??= this.runStop();
    return this.stopping;
  }

  /** Stops the server at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  private guardMemory(limit: MemoryLimit, planFor: (limitBytes: number) => MemoryPlan): MemoryGuard {
    const connections = this.rpc.group;
    const { leases, store, watch } = this.server.state;
    const { listeners } = this;
    const member = {
      store,
      leases,
      watch,
      connections,
      listeners,
      ledger: this.server.services.resources.ledger,
      gauge: this.server.memory,
      planFor,
      mayReject: featureEnabled(this.config, "MemoryRejections"),
    };
    this.memoryGuard = new MemoryGuard(limit, member, BACKGROUND_CLOCK, this.logger);
    this.server.services.scheduler.afterResponse = this.memoryGuard.afterTraffic;
    connections.afterRead = this.memoryGuard.afterTraffic;
    this.memoryGuard.start();
    return this.memoryGuard;
  }

  private async startServing(autoJoin: AutoJoin | undefined, plan: MemoryPlan | undefined): Promise<void> {
    const { config, logger, server, peers, listeners, rpc, backups } = this;
    const { certificates } = listeners;
    const { http, pollers } = createHttp(config, server, peers, rpc, certificates, backups, logger, plan);
    if (this.spans !== undefined) traceCalls(rpc, config.tracing.samplesPerMillion, this.spans);
    const peerServer = peers.serve(server.peerHost);
    if (autoJoin !== undefined) reportCallers(peerServer, server, config);
    listeners.serve("peers", undefined, peerServer);
    server.start(rpc.group);
    // Metrics are served before the server is ready, so that probes and alerts can distinguish a member that
    // is waiting for its cluster from one that is down.
    listeners.serve("metrics", undefined, http.createServer(true));
    for (const address of config.listenMetricsUrls) logger.info("serving metrics", { address });
    await server.ready();
    if (autoJoin !== undefined) await autoJoin.finish(server);
    if (config.authRootPasswordFile !== "") {
      const client = this.client({ onAttemptFailed() {} });
      await requireRootPassword(config.authRootPasswordFile, client, server.state.auth, logger).finally(() =>
        client.close(),
      );
    }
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
    this.backups?.close();
    await server.handOver();
    server.services.health.setServing(false);
    await listeners.close();
    server.services.endStreams();
    this.recipes.close();
    this.clients.closeAll();
    const drainedByMs = NODE_CLOCK.now() + DRAIN_MS;
    await Promise.all([this.rpc.stop(DRAIN_MS), listeners.drainHttp(DRAIN_MS)]);
    await listeners.endConnections(drainedByMs - NODE_CLOCK.now());
    await this.backups?.finish();
    // A snapshot that is being received must be aborted before the files are closed.
    this.peers.close();
    try {
      await server.stop();
    } finally {
      // This must also run if the disk has failed, or background tasks would keep the process alive.
      this.memoryGuard?.stop();
      await this.auditLog?.close();
      await this.spans?.close();
      closeCertificates(listeners.certificates);
    }
    logger.info("closed etcd server", { name: config.name, "data-dir": dataDirOf(config) });
    this.closeLog();
  }
}

function createRpcServer(config: EtcdConfig, server: Server, logger: ZapShapedLogger): RpcServer {
  const rpc = new RpcServer({
    maxReceiveBytes: config.maxRequestBytes + GRPC_OVERHEAD_BYTES,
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
