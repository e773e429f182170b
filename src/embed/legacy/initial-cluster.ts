// The public `checkInitialCluster`. In the first release it took no logger and threw synchronously, so that
// form is still accepted.

import type { Logger } from "#base";
import { checkOwnUrls, type InitialCluster, ownUrls } from "#config";
import { checkInitialCluster as checkResolving, type resolveUrl } from "#server";

/**
 * Checks that the initial cluster lists this member under its advertised peer URLs.
 * @param resolve replaces the DNS lookup, for tests
 * @throws ConfigError
 */
export function checkInitialCluster(
  config: InitialCluster,
  logger: Logger,
  resolve?: typeof resolveUrl,
): Promise<void>;
/**
 * @deprecated Pass a logger, and await the result: without one, host names are compared as they are written.
 */
export function checkInitialCluster(config: InitialCluster): void;
export function checkInitialCluster(
  config: InitialCluster,
  logger?: Logger,
  resolve?: typeof resolveUrl,
): Promise<void> | void {
  if (logger === undefined) return checkOwnUrls(config.name, ownUrls(config));
  return checkResolving(config, logger, resolve);
}
