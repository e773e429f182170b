// Tests that one port serves gRPC, HTTP/1.1 and TLS, depending on a connection's first bytes.

import { once } from "node:events";
import * as http from "node:http";
import * as http2 from "node:http2";
import { connect } from "node:net";
import { buffer } from "node:stream/consumers";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { afterEach, expect, test } from "vitest";
import { ErrRequestMemory } from "#proto";
import { ManualClock, turns, until } from "#testing";
import {
  data,
  END_HEADERS,
  END_STREAM,
  headers,
  PING,
  ping,
  RawClient,
  RST_STREAM,
  uint32,
} from "../../../test/compatibility/http2/raw-client.js";
import { Authority, serverRules } from "../../../test/e2e/client/certificates.js";
import { BUDGETS } from "../budgets.js";
import { RpcServer, type RpcServerOptions } from "../grpc/server.js";
import { BoundPort } from "./bound-port.js";
import { dial } from "./dial.js";
import { BoundedHttpServer } from "./http-server.js";
import { RpcListener } from "./listener.js";

const authority = await Authority.create();
const tlsServer = serverRules(await authority.issue({ ips: ["127.0.0.1"] }));
const tlsClient = { ca: authority.cert };

const closers: (() => void | Promise<void>)[] = [];

afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

function rpcServer(options: Partial<RpcServerOptions> = {}): RpcServer {
  const server = new RpcServer(options);
  server.register("t.S", "Echo", "unary", (call, message) => call.reply(message));
  closers.push(() => server.close());
  return server;
}

function httpServer(options: http.ServerOptions = {}): http.Server {
  const server = new BoundedHttpServer(options, (request, response) => {
    let body = "";
    request.on("data", (chunk) => {
      body += chunk;
    });
    request.on("end", () => response.end(`${request.method} ${request.url} ${body}`));
  });
  closers.push(() => server.closeAllConnections());
  return server;
}

async function listen(options: ConstructorParameters<typeof RpcListener>[0]): Promise<RpcListener> {
  const listener = new RpcListener(options);
  await listener.listen({ host: "127.0.0.1", port: 0 });
  closers.push(() => listener.close());
  return listener;
}

async function echo(port: number, tls = false): Promise<string> {
  const connection = await dial({
    address: { host: "127.0.0.1", port },
    ...(tls ? { tls: tlsClient } : {}),
  });
  try {
    return Buffer.from(await connection.unary("/t.S/Echo", Buffer.from("hello"))).toString();
  } finally {
    connection.close();
  }
}

/** Sends `text` in pieces and returns everything that comes back until the server closes. */
function speak(port: number, pieces: string[], alpn?: string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket =
      alpn === undefined
        ? connect(port, "127.0.0.1")
        : connectTls({
            port,
            host: "127.0.0.1",
            ...tlsClient,
            ...(alpn.length > 0 ? { ALPNProtocols: alpn } : {}),
          });
    let answer = "";
    socket.on("data", (chunk) => {
      answer += chunk.toString("latin1");
    });
    socket.on("close", () => resolve(answer));
    socket.on("error", reject);
    socket.once(alpn === undefined ? "connect" : "secureConnect", async () => {
      for (const piece of pieces) {
        socket.write(piece);
        await turns();
      }
    });
  });
}

const GET = ["GET /version HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"];

test("gRPC and HTTP/1.1 share one plaintext port", async () => {
  const { port } = await listen({ rpc: rpcServer(), http: httpServer() });
  expect(await echo(port)).toBe("hello");
  expect(await speak(port, GET)).toContain("GET /version");
  expect(
    await speak(port, [
      "P",
      "O",
      "ST /x HTTP/1.1\r\nConnection: close\r\nHost: a\r\nContent-",
      "Length: 3\r\n\r\nabc",
    ]),
  ).toContain("POST /x abc");
  expect(await speak(port, ["PRI", "NT /x HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"])).toContain(
    "400",
  );
});

test("a preface that arrives in several chunks is accepted", async () => {
  const { port } = await listen({ rpc: rpcServer(), http: httpServer() });
  const client = await RawClient.connect({ host: "127.0.0.1", port });
  for (const piece of ["PRI *", " HTTP/2.0\r", "\n\r\nSM\r\n\r", "\n\0\0\0\x04\0\0\0\0\0"]) {
    client.send(Buffer.from(piece, "latin1"));
    await turns();
  }
  expect(await client.until((f) => f.type === 4 && f.flags === 1)).toBeDefined();
  client.destroy();
});

