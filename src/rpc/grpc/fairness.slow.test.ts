// Many calls at once: calls that were cancelled do not reach their handler, the calls of a flooding client
// wait in the queue of its connection, and resets of expired calls are not counted as an attack.

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ManualClock, turns } from "#testing";
import {
  call,
  DATA,
  data,
  END_STREAM,
  headers,
  message,
  ping,
  RawClient,
  requestFields,
  rstStream,
  windowUpdate,
} from "../../../test/compatibility/http2/raw-client.js";
import { BUDGETS } from "../budgets.js";
import { RpcListener } from "../net/listener.js";
import { RpcServer } from "./server.js";
import type { ServerCall } from "./server-call.js";
import type { ServerConnection } from "./server-connection.js";

vi.mock("../budgets.js", async (original) => {
  const budgets = await original<typeof import("../budgets.js")>();
  // No timer fires on this clock, so a client that rests would never go on. dispatcher.test.ts tests the rests.
  const changed = { dispatchLongMs: Number.POSITIVE_INFINITY };
  return { ...budgets, BUDGETS: { ...budgets.BUDGETS, ...changed } };
});

/** `work` adds the time that a handler takes. */
class WorkClock extends ManualClock {
  private workMs = 0;

  work(ms: number): void {
    this.workMs += ms;
  }

  override now(): number {
    return super.now() + this.workMs;
  }
}

let clock: WorkClock;
let server: RpcServer;
let listener: RpcListener;
/** Calls that have reached a handler. */
let costly = 0;
let held: ServerCall[] = [];
/** Called by the handler of Costly. */
let onCostly = (): void => {};
const clients: RawClient[] = [];

beforeEach(async () => {
  clock = new WorkClock();
  server = new RpcServer({ clock });
  server.group.memory.serving.limit = 6 * 1024 * 1024;
  costly = 0;
  onCostly = () => {};
  held = [];
  server.register("t.S", "Echo", "unary", (rpc, bytes) => rpc.reply(bytes));
  server.register("t.S", "Ping", "unary", (rpc, bytes) => rpc.reply(bytes)).isUrgent = true;
  server.register("t.S", "Hold", "unary", (rpc) => void held.push(rpc));
  server.register("t.S", "Lock", "unary", (rpc) => void held.push(rpc), true);
  server.register("t.S", "Costly", "unary", (rpc, bytes) => {
    costly++;
    onCostly();
    clock.work(20);
    rpc.reply(bytes);
  });
  server.register("t.S", "Chat", "bidi", (rpc) => {
    held.push(rpc);
    return { onMessage: (m) => void rpc.send(m), onHalfClose: () => rpc.end(), onCancel() {}, onDrain() {} };
  });
  listener = new RpcListener({ rpc: server, clock });
  await listener.listen({ host: "127.0.0.1", port: 0 });
});

afterEach(async () => {
  for (const client of clients) client.destroy();
  clients.length = 0;
  server.close();
  await listener.close();
  expect([server.group.memory.serving.bytes, server.group.memory.waiting.bytes]).toEqual([0, 0]);
});

async function open(): Promise<RawClient> {
  const client = await RawClient.open({ host: "127.0.0.1", port: listener.port });
  clients.push(client);
  return client;
}

/** Opens a connection that belongs to another client than those of `open`. */
async function openAs(name: string): Promise<RawClient> {
  const client = await open();
  server.register("t.S", "LogIn", "unary", (rpc, bytes) => {
    rpc.connectionSlot.account = { client: name };
    rpc.reply(bytes);
  });
  client.send(call(1, "x", "/t.S/LogIn"));
  expect(await answered(client, 1)).toBe(true);
  return client;
}

function callWithTimeout(stream: number, path: string, timeout: string): Buffer {
  const fields = [...requestFields(path), ["grpc-timeout", timeout] as [string, string]];
  return Buffer.concat([headers(stream, fields), data(stream, message("x"), END_STREAM)]);
}

/** `make` for `count` streams in one buffer. */
function all(count: number, make: (stream: number) => Buffer): Buffer {
  return Buffer.concat(Array.from({ length: count }, (_, i) => make(1 + 2 * i)));
}

async function answered(client: RawClient, stream: number): Promise<boolean> {
  return (await client.until((f) => f.type === DATA && f.streamId === stream)) !== undefined;
}

test("calls whose reset arrives in the same read never reach a handler", async () => {
  const client = await open();
  client.send(
    all(50, (stream) => Buffer.concat([call(stream, "x", "/t.S/Costly"), rstStream(stream, 8)])),
    all(50, (i) => Buffer.concat([headers(i + 200, requestFields("/t.S/Chat")), rstStream(i + 200, 8)])),
    call(1_001, "x", "/t.S/Echo"),
  );
  expect(await answered(client, 1_001)).toBe(true);
  expect(costly).toBe(0);
  expect(held).toEqual([]);
});

