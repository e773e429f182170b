// Tests the defaults of a server, the kinds of its methods, and which connections it accepts and dismisses.

import { Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { ManualClock } from "#testing";
import * as h2 from "../../../test/compatibility/http2/raw-client.js";
import { scriptedServer } from "../testing/scripted-connections.js";
import { ScriptedPeer } from "../testing/scripted-peer.js";
import { RpcServer } from "./server.js";

const MIB = 2 ** 20;

test("the defaults are those of Go's gRPC and of etcd's keepalive flags", () => {
  expect(new RpcServer().options).toMatchObject({
    maxReceiveBytes: 4_194_304,
    maxSendBytes: 2_147_483_647,
    keepaliveMinTimeMs: 5000,
    keepalivePermitWithoutStream: false,
    keepaliveIntervalMs: 2 * 60 * 60 * 1000,
    keepaliveTimeoutMs: 20_000,
  });
  expect(new RpcServer({ keepalivePermitWithoutStream: true }).options.keepalivePermitWithoutStream).toBe(
    true,
  );
});

test.each([
  [0, 131_072],
  [2 ** 32 - 1, 131_072],
  [100, 100],
])("a limit of %i concurrent streams becomes %i", (maxConcurrentStreams, limit) => {
  expect(new RpcServer({ maxConcurrentStreams }).options.maxConcurrentStreams).toBe(limit);
});

test.each([
  ["unary", undefined, true, true],
  ["unary", true, true, false],
  ["serverStream", undefined, true, false],
  ["clientStream", undefined, false, false],
  ["bidi", undefined, false, false],
] as const)(
  "a %s method (waits for others: %s) takes one message: %s, and is bounded: %s",
  (kind, waits, takesOneMessage, isBounded) => {
    const method = new RpcServer().register("t.S", "M", kind, () => {}, waits);
    expect(method).toMatchObject({ takesOneMessage, isBounded, isUrgent: false });
    expect(method.stats.handled).toEqual(Array(17).fill(0));
  },
);

test.each([
  ["a connection from the network is admitted by default", true, undefined, false],
  ["a connection from the network may be rejected", true, () => false, true],
  ["a connection in memory is never rejected", false, () => false, false],
])("%s", (_title, isNetwork, admits, isClosed) => {
  const server = new RpcServer({ clock: new ManualClock() });
  if (admits !== undefined) server.admits = admits;
  const socket = isNetwork ? new Socket() : new ScriptedPeer().socket;
  onTestFinished(() => server.close());
  const connection = server.accept(socket);
  expect([socket.destroyed, connection.tracked === connection]).toEqual([isClosed, isNetwork && !isClosed]);
});

test("a connection that arrives during a graceful stop is told to leave", async () => {
  const { server } = await scriptedServer();
  void server.stop(60_000);
  const late = new ScriptedPeer();
  server.accept(late.socket);
  expect(await late.send()).toContain("GOAWAY 2147483647 NO_ERROR [graceful_stop]");
});

test("a dismissed connection gets its reason, and is closed at once together with its relay", async () => {
  const { connection, events, log, peer } = await scriptedServer();
  const relay = { socket: new Socket(), outputBytes: 0, onCut: () => void events.push("relay cut") };
  connection.relay = relay;
  expect([connection.remoteSocket === relay.socket, connection.tracked === connection]).toEqual([true, true]);
  connection.dismiss("too many connections");
  expect(await peer.send()).toEqual(["GOAWAY 0 NO_ERROR [too many connections]"]);
  expect([peer.socket.destroyed, events, log]).toEqual([true, ["relay cut"], []]);
});

test("a connection holds its waiting requests, its relay's output, and the backlog of its handlers", async () => {
  const { connection, held, peer } = await scriptedServer();
  await peer.send(h2.call(1, "x", "/t.S/Hold"));
  const before = connection.heldBytes;
  connection.memory.waiting.add(1);
  connection.relay = { socket: peer.socket, outputBytes: 20, onCut: () => {} };
  held[0].observer = { backlogBytes: 300 };
  expect(connection.heldBytes - before).toBe(321);
  connection.relay = undefined;
  connection.dismiss("");
});

/** The request's six fields take 957 bytes. With the token, its headers take `bytes`. */
function headersOf(id: number, bytes: number): Buffer[] {
  const block = h2.block([...h2.requestFields("/t.S/Chat"), ["token", String(id).repeat(bytes - 957 - 149)]]);
  const [first, rest] = [block.subarray(0, 16_384), block.subarray(16_384)];
  return [h2.frame(h2.HEADERS, 0, id, first), h2.frame(h2.CONTINUATION, h2.END_HEADERS, id, rest)];
}

test.each([
  [
    "opens if the headers of its connection stay within 64 KiB, whatever other connections hold",
    600 * MIB,
    5536,
    3,
  ],
  [
    "opens beyond those 64 KiB if the headers of all connections stay within 512 MiB",
    512 * MIB - 65_537,
    5537,
    3,
  ],
  [
    "does not open if its headers exceed both the 64 KiB of its connection and the 512 MiB of all",
    512 * MIB - 65_536,
    5537,
    2,
  ],
])("a stream %s", async (_when, othersBytes, lastBytes, opened) => {
  const { held, peer, server } = await scriptedServer();
  server.group.headBytes = othersBytes;
  await peer.send(...headersOf(1, 30_000), ...headersOf(3, 30_000));
  expect(server.group.headBytes - othersBytes).toBe(60_000);
  await peer.send(...headersOf(5, lastBytes));
  expect(held).toHaveLength(opened);
});

test("a stream whose header list exceeds the announced limit is reset", async () => {
  const { peer } = await scriptedServer();
  // The static entry 16 is accept-encoding, and counts 60 bytes.
  const bomb = h2.frame(h2.HEADERS, h2.END_HEADERS, 1, Buffer.alloc(1100, 0x90));
  expect(await peer.send(bomb)).toEqual(["RST_STREAM 1 ENHANCE_YOUR_CALM"]);
});

test("calls with the same headers share their metadata, so that what is derived from it is cached", async () => {
  const { held, peer, server } = await scriptedServer();
  await peer.send(h2.call(1, "x", "/t.S/Hold"), h2.call(3, "x", "/t.S/Hold"));
  expect([held[0].metadata === held[1].metadata, server.group.counters.streamsOpened]).toEqual([true, 2]);
});
