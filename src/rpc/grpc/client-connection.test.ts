// Tests this module's client against its server: unary calls, streams, deadlines, cancellation, limits and
// lost connections.

import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import * as http2 from "node:http2";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { StatusCode } from "#proto";
import { ManualClock, turns } from "#testing";
import { frame, GOAWAY, rstStream, settings, uint32 } from "../../../test/compatibility/http2/raw-client.js";
import { BUDGETS } from "../budgets.js";
import { ADDRESSES } from "../dns/addresses.js";
import { ErrorCode } from "../http2/protocol.js";
import { BoundPort } from "../net/bound-port.js";
import { dial, openSocket } from "../net/dial.js";
import { RpcListener } from "../net/listener.js";
import { streamOn } from "../testing/message-stream.js";
import type { CallOptions, ClientConnection } from "./client-connection.js";
import { RpcServer } from "./server.js";
import type { ServerCall } from "./server-call.js";

const server = new RpcServer({ maxReceiveBytes: 4 * 1024 * 1024 });
const listener = new RpcListener({ rpc: server });
const hanging: ServerCall[] = [];
let floodedBytes = 0;
let connection: ClientConnection;

beforeAll(async () => {
  server.register("t.S", "Echo", "unary", (call, message) => call.reply(message));
  server.register("t.S", "Late", "unary", (call, message) => {
    const copy = message.slice();
    void turns().then(() => call.reply(copy));
  });
  server.register("t.S", "Hang", "unary", (call) => void hanging.push(call));
  server.register("t.S", "Meta", "unary", (call) =>
    call.reply(Buffer.from(call.metadata.get("token") ?? "none")),
  );
  server.register("t.S", "Throw", "unary", () => {
    throw new TypeError("a bug");
  });
  server.register("t.S", "Flood", "serverStream", (call, message) => {
    const chunk = Buffer.alloc(10_000, 1);
    let left = message[0] * 10;
    const fill = (): void => {
      while (left > 0) {
        left--;
        floodedBytes += chunk.length;
        if (!call.send(chunk)) return;
      }
      call.end();
    };
    fill();
    return { onMessage: () => {}, onHalfClose: () => {}, onCancel: () => {}, onDrain: fill };
  });
  server.register("t.S", "Chat", "bidi", (call) => ({
    onMessage: (message) => void call.send(message),
    onHalfClose: () => call.end(),
    onCancel: () => {},
    onDrain: () => {},
  }));
  await listener.listen({ host: "127.0.0.1", port: 0 });
  connection = await dial({ address: { host: "127.0.0.1", port: listener.port } });
});

afterAll(async () => {
  connection.close();
  server.close();
  await listener.close();
});

test("unary calls succeed singly and with many in flight", async () => {
  const calls = Array.from({ length: 500 }, (_, i) =>
    connection.unary(i % 2 === 0 ? "/t.S/Echo" : "/t.S/Late", Buffer.from(`message ${i}`)),
  );
  const replies = await Promise.all(calls);
  for (let i = 0; i < 500; i++) expect(Buffer.from(replies[i]).toString()).toBe(`message ${i}`);
});

test("a call whose metadata cannot be sent leaves nothing behind", async () => {
  const before = connection.openStreams;
  const metadata = [["token", undefined as unknown as string]] as const;
  await expect(connection.unary("/t.S/Echo", Buffer.from("x"), { metadata })).rejects.toThrow(TypeError);
  expect(connection.openStreams).toBe(before);
  expect(await connection.unary("/t.S/Echo", Buffer.from("x"))).toHaveLength(1);
});

test("many calls may be cancelled while their responses are in flight", async () => {
  const giveUp = new AbortController();
  const waiting: ServerCall[] = [];
  const answerLate = (call: ServerCall): void => {
    if (waiting.push(call) < 5_000) return;
    giveUp.abort();
    for (const one of waiting) one.reply(Buffer.from("late"));
  };
  server.register("t.S", "Abandoned", "unary", answerLate, true);
  const calls = Array.from({ length: 5_000 }, () =>
    connection.unary("/t.S/Abandoned", Buffer.from("x"), { signal: giveUp.signal }),
  );
  const results = await Promise.allSettled(calls);
  expect(results.every((result) => result.status === "rejected")).toBe(true);
  expect(await connection.unary("/t.S/Late", Buffer.from("x"))).toHaveLength(1);
  expect(connection.usable).toBe(true);
});

