// Wraps the undocumented Node APIs that our TLS and HTTP code needs, for example to read OpenSSL's verdict on
// a client certificate. docs/development/node-internals.md lists them, and internals-check.ts tests those
// that decide who is trusted before a member listens. Each function says what happens on a Node that behaves
// differently. None of them may then let an unverified certificate through.

import type { Server as HttpServer } from "node:http";
import type { Server, Socket } from "node:net";
import type { SecureContext, TLSSocket } from "node:tls";
import { types } from "node:util";

/** The native handle of a TLS socket. `verifyError` returns OpenSSL's objection to the peer's certificate. */
interface TlsHandle {
  verifyError?: () => unknown;
}

function handleOf(socket: TLSSocket): TlsHandle | undefined {
  return (socket as TLSSocket & { readonly _handle?: TlsHandle | null })._handle ?? undefined;
}

/**
 * Calls back when the handshake of a server-side socket is complete. Node documents this only for the sockets
 * of its own server. Without the event, every handshake times out.
 */
export function onServerHandshake(socket: TLSSocket, listener: () => void): void {
  socket.once("secure", listener);
}

/**
 * Returns OpenSSL's objection to the client's certificate, or undefined if the certificate was verified. Node
 * reports this only on the sockets of its own server.
 * @throws Error if Node gives no clear verdict. The caller must then reject the connection.
 */
export function clientVerificationError(socket: TLSSocket): Error | undefined {
  const verdict = handleOf(socket)?.verifyError?.();
  if (verdict === null) return undefined;
  if (types.isNativeError(verdict)) return verdict;
  throw new Error(`Node ${process.version} does not report whether the certificate was verified`);
}

/** Verifies clients against the CAs of `context`. This is a side effect of `setKeyCert`, which is documented
 *  only to change the certificate and key. Without it, OpenSSL trusts no CA and objects to every client. */
export function trustClientCas(socket: TLSSocket, context: SecureContext): void {
  socket.setKeyCert(context);
}

/** Closes a server-side socket after a TLS error that follows the handshake, which Node does not emit as
 *  "error". Without this event, the broken connection stays open until its peer or a timeout closes it. */
export function closeOnTlsError(socket: TLSSocket): void {
  socket.on("_tlsError", () => socket.destroy());
}

/** Lets `isAcceptable` overrule OpenSSL's objection to a server's certificate, before the client sends any
 *  data. If Node has no such hook, or does not call it, the objection stands. */
export function reviewServerVerification(
  socket: TLSSocket,
  isAcceptable: (objection: Error) => boolean,
): void {
  const handle = handleOf(socket);
  if (handle?.verifyError === undefined) return;
  const verifyError = handle.verifyError.bind(handle);
  handle.verifyError = () => {
    const verdict = verifyError();
    return types.isNativeError(verdict) && isAcceptable(verdict) ? null : verdict;
  };
}

/** Returns the descriptor of a listening socket, from which other threads then accept.
 *  @throws Error if Node does not reveal it */
export function descriptorOf(server: Server): number {
  const fd = (server as Server & { readonly _handle?: { readonly fd?: unknown } })._handle?.fd;
  if (typeof fd === "number" && fd >= 0) return fd;
  throw new Error(
    `Node ${process.version} cannot share a port between threads; set --feature-gates=IOThreads=false`,
  );
}

/** Starts the header and request timeouts of an HTTP server that is handed its connections and never listens.
 *  Without this event's effect, a slow client can keep such a connection open. */
export function startHttpTimeouts(server: HttpServer): void {
  if (!server.listening) server.emit("listening");
}

/**
 * Keeps an HTTP server from reading a paused socket. It starts reading at every event "resume", which comes
 * late, so the socket may have been paused again. Further pauses then emit nothing, and a whole request body
 * piles up in memory. Call this after the server has got the socket. Without its effect, that still happens.
 */
export function keepHttpPaused(socket: Socket): void {
  socket.on("resume", () => {
    if (socket.readableFlowing === false) socket.emit("pause");
  });
}
