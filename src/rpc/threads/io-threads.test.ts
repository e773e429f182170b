// Tests ports that I/O threads serve, through real sockets. The threads' code runs in this thread, behind a message port.

import { EventEmitter, once } from "node:events";
import { closeSync } from "node:fs";
import type { RequestListener, ServerOptions } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { connect, type Socket } from "node:net";
import { buffer, text } from "node:stream/consumers";
import { connect as connectTls } from "node:tls";
import { MessageChannel } from "node:worker_threads";
import { test as anywhere, describe, expect, onTestFinished } from "vitest";
import { SILENT } from "#base";
import { callLibc } from "#storage";
import { turns, until } from "#testing";
import { Authority, serverRules } from "../../../test/e2e/client/certificates.js";
import { BUDGETS } from "../budgets.js";
import { RpcServer } from "../grpc/server.js";
import { resetSocket } from "../http2/reset-socket.js";
import { BoundPort } from "../net/bound-port.js";
import { dial } from "../net/dial.js";
import { BoundedHttpServer } from "../net/http-server.js";
import type { TlsRules } from "../tls/tls.js";
import { commonNameOf } from "../x509/certificate-names.js";
import type { ChannelMemory } from "./channel.js";
import { IoThread } from "./io-thread.js";
import { IoThreads } from "./io-threads.js";
import type { Order } from "./protocol.js";

const test = anywhere.runIf(process.platform === "linux");
const authority = await Authority.create();
const own = { ...(await authority.issue({ ips: ["127.0.0.1"] })), ca: authority.cert };
const alice = { ...(await authority.issue({ commonName: "alice" })), ca: authority.cert };
const bob = { ...(await authority.issue({ commonName: "bob" })), ca: authority.cert };

const F_DUPFD_CLOEXEC = 1030;
const GET = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";
const LAST_GET = "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
/** This is more than the kernel buffers on both sides. */
const LARGE = Buffer.alloc(48 << 20, "0123456789abcdefg");

class LocalWorker extends EventEmitter {
  private readonly pipe = new MessageChannel();

  constructor(memory: ChannelMemory) {
    super();
    this.pipe.port1.on("message", (line) => this.emit("message", line));
    new IoThread(this.pipe.port2, memory);
  }

  postMessage(order: Order): void {
    this.pipe.port1.postMessage(order);
  }

  async terminate(): Promise<void> {
    this.pipe.port1.close();
    this.emit("exit");
  }
}

interface Options {
  readonly isSecure?: boolean;
  readonly respond?: RequestListener;
  readonly http?: ServerOptions;
  readonly connectionsMax?: number;
  readonly isServed?: boolean;
  readonly tls?: TlsRules;
}

async function start({
  isSecure = true,
  respond,
  http: limits = {},
  connectionsMax = Number.POSITIVE_INFINITY,
  isServed = true,
  tls = serverRules(own),
}: Options = {}) {
  const workers: LocalWorker[] = [];
  const warnings: unknown[] = [];
  const deaths: Error[] = [];
  const threads = new IoThreads(2, {
    start: (memory) => workers[workers.push(new LocalWorker(memory)) - 1],
    duplicate: (fd) => callLibc("fcntl", fd, F_DUPFD_CLOEXEC, 0),
    closeDescriptor: closeSync,
    onDeath: (error) => void deaths.push(error),
    logger: { ...SILENT, warn: (_, fields) => void warnings.push(fields?.["error"]) },
  });
  const rpc = new RpcServer({ maxReceiveBytes: LARGE.length });
  rpc.register("t.S", "Echo", "unary", (call, message) => call.reply(message));
  rpc.register("t.S", "Name", "unary", (call) => call.reply(Buffer.from(`${call.commonName}`)));
  const named: RequestListener = ({ socket }, response) =>
    response.end(`${commonNameOf(socket)} at ${socket.remoteAddress}`);
  const http = new BoundedHttpServer(limits, respond ?? named);
  const listener = threads.take(await BoundPort.bind({ host: "127.0.0.1", port: 0 }), connectionsMax);
  const serve = () => listener.serve({ rpc, http, tls: isSecure ? tls : undefined });
  if (isServed) serve();
  const address = { host: "127.0.0.1", port: listener.port };
  const sockets: Socket[] = [];
  onTestFinished(async () => {
    for (const socket of sockets) socket.destroy();
    await listener.close();
    rpc.close();
    http.close();
    await threads.close(0);
  });
  const open = (identity = alice): Socket => {
    const socket = isSecure ? connectTls({ ...address, ...identity }) : connect(address);
    sockets.push(socket.on("error", () => socket.destroy()));
    return socket;
  };
  const call = async (method: string, message: Uint8Array = Buffer.of(), identity = alice) => {
    const connection = await dial({ address, tls: isSecure ? identity : undefined });
    return Buffer.from(await connection.unary(`/t.S/${method}`, message).finally(() => connection.close()));
  };
  return { address, call, deaths, listener, open, serve, threads, warnings, workers };
}

