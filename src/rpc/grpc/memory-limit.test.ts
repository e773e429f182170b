// Tests a server under a memory limit: it rejects requests that it has no memory for, and sheds output.

import { afterEach, beforeEach, expect, test } from "vitest";
import { SILENT } from "#base";
import { StatusCode } from "#proto";
import { until } from "#testing";
import { BUDGETS } from "../budgets.js";
import { dial } from "../net/dial.js";
import { RpcListener } from "../net/listener.js";
import type { ClientConnection } from "./client-connection.js";
import { RpcServer } from "./server.js";
import type { ServerCall } from "./server-call.js";

const LARGE = new Uint8Array(100_000);
const SMALL = new Uint8Array(100);
const REFUSED = { status: { code: StatusCode.Unavailable, unprocessed: true } };

let server: RpcServer;
let listener: RpcListener;
let warnings: unknown[];
let held: ServerCall[];
let clients: ClientConnection[];

beforeEach(async () => {
  [held, clients, warnings] = [[], [], []];
  server = new RpcServer({ logger: { ...SILENT, warn: (_text, fields) => void warnings.push(fields) } });
  server.group.requests.limit = 250_000;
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
  const { partial, inFlight, requests, waiting } = server.group;
  expect([partial.bytes, inFlight.bytes, requests.bytes, waiting.bytes]).toEqual([0, 0, 0, 0]);
});

async function open(): Promise<ClientConnection> {
  const client = await dial({ address: { host: "127.0.0.1", port: listener.port } });
  clients.push(client);
  return client;
}

