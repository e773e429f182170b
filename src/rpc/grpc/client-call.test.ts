// Tests how a client's call ends and what the client sends, for each kind of response from a scripted server.

import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { SILENT } from "#base";
import { ErrRequestMemory, StatusCode } from "#proto";
import { ManualClock } from "#testing";
import * as h2 from "../../../test/compatibility/http2/raw-client.js";
import { BUDGETS } from "../budgets.js";
import { ConnectionGroup } from "../http2/connection-group.js";
import { ErrorCode, Setting } from "../http2/protocol.js";
import { ScriptedPeer } from "../testing/scripted-peer.js";
import type { CallStatus } from "./call-status.js";
import type { ClientObserver } from "./client-call.js";
import { ClientConnection } from "./client-connection.js";

const { data, END_HEADERS, END_STREAM, message } = h2;
const MAX_BYTES = 100_000;
const GRPC = { ":status": "200", "content-type": "application/grpc" };
const head = (fields: Record<string, string>): Buffer => h2.headers(1, Object.entries(fields));
const last = (fields: Record<string, string>): Buffer =>
  h2.headers(1, Object.entries(fields), END_HEADERS | END_STREAM);
const HEAD = head(GRPC);
const OK = last({ "grpc-status": "0" });
const HI = data(1, message("hi"));

async function connect() {
  const [peer, clock] = [new ScriptedPeer(), new ManualClock()];
  const connection = new ClientConnection(peer.socket, new ConnectionGroup(clock, SILENT), {
    authority: "member:2379",
    scheme: "https",
    maxReceiveBytes: MAX_BYTES,
    maxSendBytes: MAX_BYTES,
    keepaliveTimeMs: 0,
    keepaliveTimeoutMs: 0,
  });
  await peer.send(h2.settings());
  return { peer, clock, connection };
}

/** Opens a streaming call, and records what its observer is told. */
async function open(overrides: Partial<ClientObserver> = {}) {
  const { peer, connection } = await connect();
  const messages: string[] = [];
  const ends: CallStatus[] = [];
  const call = await connection.stream("/t.S/Chat", {
    onMessage: (bytes) => void messages.push(Buffer.from(bytes).toString()),
    onEnd: (status) => void ends.push(status),
    ...overrides,
  });
  await peer.send();
  return { peer, connection, call, messages, ends };
}

const PACKED = gzipSync("hi");
const COMPRESSED = data(1, Buffer.concat([Buffer.of(1), h2.uint32(PACKED.length), PACKED]));

test.each([
  ["plain", [HEAD, HI, OK]],
  ["compressed", [head({ ...GRPC, "grpc-encoding": "gzip" }), COMPRESSED, OK]],
  ["of a declared length", [head({ ...GRPC, "content-length": "7" }), HI, OK]],
  ["preceded by informational ones", [head({ ":status": "100" }), head({ ":status": "199" }), HEAD, HI, OK]],
  ["of a subtype of gRPC", [head({ ...GRPC, "content-type": "application/grpc+proto" }), HI, OK]],
])("a response that is %s completes the call without a reset", async (_what, frames) => {
  const { peer, connection, call, messages, ends } = await open();
  call.end();
  call.end();
  expect(call.send(Buffer.from("late"))).toBe(false);
  expect(await peer.send(...frames)).toEqual(["DATA 1 [] END"]);
  expect([messages, connection.openStreams]).toEqual([["hi"], 0]);
  expect(ends).toEqual([{ code: StatusCode.OK, message: "", unprocessed: false }]);
});

const MALFORMED = [
  StatusCode.Internal,
  "stream terminated by RST_STREAM with error code: PROTOCOL_ERROR",
  "PROTOCOL_ERROR",
] as const;