function ask(socket: Socket): Promise<string> {
  socket.write(LAST_GET);
  return text(socket).catch(() => "");
}

async function served(socket: Socket): Promise<Socket> {
  socket.write(GET);
  await once(socket, "data");
  return socket;
}

/** Returns the value once it has been the same for many iterations. */
async function settled(value: () => number): Promise<number> {
  for (let before = -1; ; await turns(200)) {
    if (value() === before) return before;
    before = value();
  }
}

describe.each([true, false])("with TLS: %s", (isSecure) => {
  const name = isSecure ? "alice" : "undefined";

  test("gRPC and HTTP/1.1 know the client", async () => {
    const { call, open } = await start({ isSecure });
    expect(`${await call("Name")}`).toBe(name);
    expect(await ask(open())).toContain(`\r\n\r\n${name} at 127.0.0.1`);
  });

  test("concurrent large messages arrive intact", async () => {
    const { call } = await start({ isSecure });
    const messages = [1, 2, 3, 4, 5, 6].map((at) => LARGE.subarray(at, 3_000_000 + 7 * at));
    const echoes = await Promise.all(messages.map((message) => call("Echo", message)));
    expect(echoes.map((echo, at) => echo.equals(messages[at]))).toEqual(messages.map(() => true));
  });

  test("a client that does not read holds back its response, and gets all of it before the close", async () => {
    let written = 0;
    const { call, open } = await start({
      isSecure,
      async respond(_, response) {
        response.setHeader("Content-Length", LARGE.length);
        for (; written < LARGE.length; written += 1 << 16)
          if (!response.write(LARGE.subarray(written, written + (1 << 16)))) await once(response, "drain");
        response.end();
      },
    });
    const socket = open();
    socket.write(LAST_GET);
    await until(() => written > 0);
    expect(await settled(() => written)).toBeLessThan(LARGE.length / 2);
    expect(`${await call("Name")}`).toBe(name);
    expect((await buffer(socket)).subarray(-LARGE.length).equals(LARGE)).toBe(true);
  });

  test("a body that is not read stays with the client", async () => {
    const request = Promise.withResolvers<Parameters<RequestListener>[0]>();
    const { open } = await start({ isSecure, respond: request.resolve });
    const socket = open();
    socket.write(`POST / HTTP/1.1\r\nHost: a\r\nContent-Length: ${LARGE.length}\r\n\r\n`);
    socket.write(LARGE);
    const body = await request.promise;
    expect(await settled(() => body.socket.bytesRead)).toBeLessThan(3 * BUDGETS.threadInputWindowBytes);
    expect(socket.writableLength).toBeGreaterThan(0);
    expect((await buffer(body)).equals(LARGE)).toBe(true);
  });

  test("what was written just before a close is sent", async () => {
    const { open } = await start({
      isSecure,
      respond({ socket }) {
        for (const part of ["a", "b".repeat(70_000), "c"]) socket.write(part);
        socket.destroy();
      },
    });
    expect((await ask(open())).length).toBe(70_002);
  });

  test("a reset reaches the client", async () => {
    const { open } = await start({ isSecure, respond: ({ socket }) => resetSocket(socket) });
    const socket = open().resume();
    socket.write(GET);
    expect((await once(socket, "error"))[0].code).toBe("ECONNRESET");
  });

  test.each(["end", "destroy"] as const)("a client's %s closes the server's socket", async (how) => {
    const request = Promise.withResolvers<Parameters<RequestListener>[0]>();
    const { open } = await start({ isSecure, respond: request.resolve });
    const socket = open();
    socket.write(GET);
    const served = (await request.promise).socket;
    socket[how]();
    await until(() => served.destroyed);
  });
});

test("a request over HTTP/2 that is not gRPC knows the client", async () => {
  const { address } = await start();
  const session = connectHttp2(`https://127.0.0.1:${address.port}`, alice);
  onTestFinished(() => session.destroy());
  expect(await text(session.request({ ":path": "/" }).end())).toBe("alice at 127.0.0.1");
});

test("a foreign certificate is rejected and logged", async () => {
  const { open, warnings } = await start();
  const foreign = await (await Authority.create("foreign")).issue({ commonName: "alice" });
  expect(await ask(open({ ...foreign, ca: authority.cert }))).toMatch(/^HTTP\/1.1 401 .*unknown authority/);
  await expect.poll(() => warnings).toEqual([expect.stringContaining("unknown authority")]);
});

