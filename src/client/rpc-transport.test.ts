// Tests the client over real connections of the rpc module.

import { createServer, type Socket } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { RpcListener, RpcServer, type ServerCall } from "#rpc";
import { Client } from "./client.js";
import { rpcConnector } from "./rpc-transport.js";
import type { Connection, Connector } from "./transport.js";

test("a call that waits for a free stream when the connection is lost uses the next connection, and opens none itself", async () => {
  const server = new RpcServer({ maxConcurrentStreams: 1 });
  const open: ServerCall[] = [];
  server.register("etcdserverpb.KV", "Range", "unary", (call) => void open.push(call));
  const listener = new RpcListener({ rpc: server });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  const client = new Client({ endpoints: [`127.0.0.1:${listener.port}`] });
  const accepted = vi.spyOn(server.group, "add");
  const reads = [client.kv.get("a"), client.kv.get("b")];
  await expect.poll(() => open.length).toBe(1);
  for (const connection of server.group.members) connection.destroy("lost");
  for (const count of [2, 3]) {
    await expect.poll(() => open.length).toBe(count);
    open[count - 1].reply(new Uint8Array(0));
  }
  await Promise.all(reads);
  expect(accepted).toHaveBeenCalledTimes(2);
  client.close();
  server.close();
  await listener.close();
});

test("a client that is closed while it connects leaves no connection", async () => {
  const sockets: Socket[] = [];
  let closed = 0;
  // Like a member that is frozen: it says nothing.
  const server = createServer((socket) => {
    sockets.push(socket.resume());
    socket.on("close", () => closed++);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as { port: number };
  const client = new Client({ endpoints: [`127.0.0.1:${port}`], dialTimeoutMs: 60_000 });
  const read = expect(client.kv.get("a")).rejects.toThrow("the client was closed");
  await expect.poll(() => sockets.length).toBe(1);
  client.close();
  await read;
  await expect.poll(() => closed).toBe(1);
  server.close();
});

test("a watch whose connection is lost before it starts is served by the next connection", async () => {
  const server = new RpcServer({ maxConcurrentStreams: 1 });
  let watches = 0;
  let puts = 0;
  server.register("etcdserverpb.KV", "Put", "unary", () => void puts++);
  server.register("etcdserverpb.KV", "Range", "unary", (call) => call.reply(new Uint8Array(0)));
  server.register("etcdserverpb.Watch", "Watch", "bidi", () => {
    watches++;
    return {};
  });
  const listener = new RpcListener({ rpc: server });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  const client = new Client({ endpoints: [`127.0.0.1:${listener.port}`] });
  await client.kv.get("a");
  const moved = client.watch.create("a");
  client.setEndpoints([`localhost:${listener.port}`]);
  await expect.poll(() => watches).toBe(1);
  moved.close();
  // This one waits for room.
  const put = client.kv.put("a", "b");
  await expect.poll(() => puts).toBe(1);
  const waiting = client.watch.create("a");
  for (const connection of server.group.members) connection.destroy("lost");
  await expect(put).rejects.toThrow("closed the connection");
  await expect.poll(() => watches).toBe(2);
  expect([moved.isClosed, waiting.isClosed]).toEqual([true, false]);
  client.close();
  server.close();
  await listener.close();
});

test("an application's fake timers do not make a connection look silent", async () => {
  const server = new RpcServer();
  const put = new Promise<ServerCall>((resolve) =>
    server.register("etcdserverpb.KV", "Put", "unary", resolve),
  );
  const listener = new RpcListener({ rpc: server });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
  const client = new Client({ endpoints: [`127.0.0.1:${listener.port}`] });
  onTestFinished(async () => {
    client.close();
    vi.useRealTimers();
    server.close();
    await listener.close();
  });
  const write = client.kv.put("a", "b");
  const call = await put;
  vi.runAllTimers();
  call.reply(new Uint8Array(0));
  await expect(write).resolves.toHaveProperty("header");
});

test.each([
  { silentAfterMs: 60_000, bytes: 100_000, marks: 6 },
  { silentAfterMs: 60_000, bytes: 10_000, marks: 0 },
  { silentAfterMs: 0, bytes: 100_000, marks: 0 },
])("the server acknowledges an upload before it responds: %j", async ({ silentAfterMs, bytes, marks }) => {
  const server = new RpcServer();
  const put = new Promise<ServerCall>((resolve) =>
    server.register("etcdserverpb.KV", "Put", "unary", resolve),
  );
  server.register("etcdserverpb.KV", "Range", "unary", (call) => call.reply(new Uint8Array(0)));
  const listener = new RpcListener({ rpc: server });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  let connection!: Connection;
  const connector: Connector = {
    connect: async (...args) => (connection = await rpcConnector().connect(...args)),
  };
  const client = new Client({ endpoints: [`127.0.0.1:${listener.port}`], silentAfterMs, connector });
  onTestFinished(async () => {
    client.close();
    server.close();
    await listener.close();
  });
  await client.kv.get("a");
  const { dataReceivedAt } = connection;
  const acknowledged = (): number => connection.marks?.acknowledged ?? 0;
  const before = acknowledged();
  const write = client.kv.put("a", new Uint8Array(bytes));
  const call = await put;
  await expect.poll(() => acknowledged() - before).toBe(marks);
  expect(connection.dataReceivedAt).toBe(dataReceivedAt);
  call.reply(new Uint8Array(0));
  await write;
  expect(connection.dataReceivedAt).toBeGreaterThan(dataReceivedAt!);
});