test.each<[string, Buffer[], StatusCode, string, string]>([
  [
    "an error in the trailers",
    [HEAD, last({ "grpc-status": "16", "grpc-message": "a%20b" })],
    StatusCode.Unauthenticated,
    "a b",
    "NO_ERROR",
  ],
  ["only trailers", [last({ ...GRPC, "grpc-status": "0" })], StatusCode.OK, "", "NO_ERROR"],
  [
    "a gRPC status beside an HTTP error",
    [last({ ":status": "503", "grpc-status": "0" })],
    StatusCode.OK,
    "",
    "NO_ERROR",
  ],
  ["an undefined status", [HEAD, last({ "grpc-status": "17" })], StatusCode.Unknown, "", "NO_ERROR"],
  ["a status that is no number", [HEAD, last({ "grpc-status": "+1" })], StatusCode.Unknown, "", "NO_ERROR"],
  [
    "trailers without a status",
    [HEAD, last({ a: "b" })],
    StatusCode.Internal,
    "no grpc-status in the trailers",
    "NO_ERROR",
  ],
  ["only headers", [last(GRPC)], StatusCode.Internal, "no grpc-status in the trailers", "NO_ERROR"],
  [
    "no trailers",
    [HEAD, data(1, message("hi"), END_STREAM)],
    StatusCode.Internal,
    "server closed the stream without sending trailers",
    "NO_ERROR",
  ],
  [
    "half a message",
    [HEAD, data(1, message("hi").subarray(0, 6)), OK],
    StatusCode.Internal,
    "unexpected EOF",
    "NO_ERROR",
  ],
  [
    "half a message and an error",
    [HEAD, data(1, message("hi").subarray(0, 6)), last({ "grpc-status": "4", "grpc-message": "late" })],
    StatusCode.DeadlineExceeded,
    "late",
    "NO_ERROR",
  ],
  [
    "too large a message",
    [HEAD, data(1, message(Buffer.alloc(MAX_BYTES + 1)).subarray(0, 5))],
    StatusCode.ResourceExhausted,
    "grpc: received message larger than max (100001 vs. 100000)",
    "CANCEL",
  ],
  [
    "compression without an encoding",
    [HEAD, COMPRESSED],
    StatusCode.Internal,
    "grpc: compressed flag set with identity or empty encoding",
    "CANCEL",
  ],
  ["trailers that do not end it", [HEAD, head({ "grpc-status": "0" })], ...MALFORMED],
  ["headers without an HTTP status, twice", [head({ a: "b" }), head({ a: "b" })], ...MALFORMED],
  ["DATA before its headers", [HI], ...MALFORMED],
  ["a body beyond its length", [head({ ...GRPC, "content-length": "6" }), HI], ...MALFORMED],
  ["an HTTP status of four digits", [head({ ":status": "2000" })], ...MALFORMED],
  ["two HTTP statuses", [h2.headers(1, [[":status", "200"], ...Object.entries(GRPC)])], ...MALFORMED],
  ["a late HTTP status", [head({ a: "b", ...GRPC })], ...MALFORMED],
  ["a pseudo-header field of a request", [head({ ":path": "/", ...GRPC })], ...MALFORMED],
  ["a connection-specific field", [head({ ...GRPC, connection: "close" })], ...MALFORMED],
  ["an invalid field", [head({ ...GRPC, Upper: "case" })], ...MALFORMED],
])(
  "a response with %s ends the call once, and resets its open request",
  async (_what, frames, code, text, reset) => {
    const { peer, call, ends } = await open();
    expect(await peer.send(...frames)).toEqual([`RST_STREAM 1 ${reset}`]);
    call.cancel();
    call.end();
    expect(await peer.send(HI, OK)).toEqual([]);
    expect(ends).toEqual([{ code, message: text, unprocessed: false }]);
  },
);

test.each([
  [200, StatusCode.Unknown],
  [400, StatusCode.Internal],
  [401, StatusCode.Unauthenticated],
  [403, StatusCode.PermissionDenied],
  [404, StatusCode.Unimplemented],
  [429, StatusCode.Unavailable],
  [500, StatusCode.Unknown],
  [502, StatusCode.Unavailable],
  [503, StatusCode.Unavailable],
  [504, StatusCode.Unavailable],
])("a web page with the HTTP status %i ends the call with the code %i", async (status, code) => {
  const { peer, ends } = await open();
  const page = head({ ":status": String(status), "content-type": "text/html" });
  expect(await peer.send(page)).toEqual(["RST_STREAM 1 CANCEL"]);
  const text = `unexpected HTTP status code received from server: ${status}; transport: received unexpected content-type "text/html"`;
  expect(ends).toEqual([{ code, message: text, unprocessed: false }]);
});

