// Splits server URLs (`http://host:port` or a Unix socket path) and lists of addresses. It does not report
// errors, because each caller has to word them like the etcd tool that it mirrors.

export interface UrlParts {
  readonly scheme: "http" | "https" | "unix" | "unixs";
  /** The host without IPv6 brackets, or "" for a Unix socket. */
  readonly host: string;
  /** Undefined for a Unix socket, or if the address is not of the form `host:port`. */
  readonly port: string | undefined;
  /** The path of an HTTP or HTTPS URL, or the file path of a Unix socket. */
  readonly path: string;
}

/** Returns undefined if the string does not start with one of the four schemes. */
export function splitUrl(text: string): UrlParts | undefined {
  const found = /^(?:(https?):\/\/|(unixs?):(?:\/\/)?)([^/?#]*)(.*)$/is.exec(text);
  if (found === null) return undefined;
  const [, http, unix, authority, rest] = found;
  const scheme = (http ?? unix).toLowerCase() as UrlParts["scheme"];
  if (http === undefined) return { scheme, host: "", port: undefined, path: authority + rest };
  const address = authority.slice(authority.lastIndexOf("@") + 1);
  const [, ipv6, name, port] = /^(?:\[([^[\]]*)\]|([^:[\]]*)):([^:]*)$/.exec(address) ?? [];
  return { scheme, host: ipv6 ?? name ?? address, port, path: rest.replace(/[?#].*/s, "") };
}

/** Adds brackets to an IPv6 address, so that a port can be appended. */
export function bracketed(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}

/**
 * Splits a list of addresses, URLs or `name=URL` pairs that is separated by commas or newlines. YAML folds
 * newlines into spaces, so whitespace after a port is a separator too.
 */
export function splitAddresses(list: string): string[] {
  const parts = list.split(/[,\r\n]|(?<=:\d+\/?)\s+/);
  return parts.map((part) => part.trim()).filter((part) => part !== "");
}
