// What the listeners of a server serve over HTTP: the parts of the server module, bound to this configuration and this process.

import { type Backups, registerBackups } from "#backup";
import type { ServerCertificates } from "#certificates";
import { registerExpiry, registerSharedCa } from "#certificates";
import type { EtcdConfig } from "#config";
import type { ZapShapedLogger } from "#observability";
import {
  consoleRoutes,
  debugRoutes,
  directoriesOf,
  InodeMetrics,
  MemberSamples,
  metricsSources,
  processMetrics,
} from "#observability";
import type { Peers } from "#peer";
import { JsonGateway } from "#proxy";
import type { RpcServer } from "#rpc";
import { HealthChecks, HttpApi, Metrics, registerMetrics, type Server } from "#server";
import { NodeDisk } from "#storage";

/** Background work that feeds the HTTP endpoints. It starts once the server serves clients, and ends with it. */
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
): { readonly http: HttpApi; readonly pollers: readonly Poller[] } {
  const { replica, state } = server;
  const checks = new HealthChecks(replica, state.alarms);
  const metrics = new Metrics();
  registerMetrics(metrics, config, server, peers, rpc, checks, logger);
  metrics.add(processMetrics());
  const inodes = new InodeMetrics(
    replica.origin.disk instanceof NodeDisk ? directoriesOf(config) : {},
    logger,
  );
  metrics.add(inodes.rows);
  registerBackups(metrics, backups);
  registerExpiry(metrics, certificates);
  registerSharedCa(metrics, certificates);
  const samples =
    config.enableConsole === true
      ? new MemberSamples(metricsSources(server, metrics, checks, certificates))
      : undefined;
  const http = new HttpApi({
    checks,
    metrics,
    logger,
    onPanic: (panic) => server.fail(panic),
    cors: config.cors,
    hostWhitelist: config.hostWhitelist,
    versions: () => server.peerHost.versions(),
    gateway: config.enableGrpcGateway
      ? lateGateway(() => new JsonGateway(rpc, () => config.clientTls.clientCertAuth && state.auth.enabled))
      : undefined,
    more: [
      ...debugRoutes(replica, logger, config.enablePprof || config.logLevel === "debug"),
      ...(samples === undefined ? [] : consoleRoutes(samples)),
    ],
  });
  return { http, pollers: samples === undefined ? [inodes] : [inodes, samples] };
}

/** The gateway and all that it loads wait for the first request in JSON. */
function lateGateway(create: () => JsonGateway): Pick<JsonGateway, "serve"> {
  let gateway: JsonGateway | undefined;
  return {
    serve: (...request) => {
      gateway ??= create();
      return gateway.serve(...request);
    },
  };
}
