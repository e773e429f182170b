// Lets the members of a new cluster find each other without --initial-cluster, either through another etcd
// cluster (--discovery-token and --discovery-endpoints) or through DNS (dns-cluster.ts). The keys in the
// discovery cluster are the same as etcd's:
//
//   /_etcd/registry/<token>/_config/size        the initial number of members
//   /_etcd/registry/<token>/members/<hex id>    name=url[,name=url]; the first `size` keys form the cluster

import { setTimeout as sleep } from "node:timers/promises";
import { errorText, type Logger, type PemKind, utf8Text } from "#base";
import { readPem } from "#certificates";
import { Client, dialTimeoutOfFlag, EtcdError, keepaliveOfFlag } from "#client";
import { hexId, memberIdOf } from "#cluster";
import { ConfigError, type Discovery, type EtcdConfig, splitInitialCluster } from "#config";
import { ErrCompacted } from "#proto";
import { sha1 } from "#server";
import { clusterFromDns } from "./dns-cluster.js";

/** The backoff between attempts to reach the discovery cluster, which may still be starting itself. */
const RETRY_MS = 2000;

/**
 * Returns the configuration with the discovered initial cluster, or unchanged if discovery is not configured.
 * @param signal aborts the wait for the discovery cluster and the other members, which then rejects with the
 *   signal's reason
 */
export async function discoverCluster(
  config: EtcdConfig,
  logger: Logger,
  signal?: AbortSignal,
): Promise<EtcdConfig> {
  const { discovery, discoverySrv } = config;
  if (discovery.token === "" && discoverySrv === "") return config;
  warnOfOthers(config, logger);
  if (discovery.token !== "") {
    const initialCluster = await register(config, logger, signal);
    // All members of the new cluster derive the cluster ID and member IDs from this token.
    return { ...config, initialCluster, initialClusterToken: discovery.token };
  }
  const initialCluster = await clusterFromDns(config, logger);
  logger.info("got bootstrap from DNS for etcd-server", { "initial-cluster": initialCluster });
  return { ...config, initialCluster };
}

/**
 * Warns if several sources of the member list are configured. Their lists may differ, and the other members
 * may have used the one that this member ignores.
 */
function warnOfOthers({ discovery, discoverySrv, initialCluster }: EtcdConfig, logger: Logger): void {
  const used = discovery.token !== "" ? "discovery-endpoints" : "discovery-srv";
  // Without --initial-cluster, the value lists only this member.
  const ignored = splitInitialCluster(initialCluster).size > 1 ? ["initial-cluster"] : [];
  if (discovery.token !== "" && discoverySrv !== "") ignored.push("discovery-srv");
  if (ignored.length > 0)
    logger.warn("multiple discovery or bootstrap flags are set", { used, "without-effect": ignored });
}

async function register(config: EtcdConfig, logger: Logger, signal?: AbortSignal): Promise<string> {
  signal?.throwIfAborted();
  const client = clientOf(config.discovery);
  const end = (): void => client.close();
  signal?.addEventListener("abort", end);
  try {
    for (;;) {
      try {
        return await join(client, config, logger);
      } catch (error) {
        rethrowUnlessRetryable(error);
        logger.warn("retry connecting to discovery service", { error: errorText(error) });
      }
      await sleep(RETRY_MS, undefined, { signal });
    }
  } catch (error) {
    signal?.throwIfAborted();
    throw error;
  } finally {
    signal?.removeEventListener("abort", end);
    client.close();
  }
}

/** Rethrows the error unless a retry could succeed. */
function rethrowUnlessRetryable(error: unknown): void {
  // The watch for other members hit a compaction. The next attempt lists them again.
  if (error instanceof EtcdError && error.row === ErrCompacted) return;
  if (!(error instanceof EtcdError) || !error.retryable) throw error;
  if (/certificate/.test(error.message)) throw new ConfigError(`discovery: ${error.message}`);
}

/** Registers this member, waits for the others, and returns the initial cluster. It is safe to retry. */
async function join(client: Client, config: EtcdConfig, logger: Logger): Promise<string> {
  const { discovery, name, initialAdvertisePeerUrls: urls } = config;
  const root = `/_etcd/registry/${discovery.token}`;
  const found = await client.kv.get(`${root}/_config/size`);
  if (found.kvs.length === 0) throw new ConfigError("discovery: size key not found");
  const size = Number(utf8Text(found.kvs[0].value));
  if (!Number.isSafeInteger(size) || size <= 0) throw new ConfigError("discovery: size key is bad");
  const members = `${root}/members/`;
  const own = members + hexId(memberIdOf(urls, discovery.token, sha1));
  await firstMembers(client, members, own, size);
  // The key is always written, because an earlier start may have registered another name. That does not
  // change the order of the members, which is the order in which their keys were created.
  await client.kv.put(own, urls.map((url) => `${name}=${url}`).join(","));
  for (;;) {
    const { first, revision } = await firstMembers(client, members, own, size);
    if (first.length === size) return first.map(({ value }) => utf8Text(value)).join(",");
    logger.info("waiting for peers from discovery service", { found: first.length, needed: size });
    const watcher = client.watch.create(members, { prefix: true, startRevision: revision + 1 });
    for await (const { events } of watcher) if (events.length > 0) break;
  }
}

/**
 * Returns the first `size` members that have registered.
 * @throws ConfigError if the cluster is complete without the key `own`
 */
async function firstMembers(client: Client, prefix: string, own: string, size: number) {
  const { kvs, header } = await client.kv.get(prefix, { prefix: true });
  const first = [...kvs].sort((a, b) => a.createRevision - b.createRevision).slice(0, size);
  if (first.length === size && !first.some(({ key }) => utf8Text(key) === own))
    throw new ConfigError("discovery: cluster is full");
  return { first, revision: header.revision };
}

function clientOf(discovery: Discovery): Client {
  const { endpoints, certFile, keyFile, caFile, insecureSkipTlsVerify, user, password } = discovery;
  const read = (file: string, kind: PemKind) => (file === "" ? undefined : readPem(file, kind));
  // The user may be given as name:password.
  const colon = password === "" ? user.indexOf(":") : -1;
  const isSecure = caFile !== "" || certFile !== "" || insecureSkipTlsVerify || !discovery.insecureTransport;
  return new Client({
    endpoints,
    dialTimeoutMs: dialTimeoutOfFlag(discovery.dialTimeoutMs),
    keepaliveMs: keepaliveOfFlag(discovery.keepaliveTimeMs),
    keepaliveTimeoutMs: discovery.keepaliveTimeoutMs,
    callTimeoutMs: discovery.requestTimeoutMs,
    username: (colon < 0 ? user : user.slice(0, colon)) || undefined,
    password: colon < 0 ? password : user.slice(colon + 1),
    tls: isSecure
      ? {
          ca: read(caFile, "CERTIFICATE"),
          cert: read(certFile, "CERTIFICATE"),
          key: read(keyFile, "PRIVATE KEY"),
          insecureSkipVerify: insecureSkipTlsVerify,
        }
      : undefined,
  });
}
