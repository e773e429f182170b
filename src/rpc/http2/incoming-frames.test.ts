// Tests how frames are interpreted where client and server differ, or where a limit of this module applies: the
// first frame, header blocks in several frames, padding, and SETTINGS.

import { expect, test } from "vitest";
import { StatusCode } from "#proto";
import * as h2 from "../../../test/compatibility/http2/raw-client.js";
import { cutLine, scriptedClient, scriptedServer } from "../testing/scripted-connections.js";
import { ScriptedPeer } from "../testing/scripted-peer.js";
import { Setting } from "./protocol.js";

const { CONTINUATION, data, END_HEADERS, END_STREAM, frame, HEADERS, PADDED, PRIORITY_FLAG } = h2;
const bytes = (count: number): Buffer => Buffer.alloc(count);
const CHAT = h2.block(h2.requestFields("/t.S/Chat"));
const GOAWAY = frame(h2.GOAWAY, 0, 0, bytes(8));

test.each([
  ["not an HTTP/2 preface", [Buffer.from("GET / HTTP/1.1\r\n")]],
  ["the first frame is not SETTINGS", [h2.PREFACE, h2.ping()]],
  ["the first frame is not SETTINGS", [h2.PREFACE, h2.settingsAck]],
  ["the first frame is not SETTINGS", [h2.PREFACE, GOAWAY]],
])("a client that begins in the wrong way is told %j (%#)", async (reason, input) => {
  const { server } = await scriptedServer();
  const peer = new ScriptedPeer();
  server.accept(peer.socket);
  expect((await peer.send(...input)).at(-1)).toBe(`GOAWAY 0 PROTOCOL_ERROR [${reason}]`);
});

test("HTTP/1 on an established connection closes it without a GOAWAY", async () => {
  const { log, peer } = await scriptedServer();
  expect(await peer.send(Buffer.from("GET / HTTP/1.1\r\n"))).toEqual([]);
  expect([log, peer.socket.destroyed]).toEqual([[cutLine("protocol-error", "not HTTP/2")], true]);
});

test.each([
  [
    "padding",
    [frame(HEADERS, END_HEADERS | PADDED, 1, Buffer.concat([Buffer.of(2), CHAT, Buffer.of(128, 128)]))],
  ],
  [
    "a priority",
    [frame(HEADERS, END_HEADERS | PRIORITY_FLAG, 1, Buffer.concat([h2.priorityPayload(3), CHAT]))],
  ],
  [
    "only a priority in its first frame",
    [frame(HEADERS, PRIORITY_FLAG, 1, h2.priorityPayload(3)), frame(CONTINUATION, END_HEADERS, 1, CHAT)],
  ],
])("a header block with %s opens a call, and padding is no part of its message", async (_what, head) => {
  const { events, peer } = await scriptedServer();
  const padded = Buffer.concat([Buffer.of(3), h2.message("hi"), bytes(3)]);
  expect(await peer.send(...head, data(1, padded, PADDED | END_STREAM))).toEqual([]);
  expect(events).toEqual(["message of 2", "half-close"]);
});

test.each([
  ["HEADERS", frame(HEADERS, END_HEADERS | PADDED | PRIORITY_FLAG, 1, Buffer.of(1))],
  ["empty DATA", data(1, bytes(0), PADDED)],
])("%s without room for the padding is a connection error", async (_what, input) => {
  const { peer } = await scriptedServer();
  expect(await peer.send(input)).toEqual(["GOAWAY 0 PROTOCOL_ERROR [padding exceeds the frame]"]);
});

/** Sends `block` in a HEADERS frame that ends the stream, and this many CONTINUATION frames. */
function spread(block: Buffer, continuations: number): Buffer[] {
  return Array.from({ length: continuations + 1 }, (_, i) => {
    const flags = (i === 0 ? END_STREAM : 0) | (i === continuations ? END_HEADERS : 0);
    return frame(i === 0 ? HEADERS : CONTINUATION, flags, 1, block.subarray(i * 16_384, (i + 1) * 16_384));
  });
}

/** Each byte 0x20 is an update of the table's size, which adds nothing to the header list. */
const blockOf = (size: number): Buffer => Buffer.concat([Buffer.alloc(size - CHAT.length, 0x20), CHAT]);

test.each([
  ["32 CONTINUATION frames", spread(CHAT, 32), spread(CHAT, 33)],
  ["64 KiB", spread(blockOf(65_536), 4), spread(blockOf(65_537), 4)],
])("a header block may have %s, and no more", async (_limit, within, beyond) => {
  const served = await scriptedServer();
  expect(await served.peer.send(...within, h2.ping())).toEqual(["PING ACK [h2-tests]"]);
  expect(served.events).toEqual(["half-close"]);
  const { log, peer } = await scriptedServer();
  expect(await peer.send(...beyond)).toEqual(["GOAWAY 0 ENHANCE_YOUR_CALM [a header block is too long]"]);
  expect(log).toEqual([cutLine("header-block", "a header block is too long")]);
});

