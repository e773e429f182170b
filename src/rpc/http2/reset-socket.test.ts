// Tests which sockets are closed with a TCP reset, by what the other end of a loopback connection sees.

import { once } from "node:events";
import { type AddressInfo, connect, createServer, Socket } from "node:net";
import { Duplex } from "node:stream";
import { TLSSocket } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { RpcServer } from "../grpc/server.js";
import { resetSocket, TCP_SOCKETS } from "./reset-socket.js";

function resetWrapped(socket: Socket, isKnown: boolean): void {
  const secure = new TLSSocket(socket, { isServer: true });
  if (isKnown) TCP_SOCKETS.set(secure, socket);
  resetSocket(secure);
}

test.each<[string, string, (socket: Socket) => void]>([
  ["a TCP socket", "ECONNRESET", resetSocket],
  ["a TLS socket above a known TCP socket", "ECONNRESET", (socket) => resetWrapped(socket, true)],
  ["another TLS socket", "the end", (socket) => resetWrapped(socket, false)],
  ["a socket that is being shut down", "the end", (socket) => resetSocket(socket.end())],
  [
    "a connection that is cut for its queued output",
    "ECONNRESET",
    (socket) => new RpcServer().accept(socket).cut("queued-bytes", ""),
  ],
  [
    "a connection that is cut for another reason",
    "the end",
    (socket) => new RpcServer().accept(socket).cut("socket-stalled", ""),
  ],
])("when %s is closed, its peer sees %s", async (_what, seen, close) => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1").resume();
  const [[socket]] = await Promise.all([once(server, "connection"), once(client, "connect")]);
  const outcome = once(client, "end").then(
    () => "the end",
    (error) => error.code,
  );
  close(socket);
  expect(await outcome).toBe(seen);
});

test.each([
  ["is not connected", () => new Socket()],
  ["is in memory", () => Object.assign(new Duplex(), { localPort: 1 }) as unknown as Socket],
])("a socket that %s is destroyed without an error", (_what, create) => {
  const socket = create();
  resetSocket(socket);
  expect([socket.destroyed, socket.errored]).toEqual([true, null]);
});
