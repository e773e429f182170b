// Resolves host names for outgoing connections, without letting a slow DNS server starve the process.
// getaddrinfo runs in the libuv thread pool, which file I/O shares, and at most two lookups run at a time. A
// name whose DNS server does not respond blocks a thread for many seconds, so a member that keeps dialing a
// dead peer could prevent the live ones from being resolved.
//
// Each name therefore has at most one lookup in flight, however many callers wait for it. If that lookup is
// slow or fails, the name's last known addresses are used, unless the response is that the name does not
// exist. If there are none, the DNS servers are queried directly, bypassing the thread pool. getaddrinfo is
// always tried first, because only it honors /etc/hosts and the rest of the system's configuration.

import { promises as dns, type LookupAddress, type LookupOptions } from "node:dns";
import type { LookupFunction } from "node:net";
import { BACKGROUND_CLOCK, type Clock, errorCode } from "#base";
import { resolverConfig, searchedNames } from "./search-list.js";

/** A lookup that takes longer than this counts as slow. */
const SLOW_LOOKUP_MS = 500;
/**
 * How long Node tries each address of a name, except the last, before it moves on. Its default of 250 ms is
 * shorter than some intercontinental round trips, and than the time for which an application may be busy. A
 * member's dial timeout of 2 s must still suffice for a few addresses.
 */
const ATTEMPT_MS = 500;
/** How many names are cached. The oldest entry is evicted first. */
const NAMES_MAX = 1000;

/** Returns all addresses of a name in order of preference, and rejects if there are none. */
export type FindAddresses = (name: string) => Promise<LookupAddress[]>;

interface Name {
  /** The result of the last successful lookup. */
  last: LookupAddress[] | undefined;
  /** The getaddrinfo call in flight. */
  running: Promise<LookupAddress[]> | undefined;
}

export class AddressBook {
  private readonly names = new Map<string, Name>();

  constructor(
    private readonly system: FindAddresses = (name) => dns.lookup(name, { all: true }),
    private readonly network: FindAddresses = (name) => askNetwork(name),
    private readonly clock: Clock = BACKGROUND_CLOCK,
  ) {}

  /** A function for the `lookup` option of sockets. */
  readonly lookup: LookupFunction = (host, options, callback) => {
    this.find(host).then(
      (found) => {
        const wanted = found.filter(({ family }) => isWanted(family, options));
        if (wanted.length === 0) callback(notFound(host), "");
        else if (options.all === true) callback(null, wanted);
        else callback(null, wanted[0].address, wanted[0].family);
      },
      (error: NodeJS.ErrnoException) => callback(error, ""),
    );
  };

  /** The options for sockets that connect to a host name. */
  readonly socketOptions = { lookup: this.lookup, autoSelectFamilyAttemptTimeout: ATTEMPT_MS } as const;

  /** Returns all addresses of a name. Rejects if the lookup fails and no earlier result is cached. */
  find(host: string): Promise<LookupAddress[]> {
    const name = this.entryOf(host);
    name.running ??= this.run(host, name);
    const { running } = name;
    return new Promise((resolve, reject) => {
      const timer = this.clock.setTimer(SLOW_LOOKUP_MS, () => {
        // If the direct query fails too, keep waiting for getaddrinfo.
        if (name.last !== undefined) resolve(name.last);
        else this.network(host).then(resolve, () => {});
      });
      running
        .then(resolve, (error) => (name.last === undefined ? reject(error) : resolve(name.last)))
        .finally(() => this.clock.clearTimer(timer));
    });
  }

  private async run(host: string, name: Name): Promise<LookupAddress[]> {
    try {
      name.last = await this.system(host);
      return name.last;
    } catch (error) {
      // The name no longer exists. Its old address may have been reassigned, for example to a member of
      // another cluster.
      if (errorCode(error) === "ENOTFOUND") name.last = undefined;
      throw error;
    } finally {
      name.running = undefined;
    }
  }

  private entryOf(host: string): Name {
    const known = this.names.get(host);
    if (known !== undefined) return known;
    const [oldest] = this.names.keys();
    if (this.names.size >= NAMES_MAX) this.names.delete(oldest);
    const name: Name = { last: undefined, running: undefined };
    this.names.set(host, name);
    return name;
  }
}

function isWanted(family: number, options: LookupOptions): boolean {
  const { family: wanted = 0 } = options;
  return wanted === 0 || Number(String(wanted).replace("IPv", "")) === family;
}

function notFound(host: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), {
    code: "ENOTFOUND",
    syscall: "getaddrinfo",
  });
}

/** The error codes that mean that a name has no address of the requested family. */
const ABSENT: ReadonlySet<string> = new Set(["ENOTFOUND", "ENODATA"]);

/**
 * Queries the DNS servers directly, trying the names of the search list in the system's order. The short name
 * alone could resolve to something else: the Kubernetes service `etcd.dev` is not the internet host of that
 * name.
 * @param config the contents of resolv.conf(5)
 */
export async function askNetwork(
  name: string,
  config = resolverConfig(),
  resolver: Pick<dns.Resolver, "resolve4" | "resolve6"> = new dns.Resolver({ timeout: 1000, tries: 2 }),
): Promise<LookupAddress[]> {
  for (const tried of searchedNames(name, config)) {
    const results = await Promise.allSettled([resolver.resolve4(tried), resolver.resolve6(tried)]);
    const found = results.flatMap((result, i) =>
      result.status === "rejected"
        ? []
        : result.value.map((address) => ({ address, family: i === 0 ? 4 : 6 })),
    );
    if (found.length > 0) return found;
    const isAbsent = results.every(
      (result) => result.status === "fulfilled" || ABSENT.has(errorCode(result.reason) ?? ""),
    );
    if (!isAbsent) break;
  }
  throw notFound(name);
}

/** There is one address book per process, as there is one thread pool. */
export const ADDRESSES = new AddressBook();
