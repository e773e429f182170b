// Tests the routes to an S3 server, which are direct or through a proxy: their deadlines, their connections,
// and that the client keeps to the configured one. The server and the proxy are on loopback.

import { once } from "node:events";
import { type Agent, createServer, get, type Server } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { text } from "node:stream/consumers";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { ManualClock, turns } from "#testing";
import { ReloadingClient } from "./s3-client.js";
import { S3Connections } from "./s3-connections.js";
import { FakeBucket } from "./testkit.js";

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
});

const noTunnel = (cause: string): string =>
  `cannot reach 127.0.0.1 through the proxy of HTTP_PROXY (${cause}); to connect directly, add the host to NO_PROXY`;

async function portOf(server: Server): Promise<number> {
  const sockets: Socket[] = [];
  server.on("connection", (socket) => sockets.push(socket.on("error", () => {})));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return (server.address() as AddressInfo).port;
}

/** Starts a server and a proxy. The server responds to the path "/" at once, and to any other never. */
async function network(proxyDoes: "forward" | "refuse" | "nothing" = "forward") {
  const server = createServer(
    { keepAliveTimeout: 0 },
    ({ url }, response) => url === "/" && response.end("ok"),
  );
  const port = await portOf(server);
  /** The login that came with each request for a tunnel. */
  const tunnels: unknown[] = [];
  const proxy = createServer().on("connect", ({ headers }, client) => {
    tunnels.push(headers["proxy-authorization"]);
    if (proxyDoes === "refuse") client.write("HTTP/1.1 403 Forbidden\r\n\r\n");
    if (proxyDoes !== "forward") return;
    client.write("HTTP/1.1 200 OK\r\n\r\n");
    pipeline(client, connect(port, "127.0.0.1"), client, () => {});
  });
  const HTTP_PROXY = `127.0.0.1:${await portOf(proxy)}`;
  const request = async (agent: Agent, path = "/"): Promise<string> =>
    text((await once(get({ host: "127.0.0.1", port, path, agent }), "response"))[0]);
  return { HTTP_PROXY, port, proxy, request, server, tunnels };
}

/** Returns a client whose fake SDK makes each request through the agent that it was given. */
async function clientOf(proxyDoes: "forward" | "refuse" | "nothing", NO_PROXY = "") {
  const found = await network(proxyDoes);
  for (const name of Object.keys(process.env)) if (/^AWS_|_PROXY$/i.test(name)) vi.stubEnv(name, undefined);
  vi.stubEnv("HTTP_PROXY", found.HTTP_PROXY);
  vi.stubEnv("NO_PROXY", NO_PROXY);
  class S3Client {
    constructor(private readonly config: object) {}
    async send() {
      const { requestHandler } = this.config as { requestHandler: { httpAgent: Agent } };
      return { body: await found.request(requestHandler.httpAgent) };
    }
    destroy(): void {}
  }
  const client = new ReloadingClient({ ...new FakeBucket().library, S3Client }, new ManualClock());
  onTestFinished(() => client.destroy());
  const send = (): Promise<unknown> =>
    client.send({}, { abortSignal: new AbortController().signal }).then(
      ({ body }) => body,
      ({ message }) => message,
    );
  return { ...found, client, send };
}

test.each([
  { proxy: "forward", NO_PROXY: "", outcome: "ok", tunnels: 1, reached: 1 },
  {
    proxy: "refuse",
    NO_PROXY: "",
    outcome: noTunnel("it responded with 403 Forbidden"),
    tunnels: 1,
    reached: 0,
  },
  { proxy: "refuse", NO_PROXY: "127.0.0.1", outcome: "ok", tunnels: 0, reached: 1 },
] as const)(
  "with a proxy that would $proxy and NO_PROXY=$NO_PROXY, $reached requests arrive",
  async (row) => {
    const { send, server, tunnels } = await clientOf(row.proxy, row.NO_PROXY);
    let reached = 0;
    server.on("request", () => reached++);
    expect([await send(), tunnels.length, reached]).toEqual([row.outcome, row.tunnels, row.reached]);
  },
);

test.each([
  [true, noTunnel("it did not respond")],
  [false, "127.0.0.1 did not respond"],
])("a connection (through a proxy: %s) has a minute to open", async (hasProxy, message) => {
  const { HTTP_PROXY, request } = await network();
  const connections = new S3Connections(hasProxy ? { HTTP_PROXY } : {});
  onTestFinished(() => connections.close());
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const response = request(connections.agents.httpAgent).catch((error: Error) => error.message);
  vi.advanceTimersByTime(59_999);
  expect(vi.getTimerCount()).toBe(1);
  vi.advanceTimersByTime(1);
  expect(vi.getTimerCount()).toBe(0);
  vi.useRealTimers();
  expect(await response).toBe(message);
});

test("a connection is used again until the idle ones are closed", async () => {
  const { HTTP_PROXY, request, tunnels } = await network();
  const connections = new S3Connections({ HTTP_PROXY });
  onTestFinished(() => connections.close());
  const counts: number[] = [];
  for (const closesIdle of [false, false, true]) {
    if (closesIdle) connections.closeIdle();
    await request(connections.agents.httpAgent);
    await turns(1);
    counts.push(tunnels.length);
  }
  expect(counts).toEqual([1, 1, 2]);
});

test("a silent proxy is waited for until the client is closed", async () => {
  const { client, proxy, send } = await clientOf("nothing");
  const sent = send();
  await once(proxy, "connect");
  client.destroy();
  expect(await sent).toBe(noTunnel("the connection was canceled"));
});
