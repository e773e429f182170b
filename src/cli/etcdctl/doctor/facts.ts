// Collects the state of a cluster (its members, their metrics, and whether they serve reads) for `etcdctl
// doctor` and `etcdctl top`. It first probes the given endpoints, then reads the member list from one that
// works, and probes the members that are still missing. Every step has a deadline, so the examination ends
// even if members are frozen. A step that cannot run is reported, so that an incomplete examination does not
// pass for a healthy cluster.

import { ExitError, errorText } from "#base";
import { type CallOptions, type Client, type ClientConfig, EtcdError, rpcConnector } from "#client";
import {
  type ClusterFacts,
  type EndpointResponse,
  exportsAlarms,
  figureOf,
  type Gap,
  gapsOfEndpoints,
  idOf,
  type Listed,
  listedMembers,
  type MemberFacts,
  responseOf,
  strangersAmong,
  unlistedMembers,
} from "#diagnosis";
import { ErrUserEmpty } from "#proto";
import type { Context } from "../context.js";
import { type Access, type Probed, probe, scrape, withStatus } from "./endpoints.js";

export interface Examined {
  readonly facts: ClusterFacts;
  /** Steps that failed. `gapsIn` finds the other gaps from the facts. */
  readonly gaps: readonly Gap[];
  /** Undefined while logging in is impossible. */
  readonly client: Client | undefined;
}

export interface ExamineOptions {
  /** The client from `openReader`. With it, each member is also sent a linearizable read. */
  readonly reader?: Client;
  /** Where members serve /metrics if their client URLs do not. */
  readonly metricsEndpoints?: readonly string[];
}

/** Applies if --command-timeout is 0, which would let one frozen member block the diagnosis forever. */
const DEFAULT_TIMEOUT_MS = 5000;
const ALARMS = "etcd_debugging_server_alarms";

/** The deadline of each step. */
export function stepTimeoutMs(context: Context): number {
  return Math.max(0, context.flags.ms("command-timeout")) || DEFAULT_TIMEOUT_MS;
}

/** Opens a client without credentials, which works while logging in does not. */
export function openReader(context: Context): Promise<Client> {
  const anonymous = { username: undefined, password: undefined, token: undefined };
  return context.client(undefined, { ...quietSettings(context), ...anonymous });
}

/**
 * @param known the client from an earlier examination
 * @throws ExitError if the cluster rejects the credentials, or a flag is invalid
 */
export async function examine(
  context: Context,
  known?: Client,
  options: ExamineOptions = {},
): Promise<Examined> {
  const { endpoints, tls } = await context.connection();
  const timeoutMs = stepTimeoutMs(context);
  const access: Access = { tls, timeoutMs, reader: options.reader };
  const gaps: Gap[] = [];
  let responses = await Promise.all(endpoints.map((endpoint) => probe(endpoint, access)));
  const usable = usableEndpoints(responses);
  const client = known ?? (await logIn(context, usable, options.reader !== undefined, gaps));
  const call = { endpoint: usable.at(0), timeoutMs };
  let listed: Listed[] | undefined;
  if (client !== undefined) {
    listed = await listMembers(client, call, gaps);
    responses = [...responses, ...(await probeRemaining(listed ?? [], responses, access))];
    responses = await Promise.all(
      responses.map((one) => (one.mayBeGrpcOnly ? withStatus(one, client, call) : one)),
    );
  }
  responses = await withMetricsFrom(options.metricsEndpoints ?? [], responses, access);
  let members = listed === undefined ? unlistedMembers(responses) : listedMembers(listed, responses);
  if (client !== undefined && options.reader !== undefined)
    members = await withAlarms(members, client, call, gaps);
  gaps.push(...gapsOfEndpoints(responses, members));
  const facts = { nowMs: Date.now(), members, strangers: strangersAmong(responses, members) };
  return { facts, gaps, client };
}

/**
 * The doctor reports failed attempts as findings and gaps, so its clients must not log them to stderr as
 * well.
 */
function quietSettings(context: Context): Partial<ClientConfig> {
  const connector = context.host.connector ?? rpcConnector();
  return { connector, onAttemptFailed: undefined, dialTimeoutMs: stepTimeoutMs(context) };
}