test("a request whose lines end in a bare line feed is accepted, as by Go's server", async () => {
  const { port } = await listen({ http: httpServer(), tls: tlsServer, alsoPlain: true });
  const request = "POST /v3/kv/range HTTP/1.1\nHost: a\nContent-Length: 3\n\n\r\n\n";
  for (const alpn of [undefined, []])
    for (const pieces of [[request], request.split(/(?<=\n)/)]) {
      const answer = await speak(port, pieces, alpn);
      expect(answer).toMatch(/^HTTP\/1\.1 200 OK\r\n.*POST \/v3\/kv\/range \r\n\n/s);
      expect(answer).toContain("\r\nConnection: close\r\n");
    }
});

test("with TLS, ALPN selects the protocol, and without ALPN the first bytes do", async () => {
  const { port } = await listen({ rpc: rpcServer(), http: httpServer(), tls: tlsServer });
  expect(await echo(port, true)).toBe("hello");
  expect(await speak(port, GET, ["http/1.1"])).toContain("GET /version");
  expect(await speak(port, GET, [])).toContain("GET /version");
});

test("TLS and plaintext share one port", async () => {
  const { port } = await listen({ rpc: rpcServer(), http: httpServer(), tls: tlsServer, alsoPlain: true });
  expect(await echo(port, true)).toBe("hello");
  expect(await echo(port)).toBe("hello");
  expect(await speak(port, GET, ["http/1.1"])).toContain("GET /version");
  expect(await speak(port, GET)).toContain("GET /version");
});

test("TLS on a plaintext port is rejected at once with an HTTP response", async () => {
  const { port } = await listen({ rpc: rpcServer(), http: httpServer() });
  expect(await speak(port, ["\x16\x03\x01\x02\x00\x01"])).toContain("400 Bad Request");
});

test("an HTTP/1.1 request that trickles in times out", async () => {
  const slow = httpServer({ headersTimeout: 300, requestTimeout: 400, connectionsCheckingInterval: 50 });
  const { port } = await listen({ rpc: rpcServer(), http: slow });
  expect(await speak(port, ["GET /version HTTP/1.1\r\nHost: a\r\n"])).toContain("408");
});

/** A request over HTTP/2 by nghttp2. */
async function get2(session: http2.ClientHttp2Session, path: string, body?: Buffer): Promise<string> {
  const stream = session.request({
    ":path": path,
    ":method": body === undefined ? "GET" : "POST",
    ...(body === undefined ? {} : { "content-type": "application/json" }),
  });
  stream.end(body);
  const headers = await new Promise<http2.IncomingHttpHeaders & http2.IncomingHttpStatusHeader>(
    (resolve, reject) => {
      stream.on("response", resolve);
      stream.on("error", reject);
    },
  );
  let text = "";
  for await (const chunk of stream) text += chunk;
  return `${headers[":status"]} ${text}`;
}

test("with TLS, HTTP/2 requests other than gRPC reach the HTTP server", async () => {
  const web = httpServer();
  web.on("request", (request) => expect(request.socket.remoteAddress).toBe("127.0.0.1"));
  const { port } = await listen({ rpc: rpcServer(), http: web, tls: tlsServer });
  const session = http2.connect(`https://127.0.0.1:${port}`, tlsClient);
  expect(await get2(session, "/version")).toBe("200 GET /version ");
  const body = Buffer.alloc(700_000, "b");
  expect(await get2(session, "/v3/kv/put", body)).toBe(`200 POST /v3/kv/put ${body}`);
  const many = await Promise.all(Array.from({ length: 50 }, (_, i) => get2(session, `/${i}`)));
  expect(many).toEqual(Array.from({ length: 50 }, (_, i) => `200 GET /${i} `));
  session.close();
});