test("a stream whose first messages come with its headers gets them in order", async () => {
  const client = await open();
  const words = ["a", "b", "c"].map((word) => data(1, message(word)));
  client.send(headers(1, requestFields("/t.S/Chat")), ...words, data(1, message("d"), END_STREAM));
  await client.until((f) => f.streamId === 1 && (f.flags & END_STREAM) !== 0);
  const replies = client.frames.filter((f) => f.type === DATA).map((f) => f.payload.subarray(5).toString());
  expect(replies).toEqual(["a", "b", "c", "d"]);
});

test("connections with costly calls take turns with others", async () => {
  const flooders = await Promise.all(Array.from({ length: 20 }, open));
  const bystander = await open();
  for (const client of flooders) client.send(all(100, (stream) => call(stream, "x", "/t.S/Costly")));
  await expect.poll(() => costly).toBeGreaterThan(0);
  for (let i = 0; i < 10; i++) {
    const before = costly;
    bystander.send(call(1 + 2 * i, "x", "/t.S/Echo"));
    expect(await answered(bystander, 1 + 2 * i)).toBe(true);
    // Not even one call of each connection comes first.
    expect(costly - before).toBeLessThan(flooders.length);
  }
  for (const client of flooders) expect(await answered(client, 199)).toBe(true);
});

test.each([
  ["six calls at once", 6, "x"],
  ["one call of 20 KB", 1, Buffer.alloc(20_000)],
])("a light client with %s does not wait for each connection of a flood", async (_, count, body) => {
  const flooders = await Promise.all(Array.from({ length: 100 }, open));
  const bystander = await openAs("light");
  const costlyAt: number[] = [];
  server.register("t.S", "Mark", "unary", (rpc) => {
    costlyAt.push(costly);
    rpc.reply(Buffer.from("x"));
  });
  // The calls are sent by a handler, so that the count does not depend on the speed of the machine.
  onCostly = () => {
    if (costly !== 2 * flooders.length) return;
    const frames = (stream: number): Buffer[] => {
      const bytes = message(body);
      const [head, rest] = [bytes.subarray(0, 16_000), bytes.subarray(16_000)];
      return [
        headers(stream, requestFields("/t.S/Mark")),
        data(stream, head),
        data(stream, rest, END_STREAM),
      ];
    };
    bystander.send(all(count, (i) => Buffer.concat(frames(i + 2))));
  };
  for (const client of flooders) client.send(all(10, (stream) => call(stream, "x", "/t.S/Costly")));
  expect(await answered(bystander, 2 * count + 1)).toBe(true);
  expect(Math.max(...costlyAt) - 2 * flooders.length).toBeLessThan(flooders.length / 4);
});

test("a waiting call can still be reset", async () => {
  const client = await open();
  onCostly = () => {
    onCostly = () => {};
    client.send(
      all(100, (stream) => rstStream(stream, 8)),
      call(1_001, "x", "/t.S/Echo"),
    );
  };
  client.send(all(100, (stream) => call(stream, "x", "/t.S/Costly")));
  expect(await answered(client, 1_001)).toBe(true);
  expect(costly).toBeLessThan(50);
});

test("a connection has a bounded number of calls in progress, and the others wait", async () => {
  const client = await open();
  client.send(windowUpdate(0, 1_000_000));
  const count = BUDGETS.callsInFlight + BUDGETS.queuedCalls + 3_000;
  client.send(all(count, (stream) => call(stream, "x", "/t.S/Hold")));
  await expect.poll(() => held.length).toBe(BUDGETS.callsInFlight);
  const bystander = await open();
  bystander.send(call(1, "x", "/t.S/Hold"));
  await expect.poll(() => held.length).toBe(BUDGETS.callsInFlight + 1);
  let replies = 0;
  while (replies < count + 1) {
    await expect.poll(() => held.length).toBeGreaterThan(0);
    expect(held.length).toBeLessThanOrEqual(BUDGETS.callsInFlight + 1);
    for (const rpc of held.splice(0)) {
      rpc.reply(Buffer.from("done"));
      replies++;
    }
  }
  expect(await answered(client, 2 * count - 1)).toBe(true);
  expect(server.group.counters.cuts.size).toBe(0);
});