test.each([
  ["REFUSED_STREAM", ErrorCode.RefusedStream, StatusCode.Unavailable, true],
  ["CANCEL", ErrorCode.Cancel, StatusCode.Canceled, false],
  ["ENHANCE_YOUR_CALM", ErrorCode.EnhanceYourCalm, StatusCode.ResourceExhausted, false],
  ["FLOW_CONTROL_ERROR", ErrorCode.FlowControlError, StatusCode.ResourceExhausted, false],
  ["INADEQUATE_SECURITY", ErrorCode.InadequateSecurity, StatusCode.PermissionDenied, false],
  ["HTTP_1_1_REQUIRED", ErrorCode.Http11Required, StatusCode.Internal, false],
  ["0xff", 0xff, StatusCode.Internal, false],
])("a reset with %s becomes the matching status", async (name, error, code, unprocessed) => {
  const { peer, ends } = await open();
  expect(await peer.send(h2.rstStream(1, error))).toEqual([]);
  const text = `stream terminated by RST_STREAM with error code: ${name}`;
  expect(ends).toEqual([{ code, message: text, unprocessed }]);
});

test("a call that the server has rejected for its memory may be retried", async () => {
  const { peer, ends } = await open();
  await peer.send(last({ ...GRPC, "grpc-status": "14", "grpc-message": ErrRequestMemory.message }));
  expect(ends).toMatchObject([{ code: StatusCode.Unavailable, unprocessed: true }]);
});

test.each([
  ["", "server sent GOAWAY: NO_ERROR"],
  ["bye", "server sent GOAWAY: NO_ERROR: bye"],
  ["x".repeat(300), `server sent GOAWAY: NO_ERROR: ${"x".repeat(256)}`],
])("a GOAWAY ends only the calls that it excludes, and gives its reason (%#)", async (debug, reason) => {
  const { peer, connection, call, ends } = await open();
  const reasons: string[] = [];
  connection.onUnusable = (text) => void reasons.push(text);
  call.end();
  const excluded = connection.unary("/t.S/Echo", Buffer.alloc(0)).catch((error) => error.status);
  await peer.send(h2.frame(h2.GOAWAY, 0, 0, Buffer.concat([h2.uint32(1, 0), Buffer.from(debug)])));
  expect(await excluded).toEqual({ code: StatusCode.Unavailable, message: reason, unprocessed: true });
  expect([ends, connection.usable]).toEqual([[], false]);
  expect(await peer.send(HEAD, OK)).toEqual(["GOAWAY 0 NO_ERROR []"]);
  expect(reasons).toEqual([reason]);
});

test.each([[[]], [[HI, HI]]])(
  "a unary call fails unless it gets exactly one message (%#)",
  async (messages) => {
    const { peer, connection } = await connect();
    const outcome = connection.unary("/t.S/Echo", Buffer.alloc(0)).catch((error) => error.status);
    await peer.send(HEAD, ...messages, OK);
    const text = "grpc: a unary call was answered by no or many messages";
    expect(await outcome).toMatchObject({ code: StatusCode.Internal, message: text });
  },
);

