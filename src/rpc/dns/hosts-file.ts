// Reverse lookups in the hosts file (hosts(5)). Node's `dns.reverse` reads that file too, but it omits the
// first name of each line, which is usually the fully qualified one. Go returns all of the names.

import { readFileSync } from "node:fs";
import { isIP, SocketAddress } from "node:net";
import { ifReadable } from "#base";

/** Returns every name that the text of a hosts file lists for `address`, on any of its lines. */
export function namesInHostsFile(address: string, hostsFile: string): string[] {
  const wanted = canonicalAddress(address);
  return hostsFile.split("\n").flatMap((line) => {
    const [listed, ...names] = line.replace(/#.*/s, "").trim().split(/\s+/);
    return canonicalAddress(listed) === wanted ? names : [];
  });
}

/**
 * Returns the text of /etc/hosts, or "" if the system has no readable one. DNS alone decides in that case.
 */
export function readHostsFile(): string {
  return ifReadable(() => readFileSync("/etc/hosts", "utf8")) ?? "";
}

/** Returns one spelling for each IP address: compressed, without a zone, and IPv4 if it is IPv4-mapped. */
export function canonicalAddress(address: string): string {
  if (isIP(address) !== 6) return address;
  const compressed = new SocketAddress({ address: address.replace(/%.*/, ""), family: "ipv6" }).address;
  return compressed.replace(/^::ffff:(?=\d+\.)/, "");
}
