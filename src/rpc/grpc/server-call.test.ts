// Tests a server's call as its handler sees it: its messages, its deadline, its errors, and the price of its reset.

import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { Panic } from "#base";
import { StatusCode } from "#proto";
import * as h2 from "../../../test/compatibility/http2/raw-client.js";
import { ErrorCode, Setting } from "../http2/protocol.js";
import { scriptedServer } from "../testing/scripted-connections.js";
import type { ServerCall } from "./server-call.js";

const { data, END_HEADERS, END_STREAM, message } = h2;
const open = (method: string, more: Record<string, string> = {}, flags = END_HEADERS): Buffer =>
  h2.headers(1, [...h2.requestFields(`/t.S/${method}`), ...Object.entries(more)], flags);
const compressed = (body: Buffer): Buffer => Buffer.concat([Buffer.of(1), h2.uint32(body.length), body]);
const X = data(1, message("x"));
const CANCEL = h2.rstStream(1, ErrorCode.Cancel);
const CLOSED_WINDOWS = h2.settings([Setting.InitialWindowSize, 0]);
const failure = (code: StatusCode, text: string): string =>
  `HEADERS 1 [:status=200 content-type=application/grpc grpc-status=${code} grpc-message=${text}] END`;
const INTERNAL = failure(StatusCode.Internal, "internal error");

test.each([
  ["that has just been dispatched", [open("Hold"), X], 999, 1],
  ["that has been open for a second", [open("Hold"), X], 1000, 0.01],
  ["before half of its timeout", [open("Hold", { "grpc-timeout": "400m" }), X], 199, 1],
  ["after half of its timeout", [open("Hold", { "grpc-timeout": "400m" }), X], 200, 0],
  ["whose handler has not run", [open("Hold", { "grpc-timeout": "400m" })], 200, 0.2],
  ["that streams", [open("Chat")], 0, 1],
  ["that streams with no time at all", [open("Chat", { "grpc-timeout": "0m" })], 0, 0],
])("the price of resetting a call %s", async (_what, frames, ms, cost) => {
  const { clock, connection, peer } = await scriptedServer();
  await peer.send(...frames);
  const call = connection.streams.get(1)!;
  if (ms > 0) clock.advance(ms);
  expect(call.resetCost).toBe(cost);
});

test("a unary call ignores further messages, in the same frame and in later ones", async () => {
  const { held, peer, server } = await scriptedServer();
  await peer.send(open("Hold"), data(1, Buffer.concat([message("a"), message("bb"), Buffer.of(0)])));
  expect(await peer.send(data(1, message("ccc"), END_STREAM))).toEqual([]);
  expect(held.map(({ messageBytes, messagesReceived }) => [messageBytes, messagesReceived])).toEqual([
    [1, 1],
  ]);
  expect(server.group.counters.messageBytesReceived).toBe(1);
});

test.each([
  ["without a length", {}],
  ["with the length 0", { "content-length": "0" }],
])("a unary request %s that ends with its headers fails with EOF", async (_what, fields) => {
  const { peer } = await scriptedServer();
  const request = open("Hold", fields, END_HEADERS | END_STREAM);
  expect(await peer.send(request)).toEqual([failure(StatusCode.Unknown, "EOF")]);
});

test("a stream learns of the half-close once, after its last waiting message", async () => {
  const { events, peer, server } = await scriptedServer();
  const body = Buffer.concat([compressed(gzipSync("abc")), message("de")]);
  await peer.send(open("Chat", { "grpc-encoding": "gzip" }), data(1, body, END_STREAM));
  expect(events).toEqual(["message of 3", "message of 2", "half-close"]);
  expect(server.group.counters.messageBytesReceived).toBe(5);
});

test("a corrupt message cancels a stream once, and nothing that waited behind it is delivered", async () => {
  const { events, held, peer } = await scriptedServer();
  await peer.send(CLOSED_WINDOWS, open("Chat", { "grpc-encoding": "gzip" }));
  held[0].send(Buffer.of(1));
  await peer.send(data(1, Buffer.concat([compressed(Buffer.alloc(20)), message("next")]), END_STREAM));
  await peer.send(CANCEL);
  expect([events, held[0].method.stats.handled.flatMap((count, code) => Array(count).fill(code))]).toEqual([
    ["cancel"],
    [StatusCode.Internal],
  ]);
});