test("a request carries its metadata, and what is left of its timeout after the wait for a stream", async () => {
  const { peer, clock, connection } = await connect();
  await peer.send(h2.settings([Setting.MaxConcurrentStreams, 0]));
  const options = {
    timeoutMs: 90,
    metadata: [
      ["a", "b"],
      ["c-bin", Uint8Array.of(1, 2, 3)],
    ],
  } as const;
  const outcome = connection.unary("/t.S/Echo", Buffer.from("hi"), options).catch((error) => error.status);
  clock.advance(40);
  expect(await peer.send(h2.settings([Setting.MaxConcurrentStreams, 1]))).toEqual([
    "SETTINGS ACK",
    "HEADERS 1 [:method=POST :scheme=https :path=/t.S/Echo :authority=member:2379 content-type=application/grpc user-agent=etcd-ts te=trailers a=b c-bin=AQID grpc-timeout=50m]",
    "DATA 1 [.....hi]",
    "DATA 1 [] END",
  ]);
  clock.advance(100);
  expect(await peer.send()).toEqual(["RST_STREAM 1 CANCEL"]);
  const text = "context deadline exceeded";
  expect(await outcome).toEqual({ code: StatusCode.DeadlineExceeded, message: text, unprocessed: false });
});

test("a sender is told to wait and to go on, and a message beyond the limit fails the call", async () => {
  let drains = 0;
  const { peer, connection, call, ends } = await open({ onDrain: () => void drains++ });
  expect([call.send(Buffer.alloc(MAX_BYTES)), call.send(Buffer.alloc(MAX_BYTES))]).toEqual([true, false]);
  await peer.send(h2.windowUpdate(0, 1_000_000), h2.windowUpdate(1, 1_000_000));
  expect([drains, ends]).toEqual([1, []]);
  expect(call.send(Buffer.alloc(MAX_BYTES + 1))).toBe(false);
  const text = "trying to send message larger than max (100001 vs. 100000)";
  expect(ends).toMatchObject([{ code: StatusCode.ResourceExhausted, message: text }]);
  expect(connection.group.counters.messageBytesSent).toBe(2 * MAX_BYTES);
});

test("a call that is held grants no window until it is released", async () => {
  const { peer, call } = await open();
  const { frameBytes, streamWindowBytes } = BUDGETS;
  const half = Array(streamWindowBytes / 2 / frameBytes).fill(data(1, message(Buffer.alloc(frameBytes - 5))));
  const update = `WINDOW_UPDATE 1 ${streamWindowBytes / 2}`;
  call.hold();
  expect(await peer.send(HEAD, ...half)).toEqual([]);
  call.release();
  expect(await peer.send()).toEqual([update]);
  expect(await peer.send(...half)).toContain(update);
});

test("an observer may take a message that spans frames in pieces, unless it is compressed", async () => {
  const pieces: string[] = [];
  const { peer, messages } = await open({
    piecesOf: (length) => (piece) => void pieces.push(`${Buffer.from(piece)} of ${length}`),
  });
  const split = (body: Buffer): Buffer[] => [data(1, body.subarray(0, 7)), data(1, body.subarray(7))];
  const packed = Buffer.concat([Buffer.of(1), h2.uint32(PACKED.length), PACKED]);
  await peer.send(head({ ...GRPC, "grpc-encoding": "gzip" }), ...split(message("abcde")), ...split(packed));
  expect([pieces, messages]).toEqual([["ab of 5", "cde of 5"], ["hi"]]);
});

test("a call may be cancelled only once, and what waits for its end is called before the observer", async () => {
  const { peer, call, ends } = await open();
  const endsSeen: number[] = [];
  call.whenOver(() => endsSeen.push(ends.length));
  call.cancel();
  call.cancel();
  call.whenOver(() => endsSeen.push(ends.length));
  expect([await peer.send(), endsSeen]).toEqual([["RST_STREAM 1 CANCEL"], [0, 1]]);
  expect(ends).toEqual([{ code: StatusCode.Canceled, message: "context canceled", unprocessed: false }]);
});

test("an observer need not take onDrain", async () => {
  const { peer, call } = await open();
  while (call.send(Buffer.alloc(MAX_BYTES)));
  await peer.send(h2.windowUpdate(0, 1_000_000), h2.windowUpdate(1, 1_000_000));
  expect(call.queuedBytes).toBe(0);
});

test("a gRPC status in headers that do not end the response is ignored", async () => {
  const { peer, messages, ends } = await open();
  await peer.send(head({ ...GRPC, "grpc-status": "5" }), HI, OK);
  expect([messages, ends]).toMatchObject([["hi"], [{ code: StatusCode.OK }]]);
});
