// A gRPC server: the registry of methods and the set of open connections, with graceful shutdown. It does not
// listen on a port itself; listener.ts passes sockets to `accept`.

import type { Server as HttpServer } from "node:http";
import type { Socket } from "node:net";
import { type Clock, type Logger, NODE_CLOCK, SILENT } from "#base";
import { BUDGETS, DEFAULTS } from "../budgets.js";
import { ConnectionGroup } from "../http2/connection-group.js";
import { ErrorCode } from "../http2/protocol.js";
import { type MethodKind, MethodStats } from "./method.js";
import type { Handler, Method } from "./server-call.js";
import { ServerConnection, type ServerConnectionOptions } from "./server-connection.js";

export interface RpcServerOptions extends ServerConnectionOptions {
  readonly clock: Clock;
  readonly logger: Logger;
}

export class RpcServer {
  readonly options: RpcServerOptions;
  readonly group: ConnectionGroup;
  /** The methods by path, in the order of their registration. */
  readonly methods = new Map<string, Method>();
  /** Decides on each new connection from the network. A rejected one is closed before anything is sent. */
  admits: (connection: ServerConnection) => boolean = () => true;
  private readonly connections = new Set<ServerConnection>();
  private draining = false;
  private stopping: (() => void)[] = [];

  constructor(options: Partial<RpcServerOptions> = {}) {
    this.options = {
      maxReceiveBytes: options.maxReceiveBytes ?? DEFAULTS.maxReceiveBytes,
      maxSendBytes: options.maxSendBytes ?? DEFAULTS.maxSendBytes,
      maxConcurrentStreams: Math.min(
        options.maxConcurrentStreams || BUDGETS.concurrentStreams,
        BUDGETS.concurrentStreams,
      ),
      keepaliveMinTimeMs: options.keepaliveMinTimeMs ?? DEFAULTS.keepaliveMinTimeMs,
      keepalivePermitWithoutStream: options.keepalivePermitWithoutStream ?? false,
      keepaliveIntervalMs: options.keepaliveIntervalMs ?? DEFAULTS.keepaliveIntervalMs,
      keepaliveTimeoutMs: options.keepaliveTimeoutMs ?? DEFAULTS.keepaliveTimeoutMs,
      onPanic: options.onPanic,
      clock: options.clock ?? NODE_CLOCK,
      logger: options.logger ?? SILENT,
    };
    this.group = new ConnectionGroup(this.options.clock, this.options.logger);
  }

  /**
   * Registers a method, in place of any earlier one with the same name.
   * @param service the full name, for example "etcdserverpb.KV"
   * @param waitsForOthers whether a call may block until another call is made, as Lock does until Unlock.
   *   Such calls do not count against the connection's limit on calls in flight, where they could block the
   *   call that they are waiting for.
   */
  register(
    service: string,
    name: string,
    kind: MethodKind,
    handler: Handler,
    waitsForOthers = false,
  ): Method {
    const method: Method = {
      service,
      name,
      path: `/${service}/${name}`,
      kind,
      handler,
      waitsForOthers,
      takesOneMessage: kind === "unary" || kind === "serverStream",
      isBounded: kind === "unary" && !waitsForOthers,
      isUrgent: false,
      cleansUp: false,
      waitingBytes: 0,
      stats: new MethodStats(),
      timer: undefined,
    };
    this.methods.set(method.path, method);
    return method;
  }

  /**
   * Takes over a socket that speaks HTTP/2.
   * @param first bytes that have already been read from the socket
   * @param http serves the requests that are not gRPC, which are rejected otherwise
   */
  accept(socket: Socket, first?: Buffer, http?: HttpServer): ServerConnection {
    const connection = new ServerConnection(socket, this, http);
    this.connections.add(connection);
    if (connection.tracked !== undefined && !this.admits(connection))
      connection.destroy("too many connections");
    if (this.draining) connection.drain.start();
    if (first !== undefined) connection.onData(first);
    return connection;
  }

  /**
   * Stops gracefully, accepting no new calls. Resolves when all connections have closed, forcibly after
   * `graceMs`.
   */
  stop(graceMs: number): Promise<void> {
    this.draining = true;
    return new Promise((resolve) => {
      const timer = this.options.clock.setTimer(graceMs, () => this.close());
      this.stopping.push(() => {
        this.options.clock.clearTimer(timer);
        resolve();
      });
      for (const connection of this.connections) connection.drain.start();
      this.reportStopped();
    });
  }

  get isStopping(): boolean {
    return this.draining;
  }

  /** Closes all connections at once, and cancels the open calls. */
  close(): void {
    for (const connection of this.connections) {
      connection.shutdown(ErrorCode.NoError, "the server is closing");
      connection.destroy("the server is closing");
    }
  }

  // -- for the connections ------------------------------------------------------------------------------

  forget(connection: ServerConnection): void {
    this.connections.delete(connection);
    this.reportStopped();
  }

  private reportStopped(): void {
    if (this.connections.size > 0) return;
    const waiting = this.stopping;
    this.stopping = [];
    for (const resolve of waiting) resolve();
  }
}
