// Applies the DNS search list from /etc/resolv.conf. Go applies it to every record type, but Node only to
// address lookups through getaddrinfo, so SRV discovery and direct DNS queries need this file.

import { readFileSync } from "node:fs";
import { ifReadable } from "#base";

/** Returns the names to try, in order, according to `search`, `domain` and `ndots` in resolv.conf(5). */
export function searchedNames(name: string, resolverConfig: string): string[] {
  if (name.endsWith(".")) return [name];
  let domains: string[] = [];
  let dotsMin = 1;
  for (const line of resolverConfig.split("\n")) {
    const [word, ...rest] = line.trim().split(/\s+/);
    // The last such line wins.
    if (word === "search" || word === "domain") domains = rest;
    if (word === "options")
      for (const option of rest) if (option.startsWith("ndots:")) dotsMin = Number(option.slice(6)) || 0;
  }
  const suffixed = domains.map((domain) => `${name}.${domain.replace(/^\.|\.$/g, "")}`);
  return name.split(".").length - 1 >= dotsMin ? [name, ...suffixed] : [...suffixed, name];
}

/** Returns the contents of /etc/resolv.conf. Without that file, names are used as they are. */
export function resolverConfig(): string {
  return ifReadable(() => readFileSync("/etc/resolv.conf", "utf8")) ?? "";
}
