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
  const text = endpoint.trim();
  const { scheme, host, port, path } = splitUrl(text) ?? splitUrl(`${tls ? "https" : "http"}://${text}`)!;
  const isSecure = scheme === "https" || scheme === "unixs";
  if (scheme === "unix" || scheme === "unixs") return { kind: "unix", path, tls: isSecure };
  if (!/^\d+$/.test(port ?? "")) {
    const address = text.replace(/^https?:\/\//i, "").replace(/\/.*/s, "");
    throw new Error(`address ${address}: missing port in address`);
  }
  return { kind: "tcp", host: host === "" ? "localhost" : host, port: Number(port), tls: isSecure };
}

/** Formats an address for connection errors. */
export function describeTarget(target: Target): string {
  if (target.kind === "unix") return target.path;
  return `${bracketed(target.host)}:${target.port}`;
}
