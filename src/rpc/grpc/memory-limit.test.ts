// Tests a server under a memory limit: requests wait for their memory, and output is shed.

import { once } from "node:events";
import http2 from "node:http2";
import { gzipSync } from "node:zlib";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { SILENT } from "#base";
import { ErrRequestMemory, StatusCode } from "#proto";
import { until } from "#testing";
import { message, uint32 } from "../../../test/compatibility/http2/raw-client.js";
import { BUDGETS } from "../budgets.js";
import { dial } from "../net/dial.js";
import { RpcListener } from "../net/listener.js";
import { streamOn } from "../testing/message-stream.js";
import type { ClientConnection } from "./client-connection.js";
import { RpcServer } from "./server.js";
import type { ServerCall } from "./server-call.js";

const LARGE = new Uint8Array(100_000);
const SMALL = new Uint8Array(100);
const REFUSED = {
  status: { code: StatusCode.Unavailable, message: ErrRequestMemory.message, unprocessed: true },
};

let server: RpcServer;
let listener: RpcListener;
let warnings: unknown[];
let held: ServerCall[];
let clients: ClientConnection[];

beforeEach(async () => {
  [held, clients, warnings] = [[], [], []];
  server = new RpcServer({ logger: { ...SILENT, warn: (_text, fields) => void warnings.push(fields) } });
  server.register("t.S", "Echo", "unary", (call, bytes) => call.reply(bytes));
  server.register("t.S", "Ping", "unary", (call, bytes) => call.reply(bytes)).isUrgent = true;
  server.register("t.S", "Hold", "unary", (call) => void held.push(call));
  server.register("t.S", "Wait", "unary", (call) => void held.push(call), true);
  server.register("t.S", "Lock", "unary", (call) => void held.push(call), true).cleansUp = true;
  server.register("t.S", "LogIn", "unary", (call, bytes) => {
    call.connectionSlot.account = { client: "user=light" };
    call.reply(bytes);
  });
  listener = new RpcListener({ rpc: server });
  await listener.listen({ host: "127.0.0.1", port: 0 });
});

afterEach(async () => {
  for (const client of clients) client.close();
  server.close();
  await listener.close();
  for (const call of held) call.fail(StatusCode.Canceled, "");
  const { serving, waiting } = server.group.memory;
  expect([serving.bytes, waiting.bytes]).toEqual([0, 0]);
});

function shed(bytes: number, sparedBytes = 0): number {
  return server.group.shed(bytes, sparedBytes, ({ heldBytes }) => heldBytes);
}

async function open(): Promise<ClientConnection> {
  const client = await dial({ address: { host: "127.0.0.1", port: listener.port } });
  clients.push(client);
  return client;
}

/** Starts calls that stay in flight, one after another. Returns their outcomes. */
async function hold(client: ClientConnection, count: number, method = "Hold"): Promise<Promise<string>[]> {
  const outcomes: Promise<string>[] = [];
  for (const total = held.length + count; held.length < total;) {
    const before = held.length;
    outcomes.push(
      client.unary(`/t.S/${method}`, LARGE).then(
        () => "served",
        () => "failed",
      ),
    );
    await until(() => held.length > before, "the call");
  }
  return outcomes;
}

test("100 messages of 1 MB that are sent in turns on one connection are all served, in little memory", async () => {
  const { serving, waiting } = server.group.memory;
  server.group.memory.resize(4_000_000, 40_000_000);
  let peak = 0;
  server.group.afterRead = () => (peak = Math.max(peak, serving.bytes + waiting.bytes));
  server.register("t.S", "Put", "unary", (call) => call.reply(SMALL));
  const session = http2.connect(`http://127.0.0.1:${listener.port}`, { maxSessionMemory: 1000 });
  onTestFinished(() => session.destroy());
  session.on("error", () => {});
  const body = message(Buffer.alloc(1_000_000));
  const put = async (): Promise<unknown> => {
    const stream = session.request({
      ":method": "POST",
      ":path": "/t.S/Put",
      "content-type": "application/grpc",
    });
    const [trailers] = await once(stream.resume().end(body), "trailers");
    return trailers["grpc-status"];
  };
  expect(await Promise.all(Array.from({ length: 100 }, put))).toEqual(Array(100).fill("0"));
  expect(peak).toBeLessThan(50_000_000);
});