test.each(["HTTP/1.1", "HTTP/2"])(
  "while memory is short, a body that has no reader yet stays with its %s client",
  async (protocol) => {
    const rpc = rpcServer();
    rpc.group.memory.waiting.bytes = 0.75 * rpc.group.memory.waiting.limit;
    const web = http.createServer();
    closers.push(() => web.closeAllConnections());
    const { port } = await listen({ rpc, http: web, tls: tlsServer, alsoPlain: true });
    const body = Buffer.alloc(900_000, "b");
    const session = http2.connect(`https://127.0.0.1:${port}`, tlsClient);
    closers.push(() => session.destroy());
    const responded =
      protocol === "HTTP/2"
        ? get2(session, "/", body)
        : fetch(`http://127.0.0.1:${port}`, { method: "POST", body }).then(
            async (r) => `200 ${await r.text()}`,
          );
    const [request, response] = (await once(web, "request")) as [http.IncomingMessage, http.ServerResponse];
    await turns();
    // The event "resume" is emitted after the second pause.
    request.socket.pause().resume().pause();
    await turns(1000);
    expect(request.readableLength + rpc.group.counters.bytesRead).toBeLessThan(500_000);
    response.end(String((await buffer(request)).length));
    expect(await responded).toBe("200 900000");
  },
);

test("what only HTTP/2 can express does not reach the HTTP server, and no body is taken for a request", async () => {
  const web = httpServer();
  const seen: (string | undefined)[] = [];
  web.on("request", (request) => seen.push(request.url));
  const { port } = await listen({ rpc: rpcServer(), http: web, tls: tlsServer });
  const client = await RawClient.open({ host: "127.0.0.1", port, tls: tlsClient });
  const fields = (method: string, path: string): [string, string][] => [
    [":method", method],
    [":scheme", "https"],
    [":path", path],
  ];
  client.send(
    headers(1, fields("GE T", "/a")),
    headers(3, fields("GET", "/a b")),
    headers(5, fields("CONNECT", "/")),
  );
  for (const stream of [1, 3, 5])
    expect(await client.until((f) => f.streamId === stream)).toMatchObject({ type: 1 });
  client.send(
    headers(7, fields("GET", "/c")),
    data(7, Buffer.from("GET /smuggled HTTP/1.1\r\nHost: a\r\n\r\n"), 1),
  );
  expect(await client.until((f) => f.streamId === 7 && f.type === 0)).toBeDefined();
  expect(seen).toEqual(["/c"]);
  client.destroy();
});

test("an HTTP server that closes the connection causes a bad gateway response", async () => {
  const web = http.createServer((request) => request.socket.destroy());
  const { port } = await listen({ rpc: rpcServer(), http: web, tls: tlsServer });
  const session = http2.connect(`https://127.0.0.1:${port}`, tlsClient);
  expect(await get2(session, "/version")).toBe("502 ");
  session.close();
});

test("the response to a half-sent body is not followed by an immediate reset", async () => {
  const web = http.createServer((request, response) => {
    request.resume();
    response.writeHead(404).end("not here");
  });
  const clock = new ManualClock();
  const { port } = await listen({ rpc: rpcServer({ clock }), http: web, tls: tlsServer });
  const client = await RawClient.open({ host: "127.0.0.1", port, tls: tlsClient });
  const fields: [string, string][] = [
    [":method", "POST"],
    [":scheme", "https"],
    [":path", "/nowhere"],
  ];
  const half = Buffer.alloc(16_000);
  for (const stream of [1, 3]) {
    client.send(headers(stream, fields, END_HEADERS), data(stream, half));
    expect(await client.until((f) => f.streamId === stream && (f.flags & END_STREAM) !== 0)).toBeDefined();
  }
  client.send(data(1, half, END_STREAM), ping());
  await client.until((f) => f.type === PING);
  expect(client.frames.filter((f) => f.type === RST_STREAM)).toEqual([]);
  clock.advance(BUDGETS.bodyAfterResponseMs + 5);
  expect(await client.until((f) => f.type === RST_STREAM)).toMatchObject({ streamId: 3, payload: uint32(0) });
  client.destroy();
});

test("headers of 60 KB are accepted over HTTP/1.1 and HTTP/2", async () => {
  const web = httpServer();
  const { port } = await listen({ rpc: rpcServer(), http: web, tls: tlsServer, alsoPlain: true });
  const cookie = "c".repeat(60_000);
  const long = `GET /version HTTP/1.1\r\nHost: a\r\nCookie: ${cookie}\r\nConnection: close\r\n\r\n`;
  expect(await speak(port, [long])).toContain("GET /version");
  const session = http2.connect(`https://127.0.0.1:${port}`, tlsClient);
  const stream = session.request({ ":path": "/version", cookie });
  expect(await new Promise((resolve) => stream.on("response", resolve).resume())).toMatchObject({
    ":status": 200,
  });
  session.close();
});

