// Defines, parses and validates the limit of one client, as set by `etcdctl throttle` and by the flag
// --client-limits. A limit applies to a user or to an address.

import { parseBytes, quoteText, ValueError } from "#base";

/** The wildcard for a user or an address. The limit applies to each one that has no limit of its own. */
export const ANY_CLIENT = "*";

export interface ClientLimit {
  /** Exactly one of the two is not empty. */
  readonly user: string;
  readonly address: string;
  /** The rates apply on each member, and 0 means no limit. Bytes count requests and unary responses. */
  readonly requestsPerSecond: number;
  readonly bytesPerSecond: number;
}

const CAPPED_KINDS = ["connections", "watchers", "leases"] as const;
/** Streams are those of Watch and LeaseKeepAlive. They have no cap. */
export type HeldKind = (typeof CAPPED_KINDS)[number] | "streams";
/** How many of each kind a client may hold on one member. */
export type Caps = Readonly<Partial<Record<HeldKind, number>>>;

const FIELD = /^\s*(user|address|requests|bytes|connections|watchers|leases)\s*=\s*(.*?)\s*$/s;

/** The address of clients inside the process and behind a Unix socket. */
export const LOCAL = "local";

const NAME_CHARS_MAX = 256;

/** Names the client of a limit, as in `user=alice`. Two limits with the same target replace each other. */
export function targetOf({ user, address }: Pick<ClientLimit, "user" | "address">): string {
  return user === "" ? `address=${address}` : `user=${user}`;
}

/**
 * Names the client as which a session is limited, if it is. In order of precedence, its limit is that for its
 * user, for its address, for every user, or for every address.
 * @param limits by target
 */
export function limitedClient(
  limits: ReadonlyMap<string, object>,
  user: string,
  address: string,
): string | undefined {
  if (limits.size === 0) return undefined;
  const byUser = user === "" ? [] : [targetOf({ user, address: "" })];
  const clients = [...byUser, targetOf({ user: "", address })];
  // An application that embeds the member is not limited by a wildcard for addresses.
  const byWildcard = address === LOCAL ? byUser : clients;
  return clients.find((one) => limits.has(one)) ?? byWildcard.find((one) => limitOf(limits, one));
}

/** @param client as `targetOf` names it */
export function limitOf<Limit>(limits: ReadonlyMap<string, Limit>, client: string): Limit | undefined {
  return limits.get(client) ?? limits.get(client.replace(/=.*/s, `=${ANY_CLIENT}`));
}

/** The host of `host:port`, without the brackets and the zone of IPv6. */
export function addressOf(remote: string | undefined): string {
  return /^\[?(.*?)(?:%.*?)?\]?:\d+$/.exec(remote ?? "")?.[1] ?? LOCAL;
}

/**
 * An IP address as a member sees it, however it was written. Undefined for anything else, except "local" and
 * "*".
 */
export function normalAddress(text: string): string | undefined {
  if (text === ANY_CLIENT || text === LOCAL) return text;
  const plain = text.replace(/^\[(.*)\]$/, "$1");
  const isV4 = /^(?:(?:0|[1-9]\d{0,2})\.){3}(?:0|[1-9]\d{0,2})$/.test(plain);
  if (!isV4 && !/^[\da-f:]*:[\da-f:.]*$/i.test(plain)) return undefined;
  const url = isV4 ? `http://${plain}` : `http://[${plain}]`;
  return URL.canParse(url) ? unmapped(new URL(url).hostname.replace(/[[\]]/g, "")) : undefined;
}

/** A member sees the client of an IPv4-mapped address under its IPv4 address. */
function unmapped(address: string): string {
  const groups = /^::ffff:(\w+):(\w+)$/.exec(address)?.slice(1);
  if (groups === undefined) return address;
  const words = groups.map((group) => Number.parseInt(group, 16));
  return words.flatMap((word) => [word >> 8, word & 0xff]).join(".");
}

/**
 * Returns why a limit is invalid, or undefined.
 * @param needsRate false for a limit that is being lifted
 */
export function limitFault(limit: ClientLimit, needsRate: boolean): string | undefined {
  const { user, address, requestsPerSecond, bytesPerSecond } = limit;
  if ((user === "") === (address === "")) return "name either a user or an address";
  if (user.length + address.length > NAME_CHARS_MAX)
    return `the name is longer than ${NAME_CHARS_MAX} characters`;
  if (user === "" && normalAddress(address) === undefined)
    return `${quoteText(address)} is not an IP address; write it without a port, as "etcdctl top --clients" shows it`;
  if (![requestsPerSecond, bytesPerSecond].every((rate) => Number.isFinite(rate) && rate >= 0))
    return "a rate must be a number that is not negative";
  if (needsRate && requestsPerSecond + bytesPerSecond === 0)
    return "give a rate of requests or of bytes above 0";
  return undefined;
}

/** Reads one item of --client-limits, as in `user=backup;requests=100;bytes=2MB`. @throws ValueError */
export function parseLimit(text: string): ClientLimit & { readonly caps: Caps | undefined } {
  const fields = new Map<string, string>();
  for (const part of text.split(";").filter((one) => one.trim() !== "")) {
    const [, name, value] = FIELD.exec(part) ?? [];
    if (name === undefined)
      throw new ValueError(
        `expected user=, address=, requests=, bytes=, connections=, watchers= or leases=, not ${quoteText(part)}`,
      );
    if (fields.has(name)) throw new ValueError(`${name}= is given twice; separate limits with commas`);
    // The shell leaves the quotes in 'user="batch";requests=5'.
    fields.set(name, value.replace(/^(?:"(.*)"|'(.*)'|“(.*)”|‘(.*)’)$/s, "$1$2$3$4"));
  }
  const limit = {
    user: fields.get("user") ?? "",
    address: fields.get("address") ?? "",
    requestsPerSecond: Number(fields.get("requests") ?? 0),
    bytesPerSecond: parseBytes(fields.get("bytes") ?? "0"),
  };
  let caps: Caps | undefined;
  for (const kind of CAPPED_KINDS) {
    if (!fields.has(kind)) continue;
    const count = Number(fields.get(kind));
    if (!Number.isSafeInteger(count) || count < 1)
      throw new ValueError(`${kind}= must be a whole number above 0; leave it out for no limit`);
    caps = { ...caps, [kind]: count };
  }
  const fault = limitFault(limit, caps === undefined);
  if (fault !== undefined) throw new ValueError(fault);
  return { ...limit, caps, address: normalAddress(limit.address) ?? "" };
}
