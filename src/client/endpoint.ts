// Endpoints as texts: `host:port`, a URL (http, https, unix, unixs), or `unix:path`.

import { bracketed, splitUrl } from "#base";
import type { Target } from "./transport.js";

/**
 * The address that `endpoint` names.
 * @param tls whether an endpoint without a scheme uses TLS
 * @throws Error when there is no port, or the text cannot be read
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

/** The address as connection errors name it. */
export function describeTarget(target: Target): string {
  if (target.kind === "unix") return target.path;
  return `${bracketed(target.host)}:${target.port}`;
}
