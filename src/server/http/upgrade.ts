// Handles HTTP requests with an Upgrade header. The JSON gateway can be used over a WebSocket: each incoming
// message is a line of the request body, and each line of the response is an outgoing message. The WebSocket
// is bridged to an ordinary request to the same HTTP server, over streams in memory, so the gateway needs no
// support for it.
//
// Upgrades to other protocols are ignored, as HTTP allows. Java's client, for example, asks for HTTP/2 with
// its first request.

import {
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type Server,
  request as sendRequest,
} from "node:http";
import type { Duplex } from "node:stream";
import type { WebSocket, WebSocketServer } from "ws";
import { errorCode, isBundled, LEAVE_EXTERNAL, requireOf } from "#base";
import { tiedPair } from "#rpc";

const PATHS = /^\/v3(beta)?\//;
/** Headers that describe the connection rather than the request, and are not forwarded. */
const OF_CONNECTION =
  /^(connection|upgrade|http2-settings|sec-websocket-.*|host|content-length|transfer-encoding)$/;

const WS_MISSING =
  "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\n\r\n" +
  "the npm package ws is missing; finish the installation of etcd-ts, and restart the member\n";
const WS_NOT_BUNDLED =
  "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\n\r\n" +
  `etcd-ts cannot serve WebSockets from a bundle. ${LEAVE_EXTERNAL}\n`;

/** The size limit of a WebSocket message, which is held in memory as a whole. */
const MESSAGE_BYTES_MAX = 16 * 1024 * 1024;

/**
 * Created for the first WebSocket. Few members ever see one, and loading the package would add a tenth to the
 * startup time.
 */
let sockets: WebSocketServer | undefined;

/** Whether an upgrade request is accepted. Node serves the others as ordinary requests. */
export function isWebSocket({ headers, url }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === "websocket" && PATHS.test(url ?? "");
}

/** Serves an accepted upgrade request. `head` contains the bytes that were received after its headers. */
export function onUpgrade(server: Server, request: IncomingMessage, socket: Duplex, head: Buffer): void {
  try {
    sockets ??= createSockets();
  } catch (error) {
    // npm removes the package for a moment during an upgrade.
    if (!isBundled() && errorCode(error) !== "MODULE_NOT_FOUND") throw error;
    socket.on("error", () => socket.destroy());
    socket.end(isBundled() ? WS_NOT_BUNDLED : WS_MISSING, () => socket.destroy());
    return;
  }
  sockets.handleUpgrade(request, socket, head, (client) => bridge(server, request, client));
}

function createSockets(): WebSocketServer {
  // An import would make bundlers include ws, which fails to load in a bundle that is an ES module.
  const ws = requireOf(import.meta.url)("ws") as typeof import("ws");
  return new ws.WebSocketServer({ noServer: true, clientTracking: false, maxPayload: MESSAGE_BYTES_MAX });
}

function bridge(server: Server, request: IncomingMessage, client: WebSocket): void {
  const [near, far] = tiedPair(request.socket);
  server.emit("connection", far);
  const outgoing = sendRequest({
    createConnection: () => near,
    method: "POST",
    path: request.url,
    headers: headersOf(request),
  });
  client.on("message", (data) => {
    if (!outgoing.write(`${String(data)}\n`)) client.pause();
  });
  outgoing.on("drain", () => client.resume());
  client.on("close", () => outgoing.destroy());
  client.on("error", () => client.terminate());
  outgoing.on("error", () => client.close());
  outgoing.on("response", (response) => {
    sendLines(response, client)
      // An error only means that the client or the server has aborted the response.
      .catch(() => {})
      .finally(() => client.close());
  });
}

/** Forwards the response line by line, with backpressure from the client. */
async function sendLines(response: IncomingMessage, client: WebSocket): Promise<void> {
  // A line may be too long for a string.
  const parts: Buffer[] = [];
  const send = () =>
    new Promise((resolve) => client.send(Buffer.concat(parts.splice(0)), { binary: false }, resolve));
  for await (const chunk of response) {
    let rest = chunk as Buffer;
    for (let end = rest.indexOf("\n"); end >= 0; end = rest.indexOf("\n")) {
      parts.push(rest.subarray(0, end));
      rest = rest.subarray(end + 1);
      await send();
    }
    if (rest.length > 0) parts.push(rest);
  }
  if (parts.length > 0) void send();
}

/** A browser cannot set headers on a WebSocket, so it passes "Bearer" and the token as subprotocols. */
function headersOf({ headers }: IncomingMessage): OutgoingHttpHeaders {
  const [scheme, token] = (headers["sec-websocket-protocol"] ?? "").split(/, */);
  const kept = Object.entries(headers).filter(([name]) => !OF_CONNECTION.test(name));
  return {
    ...Object.fromEntries(kept),
    host: headers.host,
    ...(scheme === "Bearer" && token !== undefined ? { authorization: `Bearer ${token}` } : {}),
  };
}
