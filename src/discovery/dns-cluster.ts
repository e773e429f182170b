// Builds the initial cluster from the SRV records of a domain (--discovery-srv), the way etcd does.
// `_etcd-server-ssl._tcp` lists the https URLs and `_etcd-server._tcp` the http URLs; the n-th other member
// in both lists is the same member. The record that resolves to an advertised peer URL is this member's.
//
// Members that saw different lists would form different clusters, and a member that saw only itself would
// even accept writes. A record that cannot be resolved is therefore never skipped: the lookup is retried, and
// the start fails if it keeps failing.

import type { SrvRecord } from "node:dns";
import { resolveSrv } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { compareBytes, errorText, type Logger, unlessCode, utf8 } from "#base";
import { ConfigError, type EtcdConfig } from "#config";
import { resolverConfig, searchedNames } from "#rpc";
import { resolveUrl } from "#server";

/** The system services that this file uses. Tests replace them. */
export interface DnsAccess {
  /** Returns the URL with its host name replaced by an address. Rejects if the name does not resolve. */
  readonly resolveUrl: (url: string) => Promise<string>;
  /** Returns the contents of resolv.conf(5). */
  readonly resolverConfig: () => string;
  /** The total timeout for all lookups. */
  readonly timeoutMs: number;
  /** The backoff between two attempts. */
  readonly retryMs: number;
}

const SYSTEM: DnsAccess = { resolveUrl, resolverConfig, timeoutMs: 30_000, retryMs: 1000 };
const SERVICES = [
  ["https", "etcd-server-ssl"],
  ["http", "etcd-server"],
] as const;
/** These codes mean that the service has no records, so it is skipped. Any other error may be temporary. */
const ABSENT = ["ENOTFOUND", "ENODATA"];

/**
 * @returns the initial cluster, in the format of --initial-cluster
 * @throws ConfigError
 */
export async function clusterFromDns(
  config: EtcdConfig,
  logger: Logger,
  access: DnsAccess = SYSTEM,
): Promise<string> {
  const { discoverySrv, discoverySrvName, name, initialAdvertisePeerUrls } = config;
  const dns = new RetryingDns(access, logger);
  const own = new Set(await Promise.all(initialAdvertisePeerUrls.map((url) => dns.addressOf(url))));
  const suffix = discoverySrvName === "" ? "" : `-${discoverySrvName}`;
  const members: string[] = [];
  for (const [scheme, service] of SERVICES) {
    const query = `_${service}${suffix}._tcp.${discoverySrv}`;
    let number = 0;
    for (const record of await dns.services(query)) {
      const url = `${scheme}://${record.name.replace(/\.$/, "")}:${record.port}`;
      const isOwn = own.has(await dns.addressOf(url));
      if (isOwn && !initialAdvertisePeerUrls.some((advertised) => advertised.startsWith(`${scheme}:`)))
        throw new ConfigError(
          `error setting up initial cluster: ${url} of ${query} is this member, which advertises ${initialAdvertisePeerUrls.join(",")}: the schemes differ`,
        );
      members.push(`${isOwn ? name : number++}=${url}`);
    }
    logger.info(`get cluster for ${service} SRV`, { "service-name": query, "found-cluster": members });
  }
  if (members.length === 0)
    throw new ConfigError(`error setting up initial cluster: ${discoverySrv} has no SRV records of members`);
  if (members.some((member) => member.startsWith(`${name}=`))) return members.join(",");
  throw new ConfigError(`cannot find local etcd member ${JSON.stringify(name)} in SRV records`);
}

class RetryingDns {
  private readonly deadline: number;

  constructor(
    private readonly access: DnsAccess,
    private readonly logger: Logger,
  ) {
    this.deadline = performance.now() + access.timeoutMs;
  }

  /** Resolves a URL to `address:port`. */
  addressOf(url: string): Promise<string> {
    return this.withRetries(url, async () => new URL(await this.access.resolveUrl(url)).host);
  }

  /**
   * Returns the records of the first name in the search list that has any, sorted so that all members see the
   * same order.
   */
  async services(query: string): Promise<SrvRecord[]> {
    for (const name of searchedNames(query, this.access.resolverConfig())) {
      const records = (await this.withRetries(name, () => unlessCode(ABSENT, resolveSrv(name)))) ?? [];
      if (records.length > 0)
        return records.sort(
          (a, b) => a.priority - b.priority || compareBytes(utf8(a.name), utf8(b.name)) || a.port - b.port,
        );
    }
    return [];
  }

  private async withRetries<T>(what: string, lookup: () => Promise<T>): Promise<T> {
    const { retryMs } = this.access;
    for (;;) {
      try {
        return await lookup();
      } catch (error) {
        if (performance.now() + retryMs > this.deadline)
          throw new ConfigError(
            `error setting up initial cluster: DNS has no answer for ${what} (${errorText(error)}). Starting without that record would form a different cluster. Remedy: correct the DNS records, or list the members with --initial-cluster`,
          );
        this.logger.warn("failed to resolve during SRV discovery", { name: what, error: errorText(error) });
        await sleep(retryMs);
      }
    }
  }
}
