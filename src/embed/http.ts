// Assembles a member's HTTP API: health checks, /metrics, the JSON gateway, the debug endpoints and the web
// console. The server module implements the routing; this file plugs in the parts that depend on the
// configuration and on the process.

import { type Backups, registerBackups } from "#backup";
import { certificateMetrics, type ServerCertificates } from "#certificates";
import { type EtcdConfig, featureEnabled, type MemoryPlan } from "#config";
import type { ZapShapedLogger } from "#observability";
import {
  consoleRoutes,
  DiskMetrics,
  debugRoutes,
  deploymentMetric,
  directoriesOf,
  MemberConsole,
  processMetrics,
} from "#observability";
import type { Peers } from "#peer";
import { JsonGateway } from "#proxy";
import type { RpcServer } from "#rpc";
import { auditMetrics, HealthChecks, HttpApi, Metrics, registerMetrics, type Server } from "#server";
import { NodeDisk } from "#storage";

/** A background task that feeds the HTTP endpoints. It runs for as long as the server serves clients. */
export interface Poller {
  start(): void;
  close(): void;
}

export function createHttp(
  config: EtcdConfig,
  server: Server,
  peers: Peers,
  rpc: RpcServer,
  certificates: ServerCertificates,
  backups: Backups | undefined,
  logger: ZapShapedLogger,
  plan: MemoryPlan | undefined,
): { readonly http: HttpApi; readonly pollers: readonly Poller[] } {
  const { replica, state } = server;
  const checks = new HealthChecks(replica, state.alarms, server.tasks.stuckWrites);
  const metrics = new Metrics();
  registerMetrics(metrics, config, server, peers, rpc, checks, logger);
  metrics.add(processMetrics());
  metrics.add(deploymentMetric(config));
  const disks = new DiskMetrics(
    replica.origin.disk instanceof NodeDisk ? directoriesOf(config) : {},
    server.tasks.diskCheck,
    logger,
  );
  metrics.add(disks.rows);
  registerBackups(metrics, backups);
  metrics.add(auditMetrics(server.auditLog?.queue));
  metrics.add(certificateMetrics(certificates));
  const webConsole = config.enableConsole
    ? new MemberConsole(server, metrics, checks, certificates)
    : undefined;
  // The gateway is created at the first JSON request, so that its modules are not loaded at startup.
  let gateway: JsonGateway | undefined;
  const certificatesNameUsers = (): boolean => config.clientTls.clientCertAuth && state.auth.enabled;
  const serveJson: JsonGateway["serve"] = (...request) => {
    gateway ??= new JsonGateway(
      rpc,
      certificatesNameUsers,
      server.auditLog?.recordGatewayDenial,
      server.memory,
    );
    return gateway.serve(...request);
  };
  const http = new HttpApi({
    checks,
    metrics,
    dispatcher: rpc.group.dispatcher,
    logger,
    onPanic: (panic) => server.fail(panic),
    pipelinedRequests: featureEnabled(config, "MemoryRejections") ? plan?.pipelinedRequests : undefined,
    cors: config.cors,
    hostWhitelist: config.hostWhitelist,
    versions: () => server.peerHost.versions(),
    gateway: config.enableGrpcGateway ? { serve: serveJson } : undefined,
    more: [
      ...debugRoutes(replica, logger, config.enablePprof || config.logLevel === "debug"),
      ...(webConsole === undefined ? [] : consoleRoutes(webConsole)),
    ],
  });
  return { http, pollers: webConsole === undefined ? [disks] : [disks, webConsole.samples] };
}