test("messages larger than the windows arrive in both directions", async () => {
  const message = Buffer.alloc(3_000_000);
  for (let i = 0; i < message.length; i++) message[i] = i * 31;
  const reply = await connection.unary("/t.S/Echo", message);
  expect(Buffer.compare(reply, message)).toBe(0);
});

test("many large messages arrive in both directions at once", async () => {
  // The kernel holds little for a unix socket, so both sides have to wait for each other.
  const path = join(mkdtempSync(join(tmpdir(), "rpc-")), "socket");
  const local = new RpcListener({ rpc: server });
  await local.listen({ path });
  const client = await dial({ address: { path } });
  const replies = Array.from({ length: 12 }, () => client.unary("/t.S/Echo", Buffer.alloc(1_000_000)));
  for (const reply of replies) expect((await reply).length).toBe(1_000_000);
  client.close();
  await local.close();
});

test("metadata reaches the handler", async () => {
  const reply = await connection.unary("/t.S/Meta", Buffer.alloc(0), { metadata: [["token", "abc.1"]] });
  expect(Buffer.from(reply).toString()).toBe("abc.1");
});

test("each call has its own metadata, also if the caller changes one list", async () => {
  const metadata: [string, string][] = [];
  const seen: string[] = [];
  for (const pair of [
    ["token", "a"],
    ["token", "a"],
    ["token", "b"],
    ["other", "b"],
    ["token", "b"],
    undefined,
  ]) {
    if (pair === undefined) metadata.pop();
    else metadata[0] = Object.assign(metadata[0] ?? [], pair);
    seen.push(Buffer.from(await connection.unary("/t.S/Meta", Buffer.alloc(0), { metadata })).toString());
  }
  expect(seen).toEqual(["a", "a", "b", "none", "b", "none"]);
});

test("metadata that needs several frames reaches the handler", async () => {
  const token = "~".repeat(3 * BUDGETS.frameBytes);
  const reply = await connection.unary("/t.S/Meta", Buffer.alloc(0), { metadata: [["token", token]] });
  expect(Buffer.from(reply).toString()).toBe(token);
});

test.each([
  ["maxSendBytes", "trying to send message larger than max (100001 vs. 100000)"],
  ["maxReceiveBytes", "grpc: received message larger than max (100001 vs. 100000)"],
])("a message may have exactly %s", async (limit, text) => {
  const limited = await dial({ address: { host: "127.0.0.1", port: listener.port }, [limit]: 100_000 });
  onTestFinished(() => limited.close());
  expect(await limited.unary("/t.S/Echo", Buffer.alloc(100_000))).toHaveLength(100_000);
  await expect(limited.unary("/t.S/Echo", Buffer.alloc(100_001))).rejects.toMatchObject({
    code: StatusCode.ResourceExhausted,
    message: expect.stringContaining(text),
  });
});

test("a call names the server's address as its authority", async () => {
  const other = http2.createServer().listen(0, "127.0.0.1");
  await once(other, "listening");
  const { port } = other.address() as AddressInfo;
  const client = await dial({ address: { host: "127.0.0.1", port } });
  const failed = expect(client.unary("/t.S/Echo", Buffer.alloc(0))).rejects.toThrow();
  const [stream, headers] = await once(other, "stream");
  stream.respond({ ":status": 404 }, { endStream: true });
  await failed;
  client.close();
  other.close();
  expect(headers[":authority"]).toBe(`127.0.0.1:${port}`);
});

test("a deadline ends the call on both sides", async () => {
  hanging.length = 0;
  const clock = new ManualClock();
  const timed = await dial({ address: { host: "127.0.0.1", port: listener.port }, clock });
  onTestFinished(() => timed.close());
  // A short deadline on the real clock could pass before the handler is called.
  const call = timed.unary("/t.S/Hang", Buffer.alloc(0), { timeoutMs: 3_600_000 });
  await expect.poll(() => hanging.length).toBe(1);
  clock.standStill(3_601_000);
  await expect(call).rejects.toMatchObject({
    code: StatusCode.DeadlineExceeded,
    message: "context deadline exceeded",
  });
  await expect.poll(() => hanging[0].cancelled).toBe(true);
});

