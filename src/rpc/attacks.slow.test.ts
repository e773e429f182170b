// At least one test per class of attack on HTTP/2 and gRPC. Each test shows three things: the attacking
// connection or stream is closed, with one log line and a counter; the memory and work that it caused stayed
// within limits; and a client on another connection was served during the attack.

import { connect, type Socket } from "node:net";
import { gzipSync } from "node:zlib";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { type Logger, WireError } from "#base";
import { ManualClock, turns } from "#testing";
import { ENHANCE_YOUR_CALM, FLOW_CONTROL_ERROR } from "../../test/compatibility/http2/case.js";
import {
  block,
  CONTINUATION,
  call,
  DATA,
  data,
  END_HEADERS,
  END_STREAM,
  type Frame,
  frame,
  GOAWAY,
  HEADERS,
  headers,
  hpackInteger,
  message,
  PING,
  PREFACE,
  ping,
  priority,
  RawClient,
  RST_STREAM,
  requestFields,
  rstStream,
  settings,
  uint32,
  windowUpdate,
} from "../../test/compatibility/http2/raw-client.js";
import { BUDGETS } from "./budgets.js";
import { RpcServer } from "./grpc/server.js";
import type { ServerCall } from "./grpc/server-call.js";
import type { CutReason } from "./http2/abuse.js";
import { StreamTable } from "./http2/stream-table.js";
import { RpcListener } from "./net/listener.js";

const KIB = 1024;
const MIB = 1024 * KIB;

let clock: ManualClock;
let server: RpcServer;
let listener: RpcListener;
let bystander: RawClient;
let nextBystanderStream = 1;
let logLines: unknown[];
let dispatched: ServerCall[];
const clients: RawClient[] = [];

beforeEach(async () => {
  clock = new ManualClock();
  logLines = [];
  dispatched = [];
  const logger: Logger = {
    isEnabled: () => true,
    debug: () => {},
    info: () => {},
    warn: (text, fields) => void logLines.push([text, fields]),
    error: (text, fields) => void logLines.push([text, fields]),
  };
  server = new RpcServer({ clock, logger, maxReceiveBytes: 2 * MIB });
  server.register("test.Service", "Echo", "unary", (rpc, bytes) => rpc.reply(bytes));
  server.register("test.Service", "Hang", "unary", (rpc) => void dispatched.push(rpc));
  server.register("test.Service", "Large", "unary", (rpc) => rpc.reply(Buffer.alloc(MIB)));
  server.register("test.Service", "Feed", "bidi", (rpc) => {
    dispatched.push(rpc);
    return { onMessage: () => {}, onHalfClose: () => rpc.end(), onCancel: () => {}, onDrain: () => {} };
  });
  listener = new RpcListener({ rpc: server, clock, logger });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  bystander = await open();
  nextBystanderStream = 1;
});

afterEach(async () => {
  await serveBystander();
  for (const client of clients) client.destroy();
  clients.length = 0;
  server.close();
  await listener.close();
});

async function open(...pairs: [number, number][]): Promise<RawClient> {
  const client = await RawClient.open({ host: "127.0.0.1", port: listener.port }, ...pairs);
  clients.push(client);
  return client;
}

async function serveBystander(): Promise<void> {
  const stream = nextBystanderStream;
  nextBystanderStream += 2;
  bystander.send(call(stream));
  expect(await bystander.until((f) => f.type === DATA && f.streamId === stream)).toBeDefined();
}

/** The attacking connection got GOAWAY and was closed, and this was counted once and logged once. */
async function expectCut(client: RawClient, reason: CutReason, code = ENHANCE_YOUR_CALM): Promise<void> {
  const goaway = await client.until((f) => f.type === GOAWAY);
  expect(goaway?.payload.readUInt32BE(4)).toBe(code);
  expect(await client.untilClosed()).toBe(true);
  expect(server.group.counters.cuts.get(reason)).toBe(1);
  expect(logLines).toHaveLength(1);
  expect(logLines[0]).toMatchObject([expect.any(String), { reason }]);
}

