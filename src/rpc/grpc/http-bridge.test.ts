// Tests the translation between HTTP/2 streams and an HTTP/1.1 server, frame by frame.

import { X509Certificate } from "node:crypto";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { type Duplex, PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import type { TLSSocket } from "node:tls";
import { expect, test } from "vitest";
import { ErrRequestMemory } from "#proto";
import { ManualClock, turns } from "#testing";
import * as h2 from "../../../test/compatibility/http2/raw-client.js";
import { Authority } from "../../../test/e2e/client/certificates.js";
import { BUDGETS } from "../budgets.js";
import { ErrorCode, Setting } from "../http2/protocol.js";
import { recordedLog } from "../testing/scripted-connections.js";
import { ScriptedPeer } from "../testing/scripted-peer.js";
import { commonNameOf, noteCommonName } from "../x509/certificate-names.js";
import { tiedPair } from "./http-bridge.js";
import { RpcServer } from "./server.js";

const { data, END_HEADERS, END_STREAM } = h2;
const LAST = END_HEADERS | END_STREAM;
const BODY = Buffer.from("body");
const NO_MEMORY = JSON.stringify({ code: 14, message: ErrRequestMemory.message });

function head(changes: Record<string, string> = {}, flags = END_HEADERS): Buffer {
  const fields = {
    ":method": "POST",
    ":scheme": "https",
    ":path": "/v3?a",
    ":authority": "member",
    ...changes,
  };
  return h2.headers(1, Object.entries(fields), flags);
}

async function connect(socketProperties: object = {}) {
  const clock = new ManualClock();
  const { log, logger } = recordedLog();
  const server = new RpcServer({ clock, logger });
  const served: { request: IncomingMessage; response: ServerResponse }[] = [];
  const http = createServer((request, response) => {
    response.sendDate = false;
    served.push({ request, response });
  });
  const peer = await new ScriptedPeer(socketProperties).connect(server, http);
  /** The memory that is counted for requests and their headers. */
  const counted = (): number => server.group.memory.waiting.bytes + server.group.headBytes;
  return { peer, clock, server, served, counted, log };
}

test.each([
  ["no body", [head({ a: "b", te: "trailers" }, LAST)], "a b host member", ""],
  [
    "a body of unknown length",
    [head(), data(1, BODY, END_STREAM)],
    "host member transfer-encoding chunked",
    "body",
  ],
  [
    "a body of known length",
    [head({ "content-length": "4" }), data(1, BODY, END_STREAM)],
    "content-length 4 host member",
    "body",
  ],
  [
    "an empty body of known length",
    [head({ "content-length": "0" }), data(1, Buffer.alloc(0), END_STREAM)],
    "content-length 0 host member",
    "",
  ],
  ["a host beside its authority", [head({ host: "other" }, LAST)], "host member", ""],
  ["a host and no authority", [head({ ":authority": "", host: "other" }, LAST)], "host other", ""],
])(
  "a request with %s reaches the HTTP server, and its response comes back",
  async (_what, frames, fields, body) => {
    const { peer, served, counted } = await connect();
    await peer.send(...frames);
    const [{ request, response }] = served;
    expect([request.method, request.url, await text(request)]).toEqual(["POST", "/v3?a", body]);
    // Node's client appends fields of its own.
    expect(request.rawHeaders.join(" ").replace(/ (Connection|Transfer-Encoding) .*/, "")).toBe(fields);
    response
      .writeHead(201, { "X-Name": "Value", "Keep-Alive": "1", "Proxy-Connection": "a", Upgrade: "b" })
      .end("ok");
    expect(await peer.send()).toEqual([
      "HEADERS 1 [:status=201 x-name=Value]",
      "DATA 1 [ok]",
      "DATA 1 [] END",
    ]);
    expect(counted()).toBe(0);
  },
);

test.each([
  [true, "alice"],
  [false, undefined],
])(
  "if the client's certificate is verified (%s), the HTTP server sees the name %s",
  async (authorized, name) => {
    const { cert } = await (await Authority.create()).issue({ commonName: "alice" });
    const client = { remoteAddress: "192.0.2.1", remotePort: 7, encrypted: true, authorized };
    const { peer, served } = await connect({
      ...client,
      getPeerX509Certificate: () => new X509Certificate(cert),
    });
    await peer.send(head({}, LAST));
    const { socket } = served[0].request;
    expect(socket).toMatchObject(client);
    expect(commonNameOf(socket)).toBe(name);
  },
);

test.each<Record<string, string>>([
  { ":method": "CONNECT" },
  { ":method": "A B" },
  { ":path": "v3/" },
  { ":path": "/a b" },
])("a request with %j is a bad request", async (changes) => {
  const { peer } = await connect();
  expect(await peer.send(head(changes, LAST))).toEqual(["HEADERS 1 [:status=400] END"]);
});

test.each([
  ["before its response", false, "HEADERS 1 [:status=502] END"],
  ["during its response", true, "RST_STREAM 1 INTERNAL_ERROR"],
])("the client is told if the HTTP server closes the connection %s", async (_when, hasBegun, frame) => {
  const { peer, served, counted } = await connect();
  await peer.send(head({}, LAST));
  if (hasBegun) served[0].response.write("half");
  await peer.send();
  served[0].response.destroy();
  expect([await peer.send(), counted()]).toEqual([[frame], 0]);
});

test.each([false, true])(
  "a reset closes the HTTP server's connection (response begun: %s)",
  async (hasBegun) => {
    const { peer, served, counted } = await connect();
    await peer.send(head({}, LAST));
    if (hasBegun) served[0].response.write("half");
    await peer.send();
    expect(await peer.send(h2.rstStream(1, ErrorCode.Cancel))).toEqual([]);
    expect([served[0].request.socket.destroyed, counted()]).toEqual([true, 0]);
  },
);

test.each([
  ["ends in time is not reset", END_STREAM, []],
  ["does not end in time is reset", 0, ["RST_STREAM 1 NO_ERROR"]],
])("after its response, a request that %s", async (_what, flags, frames) => {
  const { peer, clock, served, counted } = await connect();
  await peer.send(head());
  served[0].response.end();
  await peer.send();
  clock.advance(BUDGETS.bodyAfterResponseMs - 1);
  expect(await peer.send(data(1, Buffer.alloc(BUDGETS.frameBytes)))).toEqual([
    `WINDOW_UPDATE 1 ${BUDGETS.frameBytes}`,
  ]);
  expect(await peer.send(data(1, BODY, flags))).toEqual([]);
  clock.advance(1000);
  expect([await peer.send(), counted()]).toEqual([frames, 0]);
});

test("a body that the HTTP server has read frees its window and its memory", async () => {
  const { peer, served, counted } = await connect();
  await peer.send(head());
  served[0].request.resume();
  const before = counted();
  expect(await peer.send(data(1, Buffer.alloc(10_000)))).toEqual(["WINDOW_UPDATE 1 10000"]);
  expect(counted()).toBe(before);
});

test("a response pauses while the client grants no window, and then arrives in full", async () => {
  const { peer, server, served } = await connect();
  const chunk = Buffer.alloc(BUDGETS.streamQueueHighBytes);
  await peer.send(h2.settings([Setting.InitialWindowSize, 0]), head({}, LAST));
  for (let i = 0; i < 3; i++) {
    served[0].response.write(chunk);
    await peer.send();
  }
  served[0].response.end();
  expect(server.group.queuedBytes).toBe(chunk.length);
  const frames = await peer.send(h2.windowUpdate(0, 1_000_000), h2.windowUpdate(1, 1_000_000));
  expect(frames).toEqual([...Array(12).fill("DATA 1 [16384 bytes]"), "DATA 1 [] END"]);
});

test.each([
  [1000, [`DATA 1 [${NO_MEMORY}]`]],
  [NO_MEMORY.length, [`DATA 1 [${NO_MEMORY}]`]],
  [10, []],
])(
  "without memory, a request with a window of %i bytes gets a 503 and is freed at once",
  async (window, body) => {
    const { peer, server, served, counted } = await connect();
    await peer.send(h2.settings([Setting.InitialWindowSize, window]));
    server.group.memory.resize(-1, -1);
    expect(await peer.send(head())).toEqual([
      "SETTINGS",
      "HEADERS 1 [:status=503 content-type=application/json]",
      ...body,
      "DATA 1 [] END",
      "RST_STREAM 1 NO_ERROR",
    ]);
    expect([served, counted()]).toEqual([[], 0]);
  },
);

test("a request is rejected at its start if its connection in memory does not fit", async () => {
  const { peer, server, served, counted, log } = await connect();
  server.group.memory.resize(0, 0);
  expect(await peer.send(head({}, LAST))).toEqual([
    "SETTINGS",
    "HEADERS 1 [:status=503 content-type=application/json]",
    `DATA 1 [${NO_MEMORY}]`,
    "DATA 1 [] END",
  ]);
  expect([served, counted()]).toEqual([[], 0]);
  expect(log.map(([, fields]) => fields)).toMatchObject([
    { client: "address=local", resource: "request memory" },
  ]);
});

test("a request that has started is not rejected when memory runs out", async () => {
  const { peer, server, served } = await connect();
  await peer.send(head());
  server.group.memory.resize(-1, -1);
  expect(await peer.send(data(1, BODY, END_STREAM))).toEqual(["SETTINGS"]);
  expect(await text(served[0].request)).toBe("body");
});

test("a request that is reset before its start never reaches the HTTP server", async () => {
  const { peer, served, counted } = await connect();
  expect(await peer.send(head(), data(1, BODY), h2.rstStream(1, ErrorCode.Cancel))).toEqual([]);
  expect([served, counted()]).toEqual([[], 0]);
});

test("a body that the HTTP server does not read gets no window, and a reset frees its memory", async () => {
  const { peer, counted } = await connect();
  await peer.send(head());
  const burst = Array(24).fill(data(1, Buffer.alloc(BUDGETS.frameBytes)));
  expect(await peer.send(...burst)).toEqual([]);
  await peer.send(h2.rstStream(1, ErrorCode.Cancel));
  expect(counted()).toBe(0);
});

test("a response that waits for its window is sent in full, and the rest of the request is dropped", async () => {
  const { peer, served, counted } = await connect();
  await peer.send(h2.settings([Setting.InitialWindowSize, 0]), head());
  served[0].response.end("ok");
  await peer.send();
  const before = counted();
  expect([await peer.send(data(1, BODY, END_STREAM)), counted()]).toEqual([[], before]);
  expect([await peer.send(h2.windowUpdate(1, 2)), counted()]).toEqual([["DATA 1 [ok]", "DATA 1 [] END"], 0]);
});

test.each<[string, (near: Duplex, far: Duplex) => unknown]>([
  ["destroying the near end destroys both", (near) => near.destroy()],
  ["an error at the near end destroys both", (near) => near.destroy(new Error("lost"))],
  ["destroying the far end destroys both", (_near, far) => far.destroy()],
  ["an error at the far end destroys both", (_near, far) => far.destroy(new Error("lost"))],
])("in a tied pair, %s", async (_what, act) => {
  const pair = tiedPair(new PassThrough());
  act(...pair);
  await turns();
  expect(pair.map((end) => end.destroyed)).toEqual([true, true]);
});

test("the far end of a tied pair reports the real client's address and verified name, if it has one", () => {
  const client = { remoteAddress: "192.0.2.1", remotePort: 7, encrypted: true, authorized: true };
  const secure = Object.assign(new PassThrough(), client);
  noteCommonName(secure as never, "alice");
  const [far, plain] = [secure, new PassThrough()].map((socket) => tiedPair(socket)[1] as TLSSocket);
  expect(far).toMatchObject(client);
  expect([far, plain].map(commonNameOf)).toEqual(["alice", undefined]);
});

test("padding alone, which the HTTP server never sees, frees its window at once", async () => {
  const { peer } = await connect();
  await peer.send(head());
  const padding = data(1, Buffer.alloc(256, 255), h2.PADDED);
  expect(await peer.send(...Array(32).fill(padding))).toEqual(["WINDOW_UPDATE 1 8192"]);
});

test("the rest of a request that arrives after its response is not counted as memory", async () => {
  const { peer, served, counted } = await connect();
  await peer.send(head());
  served[0].response.end();
  await peer.send();
  const before = counted();
  peer.socket.emit("data", data(1, BODY));
  expect(counted()).toBe(before);
});