test("an aborted call is cancelled at the server", async () => {
  hanging.length = 0;
  const abort = new AbortController();
  const call = connection.unary("/t.S/Hang", Buffer.alloc(0), { signal: abort.signal });
  await expect.poll(() => hanging.length).toBe(1);
  abort.abort();
  await expect(call).rejects.toMatchObject({ code: StatusCode.Canceled });
  await expect.poll(() => hanging[0].cancelled).toBe(true);
  hanging[0].reply(Buffer.from("too late"));
});

test("a bug in a handler fails only its call", async () => {
  await expect(connection.unary("/t.S/Throw", Buffer.alloc(0))).rejects.toMatchObject({
    code: StatusCode.Internal,
  });
  expect((await connection.unary("/t.S/Echo", Buffer.from("x"))).length).toBe(1);
});

test("a slow reader applies backpressure to the server", async () => {
  floodedBytes = 0;
  const flood = floodOf(200);
  // Nothing reads yet. The server has stopped if it sends nothing during the round trips of other calls.
  for (let before = -1; floodedBytes === 0 || floodedBytes > before;) {
    before = floodedBytes;
    for (let i = 0; i < 3; i++) await connection.unary("/t.S/Echo", Buffer.from("x"));
  }
  // The client accepts less than one window before it holds the stream, and the server may then fill another.
  expect(floodedBytes).toBeLessThan(2 * BUDGETS.streamWindowBytes + BUDGETS.streamQueueHighBytes);
  let bytes = 0;
  for await (const message of flood) bytes += message.length;
  expect(bytes).toBe(200 * 10 * 10_000);
});

function floodOf(count: number): AsyncIterable<Uint8Array> {
  const stream = streamOn(connection, "/t.S/Flood");
  void stream.send(Buffer.from([count]));
  stream.end();
  return stream;
}

test("a bidirectional stream works, and can be left early", async () => {
  const stream = streamOn(connection, "/t.S/Chat");
  let sent = 0;
  await stream.send(Buffer.from([sent++]));
  for await (const message of stream) {
    expect(message[0]).toBe(sent - 1);
    if (sent === 20) break;
    await stream.send(Buffer.from([sent++]));
  }
  expect(stream.status?.code).toBe(StatusCode.Canceled);
});

test("a refused connection is Unavailable", async () => {
  const refused = dial({ address: { host: "127.0.0.1", port: 1 } });
  await expect(refused).rejects.toMatchObject({ code: StatusCode.Unavailable });
});

test("an application that is busy while it connects reaches a name with two addresses", {
  retry: 3,
}, async () => {
  const found = [
    { address: "127.0.0.1", family: 4 },
    { address: "::1", family: 6 },
  ];
  ADDRESSES["names"].set("two.test", { last: found, running: Promise.resolve(found) });
  const socket = openSocket({ address: { host: "two.test", port: listener.port } });
  socket.once("connectionAttempt", () => process.nextTick(() => burn(300)));
  await once(socket, "connect");
  socket.destroy();
});

function burn(ms: number): void {
  const end = performance.now() + ms;
  while (performance.now() < end);
}

test("a graceful stop lets open calls finish, and accepts no new ones", async () => {
  const path = join(mkdtempSync(join(tmpdir(), "rpc-")), "socket");
  const first = new RpcServer();
  let open: ServerCall | undefined;
  first.register("t.S", "Slow", "unary", (call) => {
    open = call;
  });
  const firstListener = new RpcListener({ rpc: first });
  await firstListener.listen({ path });
  const client = await dial({ address: { path } });
  const slow = client.unary("/t.S/Slow", Buffer.alloc(0));
  await expect.poll(() => open !== undefined).toBe(true);
  const stopped = first.stop(5_000);
  await expect.poll(() => client.usable).toBe(false);
  open!.reply(Buffer.from("done"));
  expect(Buffer.from(await slow).toString()).toBe("done");
  await stopped;
  await firstListener.close();
  await expect(client.unary("/t.S/Slow", Buffer.alloc(0))).rejects.toMatchObject({
    status: { code: StatusCode.Unavailable, unprocessed: true },
  });
});