/** The endpoints that served a linearizable read or, failing that, the voters that responded at all. */
function usableEndpoints(responses: readonly EndpointResponse[]): string[] {
  const reading = responses.filter(({ readFailure }) => readFailure === "");
  const responding = responses.filter(
    (one) => one.failure === "" && figureOf(one, "etcd_server_is_learner") !== 1,
  );
  return (reading.length > 0 ? reading : responding).map(({ endpoint }) => endpoint);
}

/**
 * Returns undefined if the login fails because the cluster is unavailable, which the diagnosis will explain.
 */
async function logIn(
  context: Context,
  usable: readonly string[],
  isDoctor: boolean,
  gaps: Gap[],
): Promise<Client | undefined> {
  try {
    return await context.client(
      usable.length > 0 ? usable : undefined,
      isDoctor ? quietSettings(context) : {},
    );
  } catch (error) {
    if (!(error instanceof ExitError && error.cause instanceof EtcdError)) throw error;
    // If no endpoint responded, the doctor has a finding for the cause, even a permanent one such as a wrong
    // CA.
    if (!error.cause.retryable && !(isDoctor && usable.length === 0)) throw error;
    gaps.push({ what: "members", member: "", reason: `logging in failed: ${error.message}` });
    return undefined;
  }
}

async function listMembers(client: Client, call: CallOptions, gaps: Gap[]): Promise<Listed[] | undefined> {
  try {
    const { members } = await client.cluster.list({ ...call, serializable: true });
    return members.map((one) => ({ ...one, id: one.id.toString(16) }));
  } catch (error) {
    const needsUser = error instanceof EtcdError && error.row === ErrUserEmpty;
    const reason = needsUser ? "authentication is enabled: pass --user" : errorText(error);
    gaps.push({ what: "members", member: "", reason });
    return undefined;
  }
}

/**
 * An advertised URL may be unreachable from here, so it is used only for members that no given endpoint
 * covers.
 */
function probeRemaining(
  listed: readonly Listed[],
  responses: readonly EndpointResponse[],
  access: Access,
): Promise<Probed[]> {
  const missing = listed.filter(
    (one) => one.clientUrls.length > 0 && responseOf(one, responses) === undefined,
  );
  return Promise.all(missing.map(({ id, clientUrls }) => probeMember(id, clientUrls, access)));
}

/** Skips URLs that lead to another member, as one with localhost does. */
async function probeMember(id: string, [url, ...others]: readonly string[], access: Access): Promise<Probed> {
  const response = { ...(await probe(url, access)), id };
  return idOf(response) === id || others.length === 0 ? response : probeMember(id, others, access);
}

/** Gives members that serve only gRPC the metrics that another endpoint exports under their id. */
async function withMetricsFrom(
  endpoints: readonly string[],
  responses: readonly Probed[],
  access: Access,
): Promise<Probed[]> {
  const scraped = await Promise.all(endpoints.map((endpoint) => scrape(endpoint, access)));
  const failures = scraped
    .filter(({ failure }) => failure !== "")
    .map((one) => `${one.endpoint}: ${one.failure}`);
  return responses.map((response) => {
    if (response.metricsFailure === undefined) return response;
    const found = scraped.find((one) => one.failure === "" && idOf(one) === idOf(response));
    if (found !== undefined)
      return {
        ...response,
        metrics: found.metrics,
        clockAheadMs: found.clockAheadMs,
        metricsFailure: undefined,
      };
    const hint = "if the member serves /metrics at another URL, pass that with --metrics-endpoints";
    return { ...response, metricsFailure: [response.metricsFailure, ...failures, hint].join("; ") };
  });
}

/** Unless a member exports the alarms, they are requested, and replace that metric. */
async function withAlarms(
  members: MemberFacts[],
  client: Client,
  call: CallOptions,
  gaps: Gap[],
): Promise<MemberFacts[]> {
  const responding = members.filter(({ failure }) => failure === "");
  if (responding.length === 0 || responding.some(exportsAlarms)) return members;
  try {
    const { alarms } = await client.maintenance.alarms(call);
    const samples = alarms.map(({ memberId, alarm }) => {
      return { labels: { server_id: memberId.toString(16), alarm_type: alarm }, value: 1 };
    });
    return members.map((one) => {
      return responding.includes(one) ? { ...one, metrics: { ...one.metrics, [ALARMS]: samples } } : one;
    });
  } catch (error) {
    gaps.push({ what: "alarms", member: "", reason: errorText(error) });
    return members;
  }
}
