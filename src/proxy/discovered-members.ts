// Finds the members for `--discovery-srv` of the gateway and of the gRPC proxy, and logs those that it leaves out.

import type { Logger } from "#base";
import { type DiscoveredEndpoint, discoverEndpoints, type Pem, verifiedEndpoints } from "#client";

export interface Discovery {
  /** The domain whose SRV records list the members. If it has no usable ones, the endpoints are used. */
  discoverySrv?: string | undefined;
  discoverySrvName?: string | undefined;
  /** Accepts discovered endpoints without verifying that their certificates belong to the domain. */
  insecureDiscovery?: boolean | undefined;
  /** The CA with which the certificates of discovered endpoints are verified. */
  trustedCa?: Pem | undefined;
}

/**
 * Returns the usable members, or undefined if the proxy has to use its `--endpoints`.
 * @param discover replaces the DNS lookup, for tests
 * @throws Error if the domain has no records
 */
export async function discoveredMembers(
  { discoverySrv: domain = "", discoverySrvName: serviceName, insecureDiscovery, trustedCa }: Discovery,
  logger: Logger,
  discover = discoverEndpoints,
): Promise<DiscoveredEndpoint[] | undefined> {
  if (domain === "") return undefined;
  const found = await discover(domain, { serviceName });
  if (insecureDiscovery === true) return found;
  const usable = await verifiedEndpoints(found, domain, trustedCa, ({ scheme, host, port }, error) =>
    logger.warn("ignoring a discovered endpoint that cannot be verified; --insecure-discovery accepts it", {
      endpoint: `${scheme}://${host}:${port}`,
      error,
    }),
  );
  if (usable.length > 0) return usable;
  logger.warn("no discovered endpoint is usable, so --endpoints is used", { "srv-server": domain });
  return undefined;
}
