import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, connect, createServer, Server, Socket } from "node:net";
import { networkInterfaces, tmpdir } from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";
import { NODE_CLOCK, SILENT } from "#base";
import { BUDGETS } from "../budgets.js";
import { BoundPort, listenOn } from "./bound-port.js";

const hasIpv6 = networkInterfaces()["lo"]?.some(({ family }) => family === "IPv6") ?? true;
const V6 = { address: "::1", family: 6 };
const V4 = { address: "127.0.0.1", family: 4 };

test.runIf(hasIpv6).each([
  ["the IPv4 address of a name that has both", "localhost", [V6, V4], "127.0.0.1"],
  ["the IPv6 address of a name that has no other", "localhost", [V6], "::1"],
  ["a wildcard of IPv4 for both families", "0.0.0.0", [], "::"],
  ["a wildcard of IPv6 for both families", "::", [], "::"],
])("listens on %s", async (_, host, found, expected) => {
  const server = createServer();
  await listenOn(server, { host, port: 0 }, () => Promise.resolve(found));
  expect((server.address() as AddressInfo).address).toBe(expected);
  server.close();
});

test.runIf(hasIpv6).each(["127.0.0.1", "::1"])(
  "a listener on 0.0.0.0 accepts connections at %s",
  async (host) => {
    const server = createServer((socket) => socket.end());
    await listenOn(server, { host: "0.0.0.0", port: 0 });
    const client = connect({ host, port: (server.address() as AddressInfo).port });
    await once(client, "connect");
    client.destroy();
    server.close();
  },
);

/** Returns a server whose first attempt to listen fails with this code. */
function failingOnce(code: string): Server {
  const server = createServer();
  onTestFinished(() => void server.close());
  vi.spyOn(server, "listen").mockImplementationOnce(() => {
    queueMicrotask(() => server.emit("error", Object.assign(new Error(code), { code })));
    return server;
  });
  return server;
}

test.each(["EAFNOSUPPORT", "EADDRNOTAVAIL", "EINVAL"])(
  "a wildcard listens on IPv4 alone if IPv6 fails with %s",
  async (code) => {
    const server = failingOnce(code);
    await listenOn(server, { host: "::", port: 0 });
    expect(server.address()).toMatchObject({ address: "0.0.0.0" });
  },
);

test("a wildcard does not fall back to IPv4 if its port is taken for IPv6", async () => {
  await expect(listenOn(failingOnce("EADDRINUSE"), { host: "::", port: 0 })).rejects.toThrow("EADDRINUSE");
});

test("logs a connection that is closed because the port has reached its limit", async () => {
  const warnings: unknown[] = [];
  const logger = { ...SILENT, warn: (_: string, fields?: unknown) => void warnings.push(fields) };
  const bound = await BoundPort.bind({ host: "127.0.0.1", port: 0 }, logger, 1);
  const clients = [1, 2].map(() => connect({ host: "127.0.0.1", port: bound.port }).resume());
  await Promise.race(clients.map((client) => once(client, "close")));
  expect(warnings).toMatchObject([{ "remote-addr": "127.0.0.1", "connections-max": 1 }]);
  for (const client of clients) client.destroy();
  await bound.close();
});

test("rejects when the address cannot be bound", async () => {
  const server = createServer();
  await listenOn(server, { host: "127.0.0.1", port: 0 });
  const { port } = server.address() as AddressInfo;
  await expect(listenOn(createServer(), { host: "127.0.0.1", port })).rejects.toThrow("EADDRINUSE");
  await expect(listenOn(createServer(), { host: "0.0.0.0", port })).rejects.toThrow("EADDRINUSE");
  server.close();
});

test("a burst of connections does not wait for one step of a long task each", async () => {
  const bound = await BoundPort.bind({ host: "127.0.0.1", port: 0 });
  let accepted = 0;
  bound.serve(() => accepted++);
  const clients = Array.from({ length: 100 }, () => connect(bound.port, "127.0.0.1"));
  let steps = 0;
  for (; accepted < clients.length; steps++) {
    await new Promise<void>((resolve) => NODE_CLOCK.setNext(resolve));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  }
  for (const client of clients) client.destroy();
  await bound.close();
  expect(steps).toBeLessThan(clients.length / 2);
});

/** Binds a port, and returns it with Node's server, on which the test emits events in place of the system. */
async function boundWithServer(connectionsMax?: number) {
  const lines: unknown[][] = [];
  const record = (...line: unknown[]) => void lines.push(line);
  const listen = vi.spyOn(Server.prototype, "listen");
  onTestFinished(() => listen.mockRestore());
  const logger = { ...SILENT, warn: record, error: record };
  const bound = await BoundPort.bind({ host: "127.0.0.1", port: 0 }, logger, connectionsMax);
  onTestFinished(() => bound.close());
  const server = listen.mock.contexts[0] as Server;
  const accept = (): Socket => {
    const socket = new Socket();
    server.emit("connection", socket);
    return socket;
  };
  return { bound, server, lines, accept };
}

test.each([
  [3, 3],
  [7, 5],
])(
  "a later limit of %i on a port that was bound with 5 gives %i, which the warning states",
  async (count, limit) => {
    const { bound, server, lines } = await boundWithServer(5);
    bound.limitConnections(count);
    // Node names no peer for a Unix socket.
    server.emit("drop");
    const remedy =
      "find the client that leaks connections with `ss -tn`, or raise the memory or open files limit";
    expect(lines).toEqual([
      [
        "closed a new connection, because the port has reached its limit",
        { "connections-max": limit, remedy },
      ],
    ]);
  },
);

test("an error of the listening socket is logged", async () => {
  const { server, lines } = await boundWithServer();
  server.emit("error", new Error("accept EMFILE"));
  expect(lines).toEqual([["listener failed", { error: "accept EMFILE" }]]);
});

test("held connections are served without their error handler, except those that have failed", async () => {
  const { bound, accept } = await boundWithServer();
  const [failed, held] = [accept(), accept()];
  failed.emit("error", new Error("ECONNRESET"));
  await once(failed.destroy(), "close");
  const served: unknown[] = [];
  bound.serve((socket) => served.push([socket === held, socket.listenerCount("error")]));
  held.destroy();
  expect(served).toEqual([[true, 0]]);
});

test("each held connection beyond the limit closes the oldest", async () => {
  const { accept } = await boundWithServer();
  const sockets = Array.from({ length: BUDGETS.earlyConnections + 2 }, accept);
  expect(sockets.flatMap(({ destroyed }, i) => (destroyed ? [i] : []))).toEqual([0, 1]);
});

test("a Unix socket has the port 0", async () => {
  const directory = mkdtempSync(`${tmpdir()}/etcd-test-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const bound = await BoundPort.bind({ path: `${directory}/socket` });
  expect(bound.port).toBe(0);
  await bound.close();
});

test("the system resolves a host name, as it does for clients", async () => {
  const server = createServer();
  await listenOn(server, { host: "localhost", port: 0 });
  expect(server.address()).toMatchObject({ address: "127.0.0.1" });
  server.close();
});