test("a listener for only gRPC or only HTTP does not serve the other", async () => {
  const rpcOnly = await listen({ rpc: rpcServer() });
  expect(await speak(rpcOnly.port, GET)).toBe("");
  const httpOnly = await listen({ http: httpServer() });
  await expect(echo(httpOnly.port)).rejects.toMatchObject({ code: 14 });
  expect(await speak(httpOnly.port, GET)).toContain("GET /version");
});

test("garbage, unknown ALPN and a disconnect during the TLS handshake do no harm", async () => {
  const { port } = await listen({ rpc: rpcServer(), http: httpServer(), tls: tlsServer });
  for (let i = 0; i < 50; i++) {
    const socket = connect(port, "127.0.0.1");
    socket.on("error", () => {});
    const garbage = Buffer.alloc(1 + ((i * 37) % 600));
    for (let at = 0; at < garbage.length; at++) garbage[at] = at * i + i;
    garbage[0] = 0x16;
    socket.write(garbage, () => (i % 2 === 0 ? socket.destroy() : socket.end()));
  }
  const refused = await new Promise<string>((resolve) => {
    const socket: TLSSocket = connectTls({
      port,
      host: "127.0.0.1",
      ...tlsClient,
      ALPNProtocols: ["spdy/3", "x".repeat(200)],
    });
    socket.on("error", (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    socket.on("secureConnect", () => resolve("accepted"));
  });
  expect(refused).not.toBe("accepted");
  expect(await echo(port, true)).toBe("hello");
});

test("a client that connects before the port is served waits for its response", async () => {
  const bound = await BoundPort.bind({ host: "127.0.0.1", port: 0 });
  const answer = echo(bound.port);
  const gone = connect(bound.port, "127.0.0.1");
  await new Promise((resolve) => gone.once("connect", resolve));
  gone.destroy();
  const listener = new RpcListener({ rpc: rpcServer() });
  closers.push(() => listener.close());
  listener.serve(bound);
  expect(await answer).toBe("hello");
});

test("clients that disconnect before the port is served free their slots", async () => {
  const bound = await BoundPort.bind({ host: "127.0.0.1", port: 0 });
  for (let i = 0; i < BUDGETS.earlyConnections; i++) {
    const gone = connect(bound.port, "127.0.0.1");
    await new Promise((resolve) => gone.once("connect", resolve));
    gone.end("P");
  }
  const answer = echo(bound.port);
  await turns();
  const listener = new RpcListener({ rpc: rpcServer() });
  closers.push(() => listener.close());
  listener.serve(bound);
  expect(await answer).toBe("hello");
});

test("listen fails if the port is in use", async () => {
  const { port } = await listen({ rpc: rpcServer() });
  const second = new RpcListener({ rpc: rpcServer() });
  await expect(second.listen({ host: "127.0.0.1", port })).rejects.toMatchObject({ code: "EADDRINUSE" });
});

test("pipelined requests are read and served a few at a time, in order", async () => {
  const count = 20_000;
  const paths = Array.from({ length: count }, (_, i) => `/${i}`);
  const started: (string | undefined)[] = [];
  let [finished, most] = [0, 0];
  const server = new BoundedHttpServer(
    {},
    (request, response) => {
      most = Math.max(most, started.push(request.url) - finished);
      request.resume();
      setImmediate(() => {
        finished++;
        response.end();
      });
    },
    count / 2,
  );
  const { port } = await listen({ http: server });
  const socket = connect(port, "127.0.0.1").resume();
  closers.push(() => void socket.destroy());
  socket.write(paths.map((path) => `GET ${path} HTTP/1.1\r\nHost: test\r\n\r\n`).join(""));
  await until(() => finished === count, "all responses");
  expect(most).toBe(BUDGETS.pipelinedRequests);
  expect(started).toEqual(paths);
});

test("the deadline for headers ends a slow client, but not one whose pipelined requests wait", async () => {
  const held: http.ServerResponse[] = [];
  let [isHolding, served] = [true, 0];
  const timeouts = { headersTimeout: 100, connectionsCheckingInterval: 20 };
  const server = new BoundedHttpServer(timeouts, (_request, response) => {
    served++;
    if (isHolding) held.push(response);
    else response.end();
  });
  const { port } = await listen({ http: server });
  const [head, count] = ["GET / HTTP/1.1\r\nHost: test\r\n", 2 * BUDGETS.pipelinedRequests];
  const pipelining = connect(port, "127.0.0.1").resume();
  closers.push(() => void pipelining.destroy());
  pipelining.write(`${head}\r\n`.repeat(count) + head);
  await until(() => held.length > 0, "the first requests");
  const slow = connect(port, "127.0.0.1");
  slow.write(head);
  expect(String(await buffer(slow))).toMatch(/^HTTP\/1.1 408/);
  isHolding = false;
  for (const response of held) response.end();
  pipelining.write("\r\n");
  await until(() => served === count + 1, "all requests");
});

test("the deadline for headers does not apply to the body of an HTTP/2 request", async () => {
  const server = httpServer({ headersTimeout: 200 });
  const { port } = await listen({ rpc: rpcServer(), http: server, tls: tlsServer });
  const session = http2.connect(`https://127.0.0.1:${port}`, tlsClient);
  closers.push(() => session.destroy());
  const late = session.request({ ":method": "POST", ":path": "/late" });
  const response = buffer(late).then(String, String);
  await once(server, "connection");
  // Once a later request has timed out, the deadline of this one has passed too.
  expect(await speak(port, ["GET / HTTP/1.1\r\n"], ["http/1.1"])).toContain("408");
  late.end("body");
  expect(await response).toBe("POST /late body");
});

test("a connection is closed when too many pipelined requests wait", async () => {
  const { port } = await listen({ http: new BoundedHttpServer({}, () => {}, 10) });
  const socket = connect(port, "127.0.0.1");
  socket.write("GET / HTTP/1.1\r\nHost: test\r\n\r\n".repeat(BUDGETS.pipelinedRequests + 11));
  expect(await buffer(socket)).toHaveLength(0);
});

async function bridged(rpc: RpcServer): Promise<http2.ClientHttp2Session> {
  const { port } = await listen({ rpc, http: httpServer(), tls: tlsServer });
  const session = http2.connect(`https://127.0.0.1:${port}`, tlsClient);
  closers.push(() => session.destroy());
  return session;
}

test("a burst of HTTP/2 requests waits for its memory", async () => {
  const rpc = rpcServer();
  const { waiting } = rpc.group.memory;
  waiting.limit = 10 * BUDGETS.bridgedStreamBytes;
  const session = await bridged(rpc);
  const requests = Array.from({ length: 100 }, () =>
    session.request({ ":method": "POST", ":path": "/" }).end("{}"),
  );
  await Promise.all(requests.map((request) => buffer(request)));
  await until(() => waiting.bytes === 0, "the end of the requests");
});

test("HTTP/2 requests that stay open are rejected beyond the budget, and give it back", async () => {
  const rpc = rpcServer();
  const { waiting } = rpc.group.memory;
  waiting.limit = 2.5 * BUDGETS.bridgedStreamBytes;
  const session = await bridged(rpc);
  const rejections: unknown[] = [];
  for (let i = 0; i < 10; i++) {
    const request = session.request({ ":method": "POST", ":path": "/" });
    let [status, body] = [0, ""];
    request.on("response", (response) => (status = response[":status"]!));
    request.on("data", (chunk) => (body += chunk));
    request.on("close", () => status === 503 && rejections.push(JSON.parse(body)));
  }
  await until(() => rejections.length === 7, "the rejections");
  expect(rejections).toEqual(Array(7).fill({ code: 14, message: ErrRequestMemory.message }));
  session.destroy();
  await until(() => waiting.bytes === 0, "the end of the connection");
});

test("a TLS connection that is closed for its memory is reset, which frees the kernel's buffers", async () => {
  const rpc = rpcServer();
  const session = await bridged(rpc);
  await buffer(session.request({ ":path": "/" }));
  const failure = new Promise((resolve) => session.on("error", resolve).on("close", resolve));
  expect(rpc.group.shed(1, 0, () => 1 << 20)).toBe(1);
  expect(await failure).toMatchObject({ code: "ECONNRESET" });
});