test("a new CRL closes the revoked client's connections on every thread, and no others", async () => {
  const { listener, open } = await start();
  const revoked = await Promise.all(Array.from({ length: 12 }, () => served(open())));
  const other = await served(open(bob));
  listener.setTls(serverRules(own, { crl: await authority.revocationList([alice]) }));
  await until(() => revoked.every((socket) => socket.destroyed));
  expect(await ask(other)).toContain("bob at");
  expect(await ask(open())).toMatch(/^HTTP\/1.1 401 .*revoked/);
});

test("an idle HTTP connection times out", async () => {
  const { open } = await start({ http: { keepAliveTimeout: 1, keepAliveTimeoutBuffer: 0 } });
  const socket = await served(open());
  await until(() => socket.destroyed);
});

test("the limit of a port counts the connections of all threads, until they close", async () => {
  const { address, open } = await start({ connectionsMax: 2 });
  // Handshakes that fail give their place back.
  for (let i = 0; i < 3; i++) await ask(connect(address));
  const admitted = async (): Promise<Socket> => {
    for (;;) {
      const socket = await served(open()).catch(() => undefined);
      if (socket !== undefined) return socket;
    }
  };
  const first = await admitted();
  await admitted();
  expect(await ask(open())).toBe("");
  first.destroy();
  expect(await ask(await admitted())).toContain("alice");
});

test("connections wait until the port is served, or are closed once it listens without rules", async () => {
  const { address, listener, open, serve } = await start({ isSecure: false, isServed: false });
  const early = open();
  await once(early, "connect");
  await turns(200);
  expect(early.destroyed).toBe(false);
  listener.listen();
  expect(await ask(early)).toBe("");
  serve();
  await expect.poll(() => ask(open())).toContain("200 OK");
  await listener.close();
  expect((await once(connect(address), "error"))[0].code).toBe("ECONNREFUSED");
});

test("a port that is closed before it is served refuses connections", async () => {
  const { address, listener } = await start({ isServed: false });
  await listener.close();
  expect((await once(connect(address), "error"))[0].code).toBe("ECONNREFUSED");
});

test("a closed port drops the connections that have not revealed their protocol, and keeps the others", async () => {
  const { address, listener, open } = await start();
  const silent = connect(address)
    .resume()
    .on("error", () => silent.destroy());
  await once(silent, "connect");
  const kept = await served(open());
  await listener.close();
  await until(() => silent.destroyed);
  expect(await ask(kept)).toContain("alice");
});

test("a stop sends the rest of a response that is complete on the main thread", async () => {
  const { listener, open, threads } = await start({
    respond: ({ socket }, response) =>
      response.end(LARGE, async () => {
        await listener.close();
        socket.destroy();
        await threads.close(100_000);
      }),
  });
  const socket = open();
  socket.write(GET);
  const chunks: Buffer[] = [];
  for await (const chunk of socket) await turns(chunks.push(chunk) && 1);
  expect(Buffer.concat(chunks).subarray(-LARGE.length).equals(LARGE)).toBe(true);
});

test("a thread begins one handshake in an iteration, however many ClientHellos have arrived", async () => {
  const { address, open, workers } = await start();
  const sockets = Array.from({ length: 60 }, () => connect(address));
  // Connections are accepted in order, so this one is the last.
  await Promise.all(sockets.map((socket) => once(socket, "connect")));
  await served(open());
  let secured = 0;
  const clients = sockets.map((socket) => connectTls({ ...address, ...alice, socket }, () => secured++));
  let iterations = 0;
  for (; secured < clients.length; iterations++) await turns(1);
  expect(iterations).toBeGreaterThanOrEqual(clients.length / workers.length);
  for (const response of await Promise.all(clients.map(ask))) expect(response).toContain("alice");
});

test("a session is resumed by any thread", async () => {
  const { address } = await start({ tls: serverRules({ cert: own.cert, key: own.key }) });
  const first = connectTls({ ...address, ca: authority.cert }).resume();
  const [session] = await once(first, "session");
  const sockets = Array.from({ length: 12 }, () => connectTls({ ...address, ca: authority.cert, session }));
  await Promise.all(sockets.map((socket) => once(socket, "secureConnect")));
  expect(sockets.filter((socket) => socket.isSessionReused())).toHaveLength(12);
  for (const socket of [first, ...sockets]) socket.destroy();
});

test("the end of a thread is reported with its cause, unless the threads were closed", async () => {
  const { deaths, listener, threads, workers } = await start();
  await listener.close();
  workers[0].emit("error", new Error("out of memory"));
  workers[0].emit("exit");
  await threads.close(0);
  expect(deaths.map(({ message }) => message)).toEqual([
    expect.stringMatching(/^an I\/O thread has ended: Error: out of memory/),
  ]);
});
