// A listening socket that is bound before there is anything to serve on it. Accepted connections are held,
// unread, until `serve` is called, so a client of a member that is still starting waits instead of getting
// "connection refused".

import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { createServer, isIP, type ListenOptions, type Server, type Socket } from "node:net";
import { errorCode, LimitedLog, type Logger, NODE_CLOCK, SILENT, yieldToConnections } from "#base";
import { BUDGETS } from "../budgets.js";
import { descriptorOf } from "../node-internals.js";
import { withTcpKeepalive } from "./tcp-keepalive.js";

export type ListenAddress =
  | {
      readonly host: string;
      readonly port: number;
      /**
       * Sets SO_REUSEPORT, so that several sockets can listen on the same port and the kernel distributes the
       * connections.
       */
      readonly reusePort?: boolean;
    }
  | { readonly path: string };

export class BoundPort {
  private readonly server: Server;
  private readonly early = new Set<Socket>();
  private onConnection: (socket: Socket) => void = (socket) => this.hold(socket);

  private constructor(private readonly connectionsMax: number) {
    this.server = createServer({ noDelay: true });
    this.server.on("connection", (socket: Socket) => this.onConnection(withTcpKeepalive(socket)));
    this.server.on("connection", yieldToConnections);
  }

  /**
   * Binds the address, and rejects if that fails.
   * @param connectionsMax connections beyond this number are closed at once
   */
  static async bind(
    address: ListenAddress,
    logger: Logger = SILENT,
    connectionsMax = Number.POSITIVE_INFINITY,
  ): Promise<BoundPort> {
    const bound = new BoundPort(connectionsMax);
    bound.server.maxConnections = connectionsMax;
    const logDrop = dropLogger(logger);
    bound.server.on("drop", (peer) => logDrop(peer?.remoteAddress, bound.server.maxConnections));
    await listenOn(bound.server, { ...address, backlog: BUDGETS.listenBacklog });
    bound.server.on("error", (error) => logger.error("listener failed", { error: error.message }));
    return bound;
  }

  /** The actual port, which is useful if port 0 was requested. It is 0 for a Unix socket. */
  get port(): number {
    const address = this.server.address();
    return address !== null && typeof address === "object" ? address.port : 0;
  }

  /** The descriptor of the listening socket. */
  get fd(): number {
    return descriptorOf(this.server);
  }

  /** Sets a limit on connections, which applies if it is below that of `bind`. */
  limitConnections(count: number): void {
    this.server.maxConnections = Math.min(count, this.connectionsMax);
  }

  /** Passes every connection to `onConnection`, beginning with those that were held. */
  serve(onConnection: (socket: Socket) => void): void {
    this.onConnection = onConnection;
    for (const socket of this.early) {
      socket.removeListener("error", ignore);
      onConnection(socket);
    }
    this.early.clear();
  }

  /** Stops listening. Connections that were already passed on stay open. */
  async close(): Promise<void> {
    for (const socket of this.early) socket.destroy();
    // The socket stops listening at once. A callback would also wait for all accepted connections.
    this.server.close();
  }

  private hold(socket: Socket): void {
    if (this.early.size >= BUDGETS.earlyConnections) {
      // The oldest client has probably given up, which we cannot see while we do not read.
      const [oldest] = this.early;
      this.early.delete(oldest);
      oldest.destroy();
    }
    this.early.add(socket);
    socket.on("error", ignore);
    socket.once("close", () => this.early.delete(socket));
  }
}

/** Returns the function that logs a connection which was closed at a port's limit. */
export function dropLogger(logger: Logger): (address: string | undefined, connectionsMax: number) => void {
  const log = new LimitedLog(logger, NODE_CLOCK);
  return (address, connectionsMax) =>
    log.warn("closed a new connection, because the port has reached its limit", () => ({
      "remote-addr": address,
      "connections-max": connectionsMax,
      remedy: "find the client that leaks connections with `ss -tn`, or raise the memory or open files limit",
    }));
}

/** A held connection that fails is closed by its socket, and nothing depends on it yet. */
function ignore(): void {}

// The functions below choose the same addresses as etcd. A host name means its first IPv4 address, because
// that is where clients look for `localhost`, even if the hosts file lists ::1 first. A wildcard of either
// family listens on both.

/** Resolves a name to its addresses. */
export type LookUp = (
  name: string,
) => Promise<readonly { readonly address: string; readonly family: number }[]>;

/** Rejects with the system's error if the address cannot be bound. Tests pass `lookUp` to replace DNS. */
export async function listenOn(server: Server, options: ListenOptions, lookUp?: LookUp): Promise<void> {
  if (options.path !== undefined) return listen(server, options);
  const host = options.host ?? "";
  if (!isWildcard(host)) return listen(server, { ...options, host: await addressOf(host, lookUp) });
  try {
    await listen(server, { ...options, host: "::" });
  } catch (error) {
    if (!WITHOUT_IPV6.has(errorCode(error) ?? "")) throw error;
    await listen(server, { ...options, host: "0.0.0.0" });
  }
}

/** The errors that a system without IPv6 returns for `::`. */
const WITHOUT_IPV6: ReadonlySet<string> = new Set(["EAFNOSUPPORT", "EADDRNOTAVAIL", "EINVAL"]);

function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || /^[0:]*$/.test(host);
}

async function addressOf(
  host: string,
  lookUp: LookUp = (name) => lookup(name, { all: true }),
): Promise<string> {
  if (isIP(host) !== 0) return host;
  const found = await lookUp(host);
  return (found.find(({ family }) => family === 4) ?? found[0]).address;
}

/** Listens exclusively. Otherwise `node:cluster` workers would share the port, and get each other's calls. */
async function listen(server: Server, options: ListenOptions): Promise<void> {
  await once(server.listen({ ...options, exclusive: true }), "listening");
}
