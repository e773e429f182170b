import { once } from "node:events";
import { createServer, type RequestListener, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { type Client, EtcdError } from "#client";
import { STUCK_WRITES, StatusCode } from "#proto";
import { createHttpServer } from "./http.js";
import type { WatchProxy } from "./watch.js";

async function urlOf(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const healthy: RequestListener = (_request, response) => void response.end("{}");
const stuck: RequestListener = (_request, response) =>
  void setTimeout(() => response.writeHead(503).end(STUCK_WRITES), 20);
const frozen: RequestListener = () => {};
const onlyGrpc: RequestListener = (request) => void request.socket.destroy();

test.each([
  ["a member reports stuck writes after another has reported none", [healthy, stuck], undefined, 503],
  ["one member is frozen", [healthy, frozen], StatusCode.DeadlineExceeded, 200],
  ["HTTP is on other ports, and a write times out", [onlyGrpc], StatusCode.DeadlineExceeded, 503],
  ["HTTP is on other ports, and a write succeeds", [onlyGrpc], undefined, 200],
  ["HTTP is on other ports, and a write is rejected", [onlyGrpc], StatusCode.PermissionDenied, 200],
])("/health when %s", async (_title, members, writeCode, status) => {
  const alarms = async (): Promise<void> => {
    if (writeCode !== undefined) throw new EtcdError(writeCode, "failed");
  };
  const endpoints = await Promise.all(members.map((member) => urlOf(createServer(member))));
  const client = { endpoints, kv: { get: async () => {} }, maintenance: { alarms } } as unknown as Client;
  const proxy = await urlOf(createHttpServer(client, undefined, {} as WatchProxy));
  expect((await fetch(`${proxy}/health`)).status).toBe(status);
});
