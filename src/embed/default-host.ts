// The address at which other machines find this one, for URLs that were not set: a member that listens on every address cannot
// tell the others `localhost`. As in etcd it is the address of the interface that has the default route.

import { readFileSync } from "node:fs";
import { type NetworkInterfaceInfo, networkInterfaces } from "node:os";
import { bracketed, errorCode } from "#base";
import { type EtcdConfig, parseMemberUrl } from "#config";

const ROUTES = { IPv4: "/proc/net/route", IPv6: "/proc/net/ipv6_route" } as const;

type Family = keyof typeof ROUTES;
type Interfaces = NodeJS.Dict<readonly Pick<NetworkInterfaceInfo, "address" | "family" | "scopeid">[]>;

/** Undefined without a default route, and on systems other than Linux. The parameters replace the system's answers, for tests. */
export function defaultHost(
  routes: (family: Family) => string = routesOf,
  interfaces: Interfaces = networkInterfaces(),
): string | undefined {
  for (const family of ["IPv4", "IPv6"] as const) {
    const name = defaultInterface(family, routes(family));
    const found = (interfaces[name] ?? []).find((one) => one.family === family && !one.scopeid);
    if (found !== undefined) return found.address;
  }
  return undefined;
}

/** Where others reach a listener on every address. Undefined for one on a single address or without a port, and if this host has no address. */
export function hostUrl(listenUrl: string): string | undefined {
  const { scheme, host, port } = parseMemberUrl(listenUrl);
  if ((host !== "0.0.0.0" && host !== "::") || port === 0) return undefined;
  const address = defaultHost();
  if (address === undefined) return undefined;
  return `${scheme}://${bracketed(address)}:${port}`;
}

/** What a member advertises if it was not told: this host when it listens on every address, else `defaults`. */
export function advertisedUrls(listenUrls: readonly string[], defaults: string[]): string[] {
  const url = listenUrls.length === 0 ? undefined : hostUrl(listenUrls[0]);
  return url === undefined ? defaults : [url];
}

/**
 * The same for the peer URLs.
 * @param initialCluster as it was given, if it was: a member that stands there with the default URL keeps it
 */
export function advertisedPeerUrls(config: EtcdConfig, initialCluster = ""): string[] {
  const { name, listenPeerUrls, initialAdvertisePeerUrls: defaults } = config;
  const isListed = initialCluster.split(",").includes(`${name}=${defaults[0]}`);
  return isListed ? defaults : advertisedUrls(listenPeerUrls, defaults);
}

function routesOf(family: Family): string {
  try {
    return readFileSync(ROUTES[family], "utf8");
  } catch (error) {
    if (errorCode(error) === undefined) throw error;
    return "";
  }
}

/** The interface of the default route with the lowest metric; "" if there is none. */
function defaultInterface(family: Family, routes: string): string {
  const rows = routes.split("\n").map((line) => line.trim().split(/\s+/));
  const found = rows.flatMap((row) => {
    // IPv4: interface, destination, gateway, flags, references, use, metric (decimal), mask. IPv6: destination, its length, source,
    // its length, next hop, metric (hex), references, use, flags, interface.
    const [name, destination, length, metric] =
      family === "IPv4"
        ? [row[0], row[1], row[7], Number(row[6])]
        : [row[9], row[0], row[1], Number(`0x${row[5]}`)];
    const isDefault = name !== "lo" && /^0+$/.test(destination) && /^0+$/.test(length ?? "");
    return isDefault ? [{ name, metric }] : [];
  });
  return found.sort((a, b) => a.metric - b.metric)[0]?.name ?? "";
}
