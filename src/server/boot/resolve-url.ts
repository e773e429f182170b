// URLs of members may have host names where others have addresses: they are the same if the names lead there.

import { lookup } from "node:dns/promises";
import { bracketed } from "#base";
import { parseMemberUrl } from "#config";

/** The URL with the address of its host in place of the name. Rejects when the name has none. A socket's path stays as it is. */
export async function resolveUrl(url: string): Promise<string> {
  const { scheme, host, port, path } = parseMemberUrl(url);
  if (path !== "") return url;
  const { address } = await lookup(host, { order: "ipv4first" });
  return `${scheme}://${bracketed(address)}:${port}`;
}
