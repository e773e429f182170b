// Checks that --initial-cluster lists a new member under the peer URLs that it advertises. One of the two may
// use a host name where the other uses an IP address, so URLs that differ are resolved and compared again.

import { lookup } from "node:dns/promises";
import { setTimeout as pause } from "node:timers/promises";
import { bracketed, type Logger } from "#base";
import { checkOwnUrls, type InitialCluster, type OwnUrls, ownUrls, parseMemberUrl } from "#config";

/** A new host's DNS record may appear a little after its processes have started. */
const RESOLVE_MS_MAX = 30_000;
const RETRY_MS = 1000;

/**
 * Checks that the initial cluster lists this member under its advertised peer URLs.
 * @param resolve replaces the DNS lookup, for tests
 * @throws ConfigError
 */
export async function checkInitialCluster(
  config: InitialCluster,
  logger: Logger,
  resolve = resolveUrl,
): Promise<void> {
  const own = ownUrls(config);
  if (own.advertised.join() === own.listed.join()) return;
  const resolveAll = async (urls: readonly string[]) =>
    (await Promise.all(urls.map((url) => resolveWithRetries(url, resolve, logger)))).sort();
  const resolved = await Promise.all([resolveAll(own.advertised), resolveAll(own.listed)]).then(
    ([advertised, listed]): OwnUrls => ({ advertised, listed }),
    String,
  );
  checkOwnUrls(config.name, own, resolved);
}

async function resolveWithRetries(url: string, resolve: typeof resolveUrl, logger: Logger): Promise<string> {
  const end = performance.now() + RESOLVE_MS_MAX;
  for (;;) {
    try {
      return await resolve(url);
    } catch (error) {
      if (performance.now() + RETRY_MS > end) throw error;
      logger.warn("failed to resolve URL Host", { url, error: String(error), "retry-interval": "1s" });
      await pause(RETRY_MS);
    }
  }
}

/**
 * Replaces the URL's host name by its address, and rejects if the lookup fails. The URL of a Unix socket is
 * returned unchanged.
 */
export async function resolveUrl(url: string): Promise<string> {
  const { scheme, host, port, path } = parseMemberUrl(url);
  if (path !== "") return url;
  const { address } = await lookup(host, { order: "ipv4first" });
  return `${scheme}://${bracketed(address)}:${port}`;
}
