import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { freePort } from "#testing";
import { probe } from "./check-rollout.js";

const respond = (body: string) => (socket: Socket) =>
  socket.resume().end(`HTTP/1.1 503 Unavailable\r\nConnection: close\r\n\r\n${body}`);

test.each<[string, boolean, (socket: Socket) => void]>([
  ["a sidecar that resets the connection", true, (socket) => socket.resetAndDestroy()],
  ["a sidecar that responds with an error", true, respond("RBAC: access denied")],
  ["a member that waits to join", false, respond("auto-join: starting")],
])("a pod with %s may be part of a quorum: %s", async (_, isUnidentified, onConnection) => {
  const server = createServer(onConnection).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  expect(await probe(url, 100_000)).toMatchObject({ isUnidentified });
});

test("a pod that refuses the connection is part of no quorum", async () => {
  expect(await probe(`http://127.0.0.1:${await freePort()}`, 100_000)).toMatchObject({
    isUnidentified: false,
  });
});
