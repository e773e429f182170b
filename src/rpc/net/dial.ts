// Opens a gRPC client connection to a server, over TCP, TLS or a Unix socket. It never reconnects: the caller
// decides when to dial again and which calls to retry.

import { connect as connectPlain, type Socket } from "node:net";
import { basename } from "node:path";
import type { TLSSocket } from "node:tls";
import { bracketed, type Clock, listenForAbort, NODE_CLOCK, SILENT } from "#base";
import { DEFAULTS } from "../budgets.js";
import { ADDRESSES } from "../dns/addresses.js";
import { unavailable } from "../grpc/call-status.js";
import { ClientConnection, type ClientConnectionOptions } from "../grpc/client-connection.js";
import { ConnectionGroup } from "../http2/connection-group.js";
import { type DialOptions, dialTls } from "../tls/dial-tls.js";
import { withTcpKeepalive } from "./tcp-keepalive.js";

export type ServerAddress = { readonly host: string; readonly port: number } | { readonly path: string };

export interface ConnectOptions extends Partial<Omit<ClientConnectionOptions, "scheme" | "authority">> {
  readonly address: ServerAddress;
  /** Enables TLS with these options. ALPN is set automatically. */
  readonly tls?: DialOptions | undefined;
  /**
   * Opens the socket instead of node:net and node:tls, for an in-process transport. It must emit "connect".
   */
  readonly openSocket?: (() => Socket) | undefined;
  readonly connectTimeoutMs?: number | undefined;
  /** Aborts the attempt to connect. It has no effect once the connection is established. */
  readonly signal?: AbortSignal | undefined;
  readonly clock?: Clock | undefined;
}

/** Resolves once the server has sent its HTTP/2 SETTINGS. Rejects with RpcStatusError (Unavailable). */
export function dial(options: ConnectOptions): Promise<ClientConnection> {
  const { tls, signal, clock = NODE_CLOCK, connectTimeoutMs = DEFAULTS.connectTimeoutMs } = options;
  return new Promise((resolve, reject) => {
    const socket = openSocket(options);
    const stop = (): void => {
      clock.clearTimer(timer);
      stopListening?.();
    };
    const fail = (text: string, cause?: Error): void => {
      stop();
      socket.destroy();
      const desc = JSON.stringify(`transport: ${text}`);
      reject(unavailable(`connection error: desc = ${desc}`, cause));
    };
    const timer = clock.setTimer(connectTimeoutMs, () => fail("Error while dialing: timed out"));
    const stopListening = signal && listenForAbort(signal, () => fail("the attempt was given up"));
    socket.on("error", (error) => fail(`Error while dialing: ${error.message}`, error));
    socket.once("close", () => fail("Error while dialing: the connection was closed"));
    socket.once(tls === undefined ? "connect" : "secureConnect", () => {
      if (tls !== undefined && (socket as TLSSocket).alpnProtocol !== "h2")
        return fail("authentication handshake failed: the server does not speak h2");
      const connection = startHttp2(socket, options, clock);
      // A server that rejects the connection sends GOAWAY instead of its SETTINGS, or in the same chunk.
      connection.onUnusable = (reason) => fail(reason);
      connection.onUsable = () =>
        // This uses a promise, because tests with fake timers replace queueMicrotask.
        void Promise.resolve().then(() => {
          stop();
          connection.onUnusable = undefined;
          resolve(connection);
        });
    });
  });
}

function startHttp2(socket: Socket, options: ConnectOptions, clock: Clock): ClientConnection {
  return new ClientConnection(socket, new ConnectionGroup(clock, SILENT), {
    authority: authorityOf(options.address),
    scheme: options.tls === undefined ? "http" : "https",
    maxReceiveBytes: options.maxReceiveBytes ?? DEFAULTS.maxReceiveBytes,
    maxSendBytes: options.maxSendBytes ?? DEFAULTS.maxSendBytes,
    keepaliveTimeMs: options.keepaliveTimeMs ?? 0,
    keepaliveTimeoutMs: options.keepaliveTimeoutMs ?? DEFAULTS.keepaliveTimeoutMs,
  });
}

/** Creates the socket and starts to connect it. */
export function openSocket({ address, tls, openSocket }: ConnectOptions): Socket {
  if (openSocket !== undefined) return openSocket();
  const options = { ...address, ...ADDRESSES.socketOptions };
  if (tls === undefined) return withTcpKeepalive(connectPlain({ ...options, noDelay: true }));
  return withTcpKeepalive(dialTls({ ...options, ...tls, ALPNProtocols: ["h2"] }));
}

/**
 * For a Unix socket, the authority is its file name, as with etcd's own client. If that is not a valid host,
 * "localhost" is used, because servers other than etcd would reject it.
 */
function authorityOf(address: ServerAddress): string {
  if ("path" in address) {
    const file = basename(address.path);
    return /^[\w.-]+(:\d+)?$/.test(file) ? file : "localhost";
  }
  return `${bracketed(address.host)}:${address.port}`;
}