test("closing a server cancels its open calls on both sides", async () => {
  const closing = new RpcServer();
  const open = new Promise<ServerCall>((resolve) => closing.register("t.S", "Hang", "unary", resolve));
  const port = new RpcListener({ rpc: closing });
  await port.listen({ host: "127.0.0.1", port: 0 });
  onTestFinished(() => port.close());
  const client = await dial({ address: { host: "127.0.0.1", port: port.port } });
  onTestFinished(() => client.close());
  const failure = client.unary("/t.S/Hang", Buffer.alloc(0)).catch((error: unknown) => error);
  const call = await open;
  closing.close();
  expect(call.cancelled).toBe(true);
  expect(await failure).toMatchObject({ code: StatusCode.Unavailable });
});

test("a connection that has used all of its stream ids closes after its last call", async () => {
  const client = await dial({ address: { host: "127.0.0.1", port: listener.port } });
  let reason = "";
  client.onUnusable = (text) => {
    reason = text;
  };
  client["nextStreamId"] = 0x7fff_fffd;
  const last = client.unary("/t.S/Late", Buffer.from("1"));
  expect(reason).toBe("all stream ids are used");
  await expect(client.unary("/t.S/Echo", Buffer.from("12"))).rejects.toThrow("the connection was lost");
  expect((await last).length).toBe(1);
  await expect.poll(() => client.group.members.size).toBe(0);
});

test("the client disconnects at once from a server that violates the protocol", async () => {
  const broken = createServer((socket) => {
    const settings = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);
    const dataOnStream0 = Buffer.from([0, 0, 0, 0, 0, 0, 0, 0, 0]);
    socket.write(settings);
    socket.once("data", () => turns().then(() => socket.write(dataOnStream0)));
  });
  await new Promise<void>((resolve) => broken.listen(0, "127.0.0.1", resolve));
  const { port } = broken.address() as AddressInfo;
  const client = await dial({ address: { host: "127.0.0.1", port } });
  const error = await client.unary("/t.S/Echo", Buffer.from("x")).catch((reason: unknown) => reason);
  // In the same turn of the event loop, as a caller that repeats its call.
  expect(client.usable).toBe(false);
  expect(error).toMatchObject({ code: StatusCode.Unavailable, message: "DATA on stream 0" });
  broken.close();
});

test("a call that is rejected after GOAWAY may be retried", async () => {
  const goaway = frame(GOAWAY, 0, 0, Buffer.concat([uint32(0x7fff_ffff), uint32(0)]));
  const rejection = Buffer.concat([goaway, rstStream(1, ErrorCode.RefusedStream)]);
  const leaving = createServer((socket) => {
    socket.write(settings());
    socket.once("data", () => turns().then(() => socket.write(rejection)));
  });
  await new Promise<void>((resolve) => leaving.listen(0, "127.0.0.1", resolve));
  const { port } = leaving.address() as AddressInfo;
  const client = await dial({ address: { host: "127.0.0.1", port } });
  await expect(client.unary("/t.S/Echo", Buffer.from("x"))).rejects.toMatchObject({
    status: { code: StatusCode.Unavailable, unprocessed: true },
  });
  client.close();
  leaving.close();
});

/** A server that allows one stream, which a first call takes. `open` has the calls that have arrived. */
async function narrowServer() {
  const narrow = new RpcServer({ maxConcurrentStreams: 1 });
  const open: ServerCall[] = [];
  narrow.register("t.S", "Hang", "unary", (call) => void open.push(call));
  const port = new RpcListener({ rpc: narrow });
  await port.listen({ host: "127.0.0.1", port: 0 });
  const client = await dial({ address: { host: "127.0.0.1", port: port.port } });
  const call = (options?: CallOptions) => client.unary("/t.S/Hang", Buffer.alloc(0), options);
  const first = call();
  await expect.poll(() => open.length).toBe(1);
  return { narrow, port, open, client, call, first };
}