/** Sends `make(i)` for i from 0 in large writes, until all are sent or the server has had enough. */
async function flood(client: RawClient, count: number, make: (i: number) => Buffer): Promise<void> {
  for (let i = 0; i < count && !client.closed;) {
    const parts: Buffer[] = [];
    for (let n = 0; n < 500 && i < count; n++) parts.push(make(i++));
    client.send(...parts);
    await client.drained();
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Lets seconds pass on the server's clock, with room for the sockets in between. */
async function pass(seconds: number): Promise<void> {
  for (let i = 0; i < seconds; i++) {
    clock.advance(1_000);
    await turns();
  }
}

/** Fills more than half of the memory for waiting requests. */
function makeMemoryTight(): void {
  const { waiting } = server.group.memory;
  waiting.bytes += 0.75 * waiting.limit;
}

test("a rapid reset attack is disconnected (CVE-2023-44487)", async () => {
  const client = await open();
  await flood(client, 20_000, (i) =>
    Buffer.concat([call(1 + 2 * i, "x", "/test.Service/Hang"), rstStream(1 + 2 * i, 8)]),
  );
  await expectCut(client, "stream-resets");
  expect(dispatched.length).toBeLessThanOrEqual(BUDGETS.resetBurst + 1);
  expect(dispatched.every((rpc) => rpc.cancelled)).toBe(true);
});

test("clients that cancel now and then are not disconnected", async () => {
  const client = await open();
  for (let second = 0; second < 20; second++) {
    await flood(client, 90, (i) => {
      const stream = 1 + 2 * (i + second * 90);
      return Buffer.concat([call(stream, "x", "/test.Service/Hang"), rstStream(stream, 8)]);
    });
    await pass(1);
  }
  client.send(ping());
  expect(await client.until((f) => f.type === 6)).toBeDefined();
  expect(client.closed).toBe(false);
});

test.each([0, 1])("a client may cancel all of its calls after %i s", async (seconds) => {
  const client = await open();
  server.register("test.Service", "Lock", "unary", (rpc) => void dispatched.push(rpc), true);
  await flood(client, 20_000, (i) => call(1 + 2 * i, "x", "/test.Service/Lock"));
  await expect.poll(() => dispatched.length).toBe(20_000);
  await pass(seconds);
  await flood(client, 20_000, (i) => rstStream(1 + 2 * i, 8));
  client.send(ping());
  expect(await client.until((f) => f.type === PING)).toBeDefined();
  expect(dispatched.every((rpc) => rpc.cancelled)).toBe(true);
  expect(logLines).toEqual([]);
});

test("a rapid reset attack beside open streams is disconnected", async () => {
  const client = await open();
  await flood(client, 1_000, (i) => headers(1 + 2 * i, requestFields("/test.Service/Feed")));
  await flood(client, 20_000, (i) => {
    const stream = 2_001 + 2 * i;
    return Buffer.concat([headers(stream, requestFields("/test.Service/Feed")), rstStream(stream, 8)]);
  });
  await expectCut(client, "stream-resets");
});

test("a client may cancel many calls whose responses it has not seen", async () => {
  const client = await open();
  client.send(windowUpdate(0, MIB));
  await flood(client, 15_000, (i) => call(1 + 2 * i));
  expect(await client.until((f) => f.type === DATA && f.streamId === 29_999)).toBeDefined();
  await flood(client, 15_000, (i) => rstStream(1 + 2 * i, 8));
  client.send(ping());
  expect(await client.until((f) => f.type === PING)).toBeDefined();
  expect(logLines).toEqual([]);
});

test("completed calls may be reset without limit", async () => {
  const client = await open();
  for (let i = 0; i < 3_000; i++) {
    const stream = 1 + 2 * i;
    client.send(headers(stream, requestFields("/test.Service/Feed")));
    if (i % 100 === 99) await turns();
    for (const rpc of dispatched.splice(0)) rpc.send(Buffer.from("answer"));
    server.group.flush();
    if (i > 200) client.send(rstStream(stream - 400, 8));
  }
  expect(client.closed).toBe(false);
  expect(logLines).toEqual([]);
});

for (const [how, provoke] of [
  ["WINDOW_UPDATE by 0", (stream: number) => windowUpdate(stream, 0)],
  ["a window overflow", (stream: number) => windowUpdate(stream, 0x7fff_ffff)],
  ["DATA after the end", (stream: number) => data(stream, Buffer.alloc(1))],
  ["HEADERS after the end", (stream: number) => headers(stream)],
  ["a stream that depends on itself", (stream: number) => priority(stream, stream)],
  ["PRIORITY of wrong size", (stream: number) => frame(2, 0, stream, Buffer.alloc(4))],
] as const) {
  test(`MadeYouReset (CVE-2025-8671) by ${how} is disconnected`, async () => {
    const client = await open();
    await flood(client, 5_000, (i) => {
      const stream = 1 + 2 * i;
      return Buffer.concat([call(stream, "x", "/test.Service/Hang"), provoke(stream)]);
    });
    await expectCut(client, "stream-resets");
    expect(dispatched.length).toBeLessThanOrEqual(BUDGETS.resetBurst + 1);
    expect(dispatched.every((rpc) => rpc.cancelled)).toBe(true);
  });
}

test("a CONTINUATION flood of large frames is disconnected", async () => {
  const client = await open();
  client.send(frame(HEADERS, 0, 1, block(requestFields())));
  await flood(client, 100, () => frame(CONTINUATION, 0, 1, Buffer.alloc(16 * KIB)));
  await expectCut(client, "header-block");
});

test("a CONTINUATION flood of empty frames is disconnected", async () => {
  const client = await open();
  client.send(frame(HEADERS, 0, 1, block(requestFields())));
  await flood(client, 1_000, () => frame(CONTINUATION, 0, 1));
  await expectCut(client, "header-block");
});

test("a connection lost inside a header block leaves nothing behind", async () => {
  for (let i = 0; i < 100; i++) {
    const client = await open();
    client.send(frame(HEADERS, 0, 1, block(requestFields())));
    client.destroy();
  }
  await expect.poll(() => server.group.members.size).toBe(1);
});

test("a client may pause in the middle of a frame, even while memory is tight", async () => {
  const client = await open();
  client.send(call(1).subarray(0, 20));
  await turns();
  makeMemoryTight();
  await pass(60);
  client.send(call(1).subarray(20));
  expect(await client.until((f) => f.type === DATA)).toBeDefined();
});

test("a SETTINGS flood is disconnected (CVE-2019-9515)", async () => {
  const client = await open();
  await flood(client, 5_000, () => settings([4, 65_535]));
  await expectCut(client, "idle-frames");
});

test("a flood of SETTINGS that change the windows of many streams is disconnected after bounded work", async () => {
  const client = await open();
  const streams = 10_000;
  await flood(client, streams, (i) => headers(1 + 2 * i, requestFields("/test.Service/Feed")));
  await expect.poll(() => dispatched.length).toBe(streams);
  const all = vi.spyOn(StreamTable.prototype, "all");
  const pairs = Array.from({ length: 32 }, (_, i): [number, number] => [4, 1_000 + (i % 2)]);
  await flood(client, 1_000, () => settings(...pairs));
  await expectCut(client, "idle-frames");
  const looks = all.mock.calls.length * streams;
  all.mockRestore();
  expect(looks).toBeLessThan(2 * BUDGETS.idleFrameBurst * BUDGETS.streamsPerIdleFrame);
});

test("a client that sends a large SETTINGS frame is disconnected (CVE-2020-11080)", async () => {
  const client = await open();
  const pairs = Array.from({ length: 2_000 }, (_, i): [number, number] => [100 + i, 1]);
  client.send(settings(...pairs));
  await expectCut(client, "idle-frames");
});

test("a PING flood from an idle client is disconnected by the keepalive policy (CVE-2019-9512)", async () => {
  const client = await open();
  await flood(client, 1_000, () => ping());
  await expectCut(client, "too-many-pings");
});

test("a PING flood between calls exhausts the budget, although the responses reset its strikes", async () => {
  const client = await open();
  await flood(client, 2_000, (i) =>
    Buffer.concat([call(1 + 2 * i), ...Array.from({ length: 40 }, () => ping())]),
  );
  await client.until((f) => f.type === GOAWAY);
  expect(await client.untilClosed()).toBe(true);
});

test("output stays bounded under a PING flood whose acknowledgements are not read", async () => {
  const client = await open();
  client.stopReading();
  await flood(client, 20_000, () => ping());
  await pass(3);
  await expect.poll(() => server.group.members.size).toBe(1);
});

for (const [what, make] of [
  ["RST_STREAM on a closed stream", () => rstStream(1, 8)],
  ["PRIORITY", () => priority(1, 0)],
  ["WINDOW_UPDATE", () => windowUpdate(0, 1)],
  ["WINDOW_UPDATE on a closed stream", () => windowUpdate(1, 1)],
  ["unknown frames", () => frame(0x77, 0, 0, Buffer.alloc(3))],
  ["SETTINGS ACK", () => frame(4, 1, 0)],
  ["PING ACK", () => frame(6, 1, 0, Buffer.alloc(8))],
  ["GOAWAY", () => frame(GOAWAY, 0, 0, uint32(0, 0))],
] as const) {
  test(`a flood of ${what} is disconnected`, async () => {
    const client = await open();
    // A call stays open, so that GOAWAY does not end the connection by itself.
    client.send(call(1), call(3, "x", "/test.Service/Hang"));
    await flood(client, 30_000, make);
    await expectCut(client, "idle-frames");
  });
}

for (const [what, payload] of [
  ["empty", Buffer.alloc(0)],
  ["one-byte", Buffer.alloc(1)],
] as const) {
  test(`a flood of ${what} DATA frames is disconnected (CVE-2019-9511, CVE-2019-9518)`, async () => {
    const client = await open();
    client.send(
      headers(1, requestFields("/test.Service/Feed")),
      data(1, message(Buffer.alloc(MIB)).subarray(0, 5)),
    );
    await flood(client, 30_000, () => data(1, payload));
    await expectCut(client, "idle-frames");
  });
}

test("a flood of empty HEADERS is disconnected (CVE-2019-9516)", async () => {
  const client = await open();
  await flood(client, 3_000, (i) => frame(HEADERS, END_HEADERS | END_STREAM, 1 + 2 * i));
  await expectCut(client, "stream-resets");
});

test("an HPACK bomb resets its stream, takes bounded memory, and leaves the connection usable", async () => {
  const client = await open();
  const entry = Buffer.concat([
    Buffer.from([0x40, 0x01, 0x78]),
    hpackInteger(7, 0, 4_000),
    Buffer.alloc(4_000, 0x61),
  ]);
  const bomb = Buffer.concat([block(requestFields()), entry, Buffer.alloc(10_000, 0x80 | 62)]);
  const before = process.memoryUsage().heapUsed;
  for (let i = 0; i < 20; i++) client.send(frame(HEADERS, END_HEADERS, 1 + 2 * i, bomb));
  const reset = await client.until((f) => f.type === RST_STREAM && f.streamId === 39);
  expect(reset?.payload.readUInt32BE(0)).toBe(ENHANCE_YOUR_CALM);
  // 40 MB unfolded each, had the fields been kept.
  expect(process.memoryUsage().heapUsed - before).toBeLessThan(64 * MIB);
  client.send(call(41));
  expect(await client.until((f) => f.type === DATA && f.streamId === 41)).toBeDefined();
});

function isRejectionForMemory({ type, payload }: Frame): boolean {
  return type === HEADERS && payload.includes("too many large requests wait");
}

test("new streams are rejected once the headers of open streams exceed the budget", async () => {
  const client = await open();
  // 1,400 times accept-charset, of HPACK's static table: few bytes to send, many to hold.
  const large = Buffer.concat([block(requestFields("/test.Service/Feed")), Buffer.alloc(1_400, 0x80 | 15)]);
  const count = BUDGETS.headBytesPerConnection / 20_000;
  await flood(client, count, (i) => frame(HEADERS, END_HEADERS, 1 + 2 * i, large));
  expect(await client.until(isRejectionForMemory)).toBeDefined();
  expect(server.group.headBytes).toBeLessThanOrEqual(BUDGETS.headBytesPerConnection);
  client.destroy();
  await expect.poll(() => server.group.headBytes).toBe(0);
});

test("the headers of a stream whose message is too large are released once", async () => {
  const client = await open();
  client.send(...[1, 3].map((stream) => headers(stream, requestFields("/test.Service/Feed"))));
  await expect.poll(() => dispatched.length).toBe(2);
  const { headBytes } = server.group;
  expect(headBytes).toBeGreaterThan(0);
  client.send(data(1, message(Buffer.alloc(3 * MIB)).subarray(0, 5)));
  expect(await client.until((f) => f.type === RST_STREAM && f.streamId === 1)).toBeDefined();
  expect(server.group.headBytes).toBe(headBytes);
});

test("large headers on other connections do not block a client's calls", async () => {
  const client = await open();
  server.group.headBytes += BUDGETS.headBytesTotal;
  const large = (stream: number): Buffer =>
    headers(stream, [...requestFields("/test.Service/Feed"), ["x", "v".repeat(16_000)]]);
  for (let i = 0; i < 6; i++) client.send(large(1 + 2 * i));
  expect(await client.until(isRejectionForMemory)).toMatchObject({ streamId: 7 });
  await serveBystander();
  server.group.headBytes -= BUDGETS.headBytesTotal;
});

test("100,000 open streams with the same token of 2 kB are not treated as abuse", async () => {
  const client = await open();
  const token = Buffer.concat([
    Buffer.from([0x40, 1, 0x74]),
    hpackInteger(7, 0, 2_048),
    Buffer.alloc(2_048, 0x74),
  ]);
  const fields = block(requestFields("/test.Service/Feed"));
  client.send(frame(HEADERS, END_HEADERS, 1, Buffer.concat([fields, token])));
  // The others refer to the table, and each has a deadline of its own.
  await flood(client, 99_999, (i) => {
    const timeout = block([["grpc-timeout", `${90_000_000 + i}m`]]);
    return frame(HEADERS, END_HEADERS, 3 + 2 * i, Buffer.concat([fields, timeout, Buffer.from([0x80 | 62])]));
  });
  await expect.poll(() => dispatched.length).toBe(100_000);
  expect(dispatched[99_999].metadata.get("t")).toHaveLength(2_048);
});

test("100,000 open streams whose headers differ by some hundred bytes are not treated as abuse", async () => {
  const client = await open();
  await flood(client, 100_000, (i) =>
    headers(1 + 2 * i, [...requestFields("/test.Service/Feed"), ["token", `${i}`.padEnd(500, "t")]]),
  );
  await expect.poll(() => dispatched.length).toBe(100_000);
});

test("a flood of HPACK bombs is disconnected", async () => {
  const client = await open();
  const entry = Buffer.concat([
    Buffer.from([0x40, 0x01, 0x78]),
    hpackInteger(7, 0, 4_000),
    Buffer.alloc(4_000, 0x61),
  ]);
  const bomb = Buffer.concat([entry, Buffer.alloc(100, 0x80 | 62)]);
  await flood(client, 4_000, (i) => frame(HEADERS, END_HEADERS, 1 + 2 * i, bomb));
  await expectCut(client, "stream-resets");
});

test("a client whose header list exceeds the announced limit is disconnected", async () => {
  const client = await open();
  const fields = requestFields();
  for (let i = 0; i < 10; i++) fields.push([`x-${i}`, "v".repeat(7_000)]);
  const whole = block(fields);
  expect(whole.length).toBeGreaterThan(BUDGETS.headerBlockBytes);
  client.send(frame(HEADERS, 0, 1, whole.subarray(0, 16_000)));
  for (let at = 16_000; at < whole.length; at += 16_000) {
    client.send(
      frame(CONTINUATION, at + 16_000 < whole.length ? 0 : END_HEADERS, 1, whole.subarray(at, at + 16_000)),
    );
  }
  await expectCut(client, "header-block");
});

test("a peer's offer of a huge dynamic table changes nothing, and its use of one is an error", async () => {
  const client = await open([1, 0xffff_ffff]);
  client.send(call(1));
  expect(await client.until((f) => f.type === DATA)).toBeDefined();
  client.send(frame(HEADERS, END_HEADERS, 3, hpackInteger(5, 0x20, 0x0fff_ffff)));
  await expectCut(client, "protocol-error", 9);
});

test("a client that never reads its responses holds bounded memory, and is disconnected once memory is tight", async () => {
  const client = await open([4, 0x7fff_ffff]);
  client.send(windowUpdate(0, 0x7fff_0000));
  client.stopReading();
  await flood(client, 2_000, (i) => call(1 + 2 * i, "x", "/test.Service/Large"));
  await pass(1);
  // 2,000 replies of a MiB were asked for.
  expect(server.group.queuedBytes).toBeLessThan(BUDGETS.parkCallsBytes + 2 * MIB);
  await pass((2 * BUDGETS.socketStallMs) / 1_000);
  expect(logLines).toEqual([]);
  makeMemoryTight();
  await pass(BUDGETS.socketStallMs / 1_000 + 1);
  await expect.poll(() => server.group.members.size).toBe(1);
  expect(server.group.counters.cuts.get("socket-stalled")).toBe(1);
  expect(logLines).toHaveLength(1);
  expect(server.group.queuedBytes).toBe(0);
});

test("a paused reader of a stream is not disconnected for the request memory of others", async () => {
  const client = await open([4, 0x7fff_ffff]);
  client.send(windowUpdate(0, 0x7fff_0000), headers(1, requestFields("/test.Service/Feed")));
  client.stopReading();
  await expect.poll(() => dispatched.length).toBe(1);
  dispatched[0].send(Buffer.alloc(30 * MIB));
  makeMemoryTight();
  await pass((3 * BUDGETS.socketStallMs) / 1_000);
  expect([dispatched[0].queuedBytes > 0, logLines]).toEqual([true, []]);
});

test("a client that reads nothing and half-closes its connection leaves no socket behind", async () => {
  const sockets = new Set<Socket>();
  const accept = server.accept.bind(server);
  server.accept = (socket, ...rest) => {
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
    return accept(socket, ...rest);
  };
  const client = connect({ host: "127.0.0.1", port: listener.port, allowHalfOpen: true }).pause();
  client.write(Buffer.concat([PREFACE, settings([4, 0x7fff_ffff]), windowUpdate(0, 0x7fff_0000)]));
  let responseCount = 0;
  server.register("test.Service", "Some", "unary", (rpc) => {
    responseCount++;
    rpc.reply(Buffer.alloc(200 * KIB));
  });
  // One call at a time, until the kernel takes no more. Several at once could fill the socket's buffer, and the
  // server would then stop reading before the FIN.
  for (let i = 0; [...sockets].every((socket) => socket.writableLength === 0); i++) {
    client.write(call(1 + 2 * i, "x", "/test.Service/Some"));
    await expect.poll(() => responseCount, { interval: 1 }).toBe(i + 1);
    await turns();
  }
  client.end();
  await expect.poll(() => sockets.size).toBe(0);
  client.destroy();
});

test("with windows that stay closed, calls wait for as long as it takes, and delay no other client (CVE-2019-9517)", async () => {
  const client = await open([4, 0]);
  await flood(client, 500, (i) => call(1 + 2 * i, "x", "/test.Service/Large"));
  await expect.poll(() => server.group.queuedBytes).toBeGreaterThan(BUDGETS.parkCallsBytes);
  expect(server.group.queuedBytes).toBeLessThan(BUDGETS.parkCallsBytes + 2 * MIB);
  await pass(120);
  expect(server.group.memory.serving.bytes).toBe(0);
  client.send(windowUpdate(1, KIB));
  expect(await client.until((f) => f.type === DATA || f.type === RST_STREAM)).toMatchObject({ type: DATA });
});

test("many calls whose responses wait for a window are not treated as abuse", async () => {
  const client = await open([4, 0]);
  await flood(client, 20_000, (i) => call(1 + 2 * i, "x", "/test.Service/Large"));
  client.send(ping());
  expect(await client.until((f) => f.type === PING)).toBeDefined();
  expect(server.group.queuedBytes).toBeLessThan(BUDGETS.parkCallsBytes + 2 * MIB);
  expect(server.group.counters.cuts.size).toBe(0);
});

test("streams that are not read hold up no other call, until they take too much memory", async () => {
  const body = Buffer.alloc(MIB);
  server.register("test.Service", "Pour", "serverStream", (rpc) => void rpc.sendWithBody(body, 0, 0, body));
  const client = await open([4, 0]);
  await flood(client, 20, (i) => call(1 + 2 * i, "x", "/test.Service/Pour"));
  client.send(call(41), windowUpdate(41, KIB));
  expect(await client.until((f) => f.type === DATA && f.streamId === 41)).toBeDefined();
  await flood(client, 600, (i) => call(43 + 2 * i, "x", "/test.Service/Pour"));
  await expect.poll(() => server.group.queuedBytes).toBeGreaterThan(BUDGETS.queuedBytesTotal);
  await pass(1);
  expect(server.group.queuedBytes).toBeLessThan(BUDGETS.queuedBytesTotal + 2 * MIB);
});

test("parked calls are served when the reader comes back", async () => {
  const client = await open([4, 0]);
  await flood(client, 20, (i) => call(1 + 2 * i, "x", "/test.Service/Large"));
  client.send(settings([4, 2 * MIB]), windowUpdate(0, 100 * MIB));
  for (let i = 0; i < 20; i++) {
    const stream = 1 + 2 * i;
    const end = await client.until(
      (f) => f.type === HEADERS && f.streamId === stream && (f.flags & END_STREAM) !== 0,
    );
    expect(end, `stream ${stream}`).toBeDefined();
  }
  expect(server.group.queuedBytes).toBe(0);
});

test("calls that are cancelled while the connection's window is closed leave nothing behind", async () => {
  const client = await open();
  client.send(call(1, "x", "/test.Service/Large"));
  await expect.poll(() => server.group.queuedBytes).toBeGreaterThan(0);
  for (let round = 0; round < 20; round++) {
    const ids = Array.from({ length: 500 }, (_, i) => 3 + 2 * (i + round * 500));
    const queued = server.group.queuedBytes;
    client.send(...ids.map((id) => call(id)));
    await expect.poll(() => server.group.queuedBytes).toBeGreaterThanOrEqual(queued + 500 * "hello".length);
    client.send(...ids.map((id) => rstStream(id, 8)));
    await expect.poll(() => server.group.queuedBytes).toBe(queued);
    await pass(1);
  }
  const held = [...server.group.members].map(({ sender }) => sender["waiting"].length);
  expect(Math.max(...held)).toBeLessThan(2_000);
  expect(logLines).toEqual([]);
});

test("send signals backpressure on a stream that is written faster than it is read", async () => {
  const client = await open([4, 0]);
  client.send(headers(1, requestFields("/test.Service/Feed")));
  await expect.poll(() => dispatched.length).toBe(1);
  let sends = 0;
  while (dispatched[0].send(Buffer.alloc(KIB))) sends++;
  expect(sends).toBeLessThan(100);
  expect(server.group.queuedBytes).toBeLessThan(BUDGETS.streamQueueHighBytes + 2 * KIB);
  // A stream whose output is not taken gets no new input either: its window is not granted again.
  const frames = Math.ceil(BUDGETS.streamWindowBytes / 16_000) + 1;
  await flood(client, frames, () => data(1, message(Buffer.alloc(16_000))));
  expect(await client.until((f) => f.type === RST_STREAM && f.streamId === 1)).toMatchObject({
    payload: uint32(FLOW_CONTROL_ERROR),
  });
  expect(dispatched[0].cancelled).toBe(true);
  expect(server.group.queuedBytes).toBe(0);
});

test("repeated connection window overflows leak no connections (CVE-2026-21714)", async () => {
  for (let i = 0; i < 200; i++) {
    const client = await open();
    client.send(windowUpdate(0, 0x7fff_ffff));
    const goaway = await client.until((f) => f.type === GOAWAY);
    expect(goaway?.payload.readUInt32BE(4)).toBe(FLOW_CONTROL_ERROR);
    client.destroy();
  }
  await expect.poll(() => server.group.members.size).toBe(1);
  // Most are counted, not written.
  expect(server.group.counters.cuts.get("protocol-error")).toBe(200);
  expect(logLines.length).toBeLessThan(200);
});

test("clients that send GOAWAY and leave leak no connections (CVE-2025-23085)", async () => {
  for (let i = 0; i < 200; i++) {
    const client = await open();
    client.send(call(1), frame(GOAWAY, 0, 0, uint32(0, 0)));
    expect(await client.untilClosed()).toBe(true);
  }
  await expect.poll(() => server.group.members.size).toBe(1);
});

test("memory is allocated for the bytes received, not for the claimed length", async () => {
  const client = await open();
  const lie = Buffer.concat([Buffer.from([0]), uint32(2 * MIB), Buffer.alloc(80)]);
  await flood(client, 2_000, (i) => Buffer.concat([headers(1 + 2 * i), data(1 + 2 * i, lie)]));
  await expect.poll(() => server.group.counters.streamsOpened).toBeGreaterThanOrEqual(2_000);
  // 4 GiB were claimed.
  const { serving, waiting } = server.group.memory;
  expect(serving.bytes + waiting.bytes).toBeLessThan(48 * MIB);
  await pass(3);
  expect(serving.bytes).toBe(0);
});

async function expectNoMemory(client: Awaited<ReturnType<typeof open>>): Promise<void> {
  const status = await client.until((f) => f.type === HEADERS);
  expect(status?.payload.toString()).toContain("too many large requests wait");
}

test("the first frames of many requests stay within the memory for requests", async () => {
  const { counters, memory } = server.group;
  memory.resize(MIB, MIB);
  const client = await open();
  const first = message(Buffer.alloc(100_000)).subarray(0, 1000);
  const before = counters.streamsOpened;
  await flood(client, 300, (i) => Buffer.concat([headers(1 + 2 * i), data(1 + 2 * i, first)]));
  await expect.poll(() => counters.streamsOpened).toBeGreaterThanOrEqual(before + 300);
  expect(memory.serving.bytes + memory.waiting.bytes).toBeLessThan(2.2 * MIB);
  await expectNoMemory(client);
});

test("a client that ignores the narrowed windows is rejected once its messages exceed the budget", async () => {
  const { memory } = server.group;
  memory.resize(MIB, 4 * MIB);
  const client = await open();
  const part = message(Buffer.alloc(MIB)).subarray(0, MIB - 10);
  for (let stream = 1; stream < 20; stream += 2) {
    client.send(headers(stream));
    for (let at = 0; at < part.length; at += 16_384)
      client.send(data(stream, part.subarray(at, at + 16_384)));
    await client.drained();
  }
  await expectNoMemory(client);
  expect(memory.waiting.bytes).toBeLessThanOrEqual(5 * MIB);
});

test("an abandoned message is kept until memory is tight", async () => {
  const { waiting } = server.group.memory;
  const client = await open();
  client.send(headers(1), data(1, message(Buffer.alloc(MIB)).subarray(0, KIB)));
  await expect.poll(() => waiting.bytes).toBe(17 * KIB);
  await pass(45);
  expect([waiting.bytes, logLines]).toEqual([17 * KIB, []]);
  makeMemoryTight();
  await pass(45);
  await expectNoMemory(client);
});

function gzipCall(stream: number, body: Buffer, path?: string): Buffer {
  const packed = gzipSync(body);
  const payload = Buffer.concat([Buffer.from([1]), uint32(packed.length), packed]);
  return Buffer.concat([
    headers(stream, [...requestFields(path), ["grpc-encoding", "gzip"]]),
    data(stream, payload, END_STREAM),
  ]);
}

test("a handler that cannot read a message learns that its stream has ended", async () => {
  const onMessage = (): void => {
    throw new WireError("no message");
  };
  const onCancel = vi.fn();
  server.register("test.Service", "Strict", "bidi", () => ({ onMessage, onCancel }));
  const client = await open();
  client.send(headers(1, requestFields("/test.Service/Strict")), data(1, message("x")));
  expect(await client.until((f) => f.type === RST_STREAM && f.streamId === 1)).toBeDefined();
  expect(onCancel).toHaveBeenCalledOnce();
});

test("a gzip message within the limit is decompressed, and a bomb is rejected", async () => {
  const client = await open();
  client.send(gzipCall(1, Buffer.from("packed")));
  const reply = await client.until((f) => f.type === DATA && f.streamId === 1);
  expect(reply?.payload.subarray(5).toString()).toBe("packed");
  client.send(gzipCall(3, Buffer.alloc(8 * MIB)));
  expect(await client.until((f) => f.type === HEADERS && f.streamId === 3)).toMatchObject({ flags: 5 });
});

test("highly compressed calls are all served, and expand only when they are dispatched", async () => {
  const client = await open();
  const body = Buffer.alloc(2 * MIB);
  await flood(client, 30, (i) => gzipCall(1 + 2 * i, body, "/test.Service/Hang"));
  for (let served = 0; served < 30; served += 2) {
    await expect.poll(() => dispatched.length).toBe(served + 2);
    expect(server.group.counters.messageBytesReceived).toBe((served + 2) * body.length);
    expect(server.group.memory.serving.bytes).toBeGreaterThan(2 * body.length);
    for (const rpc of dispatched.slice(served)) rpc.reply(Buffer.alloc(0));
  }
  expect([server.group.memory.waiting.bytes, logLines]).toEqual([0, []]);
});

test("compressed and plain messages of a stream stay in order", async () => {
  const seen: string[] = [];
  const onMessage = (bytes: Uint8Array): void => void seen.push(Buffer.from(bytes).toString());
  server.register("test.Service", "Note", "bidi", () => ({ onMessage }));
  const client = await open();
  client.send(headers(1, [...requestFields("/test.Service/Note"), ["grpc-encoding", "gzip"]]));
  await turns();
  client.send(data(1, message(gzipSync("packed")).fill(1, 0, 1)), data(1, message("plain")));
  await expect.poll(() => seen).toEqual(["packed", "plain"]);
});

test("a client that keeps exceeding the stream limit is disconnected", async () => {
  const few = new RpcServer({ clock, maxConcurrentStreams: 10 });
  few.register("test.Service", "Hang", "unary", () => {});
  const door = new RpcListener({ rpc: few, clock });
  await door.listen({ host: "127.0.0.1", port: 0 });
  const client = await RawClient.open({ host: "127.0.0.1", port: door.port });
  await flood(client, 3_000, (i) => call(1 + 2 * i, "x", "/test.Service/Hang"));
  expect(await client.untilClosed()).toBe(true);
  expect(few.group.counters.cuts.get("stream-resets")).toBe(1);
  expect(few.group.counters.streamsOpened).toBe(10);
  few.close();
  await door.close();
});

test("connections that send nothing, or too little, time out", async () => {
  const target = { host: "127.0.0.1", port: listener.port };
  const silent = await Promise.all(Array.from({ length: 200 }, () => RawClient.connect(target)));
  const teasing = await RawClient.connect(target);
  teasing.send(Buffer.from("PRI * HTT"));
  const half = await RawClient.connect(target);
  half.send(Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"));
  clients.push(...silent, teasing, half);
  const all = [...silent, teasing, half];
  await turns();
  // Some may be accepted only while time already passes, so their ten seconds end later.
  for (let i = 0; i < 100 && !all.every((client) => client.closed); i++) await pass(1);
  for (const client of all) expect(client.closed).toBe(true);
  expect(half.frames.find(({ type }) => type === GOAWAY)?.payload.toString("latin1", 8)).toBe(
    "no SETTINGS in time",
  );
});
