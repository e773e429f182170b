// Tests when a server's connection runs the handlers of its calls, and when it stops reading instead.

import { expect, test } from "vitest";
import { turns } from "#testing";
import * as h2 from "../../../test/compatibility/http2/raw-client.js";
import { BUDGETS } from "../budgets.js";
import { Setting } from "../http2/protocol.js";
import { scriptedServer } from "../testing/scripted-connections.js";

const MIB = 2 ** 20;
const hold = (id: number): Buffer => h2.call(id, "x", "/t.S/Hold");
const chat = (id: number): Buffer => h2.headers(id, h2.requestFields("/t.S/Chat"));
const ids = (count: number, first = 1): number[] => Array.from({ length: count }, (_, i) => first + 2 * i);
const filler = (bytes: number): Buffer => h2.frame(0xee, 0, 0, Buffer.alloc(bytes - 9));
/** Never changed, so that it can be sent without a copy. */
const LARGE = Buffer.alloc(4 * MIB - 5);

/** A server whose response of 4 MiB on stream 1 waits for the client's window. One more byte is too much. */
async function backedUp() {
  const scene = await scriptedServer();
  await scene.peer.send(h2.settings([Setting.InitialWindowSize, 0]), hold(1), hold(3));
  const [large, other] = scene.held.splice(0);
  large.replyLent(LARGE, () => {});
  return { ...scene, other };
}

test.each([
  [16_383, 1],
  [16_384, 0],
])("of a chunk of %i bytes, %i calls are dispatched before the next turn", async (size, count) => {
  const { connection, held } = await scriptedServer();
  connection.onData(Buffer.concat([hold(1), filler(size - hold(1).length)]));
  expect(held).toHaveLength(count);
  await turns();
  expect(held).toHaveLength(1);
});

test("while a connection waits for its turn, its new calls wait too", async () => {
  const { connection, held } = await scriptedServer();
  connection.awaitTurn();
  connection.onData(hold(1));
  expect(held).toEqual([]);
});

test("new streams go before resumed handlers, and those before new calls, for one quantum at a time", async () => {
  const { clock, connection, events, held, peer, server } = await scriptedServer();
  await peer.send(hold(1));
  const work = (name: string) => (): undefined => {
    events.push(name);
    clock.advance(BUDGETS.dispatchQuantumMs / 2);
  };
  server.register("t.S", "Call", "unary", work("call"));
  server.register("t.S", "Stream", "bidi", work("stream"));
  for (let i = 0; i < 2; i++) held[0].inTurn(work("resumed"));
  connection.onData(
    Buffer.concat([h2.call(3, "x", "/t.S/Call"), h2.headers(5, h2.requestFields("/t.S/Stream"))]),
  );
  expect([connection.waitingCalls, peer.socket.isPaused()]).toEqual([4, true]);
  expect([connection.dispatchFrom(clock.now()), events.splice(0)]).toEqual([true, ["stream", "resumed"]]);
  expect([connection.dispatchFrom(clock.now()), events.splice(0)]).toEqual([false, ["resumed", "call"]]);
  await turns();
  expect(peer.socket.isPaused()).toBe(false);
});

test("a call beyond 1,024 in flight is dispatched when one of them ends, and a stream does not count", async () => {
  const { connection, held, peer, server } = await scriptedServer();
  server.register("t.S", "Feed", "serverStream", () => {});
  await peer.send(h2.call(1, "x", "/t.S/Feed"), ...ids(3, 3).map(hold));
  expect(connection.queue.callsInFlight).toBe(3);
  connection.queue.callsInFlight = 1024;
  await peer.send(hold(9), hold(11));
  expect(held).toHaveLength(3);
  held[0].end();
  await turns();
  expect([held.length, connection.queue.callsInFlight]).toEqual([4, 1024]);
});

test("a call that waits for the memory of other connections is tried again at each sweep", async () => {
  const { clock, held, peer, server } = await scriptedServer();
  server.group.memory.resize(-1, 100 * MIB);
  await peer.send(...ids(17).map(hold));
  expect(held).toHaveLength(16);
  server.group.memory.resize(MIB, 100 * MIB);
  clock.advance(1000);
  await turns();
  expect(held).toHaveLength(17);
});

test("while a client has much unread, its calls and resumed handlers wait, but its streams go on", async () => {
  const { events, held, other, peer } = await backedUp();
  expect(other.hasMuchUnread).toBe(false);
  other.send(Buffer.alloc(0));
  other.inTurn(() => events.push("resumed"));
  await peer.send(hold(5), chat(7));
  expect([other.hasMuchUnread, events, held.map(({ id }) => id)]).toEqual([true, [], [7]]);
  await peer.send(h2.windowUpdate(3, 5));
  expect([events, held.map(({ id }) => id)]).toEqual([["resumed"], [7, 5]]);
});

test("a resumed handler goes on as soon as its client has caught up", async () => {
  const { events, other, peer } = await backedUp();
  other.send(Buffer.alloc(0));
  other.inTurn(() => events.push("resumed"));
  await peer.send();
  await peer.send(h2.windowUpdate(3, 5));
  expect(events).toEqual(["resumed"]);
});

test("a full queue pauses the socket, unless the responses need the client's WINDOW_UPDATE", async () => {
  const { connection, other, peer, server } = await backedUp();
  connection.queue.callsInFlight = 1024;
  server.group.memory.resize(MIB, -1);
  // With these calls the queue is full, because memory is tight. The connection's window is half used.
  const ignored = Array(64).fill(h2.data(5, Buffer.alloc(16_384)));
  await peer.send(h2.headers(5, h2.requestFields("/t.S/Missing")));
  expect(await peer.send(...ids(16, 7).map(hold), ...ignored)).toEqual([]);
  expect(peer.socket.isPaused()).toBe(true);
  other.send(Buffer.alloc(0));
  expect(await peer.send()).toEqual(["HEADERS 3 [:status=200 content-type=application/grpc]"]);
  expect(peer.socket.isPaused()).toBe(false);
});

test("waiting messages of streams get a turn of their own, which a chunk without them does not ask for", async () => {
  const { connection, server } = await scriptedServer();
  const clients: string[] = [];
  server.group.dispatcher.add = ({ account }) => void clients.push(account.client);
  connection.onData(filler(16_384));
  expect(clients).toEqual([]);
  connection.onData(Buffer.concat([hold(1), filler(16_384)]));
  expect(clients).toEqual(["address=local"]);
  connection.onData(chat(3));
  expect(clients).toEqual(["address=local", "streams of address=local"]);
});