test("as a last resort, a light connection is closed for an unfinished upload, but not for a waiting lock", async () => {
  const [waiter, idle] = [await open(), await open()];
  const locking = waiter.unary("/t.S/Lock", SMALL);
  await until(() => held.length === 1, "the call");
  const lockBytes = server.group.memory.waiting.bytes;
  const uploader = http2.connect(`http://127.0.0.1:${listener.port}`).on("error", () => {});
  const closed = new Promise((resolve) => uploader.on("close", resolve));
  uploader
    .request({ ":method": "POST", ":path": "/t.S/Echo", "content-type": "application/grpc" })
    .on("error", () => {})
    .write(message(Buffer.alloc(100_000)).subarray(0, BUDGETS.smallMessageBytes));
  await until(() => server.group.memory.waiting.bytes > lockBytes, "the upload");
  expect(shed(1_000_000)).toBe(0);
  expect(server.group.shed(1_000_000, 0, ({ heldBytes }) => heldBytes, true)).toBe(1);
  await closed;
  held.pop()!.reply(SMALL);
  expect(await locking).toHaveLength(SMALL.length);
  expect(await idle.unary("/t.S/Echo", SMALL)).toHaveLength(SMALL.length);
});

test("large calls wait for memory, while small calls, streams and other clients go on", async () => {
  const { serving, waiting } = server.group.memory;
  [serving.limit, waiting.limit] = [950_000, 9_000_000];
  server.register("t.S", "Renew", "bidi", (call) => ({ onMessage: (bytes) => void call.send(bytes) }));
  const [heavy, other] = [await open(), await open()];
  await other.unary("/t.S/LogIn", SMALL);
  const outcomes = await hold(heavy, 10);
  let served = 0;
  const burst = Array.from({ length: 100 }, () => heavy.unary("/t.S/Echo", LARGE).then(() => served++));
  await expect(heavy.unary("/t.S/Echo", LARGE, { timeoutMs: 1 })).rejects.toThrow("deadline");
  expect(await heavy.unary("/t.S/Echo", SMALL)).toEqual(SMALL);
  const renewals = streamOn(heavy, "/t.S/Renew");
  for (let i = 0; i < 500; i++) await renewals.send(SMALL);
  let renewed = 0;
  for await (const _ of renewals) if (++renewed === 500) break;
  expect((await other.unary("/t.S/Echo", new Uint8Array(300_000))).length).toBe(300_000);
  expect([served, renewed]).toEqual([0, 500]);
  expect(waiting.isFull).toBe(false);
  for (const call of held) call.reply(SMALL);
  await Promise.all([...outcomes, ...burst]);
  expect([served, warnings]).toEqual([100, []]);
});

test("bursts of all sizes on many connections pass the smallest budget", async () => {
  server.group.memory.serving.limit = 1;
  const sizes = [0, 300_000, 9000, 16_379, 16_380, 16_385, 24_000, 70_000];
  const burst = async (): Promise<void> => {
    const client = await open();
    const replies = await Promise.all(sizes.map((size) => client.unary("/t.S/Echo", new Uint8Array(size))));
    expect(replies.map(({ length }) => length)).toEqual(sizes);
  };
  await Promise.all(Array.from({ length: 20 }, burst));
});

test("a crowd of idle connections may all send a large message at once", async () => {
  server.group.memory.resize(1, 6_000_000);
  for (let i = 0; i < 50; i++) await open();
  const replies = await Promise.all(clients.map((client) => client.unary("/t.S/Echo", LARGE)));
  expect([replies.map(({ length }) => length), warnings]).toEqual([clients.map(() => LARGE.length), []]);
});