/** Starts calls that stay in flight, one after another. Returns their outcomes. */
async function hold(client: ClientConnection, count: number, method = "Hold"): Promise<Promise<string>[]> {
  const outcomes: Promise<string>[] = [];
  for (const total = held.length + count; held.length < total; ) {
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

test("rejects and logs the heaviest connection while memory is short, and serves the others", async () => {
  server.group.requests.limit = 950_000;
  const [heavy, light, other] = [await open(), await open(), await open()];
  await other.unary("/t.S/LogIn", SMALL);
  const outcomes = await hold(heavy, 10);
  await expect(heavy.unary("/t.S/Echo", SMALL)).rejects.toMatchObject(REFUSED);
  await expect(light.unary("/t.S/Echo", new Uint8Array(300_000))).rejects.toMatchObject(REFUSED);
  expect((await light.unary("/t.S/Echo", new Uint8Array(20_000))).length).toBe(20_000);
  expect((await other.unary("/t.S/Echo", new Uint8Array(300_000))).length).toBe(300_000);
  expect(await heavy.unary("/t.S/Ping", SMALL)).toEqual(SMALL);
  const warning = { client: "address=127.0.0.1", resource: "request memory" };
  expect(warnings).toMatchObject([warning, warning]);
  for (const call of held) call.reply(SMALL);
  expect(await Promise.all(outcomes)).toEqual(outcomes.map(() => "served"));
  expect((await heavy.unary("/t.S/Echo", LARGE)).length).toBe(LARGE.length);
});

test.each([
  [false, 100],
  [true, BUDGETS.restingConnections],
])(
  "if memory is short (%s), %i rejected connections pause and the others are closed",
  async (isShort, kept) => {
    const { group } = server;
    const outcomes = await hold(await open(), 3);
    const turns: (() => void)[] = [];
    group.dispatcher.turnFor = () => new Promise((resolve) => turns.push(resolve));
    group.isMemoryShort = () => isShort;
    const flood = await Promise.all(Array.from({ length: 100 }, open));
    await Promise.allSettled(flood.map((client) => client.unary("/t.S/Echo", new Uint8Array(300_000))));
    expect([turns.length, group.members.size]).toEqual([kept, kept + 1]);
    const buffering = () => [...group.members].filter(({ inputBytes }) => inputBytes > 0);
    await until(() => buffering().length === kept, "the buffered input");
    const [closed] = buffering();
    closed.destroy("");
    expect(closed.inputBytes).toBe(0);
    for (const turn of turns) turn();
    for (const call of held) call.reply(SMALL);
    expect([await Promise.all(outcomes), group.resting]).toEqual([outcomes.map(() => "served"), 0]);
  },
);

test("if the sockets' own buffers count, sheds the connection that has buffered the most", async () => {
  const [small, large] = [await open(), await open()];
  await until(() => server.group.members.size === 2, "both connections");
  Object.assign([...server.group.members][1].out, { peakBytes: 500_000 });
  expect([server.group.shed(1), server.group.shed(1e9, 0, 100_000, 100_000)]).toEqual([0, 1]);
  expect(await small.unary("/t.S/Echo", SMALL)).toEqual(SMALL);
  await expect(large.unary("/t.S/Echo", SMALL)).rejects.toThrow();
});

test("calls that wait for others have a budget of their own, which rejects the heaviest client", async () => {
  server.group.waiting.limit = 950_000;
  const [heavy, light] = [await open(), await open()];
  await light.unary("/t.S/LogIn", SMALL);
  const outcomes = await hold(heavy, 10, "Wait");
  await expect(heavy.unary("/t.S/Wait", LARGE)).rejects.toMatchObject(REFUSED);
  expect((await heavy.unary("/t.S/Echo", LARGE)).length).toBe(LARGE.length);
  outcomes.push(...(await hold(light, 1, "Wait")));
  const unlock = heavy.unary("/t.S/Wait", SMALL);
  await until(() => held.length === outcomes.length + 1, "the small call");
  for (const call of held) call.reply(SMALL);
  expect(await unlock).toEqual(SMALL);
  expect(await Promise.all(outcomes)).toEqual(outcomes.map(() => "served"));
});

test("an abandoned call counts until its handler has cleaned up, and keeps out only its own kind", async () => {
  const { abandoned } = server.group;
  abandoned.limit = 150_000;
  const [heavy, lost, light] = [await open(), await open(), await open()];
  await light.unary("/t.S/LogIn", SMALL);
  await expect(heavy.unary("/t.S/Lock", LARGE, { timeoutMs: 300 })).rejects.toThrow();
  const outcomes = await hold(lost, 1, "Lock");
  lost.close();
  await Promise.all(outcomes);
  await until(() => held.every(({ cancelled }) => cancelled), "the cancellations");
  await expect(heavy.unary("/t.S/Lock", SMALL)).rejects.toMatchObject(REFUSED);
  const served = [heavy.unary("/t.S/Wait", SMALL), light.unary("/t.S/Lock", SMALL)];
  await until(() => held.length === 4, "the other calls");
  held[0].fail(StatusCode.Canceled, "");
  for (const call of held) call.reply(SMALL);
  expect([await Promise.all(served), abandoned.bytes]).toEqual([[SMALL, SMALL], 0]);
});

test("small calls that compete are bounded too, and keep out neither an Unlock nor another client", async () => {
  server.group.waiting.limit = 30_000;
  const [heavy, light] = [await open(), await open()];
  await light.unary("/t.S/LogIn", SMALL);
  const served = Array.from({ length: 10 }, () => heavy.unary("/t.S/Lock", SMALL));
  await until(() => held.length === 10, "the calls that fit");
  await expect(heavy.unary("/t.S/Lock", SMALL, { timeoutMs: 1000 })).rejects.toMatchObject(REFUSED);
  served.push(heavy.unary("/t.S/Wait", SMALL), light.unary("/t.S/Lock", SMALL));
  await until(() => held.length === 12, "the other calls");
  for (const call of held) call.reply(SMALL);
  expect(await Promise.all(served)).toEqual(served.map(() => SMALL));
});

test("a client that has abandoned too many calls gets only one more on each new connection", async () => {
  server.group.abandoned.limit = 150_000;
  const [lost, next, light] = [await open(), await open(), await open()];
  await light.unary("/t.S/LogIn", SMALL);
  const outcomes = await hold(lost, 3, "Lock");
  lost.close();
  await Promise.all(outcomes);
  await until(() => held.every(({ cancelled }) => cancelled), "the cancellations");
  const served = [next, light, light, light].map((client) => client.unary("/t.S/Lock", SMALL));
  await until(() => held.length === 7, "the admitted calls");
  await expect(next.unary("/t.S/Lock", SMALL, { timeoutMs: 1000 })).rejects.toMatchObject(REFUSED);
  for (const call of held.slice(3)) call.reply(SMALL);
  await Promise.all(served);
  const again = next.unary("/t.S/Lock", SMALL);
  await until(() => held.length === 8, "the call after the first has ended");
  held[7].reply(SMALL);
  expect(await again).toEqual(SMALL);
});

test("sheds the connection with the most output, and never one without any", async () => {
  const [most, some, idle] = [await open(), await open(), await open()];
  const outcomes = [...(await hold(most, 1)), ...(await hold(some, 1))];
  // Both exceed the client's flow-control window, so their rest is queued.
  held[0].reply(new Uint8Array(3_500_000));
  held[1].reply(new Uint8Array(2_000_000));
  expect(server.group.shed(1)).toBe(1);
  expect(await Promise.all(outcomes)).toEqual(["failed", "served"]);
  expect(await some.unary("/t.S/Echo", SMALL)).toEqual(SMALL);
  expect(server.group.shed(Number.POSITIVE_INFINITY)).toBe(0);
  expect(await idle.unary("/t.S/Echo", SMALL)).toEqual(SMALL);
});

test("sheds the heaviest client first, even if each of its connections holds less", async () => {
  const [light, first, second] = [await open(), await open(), await open()];
  await light.unary("/t.S/LogIn", SMALL);
  server.group.requests.limit = Number.POSITIVE_INFINITY;
  const outcomes = [...(await hold(light, 1)), ...(await hold(first, 1)), ...(await hold(second, 1))];
  for (const [i, mib] of [4, 3, 2].entries()) held[i].observer = { backlogBytes: mib << 20 };
  expect(server.group.shed(1)).toBe(1);
  for (const call of held) call.reply(SMALL);
  expect(await Promise.all(outcomes)).toEqual(["served", "failed", "served"]);
});

test("spares the lightest connections if closing them all would free next to nothing", async () => {
  const [heavy, light] = [await open(), await open()];
  await light.unary("/t.S/LogIn", SMALL);
  const outcomes = [...(await hold(heavy, 1)), ...(await hold(light, 1))];
  for (const [i, kib] of [4096, 800].entries()) held[i].observer = { backlogBytes: kib << 10 };
  expect(server.group.shed(Number.POSITIVE_INFINITY, 0, 1 << 20)).toBe(1);
  held[1].reply(SMALL);
  expect(await Promise.all(outcomes)).toEqual(["failed", "served"]);
});

test("sheds a connection for its idle streams only if the streams take much memory", async () => {
  server.group.requests.limit = Number.POSITIVE_INFINITY;
  const idle = await open();
  const calls = Array.from({ length: 70 }, () => idle.unary("/t.S/Hold", SMALL));
  const outcomes = Promise.allSettled(calls);
  await until(() => held.length === calls.length);
  expect(server.group.shed(1, 1 << 20)).toBe(0);
  expect(server.group.shed(1, 1 << 16)).toBe(1);
  await outcomes;
});

test("sheds a connection for the output that its handlers still hold", async () => {
  const [lagging, other] = [await open(), await open()];
  const outcomes = [...(await hold(lagging, 1)), ...(await hold(other, 1))];
  held[0].observer = { backlogBytes: 1 << 20 };
  expect(server.group.shed(Number.POSITIVE_INFINITY)).toBe(1);
  held[1].reply(SMALL);
  expect(await Promise.all(outcomes)).toEqual(["failed", "served"]);
});