test("calls beyond the server's stream limit wait, and a cancelled one does not take another's slot", async () => {
  const { narrow, port, open, client, call, first } = await narrowServer();
  const abort = new AbortController();
  const givenUp = Promise.allSettled([call({ timeoutMs: 10 }), call({ signal: abort.signal })]);
  const second = call();
  const third = call();
  abort.abort();
  const reasons = (await givenUp).map((result) => result.status === "rejected" && result.reason.code);
  expect(reasons).toEqual([StatusCode.DeadlineExceeded, StatusCode.Canceled]);
  open[0].reply(Buffer.alloc(0));
  await first;
  await expect.poll(() => open.length).toBe(2);
  open[1].reply(Buffer.alloc(0));
  await second;
  client.close();
  await expect(third).rejects.toThrow();
  narrow.close();
  await port.close();
});

test("a waiting call whose metadata cannot be sent leaves its slot to the next one", async () => {
  const { narrow, port, open, client, call, first } = await narrowServer();
  const metadata = [["token", undefined as unknown as string]] as const;
  const unsendable = expect(call({ metadata })).rejects.toThrow(TypeError);
  const last = call();
  open[0].reply(Buffer.alloc(0));
  await Promise.all([first, unsendable]);
  await expect.poll(() => open.length).toBe(2);
  open[1].reply(Buffer.alloc(0));
  await last;
  client.close();
  narrow.close();
  await port.close();
});

test("calls that wait for a slot fail when the connection closes, whatever the server does", async () => {
  const silent = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on("error", () => {});
    socket.on("data", () => {});
    socket.write(settings([3, 1]));
  });
  await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
  const { port } = silent.address() as AddressInfo;
  const client = await dial({ address: { host: "127.0.0.1", port }, clock: new ManualClock() });
  const calls = Array.from({ length: 4 }, () => client.unary("/t.S/Hang", Buffer.alloc(0)));
  const ended = Promise.allSettled(calls);
  client.close();
  expect(await ended).toHaveLength(4);
  client.socket.destroy();
  silent.close();
});

test("the client waits for a server that pauses during a large upload", async () => {
  const clock = new ManualClock();
  const slow = new RpcServer();
  const open: ServerCall[] = [];
  slow.register("t.S", "Write", "unary", (call) => void open.push(call));
  const path = join(mkdtempSync(join(tmpdir(), "rpc-")), "socket");
  const port = new RpcListener({ rpc: slow });
  await port.listen({ path });
  const client = await dial({ address: { path }, clock });
  const write = () => client.unary("/t.S/Write", Buffer.alloc(1_000_000));
  const first = Array.from({ length: 12 }, write);
  await expect.poll(() => open.length).toBeGreaterThan(3);
  const ended = Promise.all([...first, ...Array.from({ length: 4 }, write)]);
  for (let second = 0; second < 10; second++) {
    clock.advance(1_000);
    await turns();
  }
  const response = setInterval(() => {
    for (const call of open.splice(0)) call.reply(Buffer.alloc(0));
  });
  try {
    expect(await ended).toHaveLength(16);
  } finally {
    clearInterval(response);
    client.close();
    slow.close();
    await port.close();
  }
});

test("the client waits for a server that pauses while it connects", async () => {
  const clock = new ManualClock();
  const bound = await BoundPort.bind({ host: "127.0.0.1", port: 0 });
  const socket = openSocket({ address: { host: "127.0.0.1", port: bound.port } });
  const connected = once(socket, "connect");
  const late = dial({ address: { path: "" }, openSocket: () => socket, connectTimeoutMs: 60_000, clock });
  await connected;
  clock.advance(15_000);
  bound.serve((socket) => void server.accept(socket));
  (await late).close();
  await bound.close();
});

test.each([
  ["etcd.sock", "etcd.sock"],
  ["localhost:2379", "localhost:2379"],
  ["my socket", "localhost"],
])("a call to the unix socket %s has a valid :authority", async (name, authority) => {
  const folder = mkdtempSync(join(tmpdir(), "authority-"));
  const path = join(folder, name);
  const server = http2.createServer();
  const seen = new Promise((resolve) => server.on("stream", (_, headers) => resolve(headers[":authority"])));
  await new Promise<void>((resolve) => server.listen(path, resolve));
  const connection = await dial({ address: { path } });
  const call = expect(connection.unary("/t.S/Echo", new Uint8Array(0))).rejects.toThrow();
  expect(await seen).toBe(authority);
  connection.close();
  await call;
  server.close();
  rmSync(folder, { recursive: true });
});
