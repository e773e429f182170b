// `etcd gateway`: a TCP proxy that forwards connections to the members of a cluster without inspecting them,
// so TLS is end to end. Endpoints from DNS SRV records are chosen by priority and weight (RFC 2782).
//
// A frozen or partitioned member still accepts connections. While clients are connected, the gateway
// therefore runs health checks, and disconnects the clients of an unhealthy member so that they reconnect to
// a healthy one. The checks only decide the order in which members are tried: a client is turned away only if
// no member accepts its connection. etcd's gateway has no checks, and skips a member for a minute after a refusal.

import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { type AddressInfo, createConnection, createServer, type Server, type Socket } from "node:net";
import { type Logger, NODE_CLOCK, SILENT, splitAddresses, type Timer } from "#base";
import type { DiscoveredEndpoint } from "#client";
import { ADDRESSES, listenOn, withTcpKeepalive } from "#rpc";
import { type Discovery, discoveredMembers } from "./discovered-members.js";
import { type Health, MemberCheck } from "./member-check.js";

/** As in etcd. Linux would try to reach a machine without power for over two minutes. */
const DIAL_TIMEOUT_MS = 30_000;
/** The interval between health checks of each member. */
const CHECK_MS = 2000;
/** The order in which members are tried. One that was down may be back, and costs only a refusal if it is not. */
const PREFERENCE: readonly Health[] = ["serving", "down", "leaderless", "silent"];
const SOCKET_OPTIONS = { allowHalfOpen: true, noDelay: true };

export interface GatewayOptions extends Discovery {
  /** The `host:port` to listen on. Port 0 picks a free port. Default 127.0.0.1:23790. */
  listenAddress?: string | undefined;
  /** The members, as `host:port` or URLs. Default 127.0.0.1:2379. */
  endpoints?: readonly string[] | undefined;
  logger?: Logger | undefined;
}

type Address = Pick<DiscoveredEndpoint, "host" | "port" | "priority" | "weight"> & {
  readonly isTls?: boolean;
};

/**
 * Starts the gateway. Throws if there are no endpoints, if one is malformed, or if it cannot listen on the
 * address.
 */
export async function startGateway(options: GatewayOptions = {}): Promise<Gateway> {
  const listen = parseAddress(options.listenAddress ?? "127.0.0.1:23790");
  const { endpoints = ["127.0.0.1:2379"], logger = SILENT } = options;
  const discovered = await discoveredMembers(options, logger);
  const addresses =
    discovered?.map((found) => ({ ...found, isTls: found.scheme === "https" })) ??
    endpoints.flatMap(splitAddresses).map(parseAddress);
  if (addresses.length === 0) throw new Error("no endpoints found");
  await rejectLoop(listen, addresses);
  const gateway = new Gateway(addresses, logger);
  await gateway.listen(listen);
  return gateway;
}

export function parseAddress(text: string): Address {
  const found = /^(?:\w+:\/\/)?(?:\[([^\]]+)\]|([^:/]*)):(\d+)\/?$/.exec(text);
  if (found === null) throw new Error(`error parsing endpoint ${JSON.stringify(text)}`);
  const isTls = /^https:/i.test(text);
  return { host: found[1] ?? found[2], port: Number(found[3]), priority: 0, weight: 0, isTls };
}

/** Rejects an endpoint that is the gateway itself, which would open connections in an infinite loop. */
async function rejectLoop(listen: Address, addresses: readonly Address[]): Promise<void> {
  for (const { host, port } of addresses) {
    if (port !== listen.port) continue;
    const own = await lookup(listen.host, { all: true });
    // A name that does not resolve is a member that is gone. The first connection to it reports that.
    const theirs = await lookup(host, { all: true }).catch(() => []);
    const same = theirs.find(({ address }) => own.some((one) => one.address === address));
    if (same === undefined) continue;
    const path = `${host}:${port}->${same.address}:${port}`;
    throw new Error(
      `SRV or endpoint (${path}) should not resolve to the gateway listen addr (${listen.host}:${listen.port})`,
    );
  }
}

class Remote {
  /** The result of the latest check or connection attempt. */
  health: Health = "serving";
  /** The connections to this member, including those that are being opened. */
  readonly sockets = new Set<Socket>();
  readonly check: MemberCheck;

  constructor(readonly address: Address) {
    this.check = new MemberCheck({ host: address.host, port: address.port }, address.isTls === true);
  }

  get name(): string {
    return `${this.address.host}:${this.address.port}`;
  }

  /** Resolves to a connected socket, or to the error. */
  async dial(): Promise<Socket | Error> {
    const { host, port } = this.address;
    try {
      // Node throws synchronously for an invalid port, such as 99999.
      const socket = createConnection({ host, port, ...ADDRESSES.socketOptions, ...SOCKET_OPTIONS });
      this.sockets.add(socket.once("close", () => this.sockets.delete(socket)));
      socket.setTimeout(DIAL_TIMEOUT_MS, () => socket.destroy(new Error("the connection attempt timed out")));
      await once(socket, "connect");
      return socket.setTimeout(0);
    } catch (error) {
      return error as Error;
    }
  }