test("a CONTINUATION for another stream is a connection error", async () => {
  const { peer } = await scriptedServer();
  expect(await peer.send(frame(HEADERS, 0, 1), frame(CONTINUATION, END_HEADERS, 3, CHAT))).toEqual([
    "GOAWAY 0 PROTOCOL_ERROR [a frame inside a header block]",
  ]);
});

test.each([
  ["a header block that cannot be decoded", Buffer.of(0x80), "GOAWAY 0 COMPRESSION_ERROR [HPACK]"],
  ["a valid header block", CHAT, "RST_STREAM 1 PROTOCOL_ERROR"],
])("HEADERS that depend on their own stream, with %s, cause one error", async (_what, block, error) => {
  const { peer } = await scriptedServer();
  const payload = Buffer.concat([h2.priorityPayload(1), block]);
  expect(await peer.send(frame(HEADERS, END_HEADERS | PRIORITY_FLAG, 1, payload))).toEqual([error]);
});

test.each([
  ["DATA on an idle stream", data(2, bytes(1))],
  ["RST_STREAM on an idle stream", h2.rstStream(2, 0)],
  ["HEADERS on a closed stream", h2.headers(1)],
])("a stream that the client has skipped or may not open gives the error %j", async (reason, input) => {
  const { peer } = await scriptedServer();
  await peer.send(frame(HEADERS, END_HEADERS, 3, CHAT));
  expect(await peer.send(input)).toEqual([`GOAWAY 3 PROTOCOL_ERROR [${reason}]`]);
});

test("a client may enable push, which the server never uses", async () => {
  const { peer } = await scriptedServer();
  expect(await peer.send(h2.settings([Setting.EnablePush, 1]))).toEqual(["SETTINGS ACK"]);
});

test.each<[string, [number, number][], boolean]>([
  ["a lower table limit", [[Setting.HeaderTableSize, 4095]], true],
  ["the same table limit", [[Setting.HeaderTableSize, 4096]], false],
  [
    "a table limit that rises and falls",
    [
      [Setting.HeaderTableSize, 9000],
      [Setting.HeaderTableSize, 5000],
    ],
    true,
  ],
  ["another setting", [[Setting.MaxHeaderListSize, 1]], false],
])("whether the next header block owes a size update after %s", async (_what, settings, isOwed) => {
  const { connection, peer } = await scriptedServer();
  await peer.send(h2.settings(...settings));
  expect(connection.out.owesTableUpdate).toBe(isOwed);
});

test("a larger initial window resumes the streams that wait, unless one of their windows overflows", async () => {
  const { peer } = await scriptedServer();
  const initial = (size: number): Buffer => h2.settings([Setting.InitialWindowSize, size]);
  await peer.send(initial(5), h2.call(1, "abc", "/t.S/Echo"), frame(HEADERS, END_HEADERS, 3, CHAT));
  expect(await peer.send(h2.windowUpdate(3, 1), initial(7))).toEqual(["SETTINGS ACK", "DATA 1 [ab]"]);
  expect((await peer.send(initial(2 ** 31 - 1))).at(-1)).toBe(
    "GOAWAY 3 FLOW_CONTROL_ERROR [a stream's window overflows]",
  );
});

test("only the first SETTINGS make a client's connection usable, and unknown settings limit nothing", async () => {
  const { connection, peer } = await scriptedClient();
  connection.onUsable = expect.unreachable;
  await peer.send(h2.settings([0xabc, 0]));
  const outcome = connection.unary("/t.S/Echo", bytes(0)).catch((error) => error.code);
  expect(connection.openStreams).toBe(1);
  connection.close();
  expect(await outcome).toBe(StatusCode.Unavailable);
});

test("a client acknowledges any number of pings", async () => {
  const { peer } = await scriptedClient();
  expect(await peer.send(...Array(5).fill(h2.ping()))).toEqual(Array(5).fill("PING ACK [h2-tests]"));
});

test.each([
  ["too-many-pings", "too_many_pings", Array(4).fill(h2.ping())],
  ["idle-frames", "too many settings", [frame(h2.SETTINGS, 0, 0, bytes(6 * 33))]],
])("the reason %s is logged with the detail %j", async (reason, detail, input) => {
  const { log, peer } = await scriptedServer();
  await peer.send(...input);
  expect(log).toEqual([cutLine(reason, detail)]);
});