test("handlers that have waited go on only as fast as their responses are read", async () => {
  const client = await open();
  const replies = Array.from({ length: 30 }, () => client.unary("/t.S/Hold", SMALL));
  await until(() => held.length === 30, "the calls");
  let peak = 0;
  for (const call of held)
    call.inTurn(() => {
      peak = Math.max(peak, server.group.queuedBytes);
      call.reply(new Uint8Array(1_000_000));
    });
  await Promise.all(replies);
  expect(peak).toBeLessThanOrEqual(BUDGETS.parkCallsBytes);
});

test("calls that wait for others keep out no other call, and those of the heaviest client are rejected", async () => {
  server.group.memory.resize(250_000, 9_500_000);
  const [heavy, light] = [await open(), await open()];
  await light.unary("/t.S/LogIn", SMALL);
  const outcomes = await hold(heavy, 10, "Wait");
  await expect(heavy.unary("/t.S/Wait", LARGE)).rejects.toMatchObject(REFUSED);
  expect((await heavy.unary("/t.S/Echo", LARGE)).length).toBe(LARGE.length);
  expect(warnings).toMatchObject([{ client: "address=127.0.0.1", resource: "request memory" }]);
  outcomes.push(...(await hold(light, 1, "Wait")));
  const unlock = heavy.unary("/t.S/Wait", SMALL);
  await until(() => held.length === outcomes.length + 1, "the small call");
  for (const call of held) call.reply(SMALL);
  expect(await unlock).toEqual(SMALL);
  expect(await Promise.all(outcomes)).toEqual(outcomes.map(() => "served"));
});

test("an abandoned call counts until its handler has cleaned up, and keeps out only its own kind", async () => {
  const { waiting } = server.group.memory;
  waiting.limit = 1_500_000;
  const [heavy, lost, light] = [await open(), await open(), await open()];
  await light.unary("/t.S/LogIn", SMALL);
  // A short deadline on the real clock could pass before the handler is called.
  const expired = heavy.unary("/t.S/Lock", LARGE, { timeoutMs: 3_600_000 });
  await until(() => held.length === 1, "the call");
  held[0].onDeadline();
  await expect(expired).rejects.toThrow("deadline");
  const outcomes = await hold(lost, 1, "Lock");
  lost.close();
  await Promise.all(outcomes);
  await until(() => held.every(({ cancelled }) => cancelled), "the cancellations");
  await expect(heavy.unary("/t.S/Lock", SMALL)).rejects.toMatchObject(REFUSED);
  const served = [heavy.unary("/t.S/Wait", SMALL), light.unary("/t.S/Lock", SMALL)];
  await until(() => held.length === 4, "the other calls");
  held[0].fail(StatusCode.Canceled, "");
  for (const call of held) call.reply(SMALL);
  expect([await Promise.all(served), waiting.bytes]).toEqual([[SMALL, SMALL], 0]);
});

test("small calls that compete are bounded too, and keep out neither an Unlock nor another client", async () => {
  server.group.memory.waiting.limit = 9.5 * BUDGETS.competingCallBytes;
  const [heavy, light] = [await open(), await open()];
  await light.unary("/t.S/LogIn", SMALL);
  const served = Array.from({ length: 10 }, () => heavy.unary("/t.S/Lock", SMALL));
  await until(() => held.length === 10, "the calls that fit");
  await expect(heavy.unary("/t.S/Lock", SMALL)).rejects.toMatchObject(REFUSED);
  served.push(heavy.unary("/t.S/Wait", SMALL), light.unary("/t.S/Lock", SMALL));
  await until(() => held.length === 12, "the other calls");
  for (const call of held) call.reply(SMALL);
  expect(await Promise.all(served)).toEqual(served.map(() => SMALL));
});

const PACKED = gzipSync(LARGE);

