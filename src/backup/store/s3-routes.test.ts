// Tests the routes to an S3 server, which are direct or through a proxy: their deadlines, their connections,
// and when the client changes between them. The server and the proxy are on loopback.

import { once } from "node:events";
import { type Agent, createServer, get, type Server } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { text } from "node:stream/consumers";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { ManualClock, turns } from "#testing";
import { ReloadingClient } from "./s3-client.js";
import { type Route, S3Connections } from "./s3-connections.js";
import { FakeBucket } from "./testkit.js";

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
});

const NO_TUNNEL = "cannot reach 127.0.0.1 through the proxy of HTTP_PROXY";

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

async function routeOf(route: Route, hasProxy: boolean, proxyDoes?: "refuse" | "nothing") {
  const [found, clock] = [await network(proxyDoes), new ManualClock()];
  const connections = new S3Connections(route, hasProxy ? { HTTP_PROXY: found.HTTP_PROXY } : {}, clock);
  onTestFinished(() => connections.close());
  const request = (path?: string): Promise<string> =>
    found.request(connections.agents.httpAgent, path).catch((error: Error) => error.message);
  return { ...found, clock, connections, request };
}

test.each<[Route, boolean, number]>([
  ["configured", true, 1],
  ["only", true, 1],
  ["direct", true, 0],
  ["configured", false, 0],
])(
  "the route %s (a proxy is set: %s) opens %i tunnels, and leaves no timer",
  async (route, hasProxy, count) => {
    const { clock, connections, request, tunnels } = await routeOf(route, hasProxy);
    expect(connections).toMatchObject({ hasProxy: false, isSilent: false });
    const [set, clear] = [vi.spyOn(globalThis, "setTimeout"), vi.spyOn(globalThis, "clearTimeout")];
    onTestFinished(() => clear.mockRestore());
    const response = request();
    const timers = set.mock.results.map(({ value }) => value);
    set.mockRestore();
    expect(connections).toMatchObject({ hasProxy, isSilent: true });
    expect([await response, connections.isSilent]).toEqual(["ok", false]);
    const areCleared = timers.map((timer) => clear.mock.calls.some(([cleared]) => cleared === timer));
    expect([tunnels, areCleared, clock.pending]).toEqual([Array(count).fill(undefined), [true], 0]);
  },
);

test.each<[Route, boolean, number, string]>([
  ["configured", true, 10_000, `${NO_TUNNEL} (it did not respond)`],
  ["only", true, 60_000, `${NO_TUNNEL} (it did not respond)`],
  ["direct", true, 10_000, "127.0.0.1 did not respond"],
  ["configured", false, 60_000, "127.0.0.1 did not respond"],
])("the route %s (a proxy is set: %s) has %i ms to connect", async (route, hasProxy, ms, message) => {
  const { request } = await routeOf(route, hasProxy);
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const response = request();
  vi.advanceTimersByTime(ms - 1);
  expect(vi.getTimerCount()).toBe(1);
  vi.advanceTimersByTime(1);
  expect(vi.getTimerCount()).toBe(0);
  vi.useRealTimers();
  expect(await response).toBe(message);
});

test("a refused tunnel is reported with the proxy's status", async () => {
  const { request } = await routeOf("configured", true, "refuse");
  expect(await request()).toBe(`${NO_TUNNEL} (it responded with 403 Forbidden)`);
});

test("the first tunnel is given up if it stays silent for 20 s, but later ones are not", async () => {
  const { clock, port, request, server } = await routeOf("configured", true);
  const response = request("/silent");
  await once(server, "request");
  clock.advance(19_999);
  expect(clock.pending).toBe(1);
  clock.advance(1);
  expect(await response).toBe(`127.0.0.1:${port} did not respond through the proxy`);
  void request("/silent");
  await once(server, "request");
  expect(clock.pending).toBe(0);
});

