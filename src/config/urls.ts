// The URLs in a configuration: http, https, unix or unixs, an address, and nothing else. Refusals are in etcd's words.

import { errorText, splitAddresses, splitUrl, type UrlParts } from "#base";

/** A configuration cannot be used; the text says why, in etcd's words where etcd has some. */
export class ConfigError extends Error {
  override readonly name = "ConfigError";
}

/** The result of `work`. What it throws is a fault of the configuration. @param explain makes the text of the ConfigError */
export function orConfigError<T>(work: () => T, explain: (error: unknown) => string = errorText): T {
  try {
    return work();
  } catch (error) {
    throw new ConfigError(explain(error));
  }
}

export interface MemberUrl {
  readonly scheme: UrlParts["scheme"];
  /** Host of http and https; empty otherwise. */
  readonly host: string;
  /** Port of http and https; 0 otherwise. */
  readonly port: number;
  /** Where the socket file is: host and path of the URL as one; empty for http and https. */
  readonly path: string;
  readonly text: string;
}

/**
 * What Go does not read as a part of a host: its members end when they are told of one with it. A percent sign may begin a byte of
 * another alphabet, or the zone of an IPv6 address. The first class is control characters and the space: by its Unicode name it slows each start.
 */
const INVALID_IN_HOST = /[^!-~\xa0-\uffff]|[\\^`{|}]|(?<!:.*)%(?![89a-fA-F][0-9a-fA-F])/;

/** @throws ConfigError */
export function parseMemberUrl(input: string): MemberUrl {
  // The scheme is in lower case everywhere, because ids are made from the texts of URLs.
  const text = input.trim().replace(/^\w+(?=:)/, (scheme) => scheme.toLowerCase());
  const url = splitUrl(text);
  if (url === undefined) throw new ConfigError(`URL scheme must be http, https, unix, or unixs: ${text}`);
  const { scheme, host, port, path } = url;
  if (scheme === "unix" || scheme === "unixs") return { scheme, host, port: 0, path, text };
  if (port === undefined) throw new ConfigError(`URL address does not have the form "host:port": ${text}`);
  if (!/^\d*$/.test(port)) {
    throw new ConfigError(`parse ${JSON.stringify(text)}: invalid port ":${port}" after host`);
  }
  const wrong = INVALID_IN_HOST.exec(host)?.[0];
  if (wrong !== undefined) {
    throw new ConfigError(
      `parse ${JSON.stringify(text)}: invalid character ${JSON.stringify(wrong)} in host name`,
    );
  }
  if (path !== "") throw new ConfigError(`URL must not contain a path: ${text}`);
  return { scheme, host, port: Number(port), path: "", text };
}

/** Whether connections to the URL speak TLS. */
export function isSecure({ scheme }: MemberUrl): boolean {
  return scheme === "https" || scheme === "unixs";
}

/** The URLs of a list: checked, without repetitions, sorted. @throws ConfigError */
export function parseMemberUrls(list: string): string[] {
  return [...new Set(splitAddresses(list).map((part) => parseMemberUrl(part).text))].sort();
}

/** The peer URLs of one member, checked and sorted. @throws ConfigError */
export function parsePeerUrls(urls: readonly string[]): string[] {
  if (urls.length === 0) throw new ConfigError("no valid URLs given");
  return urls.map((url) => parseMemberUrl(url).text).sort();
}
