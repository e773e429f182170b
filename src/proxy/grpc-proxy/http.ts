// The HTTP endpoints of the gRPC proxy: health checks, the proxy's own metrics, and the metrics of a cluster
// member.

import type { Server, ServerResponse } from "node:http";
import { BACKGROUND_CLOCK, errorText, withDeadline } from "#base";
import { type Client, EtcdError, fetchPage, type TlsOptions } from "#client";
import { ErrPermissionDenied, ErrUserEmpty, STUCK_WRITES, StatusCode } from "#proto";
import { BoundedHttpServer } from "#rpc";
import type { WatchProxy } from "./watch.js";

const HEALTH_TIMEOUT_MS = 1000;
/** How long the other members may take to contradict the first one that reports no stuck writes. */
const SECOND_VERDICT_MS = 250;
const MEMBER_HEALTH_PATH = "/health?exclude=NOSPACE&exclude=CORRUPT";
const METRICS_TIMEOUT_MS = 5000;

export function createHttpServer(client: Client, tls: TlsOptions | undefined, watch: WatchProxy): Server {
  const routes: Readonly<Record<string, (response: ServerResponse) => void>> = {
    "/health": (response) => void health(client, tls, response),
    "/proxy/health": (response) => void health(client, tls, response),
    "/metrics": (response) => void clusterMetrics(client, tls, response),
    "/proxy/metrics": (response) => sendText(response, 200, ownMetrics(watch)),
  };
  return new BoundedHttpServer({}, (request, response) => {
    const route = routes[(request.url ?? "").replace(/\?.*$/s, "")];
    if (route === undefined) return sendText(response, 404, "404 page not found\n");
    if (request.method !== "GET") {
      response.setHeader("Allow", "GET");
      return sendText(response, 405, "Method Not Allowed\n");
    }
    route(response);
  });
}

/** Reports healthy if the cluster commits its writes, and responds to a read, even by denying it. */
async function health(client: Client, tls: TlsOptions | undefined, response: ServerResponse): Promise<void> {
  const isStuck = areWritesStuck(client, tls);
  let reason = "";
  try {
    await client.kv.get("a", { timeoutMs: HEALTH_TIMEOUT_MS });
  } catch (error) {
    // With RBAC, the proxy has no user. A member checks that only after it has confirmed its quorum.
    const isDenied =
      error instanceof EtcdError && (error.row === ErrPermissionDenied || error.row === ErrUserEmpty);
    if (!isDenied) reason = `GET ERROR:${errorText(error)}`;
  }
  if (reason === "" && (await isStuck)) reason = STUCK_WRITES;
  response.setHeader("Content-Type", "application/json");
  const body = JSON.stringify({ health: reason === "" ? "true" : "false", reason });
  response.writeHead(reason === "" ? 200 : 503).end(body);
}

/**
 * Reads go on while the disks of a quorum hang, so the members are asked. One that reports stuck writes is
 * enough, because the Go etcd and earlier releases never do. If none gives a verdict, as when they serve HTTP
 * on other ports, a request is sent through the log.
 */
async function areWritesStuck(client: Client, tls: TlsOptions | undefined): Promise<boolean> {
  const verdictOf = async (endpoint: string): Promise<boolean> => {
    try {
      await fetchPage(endpoint, MEMBER_HEALTH_PATH, tls, HEALTH_TIMEOUT_MS);
      return false;
    } catch (error) {
      if ((error as { body?: string }).body?.includes(STUCK_WRITES)) return true;
      throw error;
    }
  };
  const verdicts = client.endpoints.map(verdictOf);
  const first = await Promise.any(verdicts).catch(() => undefined);
  if (first === undefined) return doesWriteTimeOut(client);
  const reports = verdicts.map(async (verdict) => (await verdict) || Promise.reject());
  const isReported = Promise.any(reports).catch(() => false);
  return withDeadline(isReported, BACKGROUND_CLOCK, SECOND_VERDICT_MS, () => false);
}

/** Listing the alarms takes a log entry, and changes nothing. A rejection says nothing about the log. */
function doesWriteTimeOut(client: Client): Promise<boolean> {
  return client.maintenance.alarms({ timeoutMs: HEALTH_TIMEOUT_MS }).then(
    () => false,
    (error: unknown) => error instanceof EtcdError && error.code === StatusCode.DeadlineExceeded,
  );
}

/** Serves the metrics of a random member, trying the next one if it does not respond. */
async function clusterMetrics(client: Client, tls: TlsOptions | undefined, response: ServerResponse) {
  for (const endpoint of client.endpoints.sort(() => Math.random() - 0.5)) {
    const page = await fetchPage(endpoint, "/metrics", tls, METRICS_TIMEOUT_MS).catch(() => undefined);
    if (page !== undefined) return sendText(response, 200, page.text);
  }
  sendText(response, 503, "no member answers\n");
}

function ownMetrics(watch: WatchProxy): string {
  const watchersCoalesced = Math.max(0, watch.watchers - watch.broadcasts);
  const rows: [name: string, type: string, help: string, value: number][] = [
    ["events_coalescing_total", "counter", "Total number of events coalescing", watch.coalescedEvents],
    ["watchers_coalescing_total", "gauge", "Total number of current watchers coalescing", watchersCoalesced],
  ];
  return rows
    .map(([name, type, help, value]) => {
      const metric = `etcd_grpc_proxy_${name}`;
      return `# HELP ${metric} ${help}\n# TYPE ${metric} ${type}\n${metric} ${value}\n`;
    })
    .join("");
}

function sendText(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { "Content-Type": "text/plain; version=0.0.4; charset=utf-8" }).end(text);
}