test.each([
  ["a large request", "Hold", [message(Buffer.from(LARGE))]],
  ["a compressed request", "Hold", [Buffer.concat([Buffer.of(1), uint32(PACKED.length), PACKED])]],
  ["a burst of small requests", "Hold", Array(20).fill(message(Buffer.alloc(3000)))],
  ["a small request that competes", "Lock", [message("name")]],
  ["a large message of a stream", "Feed", [message(Buffer.from(LARGE))]],
])("without memory, %s gets the one status that says so, and no handler", async (_kind, method, bodies) => {
  server.group.memory.resize(-1, -1);
  let handled = 0;
  const count = (call: ServerCall): void => {
    handled++;
    call.reply(SMALL);
  };
  server.register("t.Count", "Hold", "unary", count);
  server.register("t.Count", "Lock", "unary", count, true).cleansUp = true;
  server.register("t.Count", "Feed", "bidi", (call) => ({ onMessage: () => count(call) }));
  const session = http2.connect(`http://127.0.0.1:${listener.port}`);
  onTestFinished(() => session.destroy());
  const send = async (body: Buffer): Promise<string> => {
    const headers = { ":method": "POST", "content-type": "application/grpc", "grpc-encoding": "gzip" };
    const stream = session.request({ ...headers, ":path": `/t.Count/${method}` });
    const [response] = await once(stream.resume().end(body), "response");
    return "grpc-status" in response ? `${response["grpc-status"]} ${response["grpc-message"]}` : "served";
  };
  const rejections = (await Promise.all(bodies.map(send))).filter((outcome) => outcome !== "served");
  expect(new Set(rejections)).toEqual(new Set([`14 ${ErrRequestMemory.message}`]));
  expect(handled).toBe(bodies.length - rejections.length);
});

test("sheds the connection with the most output, and never one without any", async () => {
  const [most, some, idle] = [await open(), await open(), await open()];
  const outcomes = [...(await hold(most, 1)), ...(await hold(some, 1))];
  // Both exceed the client's flow-control window, so their rest is queued.
  held[0].reply(new Uint8Array(3_500_000));
  held[1].reply(new Uint8Array(2_000_000));
  expect(shed(1)).toBe(1);
  expect(await Promise.all(outcomes)).toEqual(["failed", "served"]);
  expect(await some.unary("/t.S/Echo", SMALL)).toEqual(SMALL);
  expect(shed(Number.POSITIVE_INFINITY)).toBe(0);
  expect(await idle.unary("/t.S/Echo", SMALL)).toEqual(SMALL);
});

test("sheds the heaviest client first, even if each of its connections holds less", async () => {
  const [light, first, second] = [await open(), await open(), await open()];
  await light.unary("/t.S/LogIn", SMALL);
  const outcomes = [...(await hold(light, 1)), ...(await hold(first, 1)), ...(await hold(second, 1))];
  for (const [i, mib] of [4, 3, 2].entries()) held[i].observer = { backlogBytes: mib << 20 };
  expect(shed(1)).toBe(1);
  for (const call of held) call.reply(SMALL);
  expect(await Promise.all(outcomes)).toEqual(["served", "failed", "served"]);
});

test("spares the lightest connections if closing them all would free next to nothing", async () => {
  const [heavy, light] = [await open(), await open()];
  await light.unary("/t.S/LogIn", SMALL);
  const outcomes = [...(await hold(heavy, 1)), ...(await hold(light, 1))];
  for (const [i, kib] of [4096, 800].entries()) held[i].observer = { backlogBytes: kib << 10 };
  expect(shed(Number.POSITIVE_INFINITY, 1 << 20)).toBe(1);
  held[1].reply(SMALL);
  expect(await Promise.all(outcomes)).toEqual(["failed", "served"]);
});

test("sheds a connection for its idle streams only if the streams take much memory", async () => {
  const idle = await open();
  const calls = Array.from({ length: 70 }, () => idle.unary("/t.S/Hold", SMALL));
  const outcomes = Promise.allSettled(calls);
  await until(() => held.length === calls.length);
  expect(shed(1, 1 << 20)).toBe(0);
  expect(shed(1, 1 << 16)).toBe(1);
  await outcomes;
});

test("sheds a connection for the output that its handlers still hold", async () => {
  const [lagging, other] = [await open(), await open()];
  const outcomes = [...(await hold(lagging, 1)), ...(await hold(other, 1))];
  held[0].observer = { backlogBytes: 1 << 20 };
  expect(shed(Number.POSITIVE_INFINITY)).toBe(1);
  held[1].reply(SMALL);
  expect(await Promise.all(outcomes)).toEqual(["failed", "served"]);
});
