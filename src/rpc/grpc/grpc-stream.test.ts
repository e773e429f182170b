// Tests how a stream writes the parts of a message, and how it assembles one that spans frames.

import { expect, test } from "vitest";
import * as h2 from "../../../test/compatibility/http2/raw-client.js";
import { Setting } from "../http2/protocol.js";
import { scriptedClient, scriptedServer } from "../testing/scripted-connections.js";
import type { ServerCall } from "./server-call.js";

const { data, message } = h2;
const RESPONSE = h2.headers(1, Object.entries({ ":status": "200", "content-type": "application/grpc" }));
// These messages have 35 bytes, so the last byte of their prefix is shown as "#".
const TEXT = "a".repeat(33);

async function chat(window: number) {
  const scene = await scriptedServer();
  const request = h2.headers(1, h2.requestFields("/t.S/Chat"));
  await scene.peer.send(h2.settings([Setting.InitialWindowSize, window]), request);
  return { ...scene, call: scene.held[0] };
}

test.each<[string, number, (call: ServerCall, bytes: Buffer) => unknown]>([
  ["a message with a body", 100, (call, bytes) => call.sendWithBody(bytes, 2, 35, bytes.subarray(35, 37))],
  ["a message with a body", 0, (call, bytes) => call.sendWithBody(bytes, 2, 35, bytes.subarray(35, 37))],
  ["a message", 100, (call, bytes) => call.send(bytes, 2, 37)],
  ["a message", 0, (call, bytes) => call.send(bytes, 2, 37)],
  ["a reply", 100, (call, bytes) => call.reply(bytes, 2, 37)],
])(
  "%s from a part of a buffer is copied, with that part's length in its prefix (window: %i)",
  async (_what, window, write) => {
    const { call, peer } = await chat(window);
    const bytes = Buffer.from(`--${TEXT}bc--`);
    write(call, bytes);
    bytes.fill(0);
    expect([(await peer.send(h2.windowUpdate(1, 100)))[1], call.sentBytes]).toEqual([
      `DATA 1 [....#${TEXT}bc]`,
      35,
    ]);
  },
);

test.each([
  [8191, "a"],
  [8192, "b"],
])("a body of %i bytes that has to wait is copied only if it is below 8 KiB", async (size, sent) => {
  const { call, peer } = await chat(0);
  const body = Buffer.alloc(size, "a");
  call.sendWithBody(body, 0, 0, body);
  body.fill("b");
  await peer.send(h2.windowUpdate(1, 5));
  expect(await peer.send(h2.windowUpdate(1, 1))).toEqual([`DATA 1 [${sent}]`]);
});

test.each([1, 4, 5, 7])(
  "a message ends where it should if a frame has only its first %i bytes",
  async (at) => {
    const { events, peer } = await chat(0);
    const body = Buffer.concat([message("abc"), message("de")]);
    await peer.send(data(1, body.subarray(0, at)), data(1, body.subarray(at)));
    expect(events).toEqual(["message of 3", "message of 2"]);
  },
);

test("a client grows the buffer of a large response in one step, and frees it when the call ends", async () => {
  const { connection, peer } = await scriptedClient();
  const call = await connection.stream("/t.S/Chat", { onMessage: () => {}, onEnd: () => {} });
  const prefix = Buffer.concat([Buffer.of(0), h2.uint32(500_000)]);
  await peer.send(RESPONSE, data(1, prefix), data(1, Buffer.alloc(100)), data(1, Buffer.alloc(16_384)));
  expect(connection.assemblyBytes).toBe(500_005);
  call.cancel();
  expect(connection.assemblyBytes).toBe(0);
});

test("a client replenishes a stream's window when half of it is used", async () => {
  const { connection, peer } = await scriptedClient();
  await connection.stream("/t.S/Chat", { onMessage: () => {}, onEnd: () => {} });
  await peer.send(RESPONSE);
  expect(await peer.send(...Array(32).fill(data(1, message(Buffer.alloc(16_379)))))).toEqual([
    "WINDOW_UPDATE 1 524288",
  ]);
});