test("the meter of a call gets its messages, and the time of its handlers", async () => {
  const { clock, events, peer, server } = await scriptedServer();
  const record = (what: string) => (amount: number) => void events.push(`${what} ${amount}`);
  const meter = { onReceived: record("received"), onSent: record("sent"), onWorked: record("worked") };
  const work = (call: ServerCall, ms: number): void => {
    call.meter = meter;
    clock.advance(ms);
    call.send(Buffer.from("-abc-"), 1, 4);
  };
  server.register("t.S", "Hold", "serverStream", (call) => work(call, 2));
  server.register("t.S", "Chat", "bidi", (call) => ({ onMessage: () => work(call, 1) }));
  await peer.send(open("Hold"), X);
  await peer.send(h2.call(3, "hi", "/t.S/Chat"));
  expect(events).toEqual(["sent 3", "worked 2", "sent 3", "received 2", "worked 1"]);
});

test("the deadline of a unary call fails it while its handler works", async () => {
  const { clock, held, peer } = await scriptedServer();
  await peer.send(open("Hold", { "grpc-timeout": "50m" }), data(1, message("x"), END_STREAM));
  clock.advance(50);
  expect(await peer.send()).toEqual([failure(StatusCode.DeadlineExceeded, "context deadline exceeded")]);
  expect(held[0].cancelled).toBe(true);
});

test.each([
  ["has no timeout", [open("Chat")]],
  ["has its response at once", [open("Echo", { "grpc-timeout": "50m" }), X]],
])("a call that %s sets no timer beside the sweep", async (_what, frames) => {
  const { clock, peer } = await scriptedServer();
  await peer.send(...frames);
  expect(clock.pending).toBe(1);
});

test("a deadline does not cancel a call whose response only waits for its window", async () => {
  const { clock, events, held, peer } = await scriptedServer();
  await peer.send(CLOSED_WINDOWS, open("Chat", { "grpc-timeout": "50m" }));
  held[0].audit = { onEnded: (code, text) => void events.push(`ended with ${code} [${text}]`) };
  held[0].send(Buffer.of(1));
  held[0].end();
  clock.advance(50);
  await peer.send(X);
  expect([held[0].cancelled, events]).toEqual([false, ["ended with 0 []"]]);
});

test("a Panic goes to the server's owner and fails the call, or is thrown if the owner takes none", async () => {
  const panic = new Panic("corrupt");
  const throwPanic = (): void => {
    throw panic;
  };
  const panics: Panic[] = [];
  const owned = await scriptedServer({ onPanic: (one) => void panics.push(one) });
  const alone = await scriptedServer();
  for (const { server } of [owned, alone]) server.register("t.S", "Hold", "unary", throwPanic);
  const call = h2.call(1, "x", "/t.S/Hold");
  expect([await owned.peer.send(call), panics, owned.log]).toEqual([[INTERNAL], [panic], []]);
  expect(() => alone.connection.onData(call)).toThrow(panic);
});

test.each([
  ["an error", new TypeError("a bug"), expect.stringMatching(/a bug\n\s+at /)],
  ["a string", "a bug", "a bug"],
])("%s that a resumed handler throws is logged, and fails the call", async (_what, thrown, error) => {
  const { held, log, peer } = await scriptedServer();
  await peer.send(h2.call(1, "x", "/t.S/Hold"));
  held[0].inTurn(() => {
    throw thrown;
  });
  expect(await peer.send()).toEqual([INTERNAL]);
  expect(log).toEqual([["a handler failed", { method: "/t.S/Hold", error }]]);
});

test("a message in pieces leaves its stream open, tells the writer to wait, and may not exceed its length", async () => {
  const { held, peer } = await scriptedServer();
  await peer.send(CLOSED_WINDOWS, open("Chat"));
  const [call] = held;
  call.beginPieces(65_536);
  expect([call.writePiece(Buffer.alloc(65_530)), call.writePiece(Buffer.alloc(6))]).toEqual([true, false]);
  expect(() => call.writePiece(Buffer.alloc(1))).toThrow("a reply in pieces is not longer than announced");
  expect(call.ended).toBe(false);
});

test("the last piece of a reply returns false, because the call is over", async () => {
  const { held, peer } = await scriptedServer();
  await peer.send(open("Hold"), X);
  held[0].beginReply(2);
  expect([1, 2].map((byte) => held[0].writePiece(Buffer.of(byte)))).toEqual([true, false]);
});

test.each([
  ["Hold", 0],
  ["Chat", 6],
])("of the queued output of %s, %i bytes count as paced by the client", async (method, pacedBytes) => {
  const { connection, held, peer } = await scriptedServer();
  await peer.send(CLOSED_WINDOWS, open(method), X);
  held[0].send(Buffer.of(1));
  expect(connection.sender).toMatchObject({ queuedBytes: 6, pacedBytes });
});
