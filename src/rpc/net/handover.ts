// Passes a connection whose protocol is known to the server for that protocol.

import type { Server as HttpServer } from "node:http";
import type { Socket } from "node:net";
import type { RpcServer } from "../grpc/server.js";
import { keepHttpPaused, startHttpTimeouts } from "../node-internals.js";

export interface Handover {
  /** Whether the port serves HTTP/2. */
  readonly hasRpc: boolean;
  /** Called for each TLS handshake that has succeeded. */
  onHandshake(): void;
  /**
   * @param first bytes that have already been read from the socket
   * @param hasAlpn whether the client has offered h2, and so may send requests that are not gRPC
   */
  toRpc(socket: Socket, first: Buffer | undefined, hasAlpn: boolean): void;
  toHttp(socket: Socket): void;
}

export interface Servers {
  /** Serves HTTP/2 connections. Without it, they are closed. */
  readonly rpc?: RpcServer;
  /** Serves HTTP/1.1 connections, and need not listen itself. Without it, they are closed. */
  readonly http?: HttpServer;
}

export function handoverTo({ rpc, http }: Servers): Handover {
  if (http !== undefined) startHttpTimeouts(http);
  return {
    hasRpc: rpc !== undefined,
    onHandshake: () => rpc?.group.dispatcher.onConnected(),
    toRpc(socket, first, hasAlpn) {
      if (rpc === undefined) socket.destroy();
      else rpc.accept(socket, first, hasAlpn ? http : undefined);
    },
    toHttp(socket) {
      if (http === undefined) return void socket.destroy();
      http.emit("connection", socket);
      keepHttpPaused(socket);
      socket.resume();
    },
  };
}