test.each<[string, Route, boolean]>([
  ["on a route without a fallback", "only", false],
  ["without a tunnel", "direct", false],
  ["once a tunnel has worked", "configured", true],
])("the first response has no deadline of its own %s", async (_, route, hasWorked) => {
  const { clock, connections, request, server } = await routeOf(route, true);
  if (hasWorked) await request();
  await turns(1);
  connections.closeIdle();
  void request("/silent");
  await once(server, "request");
  expect(clock.pending).toBe(0);
});

test("the deadline for the first response ends with its connection", async () => {
  const { clock, connections, request, server } = await routeOf("configured", true);
  const response = request("/silent");
  await once(server, "request");
  connections.close();
  expect([await response, clock.pending]).toEqual(["socket hang up", 0]);
});

test("a connection is used again until the idle ones are closed", async () => {
  const { connections, request, tunnels } = await routeOf("only", true);
  const counts: number[] = [];
  for (const closesIdle of [false, false, true]) {
    if (closesIdle) connections.closeIdle();
    await request();
    await turns(1);
    counts.push(tunnels.length);
  }
  expect(counts).toEqual([1, 1, 2]);
});

/** Returns a client whose fake SDK makes each request through the agent that it was given. */
async function clientOf(proxyDoes: "refuse" | "nothing", AWS_S3_STRICT = "") {
  const found = await network(proxyDoes);
  for (const name of Object.keys(process.env)) if (/^AWS_|_PROXY$/i.test(name)) vi.stubEnv(name, undefined);
  vi.stubEnv("HTTP_PROXY", found.HTTP_PROXY);
  vi.stubEnv("AWS_S3_STRICT", AWS_S3_STRICT);
  class S3Client {
    constructor(private readonly config: object) {}
    async send() {
      const { requestHandler } = this.config as { requestHandler: { httpAgent: Agent } };
      return { body: await found.request(requestHandler.httpAgent) };
    }
    destroy(): void {}
  }
  const warnings: string[] = [];
  const library = { ...new FakeBucket().library, S3Client };
  const client = new ReloadingClient(library, new ManualClock(), (warning) => warnings.push(warning));
  onTestFinished(() => client.destroy());
  const send = (abortSignal = new AbortController().signal): Promise<unknown> =>
    client.send({}, { abortSignal }).then(
      ({ body }) => body,
      ({ message }) => message,
    );
  return { ...found, client, send, warnings };
}

const bypassAfter = (failure: string): string =>
  "S3 requests fall back to other settings (region unset, virtual style, bypassing the proxy) " +
  `after this failure: ${failure}; AWS_S3_STRICT=true forbids that`;

test("a proxy that refuses the tunnel is bypassed from then on", async () => {
  const { send, tunnels, warnings } = await clientOf("refuse");
  expect([await send(), await send(), tunnels.length]).toEqual(["ok", "ok", 1]);
  expect(warnings).toEqual([bypassAfter(`${NO_TUNNEL} (it responded with 403 Forbidden)`)]);
});

test("a proxy that has stayed silent until a request's deadline is bypassed by the next request", async () => {
  const [{ proxy, send, warnings }, controller] = [await clientOf("nothing"), new AbortController()];
  const first = send(controller.signal);
  await once(proxy, "connect");
  controller.abort(new Error("too late"));
  expect([await first, warnings]).toEqual(["too late", [bypassAfter("the server did not respond")]]);
  expect(await send()).toBe("ok");
});

test("a request that is aborted because the client is closed causes no fallback", async () => {
  const [{ client, proxy, send, warnings }, controller] = [await clientOf("nothing"), new AbortController()];
  const sent = send(controller.signal);
  await once(proxy, "connect");
  controller.abort(new Error("closed"));
  client.destroy();
  expect([await sent, warnings]).toEqual(["closed", []]);
});

test("with AWS_S3_STRICT, a silent proxy is waited for until the client is closed", async () => {
  const { client, proxy, send } = await clientOf("nothing", "true");
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const sent = send();
  await once(proxy, "connect");
  vi.advanceTimersByTime(59_999);
  client.destroy();
  expect(await sent).toBe(`${NO_TUNNEL} (the connection was canceled)`);
});
