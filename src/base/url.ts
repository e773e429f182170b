// Takes URLs of servers apart: `http://host:port`, or the file of a unix socket. Who reads one says what is wrong with it, in the words of
// the program that it is for.

export interface UrlParts {
  readonly scheme: "http" | "https" | "unix" | "unixs";
  /** Without the brackets of IPv6; "" for a socket. */
  readonly host: string;
  /** Undefined for a socket, and for an address that is not `host:port`. */
  readonly port: string | undefined;
  /** What follows the address of http and https; the file of a socket. */
  readonly path: string;
}

/** Undefined if the text begins with none of the four schemes. */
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

/** A host as it stands before a port: an IPv6 address in brackets. */
export function bracketed(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}

/**
 * The addresses, URLs or `name=URL` of a list as people and their tools write it: with commas or one a line. YAML makes a space of a line
 * end, so white space behind a port separates too.
 */
export function splitAddresses(list: string): string[] {
  const parts = list.split(/[,\r\n]|(?<=:\d+\/?)\s+/);
  return parts.map((part) => part.trim()).filter((part) => part !== "");
}