  /** A member that sends data to its clients is not frozen, even if it is too busy to respond to the check. */
  async checkHealth(): Promise<Health> {
    const before = [...this.sockets].map((socket) => ({ socket, bytes: socket.bytesRead }));
    const health = await this.check.health();
    return health === "silent" && before.some(({ socket, bytes }) => socket.bytesRead > bytes)
      ? "serving"
      : health;
  }

  /** Closes the connections. A client whose connection is still being opened moves on to the next member. */
  disconnect(reason: string): void {
    for (const socket of this.sockets) socket.destroy(new Error(reason));
  }
}

export class Gateway {
  private readonly remotes: Remote[];
  private readonly server: Server;
  private readonly sockets = new Set<Socket>();
  private checks: Timer | undefined;
  private next = 0;

  constructor(
    addresses: readonly Address[],
    private readonly logger: Logger,
  ) {
    this.remotes = addresses.map((address) => new Remote(address));
    this.server = createServer(SOCKET_OPTIONS, (socket) => void this.serve(socket));
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port;
  }

  async listen({ host, port }: Address): Promise<void> {
    await listenOn(this.server, { host, port });
    const endpoints = this.remotes.map((remote) => remote.name);
    this.logger.info("ready to proxy client requests", { endpoints });
  }

  /** Stops listening and closes all connections. */
  close(): Promise<void> {
    NODE_CLOCK.clearTimer(this.checks);
    this.checks = undefined;
    for (const remote of this.remotes) {
      remote.check.close();
      remote.disconnect("the gateway was closed");
    }
    const closed = new Promise<void>((resolve) => this.server.close(() => resolve()));
    for (const socket of this.sockets) socket.destroy();
    return closed;
  }

  private async serve(client: Socket): Promise<void> {
    this.track(client);
    this.checkLater();
    for (const untried = new Set(this.remotes); untried.size > 0 && !client.destroyed;) {
      const remote = this.pick([...untried]);
      untried.delete(remote);
      const member = await remote.dial();
      if (!(member instanceof Error)) {
        if (remote.health === "down") this.setHealth(remote, "serving");
        return this.join(client, member);
      }
      if (remote.health === "serving" && !client.destroyed) this.setHealth(remote, "down", member.message);
    }
    client.destroy();
  }

  /** Pipes data in both directions. Either side may half-close. */
  private join(client: Socket, member: Socket): void {
    this.track(member);
    client.on("close", () => member.destroy());
    member.on("close", () => client.destroy());
    if (client.destroyed) member.destroy();
    client.pipe(member);
    member.pipe(client);
  }

  private track(socket: Socket): void {
    this.sockets.add(withTcpKeepalive(socket));
    // A reset on one side closes the other through its "close" handler.
    socket.on("error", () => socket.destroy());
    socket.once("close", () => this.sockets.delete(socket));
  }

  /**
   * Of the healthiest members, picks one with the lowest priority value: by weight if there are weights,
   * otherwise round-robin.
   */
  private pick(remotes: readonly Remote[]): Remote {
    const best = PREFERENCE.find((health) => remotes.some((remote) => remote.health === health));
    const active = remotes.filter((remote) => remote.health === best);
    const priority = Math.min(...active.map(({ address }) => address.priority));
    const candidates = active.filter(({ address }) => address.priority === priority);
    let rest = Math.random() * candidates.reduce((sum, { address }) => sum + address.weight, 0);
    if (rest === 0) return candidates[this.next++ % candidates.length];
    const chosen = candidates.find(({ address }) => {
      rest -= address.weight;
      return rest < 0;
    });
    return chosen ?? candidates[0];
  }

  private checkLater(): void {
    this.checks ??= NODE_CLOCK.setTimer(CHECK_MS, () => void this.checkAll());
  }

  private async checkAll(): Promise<void> {
    const results = await Promise.all(this.remotes.map((remote) => remote.checkHealth()));
    // The gateway was closed during the checks.
    if (this.checks === undefined) return;
    this.checks = undefined;
    for (const [i, remote] of this.remotes.entries()) {
      const health = results[i];
      this.setHealth(remote, health);
      // A member that is stopping finishes its calls. If no member serves, moving the clients gains nothing.
      if ((health === "leaderless" || health === "silent") && results.includes("serving"))
        remote.disconnect(`the member is ${health}`);
    }
    if (this.sockets.size > 0) this.checkLater();
  }

  private setHealth(remote: Remote, health: Health, error = `the member is ${health}`): void {
    if (health === remote.health) return;
    remote.health = health;
    if (health === "serving") this.logger.info("activated", { address: remote.name });
    else this.logger.warn("deactivated endpoint", { address: remote.name, error });
  }
}
