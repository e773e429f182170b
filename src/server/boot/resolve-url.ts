// Resolves the host name in a member's URL, so that a URL with a name can be compared with one that has an IP
// address.

import { lookup } from "node:dns/promises";
import { bracketed } from "#base";
import { parseMemberUrl } from "#config";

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
