// `etcd gateway`: a TCP proxy that forwards connections to the members of a cluster without inspecting them,
// so TLS is end to end. An endpoint that refuses a connection is skipped until it accepts one again.
// Endpoints from DNS SRV records are chosen by priority and weight (RFC 2782).
//
// A frozen or partitioned member still accepts connections. While clients are connected, the gateway
// therefore runs health checks, and disconnects the clients of an unhealthy member so that they reconnect to
// a healthy one. etcd's gateway does not do this.

import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { type AddressInfo, createConnection, createServer, type Server, type Socket } from "node:net";
import { formatDuration, type Logger, NODE_CLOCK, SILENT, splitAddresses, type Timer } from "#base";
import { type DiscoveredEndpoint, discoverEndpoints, type Pem, verifiedEndpoints } from "#client";
import { ADDRESSES, listenOn, withTcpKeepalive } from "#rpc";
import { MemberCheck } from "./member-check.js";

const RETRY_DELAY_MS = 60_000;
/** As in etcd. Linux would try to reach a machine without power for over two minutes. */
const DIAL_TIMEOUT_MS = 30_000;
/** The interval between health checks of each member. */
const CHECK_MS = 2000;
/** The retry delay that etcd uses if it is configured as 0. */
const NO_RETRY_DELAY_MS = 300_000;
const SOCKET_OPTIONS = { allowHalfOpen: true, noDelay: true };

export interface GatewayOptions {
  /** The `host:port` to listen on. Port 0 picks a free port. Default 127.0.0.1:23790. */
  listenAddress?: string | undefined;
  /** The members, as `host:port` or URLs. Default 127.0.0.1:2379. */
  endpoints?: readonly string[] | undefined;
  /** The domain whose SRV records list the members. If it has none, `endpoints` is used. */
  discoverySrv?: string | undefined;
  discoverySrvName?: string | undefined;
  /** Accepts discovered endpoints without verifying that their certificates belong to the domain. */
  insecureDiscovery?: boolean | undefined;
  /** The CA with which the certificates of discovered endpoints are verified. */
  trustedCa?: Pem | undefined;
  /**
   * The interval between attempts to reach a failed endpoint. Default 1 minute. As in etcd, 0 means 5
   * minutes.
   */
  retryDelayMs?: number | undefined;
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
  const addresses = await addressesOf(options);
  if (addresses.length === 0) throw new Error("no endpoints found");
  await rejectLoop(listen, addresses);
  const retryDelayMs = (options.retryDelayMs ?? RETRY_DELAY_MS) || NO_RETRY_DELAY_MS;
  const gateway = new Gateway(addresses, retryDelayMs, options.logger ?? SILENT);
  await gateway.listen(listen);
  return gateway;
}

async function addressesOf(options: GatewayOptions): Promise<Address[]> {
  const { discoverySrv: domain, discoverySrvName: serviceName, insecureDiscovery, trustedCa } = options;
  if (domain !== undefined && domain !== "") {
    const found = await discoverEndpoints(domain, { serviceName });
    const usable = insecureDiscovery === true ? found : await verifiedEndpoints(found, domain, trustedCa);
    if (usable.length > 0) return usable;
  }
  return (options.endpoints ?? ["127.0.0.1:2379"]).flatMap(splitAddresses).map(parseAddress);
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
    const same = (await lookup(host, { all: true })).find(({ address }) =>
      own.some((one) => one.address === address),
    );
    if (same === undefined) continue;
    const path = `${host}:${port}->${same.address}:${port}`;
    throw new Error(
      `SRV or endpoint (${path}) should not resolve to the gateway listen addr (${listen.host}:${listen.port})`,
    );
  }
}

class Remote {
  active = true;
  /** False while this member fails its health check and another member passes. */
  canServe = true;
  /** The open connections to this member. */
  readonly sockets = new Set<Socket>();
  readonly check: MemberCheck;

  constructor(readonly address: Address) {
    this.check = new MemberCheck(address, address.isTls === true);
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
      socket.setTimeout(DIAL_TIMEOUT_MS, () => socket.destroy(new Error("the connection attempt timed out")));
      await once(socket, "connect");
      return socket.setTimeout(0);
    } catch (error) {
      return error as Error;
    }
  }
}

