// Probes a single endpoint for `etcdctl doctor` and `etcdctl top`: it scrapes /metrics and, at the same time,
// sends a linearizable read. Neither needs a login, and both have a deadline. A failure is recorded as a fact
// about the member, not thrown as an error.

import { errorCode, errorText } from "#base";
import {
  type CallOptions,
  type Client,
  EtcdError,
  fetchPage,
  type StatusResponse,
  type TlsOptions,
} from "#client";
import {
  clockAhead,
  type EndpointResponse,
  type Metrics,
  metricsIn,
  noResponse,
  readFailureOf,
  withRead,
} from "#diagnosis";
import { PROBE_KEY } from "#proto";
import { probeRead } from "../probe-read.js";

/** How the observer reaches members. */
export interface Access {
  readonly tls: TlsOptions | undefined;
  readonly timeoutMs: number;
  /** A client without credentials, for linearizable reads. If it is absent, none are sent. */
  readonly reader?: Client | undefined;
}

export interface Probed extends EndpointResponse {
  /** Whether the endpoint accepted a connection, but served no metrics. It may serve only gRPC. */
  readonly mayBeGrpcOnly?: boolean;
}

/** The resolution of the Date header. */
const DATE_STEP_MS = 1000;

export async function probe(endpoint: string, access: Access): Promise<Probed> {
  const [response, readFailure] = await Promise.all([scrape(endpoint, access), read(endpoint, access)]);
  return withRead(response, readFailure);
}

export async function scrape(endpoint: string, { tls, timeoutMs }: Access): Promise<Probed> {
  const beganMs = Date.now();
  try {
    const { text, clockMs, certificateEndsMs } = await fetchPage(endpoint, "/metrics", tls, timeoutMs);
    const metrics = metricsIn(text);
    if (metrics.etcd_server_has_leader === undefined) throw new Error("/metrics has no metrics of etcd");
    const clockAheadMs = clockMs === 0 ? 0 : clockAhead(clockMs, beganMs, Date.now(), DATE_STEP_MS);
    return { endpoint, failure: "", metrics, clockAheadMs, certificateEndsMs };
  } catch (error) {
    const code = errorCode(error);
    const mayBeGrpcOnly = code === undefined || code === "ECONNRESET" || code.startsWith("HPE_");
    return { ...noResponse(endpoint, errorText(error)), mayBeGrpcOnly };
  }
}

async function read(endpoint: string, { reader, tls, timeoutMs }: Access): Promise<string | undefined> {
  if (reader === undefined) return undefined;
  try {
    await probeRead(reader.kv.get(PROBE_KEY, { endpoint, timeoutMs }), { endpoint, tls, timeoutMs });
    return "";
  } catch (error) {
    return readFailureOf(error instanceof EtcdError ? error.text : errorText(error));
  }
}

/** Asks an endpoint without metrics for its status over gRPC, which covers the most important of them. */
export async function withStatus(response: Probed, client: Client, options: CallOptions): Promise<Probed> {
  try {
    const status = await client.maintenance.status({ ...options, endpoint: response.endpoint });
    const metricsFailure = response.metricsFailure ?? response.failure;
    return { ...response, failure: "", metricsFailure, metrics: metricsOf(status) };
  } catch (error) {
    // The response already records that this endpoint has no metrics, and why.
    if (error instanceof EtcdError) return response;
    throw error;
  }
}

/** Expresses a status response as the metrics that have the same meaning. */
function metricsOf(status: StatusResponse): Metrics {
  const { header, leader, isLearner, dbSize, dbSizeInUse, dbSizeQuota, raftIndex, raftAppliedIndex } = status;
  const values = {
    etcd_server_has_leader: Number(leader !== 0n),
    etcd_server_is_leader: Number(leader === header.memberId),
    etcd_server_is_learner: Number(isLearner),
    etcd_server_proposals_committed_total: raftIndex,
    etcd_server_proposals_applied_total: raftAppliedIndex,
    etcd_server_quota_backend_bytes: dbSizeQuota,
    etcd_mvcc_db_total_size_in_bytes: dbSize,
    etcd_mvcc_db_total_size_in_use_in_bytes: dbSizeInUse,
    etcd_debugging_mvcc_current_revision: header.revision,
  };
  const samples = Object.entries(values).map(([name, value]) => [name, [{ labels: {}, value }]]);
  const version = { labels: { server_version: status.version }, value: 1 };
  const id = { labels: { server_id: header.memberId.toString(16) }, value: 1 };
  return { ...Object.fromEntries(samples), etcd_server_version: [version], etcd_server_id: [id] };
}
