// Parses and validates --initial-cluster, the list `name=url,name=url` of a new cluster's members. This
// member must appear in it with exactly the peer URLs that it advertises. The error messages are etcd's.

import { errorText, splitAddresses } from "#base";
import { ConfigError, orConfigError, parsePeerUrls } from "./urls.js";

/** The settings that describe this member and its initial cluster. */
export interface InitialCluster {
  readonly name: string;
  readonly initialCluster: string;
  readonly initialAdvertisePeerUrls: readonly string[];
}

/**
 * Splits `name=url,name=url` into a map from names to URLs, in order of appearance. Spaces around names are
 * ignored, and the URLs are not checked.
 * @param localName this member's name, which is matched even if it has surrounding spaces itself
 */
export function splitInitialCluster(text: string, localName = ""): Map<string, string[]> {
  const listed = new Map<string, string[]>();
  for (const part of splitAddresses(text)) {
    const [, written, url = ""] = /^([^=]*)=?(.*)$/s.exec(part)!;
    const name = written.trim() === localName.trim() ? localName : written.trim();
    listed.set(name, [...(listed.get(name) ?? []), url]);
  }
  return listed;
}

/**
 * Parses `name=url,name=url` into a map from names to sorted URLs, in order of appearance. Spaces around
 * names are ignored.
 * @param localName this member's name, which is matched even if it has surrounding spaces itself
 * @throws ConfigError for an entry whose URL is missing or invalid
 */
export function parseInitialCluster(text: string, localName = ""): Map<string, string[]> {
  const listed = splitInitialCluster(text, localName);
  return new Map([...listed].map(([name, urls]) => [name, parsePeerUrls(urls)]));
}

/**
 * Returns the members of the initial cluster.
 * @throws ConfigError if the list is invalid or lacks this member
 */
export function listedMembers({
  name,
  initialCluster,
}: Pick<InitialCluster, "name" | "initialCluster">): Map<string, string[]> {
  const listed = orConfigError(
    () => parseInitialCluster(initialCluster, name),
    (error) => `error setting up initial cluster: ${errorText(error)}`,
  );
  if (listed.has(name)) return listed;
  throw new ConfigError(
    `couldn't find local name ${JSON.stringify(name)} in the initial cluster configuration`,
  );
}

/** This member's peer URLs as it advertises them, and as the initial cluster lists them. Both are sorted. */
export interface OwnUrls {
  readonly advertised: readonly string[];
  readonly listed: readonly string[];
}

/** @throws ConfigError if the initial cluster is invalid or contains a URL twice */
export function ownUrls(config: InitialCluster): OwnUrls {
  const members = listedMembers(config);
  const all = [...members.values()].flat();
  if (new Set(all).size < all.length) {
    const texts = [...members].flatMap(([name, urls]) => urls.map((url) => `${name}=${url}`));
    throw new ConfigError(`initial cluster ${texts.sort().join(",")} has duplicate url`);
  }
  return { advertised: [...config.initialAdvertisePeerUrls].sort(), listed: members.get(config.name)! };
}

/**
 * @param resolved the same URLs with host names resolved to addresses, or the reason why that failed
 * @throws ConfigError unless the advertised and the listed URLs are the same
 */
export function checkOwnUrls(name: string, own: OwnUrls, resolved: OwnUrls | string = own): void {
  let difference = resolved;
  if (typeof difference !== "string") {
    const [[ours = ""], [theirs]] = [difference.advertised, difference.listed];
    if (difference.advertised.join() === difference.listed.join()) return;
    difference = `resolved urls: ${JSON.stringify(ours)} != ${JSON.stringify(theirs)}`;
  }
  const { advertised, listed } = own;
  const named = (urls: readonly string[]): string => urls.map((url) => `${name}=${url}`).join(",");
  const unadvertised = listed.filter((url) => !advertised.includes(url));
  if (unadvertised.length > 0) {
    throw new ConfigError(
      `--initial-cluster has ${named(unadvertised)} but missing from --initial-advertise-peer-urls=${advertised.join(",")} (${difference})`,
    );
  }
  const unlisted = advertised.filter((url) => !listed.includes(url));
  throw new ConfigError(
    `--initial-advertise-peer-urls has ${unlisted.join(",")} but missing from --initial-cluster=${named(advertised)}`,
  );
}
