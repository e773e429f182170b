// Tests what client and server connections have in common: their opening frames, receive windows, the price of
// useless frames and of resets, backpressure from the socket, and how they close.

import { describe, expect, test, vi } from "vitest";
import { recordingLogger, turns } from "#testing";
import * as h2 from "../../../test/compatibility/http2/raw-client.js";
import { BUDGETS } from "../budgets.js";
import { cutLine, scriptedClient, scriptedServer } from "../testing/scripted-connections.js";
import type { TokenBucket } from "./abuse.js";
import { ErrorCode, Setting } from "./protocol.js";

const { data, END_STREAM, frame, message } = h2;
const MIB = 2 ** 20;
const bytes = (count: number): Buffer => Buffer.alloc(count);
const open = (id: number, method: string): Buffer => h2.headers(id, h2.requestFields(`/t.S/${method}`));
const hold = (id: number): Buffer => h2.call(id, "x", "/t.S/Hold");
const cancel = (id: number): Buffer => h2.rstStream(id, ErrorCode.Cancel);
const times = <T>(count: number, make: (id: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(2 * i + 1));
const FULL_FRAME = data(1, message(bytes(16_384 - 5)));
const WIDE_WINDOWS = [h2.settings([Setting.InitialWindowSize, 8 * MIB]), h2.windowUpdate(0, 8 * MIB)];
const IGNORE = { onMessage: () => {}, onEnd: () => {} };

function leaveTokens(bucket: TokenBucket, count: number): void {
  bucket.consume(Number.POSITIVE_INFINITY, 0);
  bucket.refill(count);
}

test.each([
  ["server", () => scriptedServer({ maxConcurrentStreams: 7 }), { [Setting.MaxConcurrentStreams]: 7 }],
  ["client", () => scriptedClient(), { [Setting.EnablePush]: 0 }],
])("a %s announces its limits, and enlarges the connection's window to 2 MiB", async (_role, start, own) => {
  const { greeting, peer } = await start();
  expect(greeting).toEqual(["SETTINGS", `WINDOW_UPDATE 0 ${2 * MIB - 65_535}`, "SETTINGS ACK"]);
  expect(peer.settings).toEqual({
    ...own,
    [Setting.InitialWindowSize]: MIB,
    [Setting.MaxHeaderListSize]: 65_536,
  });
});

describe("receive windows", () => {
  test("the connection's window is replenished when half of it is used, even by an ignored stream", async () => {
    const { peer, server } = await scriptedServer();
    await peer.send(open(1, "Missing"));
    const before = server.group.counters.bytesRead;
    expect(await peer.send(...times(63, () => FULL_FRAME), data(1, bytes(16_383)))).toEqual([]);
    expect(await peer.send(data(1, bytes(1)))).toEqual([`WINDOW_UPDATE 0 ${MIB}`]);
    expect(server.group.counters.bytesRead - before).toBe(MIB + 65 * 9);
  });

  test("a peer may use up the connection's window, but not exceed it", async () => {
    const { peer } = await scriptedServer();
    await peer.send(open(1, "Missing"));
    const window = times(128, () => FULL_FRAME);
    expect(await peer.send(...window)).toEqual([`WINDOW_UPDATE 0 ${2 * MIB}`]);
    expect(await peer.send(...window, data(1, bytes(1)))).toEqual([
      "GOAWAY 1 FLOW_CONTROL_ERROR [the connection's window is exceeded]",
    ]);
  });

  test("a peer may use up a stream's window, but not exceed it", async () => {
    const { connection, peer } = await scriptedClient();
    const call = await connection.stream("/t.S/Chat", IGNORE);
    call.hold();
    await peer.send(h2.headers(1, Object.entries({ ":status": "200", "content-type": "application/grpc" })));
    expect(await peer.send(...times(64, () => FULL_FRAME))).toEqual([`WINDOW_UPDATE 0 ${MIB}`]);
    expect(await peer.send(data(1, bytes(1)))).toEqual(["RST_STREAM 1 FLOW_CONTROL_ERROR"]);
    call.release();
    expect(await peer.send()).toEqual([]);
  });

  test("a server replenishes a stream's window from 8 KiB on, unless the request has ended", async () => {
    const { connection, held, peer } = await scriptedServer();
    expect(await peer.send(open(1, "Chat"), data(1, message(bytes(8182))))).toEqual([]);
    expect(await peer.send(data(1, message("")))).toEqual(["WINDOW_UPDATE 1 8192"]);
    expect(await peer.send(data(1, message(bytes(9000)), END_STREAM))).toEqual([]);
    connection.replenishStreamWindow(held[0], MIB);
    expect(await peer.send()).toEqual([]);
  });
});

describe("frames that carry no work", () => {
  const TOO_MANY = "GOAWAY 3 ENHANCE_YOUR_CALM [too many frames without work]";

  /** The server has reset stream 1, and is in the middle of a message on stream 3. */
  async function withTokens(count: number) {
    const scene = await scriptedServer();
    await scene.peer.send(open(1, "Missing"), open(3, "Chat"), data(3, message(bytes(500)).subarray(0, 5)));
    leaveTokens(scene.connection.abuse.idleFrames, count);
    return scene;
  }

  test.each([
    ["a frame of an unknown type", 1, frame(0xee, 0, 0), []],
    ["PRIORITY", 1, h2.priority(3, 1), []],
    [
      "a PRIORITY of the wrong size",
      1,
      frame(h2.PRIORITY, 0, 1, bytes(4)),
      ["RST_STREAM 1 FRAME_SIZE_ERROR"],
    ],
    ["SETTINGS", 50, h2.settings([Setting.InitialWindowSize, 65_535]), ["SETTINGS ACK"]],
    ["a SETTINGS ACK", 1, h2.settingsAck, []],
    ["PING", 1, h2.ping(), ["PING ACK [h2-tests]"]],
    ["GOAWAY", 1, frame(h2.GOAWAY, 0, 0, bytes(8)), []],
    ["WINDOW_UPDATE", 1, h2.windowUpdate(0, 1), []],
    ["DATA of 63 bytes", 1, data(3, bytes(63)), []],
    ["DATA for a stream that the server has reset", 1, data(1, bytes(100)), []],
  ])(
    "%s costs %i, and has no effect but to close the connection once the tokens are spent",
    async (_what, cost, input, response) => {
      const { log, peer } = await withTokens(2 * cost - 0.5);
      expect(await peer.send(input)).toEqual(response);
      expect(await peer.send(input)).toEqual([TOO_MANY]);
      expect(log).toEqual([cutLine("idle-frames", "too many frames without work")]);
    },
  );

  test.each([
    ["DATA of 64 bytes", data(3, bytes(64))],
    ["empty DATA that ends its stream", data(3, bytes(0), END_STREAM)],
  ])("%s is free", async (_what, input) => {
    const { log, peer } = await withTokens(0);
    await peer.send(input);
    expect(log).toEqual([]);
  });

  test("each message received and each DATA frame sent pays for eight of them", async () => {
    const { held, peer } = await withTokens(0);
    held[0].send(bytes(1));
    await peer.send(data(3, bytes(500)));
    expect(await peer.send(...times(16, () => h2.settingsAck))).toEqual([]);
    expect(await peer.send(h2.settingsAck)).toEqual([TOO_MANY]);
  });

  test.each([
    [50.5, []],
    [50.4, ["GOAWAY 199 ENHANCE_YOUR_CALM [too many frames without work]"]],
  ])("raising the windows of 100 streams costs half a token more (tokens: %f)", async (tokens, goaway) => {
    const { connection, peer } = await scriptedServer();
    await peer.send(...times(100, (id) => open(id, "Hold")));
    leaveTokens(connection.abuse.idleFrames, tokens);
    expect(await peer.send(h2.settings([Setting.InitialWindowSize, MIB]))).toEqual([
      "SETTINGS ACK",
      ...goaway,
    ]);
  });

  test("a client may reset each stream once that the server has closed first", async () => {
    const { connection, peer } = await scriptedServer();
    await peer.send(h2.call(1, "x", "/t.S/Echo"), hold(3), cancel(3), hold(5), cancel(5));
    connection.chargeIdleFrame(0);
    leaveTokens(connection.abuse.idleFrames, 0);
    expect(await peer.send(cancel(1))).toEqual([]);
    expect(await peer.send(cancel(3))).toEqual(["GOAWAY 5 ENHANCE_YOUR_CALM [too many frames without work]"]);
  });
});

describe("resets", () => {
  const tooMany = (lastId: number): string => `GOAWAY ${lastId} ENHANCE_YOUR_CALM [too many stream resets]`;

  test("cancelling all open calls is cheap, but cancelling their replacements costs a token each", async () => {
    const { connection, log, peer } = await scriptedServer();
    await peer.send(hold(1), hold(3));
    leaveTokens(connection.abuse.resets, 1.5);
    expect(await peer.send(cancel(1), cancel(3), hold(5))).toEqual([]);
    expect(await peer.send(cancel(5), hold(7))).toEqual([]);
    expect(await peer.send(cancel(7))).toEqual([tooMany(7)]);
    expect(log).toEqual([cutLine("stream-resets", "too many stream resets")]);
  });

  test("resetting a call that has had a response is free, and never pauses reading", async () => {
    const { connection, held, peer } = await scriptedServer();
    await peer.send(...times(BUDGETS.turnResets, hold));
    for (const call of held) call.send(bytes(0));
    await peer.send();
    leaveTokens(connection.abuse.resets, 0);
    connection.onData(Buffer.concat(times(BUDGETS.turnResets, cancel)));
    expect([peer.socket.isPaused(), connection.openStreams, await peer.send()]).toEqual([false, 0, []]);
  });

  test.each([
    ["WINDOW_UPDATE by 0", "PROTOCOL_ERROR", (id: number) => h2.windowUpdate(id, 0)],
    ["a window that overflows", "FLOW_CONTROL_ERROR", (id: number) => h2.windowUpdate(id, 2 ** 31 - 65_535)],
    ["DATA after the end", "STREAM_CLOSED", (id: number) => data(id, bytes(1))],
    ["HEADERS after the end", "STREAM_CLOSED", (id: number) => h2.headers(id)],
    ["a dependency on itself", "PROTOCOL_ERROR", (id: number) => h2.priority(id, id)],
  ])("%s cancels its call with %s, and costs a token", async (_what, code, provoke) => {
    const { connection, held, peer } = await scriptedServer();
    await peer.send(hold(1), hold(3));
    leaveTokens(connection.abuse.resets, 1);
    expect(await peer.send(provoke(1))).toEqual([`RST_STREAM 1 ${code}`]);
    expect(held.map(({ cancelled }) => cancelled)).toEqual([true, false]);
    expect(await peer.send(provoke(3))).toEqual([`RST_STREAM 3 ${code}`, tooMany(3)]);
  });

  test("after 200 resets, reading and dispatch rest until the next turn", async () => {
    const { connection, held, peer } = await scriptedServer();
    const malformed = times(400, (id) => h2.headers(2 * id + 1, []));
    for (const [round, first] of [0, 200].entries()) {
      connection.onData(Buffer.concat(malformed.slice(first, first + 199)));
      expect(peer.socket.isPaused()).toBe(false);
      connection.onData(Buffer.concat([malformed[first + 199], hold(4 * (first + 200) + 1)]));
      expect([peer.socket.isPaused(), held.length]).toEqual([true, round]);
      await turns();
      expect([peer.socket.isPaused(), held.length]).toEqual([false, round + 1]);
    }
  });

  test("a stream that is already closed is not reset again, and costs nothing", async () => {
    const { connection, held, peer } = await scriptedServer();
    await peer.send(hold(1));
    held[0].end();
    await peer.send();
    leaveTokens(connection.abuse.resets, 0);
    connection.streamError(held[0], ErrorCode.ProtocolError, "late");
    connection.resetStream(held[0], ErrorCode.Cancel);
    connection.forget(held[0]);
    expect([await peer.send(), held[0].cancelled, connection.group.headBytes]).toEqual([[], false, 0]);
  });

  test("a reset drops the queued output and the deadline of its stream", async () => {
    const { connection, held, peer } = await scriptedServer();
    const request = h2.headers(1, [...h2.requestFields("/t.S/Chat"), ["grpc-timeout", "1S"]]);
    await peer.send(h2.settings([Setting.InitialWindowSize, 0]), request);
    held[0].send(bytes(95));
    expect([connection.group.queuedBytes, held[0].dueAt]).toEqual([100, 2000]);
    await peer.send(cancel(1));
    expect([connection.group.queuedBytes, held[0].dueAt]).toEqual([0, Number.POSITIVE_INFINITY]);
  });
});

describe("output", () => {
  test("the responses of one turn leave together in the next", async () => {
    const { connection, held, peer } = await scriptedServer();
    await peer.send(hold(1), hold(3));
    const before = connection.out.bytesWritten;
    for (const call of held) call.reply(bytes(1));
    expect([connection.out.bytesWritten, connection.group.dirty.length]).toEqual([before, 1]);
    expect(await peer.send()).toHaveLength(6);
  });

  test("a long response is written in turns of 256 KiB", async () => {
    const { connection, held, peer } = await scriptedServer();
    await peer.send(...WIDE_WINDOWS, hold(1));
    held[0].reply(bytes(MIB - 5));
    const sent = [connection.sender.bytesSent];
    for (let turn = 0; turn < 5; turn++) {
      await turns(1);
      sent.push(connection.sender.bytesSent);
    }
    expect(sent.map((count) => count / 1024)).toEqual([256, 256, 512, 768, 1024, 1024]);
  });

  test("a socket that buffers 512 KiB gets no more output and is not read, until it has drained", async () => {
    const { connection, held, peer } = await scriptedServer();
    await peer.send(...WIDE_WINDOWS, hold(1));
    peer.stopReading();
    held[0].reply(bytes(MIB - 5));
    await peer.send();
    expect([connection.sender.bytesSent, peer.socket.isPaused()]).toEqual([MIB / 2, true]);
    peer.startReading();
    expect((await peer.send()).at(-1)).toBe("HEADERS 1 [grpc-status=0 grpc-message=] END");
    expect(peer.socket.isPaused()).toBe(false);
  });

  test.each([
    ["without TLS", {}, 0],
    [
      "with TLS, whose buffers stay as large as the largest read and write",
      { encrypted: true, bytesRead: 500 },
      500 + 17,
    ],
    ["with TLS, after much input", { encrypted: true, bytesRead: MIB }, 65_535 + 17],
  ])("a connection holds its buffers, queues and streams, %s", async (_how, socketProperties, tlsBytes) => {
    const { connection, peer } = await scriptedClient({}, socketProperties);
    await peer.send(h2.settings([Setting.InitialWindowSize, 0]));
    for (let i = 0; i < 2; i++) (await connection.stream("/t.S/Chat", IGNORE)).send(bytes(95));
    await peer.send();
    peer.stopReading();
    // The acknowledgement takes 17 bytes.
    await peer.send(h2.ping());
    peer.socket.pause().push(bytes(7));
    expect(connection.remoteSocket).toBe(peer.socket);
    expect(connection.heldBytes).toBe(tlsBytes + 17 + 7 + 2 * 100 + 2 * 1024);
  });
});

describe("closing", () => {
  test.each([
    ["the peer closed the connection", "end"],
    ["the connection was closed", "close"],
  ])("open calls fail with %j at the socket's event %j", async (reason, event) => {
    const { clock, connection, peer } = await scriptedClient();
    const outcome = connection.unary("/t.S/Hold", bytes(0)).catch((error) => error.message);
    peer.socket.emit(event);
    expect([await outcome, peer.socket.destroyed, clock.pending]).toEqual([reason, true, 0]);
    expect(await peer.send()).toEqual([]);
  });

  test("an error of the socket is logged for debugging, and the owner learns once of the close", async () => {
    const [{ logger, lines }, debug] = [recordingLogger(), vi.fn()];
    const { connection, events, peer } = await scriptedServer({ logger: { ...logger, debug } });
    connection.attachment = { onClosed: () => void events.push("closed") };
    peer.socket.emit("end");
    peer.socket.emit("error", new Error("read ECONNRESET"));
    await turns();
    connection.cut("socket-stalled", "too late");
    expect(debug.mock.calls).toEqual([
      ["connection error", { "remote-addr": "@", error: "read ECONNRESET" }],
    ]);
    expect(lines).toEqual([]);
    expect(events).toEqual(["closed"]);
  });

  test("a closed connection drops the input that its socket has buffered", async () => {
    const { connection, peer } = await scriptedServer();
    const unread = [bytes(1), bytes(1)];
    peer.socket.read = () => unread.pop() ?? null;
    connection.destroy("closed");
    expect(unread).toEqual([]);
  });

  test("only the first reason to close a connection is sent and logged", async () => {
    const { connection, log, peer } = await scriptedServer();
    connection.connectionError(ErrorCode.InternalError, "first");
    connection.connectionError(ErrorCode.ProtocolError, "second");
    connection.shutdown(ErrorCode.NoError, "third");
    expect(await peer.send()).toEqual(["GOAWAY 0 INTERNAL_ERROR [first]"]);
    connection.cut("socket-stalled", "fourth");
    expect([log, peer.socket.destroyed]).toEqual([[cutLine("protocol-error", "first")], true]);
  });

  test("after its GOAWAY, a connection stays open until its reader has made no progress for 20 s", async () => {
    const { clock, connection, peer } = await scriptedServer();
    peer.stopReading();
    await peer.send(h2.ping());
    connection.shutdown(ErrorCode.NoError, "");
    clock.advance(15_000);
    peer.readOneWrite();
    clock.advance(20_000);
    expect(peer.socket.destroyed).toBe(false);
    clock.advance(1000);
    expect(peer.socket.destroyed).toBe(true);
  });

  test("a connection lingers for a second after a slow reader has taken the last byte", async () => {
    const { clock, connection, peer } = await scriptedServer();
    peer.stopReading();
    connection.shutdown(ErrorCode.NoError, "");
    clock.advance(5000);
    peer.readOneWrite();
    clock.advance(1000);
    expect(peer.socket.destroyed).toBe(false);
    clock.advance(1000);
    expect(peer.socket.destroyed).toBe(true);
  });

  test("a client disconnects from a server that has read nothing for 20 s, but not from an idle one", async () => {
    const { clock, log, peer } = await scriptedClient();
    clock.advance(30_000);
    peer.stopReading();
    await peer.send(h2.ping());
    clock.advance(10_000);
    // More output is no progress.
    await peer.send(h2.ping());
    clock.advance(10_000);
    expect(log).toEqual([]);
    clock.advance(1000);
    expect([log, peer.socket.destroyed]).toEqual([
      [cutLine("socket-stalled", "the peer does not read")],
      true,
    ]);
  });
});