test("a connection whose calls are stuck is read on, so that its streams are served, up to a bound", async () => {
  const client = await open();
  const count = BUDGETS.callsInFlight + 2 * BUDGETS.queuedCalls;
  const chat = 2 * count + 1;
  client.send(
    windowUpdate(0, 1_000_000),
    all(count, (stream) => call(stream, "x", "/t.S/Hold")),
    headers(chat, requestFields("/t.S/Chat")),
    data(chat, message("renewal")),
  );
  const { memory, queue } = [...server.group.members][0] as ServerConnection;
  await expect.poll(() => queue.isFull && held.length).toBe(BUDGETS.callsInFlight);
  for (let i = 0; i < 2; i++) clock.advance(BUDGETS.sweepMs);
  expect(queue.isFull).toBe(false);
  expect(await answered(client, chat)).toBe(true);
  expect(held.length).toBe(BUDGETS.callsInFlight + 1);
  memory.waiting.add(BUDGETS.stuckCallBytesPerConnection);
  expect(queue.isFull).toBe(true);
  memory.waiting.add(-BUDGETS.stuckCallBytesPerConnection);
});

test("the calls in flight of all connections are bounded, and a light client may always send a burst", async () => {
  const flooders = await Promise.all(Array.from({ length: 10 }, open));
  for (const client of flooders) client.send(all(1_000, (stream) => call(stream, "x", "/t.S/Hold")));
  const { serving } = server.group.memory;
  await expect.poll(() => serving.bytes).toBeGreaterThan(serving.limit);
  const bystander = await openAs("light");
  bystander.send(
    all(20, (i) => call(i + 2, Buffer.alloc(2_000), "/t.S/Hold")),
    call(43, "x", "/t.S/Echo"),
  );
  expect(await answered(bystander, 43)).toBe(true);
  expect(held.length * BUDGETS.callOverheadBytes).toBeLessThan(1.25 * serving.limit);
  for (let replies = 0; replies < 10 * 1_000 + 20;) {
    await expect.poll(() => held.length).toBeGreaterThan(0);
    for (const rpc of held.splice(0)) {
      rpc.fail(2, "done");
      replies++;
    }
  }
});

test("an urgent call overtakes the calls that wait on its connection", async () => {
  const client = await open();
  const count = BUDGETS.callsInFlight + 100;
  client.send(all(count, (stream) => call(stream, "x", "/t.S/Hold")));
  client.send(call(2 * count + 1, "x", "/t.S/Ping"));
  expect(await answered(client, 2 * count + 1)).toBe(true);
  expect(held.length).toBeLessThanOrEqual(BUDGETS.callsInFlight);
});

test("a flood of urgent calls on many connections takes turns with another client", async () => {
  server.register("t.S", "Status", "unary", (rpc, bytes) => {
    costly++;
    clock.work(20);
    rpc.reply(bytes);
  }).isUrgent = true;
  let servedBefore = Number.NaN;
  server.register("t.S", "Light", "unary", (rpc, bytes) => {
    servedBefore = costly;
    rpc.reply(bytes);
  });
  const light = await openAs("light");
  const greedy = await Promise.all(Array.from({ length: 10 }, open));
  for (const client of greedy) client.send(all(10, (stream) => call(stream, "x", "/t.S/Status")));
  light.send(call(3, "x", "/t.S/Light"));
  expect(await answered(light, 3)).toBe(true);
  expect(servedBefore).toBeLessThan(10);
  await expect.poll(() => costly).toBe(100);
});

test("large messages in progress are bounded by their total size", async () => {
  const client = await open();
  client.send(all(1_000, (stream) => call(stream, Buffer.alloc(16_000), "/t.S/Hold")));
  await expect.poll(() => held.length * 16_000).toBeGreaterThanOrEqual(BUDGETS.callBytesInFlight);
  await turns();
  expect(held.length * 16_000).toBeLessThan(BUDGETS.callBytesInFlight + 16_001);
  expect(server.group.counters.cuts.size).toBe(0);
});

test("calls that wait for other calls do not block those from their handler", async () => {
  const client = await open();
  const locks = BUDGETS.callsInFlight + 100;
  client.send(all(locks, (stream) => call(stream, "x", "/t.S/Lock")));
  await expect.poll(() => held.length).toBe(locks);
  client.send(call(2 * locks + 1, "unlock", "/t.S/Echo"));
  expect(await answered(client, 2 * locks + 1)).toBe(true);
});

test("calls that the client cancels at their deadline are not treated as abuse", async () => {
  const client = await open();
  for (let round = 0; round < 3; round++) {
    const first = 1 + round * 2_000;
    client.send(all(1_000, (i) => callWithTimeout(first + i - 1, "/t.S/Hold", "5S")));
    await expect.poll(() => held.length).toBe(1_000);
    // The client's time is up a little before the server's.
    clock.advance(4_900);
    client.send(all(1_000, (i) => rstStream(first + i - 1, 8)));
    await expect.poll(() => held.every((rpc) => rpc.cancelled)).toBe(true);
    held = [];
  }
  client.send(ping());
  expect(await client.until((f) => f.type === 6)).toBeDefined();
  expect(server.group.counters.cuts.size).toBe(0);
});