export class Gateway {
  private readonly remotes: Remote[];
  private readonly server: Server;
  private readonly sockets = new Set<Socket>();
  private timer: Timer | undefined;
  private checks: Timer | undefined;
  private next = 0;

  constructor(
    addresses: readonly Address[],
    private readonly retryDelayMs: number,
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
    this.retryLater();
    const endpoints = this.remotes.map((remote) => remote.name);
    this.logger.info("ready to proxy client requests", { endpoints });
  }

  /** Stops listening and closes all connections. */
  close(): Promise<void> {
    NODE_CLOCK.clearTimer(this.timer);
    NODE_CLOCK.clearTimer(this.checks);
    this.checks = undefined;
    for (const { check } of this.remotes) check.close();
    const closed = new Promise<void>((resolve) => this.server.close(() => resolve()));
    for (const socket of this.sockets) socket.destroy();
    return closed;
  }

  private async serve(client: Socket): Promise<void> {
    this.track(client);
    this.checkLater();
    for (let remote = this.pick(); remote !== undefined && !client.destroyed; remote = this.pick()) {
      const member = await remote.dial();
      if (!(member instanceof Error)) return this.join(client, member, remote);
      remote.active = false;
      this.warn("deactivated endpoint", remote, member);
    }
    client.destroy();
  }

  /** Pipes data in both directions. Either side may half-close. */
  private join(client: Socket, member: Socket, { sockets }: Remote): void {
    this.track(member);
    sockets.add(member);
    member.once("close", () => sockets.delete(member));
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
   * Picks an active endpoint with the lowest priority value: by weight if there are weights, otherwise
   * round-robin.
   */
  private pick(): Remote | undefined {
    const reachable = this.remotes.filter((remote) => remote.active);
    const able = reachable.filter((remote) => remote.canServe);
    const active = able.length > 0 ? able : reachable;
    const priority = Math.min(...active.map(({ address }) => address.priority));
    const candidates = active.filter(({ address }) => address.priority === priority);
    let rest = Math.random() * candidates.reduce((sum, { address }) => sum + address.weight, 0);
    if (rest === 0) return candidates[this.next++ % candidates.length];
    return candidates.find(({ address }) => {
      rest -= address.weight;
      return rest < 0;
    });
  }

  private checkLater(): void {
    this.checks ??= NODE_CLOCK.setTimer(CHECK_MS, () => void this.checkAll());
  }

  private async checkAll(): Promise<void> {
    const responses = await Promise.all(this.remotes.map(({ check }) => check.canServe()));
    // The gateway was closed during the checks.
    if (this.checks === undefined) return;
    this.checks = undefined;
    // If no member is healthy, leave the clients where they are instead of bouncing them around.
    const isServed = responses.includes(true);
    for (const [i, remote] of this.remotes.entries()) {
      const canServe = responses[i] !== false || !isServed;
      if (remote.canServe && !canServe) {
        this.logger.warn("endpoint cannot serve, its clients go to others", { address: remote.name });
        for (const socket of remote.sockets) socket.destroy();
      }
      remote.canServe = canServe;
    }
    if (this.sockets.size > 0) this.checkLater();
  }

  private warn(message: string, { name }: Remote, error: Error): void {
    const interval = formatDuration(this.retryDelayMs * 1e6);
    this.logger.warn(message, { address: name, interval, error: error.message });
  }

  private retryLater(): void {
    this.timer = NODE_CLOCK.setTimer(this.retryDelayMs, () => {
      this.retryLater();
      void this.retry();
    });
  }

  private async retry(): Promise<void> {
    for (const remote of this.remotes) {
      if (remote.active) continue;
      const socket = await remote.dial();
      if (socket instanceof Error) {
        this.warn("failed to activate endpoint (stay inactive for another interval)", remote, socket);
        continue;
      }
      socket.destroy();
      remote.active = true;
      this.logger.info("activated", { address: remote.name });
    }
  }
}
