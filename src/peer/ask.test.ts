import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { test } from "vitest";
import { SILENT } from "#base";
import { Ask } from "./ask.js";
import { PeerHttpClient } from "./http-client.js";

const LISTENERS = {
  "a proxy that retries a dead member for three seconds": (socket: Socket) =>
    void setTimeout(() => socket.destroy(), 3000),
  "a stalled member": () => {},
};

test.concurrent.for([
  ["a proxy that retries a dead member for three seconds", "http", "unknown"],
  ["a proxy that retries a dead member for three seconds", "https", "unknown"],
  ["a stalled member", "http", "running"],
  ["a stalled member", "https", "running"],
] as const)("for a poll, %s (%s) is %s", async ([listener, scheme, liveness], { expect, onTestFinished }) => {
  const server = createServer((socket) => LISTENERS[listener](socket.resume().on("error", () => {})));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = new PeerHttpClient();
  onTestFinished(() => {
    client.close();
    server.close();
  });
  const url = `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  expect(await new Ask(client, SILENT).autoJoinReport([url])).toMatchObject({ liveness });
});