test("calls and their resets that arrive together after a pause are not treated as abuse", async () => {
  const client = await open();
  client.send(
    all(3_000, (stream) => callWithTimeout(stream, "/t.S/Hold", "5S")),
    all(3_000, (stream) => rstStream(stream, 8)),
    call(6_001, "x", "/t.S/Echo"),
  );
  expect(await answered(client, 6_001)).toBe(true);
  expect(server.group.counters.cuts.size).toBe(0);
});

test("a flood of stream messages takes turns with other connections, and stays in order", async () => {
  server.register("t.S", "CostlyChat", "bidi", (rpc) => ({
    onMessage(bytes) {
      costly++;
      clock.work(20);
      rpc.send(bytes);
    },
    onHalfClose: () => rpc.end(),
  }));
  const [flooder, bystander] = await Promise.all([open(), open()]);
  const words = Array.from({ length: 1000 }, (_, i) => String(i));
  let costlyAtEcho = 0;
  server.register("t.S", "Mark", "unary", (rpc, bytes) => {
    costlyAtEcho = costly;
    rpc.reply(bytes);
  });
  const frames = words.map((word, i) => data(1, message(word), i === words.length - 1 ? END_STREAM : 0));
  flooder.send(headers(1, requestFields("/t.S/CostlyChat")), ...frames);
  expect(await answered(flooder, 1)).toBe(true);
  bystander.send(call(1, "x", "/t.S/Mark"));
  expect(await answered(bystander, 1)).toBe(true);
  expect(costlyAtEcho).toBeLessThan(words.length / 2);
  await flooder.until((f) => f.streamId === 1 && (f.flags & END_STREAM) !== 0);
  const replies = flooder.frames.filter((f) => f.type === DATA).map((f) => f.payload.subarray(5).toString());
  expect(replies).toEqual(words);
});

test("a flood of new streams takes turns with other connections", async () => {
  server.register("t.S", "CostlyOpen", "bidi", (rpc) => {
    costly++;
    clock.work(20);
    rpc.sendHeaders();
    return { onMessage: (bytes) => void rpc.send(bytes), onHalfClose: () => rpc.end() };
  });
  let costlyAtEcho = 0;
  server.register("t.S", "Mark", "unary", (rpc, bytes) => {
    costlyAtEcho = costly;
    rpc.reply(bytes);
  });
  const [flooder, bystander] = await Promise.all([open(), open()]);
  const ids = Array.from({ length: 300 }, (_, i) => 2 * i + 1);
  flooder.send(...ids.map((id) => call(id, "x", "/t.S/CostlyOpen")));
  await flooder.until((f) => f.streamId === 1);
  bystander.send(call(1, "x", "/t.S/Mark"));
  expect(await answered(bystander, 1)).toBe(true);
  expect(costlyAtEcho).toBeLessThan(ids.length / 2);
  await flooder.until((f) => f.streamId === ids.at(-1) && (f.flags & END_STREAM) !== 0);
  expect(flooder.frames.filter((f) => f.type === DATA)).toHaveLength(ids.length);
});

test("a handler that has waited goes on before the later calls of its connection", async () => {
  const client = await open();
  let costlyBefore = 0;
  onCostly = () => {
    onCostly = () => {};
    queueMicrotask(() => held[0].inTurn(() => (costlyBefore = costly)));
  };
  client.send(
    Buffer.concat([call(1, "x", "/t.S/Hold"), ...[3, 5, 7].map((id) => call(id, "x", "/t.S/Costly"))]),
  );
  expect(await answered(client, 7)).toBe(true);
  expect(costlyBefore).toBe(1);
});

test("the messages of a client's streams do not wait for what its calls were charged", async () => {
  let served = 0;
  server.register("t.S", "Short", "unary", (rpc, bytes) => {
    served++;
    clock.work(BUDGETS.dispatchQuantumMs);
    rpc.reply(bytes);
  });
  const servedAtMessage: number[] = [];
  server.register("t.S", "Renew", "bidi", () => ({ onMessage: () => void servedAtMessage.push(served) }));
  const holder = await openAs("holder");
  const busy: RawClient[] = [];
  for (let i = 0; i < 10; i++) busy.push(await openAs(`busy ${i}`));
  const renewals = all(20, () => data(3, message("lease")));
  onCostly = () => holder.send(renewals);
  for (const client of busy) client.send(all(200, (stream) => call(stream + 2, "x", "/t.S/Short")));
  holder.send(headers(3, requestFields("/t.S/Renew")), call(5, "x", "/t.S/Costly"));
  for (const client of busy) expect(await answered(client, 401)).toBe(true);
  expect(servedAtMessage).toHaveLength(20);
  // The costly call was charged as much as 80 calls of each busy client.
  expect(servedAtMessage[0]).toBeLessThan(400);
  expect(servedAtMessage[19] - servedAtMessage[0]).toBeLessThan(20);
});
