// Closes a connection with a TCP reset. After an orderly close, the kernel keeps the unsent output for minutes,
// and still counts it against the memory limit.

import { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { RelayedSocket } from "./relayed-socket.js";

/** The TCP socket below each accepted TLS socket. Only the former can be reset. */
export const TCP_SOCKETS = new WeakMap<Socket, Socket>();

export function resetSocket(socket: Socket): void {
  if (socket instanceof RelayedSocket) return socket.reset();
  const tcp = TCP_SOCKETS.get(socket) ?? socket;
  const isTcp = tcp instanceof Socket && !(tcp instanceof TLSSocket) && tcp.localPort !== undefined;
  // libuv cannot reset a socket that is being shut down.
  if (isTcp && !socket.destroyed && !socket.writableEnded) tcp.resetAndDestroy();
  socket.destroy();
}
