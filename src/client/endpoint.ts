// Parses an endpoint string into the address to connect to. An endpoint is `host:port`, a URL with the scheme
// http, https, unix or unixs, or `unix:path`.

import { bracketed, splitUrl } from "#base";
import type { Target } from "./transport.js";

/**
 * Parses an endpoint.
 * @param tls whether an endpoint without a scheme uses TLS
 * @throws Error if the endpoint is malformed or has no port
 */
export function parseEndpoint(endpoint: string, tls = false): Target {
  const text = withoutCredentials(endpoint.trim());
  const { scheme, host, port, path } = splitUrl(text) ?? splitUrl(`${tls ? "https" : "http"}://${text}`)!;
  const isSecure = scheme === "https" || scheme === "unixs";
  if (scheme === "unix" || scheme === "unixs") return { kind: "unix", path, tls: isSecure };
  if (!/^\d+$/.test(port ?? "")) {
    const address = text.replace(/^https?:\/\//i, "").replace(/\/.*/s, "");
    throw new Error(`address ${address}: missing port in address`);
  }
  return { kind: "tcp", host: host === "" ? "localhost" : host, port: Number(port), tls: isSecure };
}

/** `user:password@` at the start of a URL's authority, or of an address without a scheme. */
const USER_INFO = /(?<=^|[\s,])(?!unixs?:)([a-z][\w+.-]*:\/\/)?[^\s,/?#]*@/gi;
/** The same with a password that has an unescaped separator, so that what follows the user is not a port. */
const UNESCAPED_USER_INFO =
  /(?<=^|[\s,])(?!unixs?:)([a-z][\w+.-]*:\/\/)[^\s,/:@[]*:(?!\d+(?:[\s,/?#]|$))(?:(?!:\/\/).)*?@(?=[^\s,/@]+(?:[\s,/]|$))/gi;

/**
 * Removes the user name and password from an endpoint, or from a list of them. The client does not use them,
 * and it names its endpoints in errors.
 */
export function withoutCredentials(endpoints: string): string {
  if (!endpoints.includes("@")) return endpoints;
  return endpoints.replace(UNESCAPED_USER_INFO, "$1").replace(USER_INFO, "$1");
}

/** Formats an address for connection errors. */
export function describeTarget(target: Target): string {
  if (target.kind === "unix") return target.path;
  return `${bracketed(target.host)}:${target.port}`;
}
