// Discovers the client endpoints of a cluster from DNS SRV records: `_etcd-client-ssl._tcp.DOMAIN` for
// members with TLS, and `_etcd-client._tcp.DOMAIN` for those without. An optional service name distinguishes
// several clusters in one domain.

import { resolveSrv } from "node:dns/promises";
import { errorCode, errorText } from "#base";
import { ADDRESSES, dialTls, resolverConfig, searchedNames } from "#rpc";
import { trustOf } from "./tls.js";
import type { Pem } from "./transport.js";

/** One SRV record. */
export interface DiscoveredEndpoint {
  /** Whether the record names an endpoint with TLS (`https`) or without it. */
  readonly scheme: "http" | "https";
  /** The host name in the record. */
  readonly host: string;
  /** The port in the record. */
  readonly port: number;
  /**
   * Lower priorities are preferred. Within one priority, endpoints are used in proportion to their weight.
   */
  readonly priority: number;
  /** The endpoint's share of the load among the endpoints with the same priority. */
  readonly weight: number;
}

/** The options for finding endpoints through DNS SRV records. */
export interface DiscoverOptions {
  /** Selects the records `_etcd-client-NAME._tcp.DOMAIN`. */
  serviceName?: string | undefined;
  /** Replaces the DNS lookup, for tests. */
  lookup?: typeof resolveSrv | undefined;
  /** Replaces the contents of resolv.conf(5), for tests. */
  resolverConfig?: string | undefined;
}

/**
 * Returns the endpoints in the SRV records of `domain`, those with TLS first.
 * @throws Error if there are no records of either kind
 */
export async function discoverEndpoints(
  domain: string,
  { serviceName = "", lookup = resolveSrv, resolverConfig: config = resolverConfig() }: DiscoverOptions = {},
): Promise<DiscoveredEndpoint[]> {
  const suffix = serviceName === "" ? "" : `-${serviceName}`;
  const find = async (scheme: "http" | "https", service: string): Promise<DiscoveredEndpoint[]> => {
    const names = searchedNames(`_${service}${suffix}._tcp.${domain}`, config);
    const records = await firstRecords(names, lookup);
    return records.map(({ name, ...record }) => ({ scheme, host: name.replace(/\.$/, ""), ...record }));
  };
  const [secure, plain] = await Promise.allSettled([
    find("https", "etcd-client-ssl"),
    find("http", "etcd-client"),
  ]);
  const found = [secure, plain].flatMap((result) => (result.status === "fulfilled" ? result.value : []));
  if (found.length > 0) return found;
  const reason = secure.status === "rejected" ? secure.reason : "the records are empty";
  throw new Error(`dns lookup errors: no etcd endpoints for ${domain}: ${reason}`);
}

/** Returns the records of the first name that has any. */
async function firstRecords([name, ...others]: readonly string[], lookup: typeof resolveSrv) {
  try {
    return await lookup(name);
  } catch (error) {
    if (others.length === 0 || !["ENOTFOUND", "ENODATA"].includes(errorCode(error) ?? "")) throw error;
    return firstRecords(others, lookup);
  }
}

/**
 * Returns the TLS endpoints whose certificate is valid for `domain`. SRV records are not authenticated, so
 * they alone do not prove that an endpoint belongs to the domain.
 * @param onRejected called with each endpoint that is left out, and the reason
 */
export async function verifiedEndpoints(
  endpoints: readonly DiscoveredEndpoint[],
  domain: string,
  ca: Pem | undefined,
  onRejected?: (endpoint: DiscoveredEndpoint, reason: string) => void,
): Promise<DiscoveredEndpoint[]> {
  const reasons = await Promise.all(endpoints.map((endpoint) => whyUnproven(endpoint, domain, ca)));
  for (const [i, reason] of reasons.entries()) if (reason !== undefined) onRejected?.(endpoints[i], reason);
  return endpoints.filter((_, i) => reasons[i] === undefined);
}

/** The timeout of a TLS handshake. */
const HANDSHAKE_MS = 5000;

/** Resolves to undefined if the endpoint has a certificate for the domain. */
async function whyUnproven(
  { scheme, host, port }: DiscoveredEndpoint,
  domain: string,
  ca: Pem | undefined,
): Promise<string | undefined> {
  if (scheme !== "https") return "it has no TLS";
  return new Promise((resolve) => {
    const address = { host, port, ...ADDRESSES.socketOptions };
    const socket = dialTls({ ...address, servername: domain, ...trustOf({ ca }) });
    const finish = (reason: string | undefined): void => {
      resolve(reason);
      socket.destroy();
    };
    socket.setTimeout(HANDSHAKE_MS, () => finish("the TLS handshake timed out"));
    socket.once("secureConnect", () => finish(undefined));
    socket.once("error", (error) => finish(errorText(error)));
  });
}
