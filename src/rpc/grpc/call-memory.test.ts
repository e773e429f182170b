// Tests what a call counts in the memory budget at each step, and when it is rejected for lack of memory.

import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { ErrRequestMemory } from "#proto";
import * as h2 from "../../../test/compatibility/http2/raw-client.js";
import { ErrorCode, Setting } from "../http2/protocol.js";
import { scriptedServer } from "../testing/scripted-connections.js";
import type { ServerCall } from "./server-call.js";

const KIB = 1024;
const MIB = 1024 * KIB;
const open = (method: string, id = 1): Buffer =>
  h2.headers(id, [...h2.requestFields(`/t.S/${method}`), ["grpc-encoding", "gzip"]]);

/** The DATA frames with the first `count` bytes of a message that takes `size` bytes with its prefix. */
function begin(size: number, count: number, id = 1): Buffer[] {
  const bytes = Buffer.concat([Buffer.of(0), h2.uint32(size - 5), Buffer.alloc(count - 5)]);
  return Array.from({ length: Math.ceil(count / 16_384) }, (_, i) =>
    h2.data(id, bytes.subarray(i * 16_384, (i + 1) * 16_384)),
  );
}

const plain = (size: number): Buffer[] => begin(size + 5, size + 5);

function packed(size: number): Buffer[] {
  const body = gzipSync(Buffer.alloc(size));
  return [h2.data(1, Buffer.concat([Buffer.of(1), h2.uint32(body.length), body]))];
}

async function start() {
  const scene = await scriptedServer();
  const { memory } = scene.server.group;
  const counted = () => ({ serving: memory.serving.bytes, waiting: memory.waiting.bytes });
  const rejections = (frames: string[]): number =>
    frames.filter((line) => line.includes(ErrRequestMemory.message)).length;
  return { ...scene, counted, memory, rejections };
}

test.each([
  ["a small request", "Hold", begin(16 * KIB, 100), 0, 17 * KIB],
  ["a large request of which little has arrived", "Hold", begin(16 * KIB + 1, 100), 17 * KIB + 1, 17 * KIB],
  ["a large request", "Hold", begin(MIB, 40 * KIB), MIB + KIB, 41 * KIB],
  ["a large message of a stream", "Chat", begin(MIB, 40 * KIB), 0, 129 * KIB],
])(
  "%s counts as waiting while it arrives, until it is reset",
  async (_what, method, frames, announced, waiting) => {
    const { connection, counted, memory, peer } = await start();
    await peer.send(open(method), ...frames);
    expect([memory.announcedBytes, counted()]).toEqual([announced, { serving: 0, waiting }]);
    await peer.send(h2.rstStream(1, ErrorCode.Cancel));
    expect([memory.announcedBytes, counted(), connection.assemblyBytes]).toEqual([
      0,
      { serving: 0, waiting: 0 },
      0,
    ]);
  },
);

test.each([
  ["grows at once if memory is free", 32 * MIB, MIB],
  ["grows eightfold if more is announced than can be served", MIB, 128 * KIB],
])("the buffer of a large request %s", async (_what, servingBytes, bufferBytes) => {
  const { connection, memory, peer } = await start();
  memory.resize(servingBytes, 100 * MIB);
  await peer.send(open("Hold"), ...begin(MIB, 40 * KIB));
  expect(connection.assemblyBytes).toBe(bufferBytes);
});

test("a large request of a relay is served at once, and gets the window for all of it", async () => {
  const { connection, counted, peer } = await start();
  connection.relay = { socket: peer.socket, outputBytes: 0, onCut: () => {} };
  expect(await peer.send(open("Hold"), ...begin(3 * MIB, 100))).toEqual([`WINDOW_UPDATE 1 ${3 * MIB + 95}`]);
  await peer.send(h2.data(1, Buffer.alloc(16_384)));
  expect([counted(), connection.assemblyBytes]).toEqual([{ serving: 3 * MIB + KIB, waiting: 0 }, MIB]);
});

test("a held request gets no window, and an ordinary one again when the shortage is over", async () => {
  const { clock, memory, peer } = await start();
  memory.resize(-1, 2 * MIB);
  memory.waiting.bytes += MIB;
  const [first, second] = begin(3 * MIB, 32 * KIB);
  expect(await peer.send(open("Hold"), first, second)).toEqual(["WINDOW_UPDATE 1 16384", "SETTINGS"]);
  expect(peer.settings[Setting.InitialWindowSize]).toBe(16 * KIB);
  memory.resize(-1, 100 * MIB);
  clock.advance(1000);
  // The last frame acknowledges the bytes that have already arrived. It allows the request no more.
  expect(await peer.send()).toEqual(["SETTINGS", "WINDOW_UPDATE 1 16384", "WINDOW_UPDATE 0 32768"]);
  expect(peer.settings[Setting.InitialWindowSize]).toBe(MIB);
});

test.each([
  ["one message of 16 KiB", [16 * KIB], 0],
  ["1 KiB beside it", [16 * KIB, KIB], 0],
  ["more beside it", [16 * KIB, KIB + 1], 1],
])(
  "without memory, a connection that assembles %s has calls rejected only beyond its allowance",
  async (_what, sizes, count) => {
    const { memory, peer, rejections } = await start();
    memory.resize(-1, -1);
    const frames = sizes.flatMap((size, i) => [open("Chat", 2 * i + 1), ...begin(size, 100, 2 * i + 1)]);
    expect(rejections(await peer.send(...frames))).toBe(count);
  },
);

test.each([
  ["a small request", plain(100), MIB, { serving: KIB + 100, waiting: 0 }],
  ["a compressed request", packed(20_000), MIB, { serving: KIB + 20_000, waiting: 0 }],
  ["a small request that does not fit", plain(100), -1, { serving: 0, waiting: KIB + 100 }],
  ["a compressed request that does not fit", packed(20_000), -1, { serving: 0, waiting: 20_000 }],
])("%s is counted with its real size while its handler works", async (_what, frames, servingBytes, bytes) => {
  const { counted, held, memory, peer } = await start();
  memory.resize(servingBytes, MIB);
  await peer.send(open("Hold"), ...frames);
  expect(counted()).toEqual(bytes);
  held[0].end();
  expect(counted()).toEqual({ serving: 0, waiting: 0 });
});

test.each([
  ["a small request as serving", plain(100), KIB + 100],
  ["a compressed request as waiting", packed(20_000), 0],
])("the queue counts %s", async (_what, frames, servingBytes) => {
  const { connection, counted } = await start();
  connection.awaitTurn();
  connection.onData(Buffer.concat([open("Hold"), ...frames]));
  expect([counted().serving, counted().waiting > KIB]).toEqual([servingBytes, servingBytes === 0]);
});

test("a large compressed request does not wait for memory by its compressed size", async () => {
  const { held, memory, peer } = await start();
  memory.resize(-1, MIB);
  const body = gzipSync(Buffer.alloc(20_000), { level: 0 });
  const bytes = Buffer.concat([Buffer.of(1), h2.uint32(body.length), body]);
  await peer.send(open("Hold"), h2.data(1, bytes.subarray(0, 16_384)), h2.data(1, bytes.subarray(16_384)));
  expect(held.map(({ messageBytes }) => messageBytes)).toEqual([20_000]);
});

test.each([
  [16 * KIB, 0],
  [16 * KIB + 1, 1],
])("without memory, a request that expands to %i bytes causes %i rejections", async (size, count) => {
  const { held, memory, peer, rejections } = await start();
  memory.resize(-1, -1);
  expect([rejections(await peer.send(open("Hold"), ...packed(size))), held.length]).toEqual([
    count,
    1 - count,
  ]);
});

test.each([
  [KIB, false, 0],
  [KIB + 1, false, 10 * (KIB + 1)],
  [KIB, true, 23 * KIB],
])(
  "a call of %i bytes that waits for others (competing: %s) counts %i bytes",
  async (size, cleansUp, waiting) => {
    const { counted, peer, server } = await start();
    const calls: ServerCall[] = [];
    server.register("t.S", "Lock", "unary", (call) => void calls.push(call), true).cleansUp = cleansUp;
    await peer.send(open("Lock"), ...plain(size));
    expect(counted()).toEqual({ serving: 0, waiting });
    await peer.send(h2.rstStream(1, ErrorCode.Cancel));
    expect(counted().waiting).toBe(cleansUp ? waiting : 0);
    calls[0].reply(Buffer.alloc(0));
    expect(counted().waiting).toBe(0);
  },
);

test("a call of a method that cleans up frees its memory at once if its handler has not run", async () => {
  const { counted, peer, server } = await start();
  server.register("t.S", "Lock", "unary", () => {}, true).cleansUp = true;
  await peer.send(open("Lock"), ...plain(10), h2.rstStream(1, ErrorCode.Cancel));
  expect(counted()).toEqual({ serving: 0, waiting: 0 });
});

test("a complete large request that has to wait for the serving class is dispatched when that has room", async () => {
  const { held, memory, peer } = await start();
  memory.resize(-1, MIB);
  await peer.send(open("Hold"), ...plain(20_000));
  expect(held).toEqual([]);
  memory.resize(MIB, MIB);
  await peer.send();
  expect(held).toHaveLength(1);
});

test("a small request that gets its memory is queued behind any number of others", async () => {
  const { held, peer } = await start();
  await peer.send(...Array.from({ length: 20 }, (_, i) => h2.call(2 * i + 1, "x", "/t.S/Hold")));
  expect(held).toHaveLength(20);
});

test.each([
  ["fails after 40 s while memory is tight", true, 1],
  ["does not fail while the server is not reading it", false, 0],
])("a silent message %s", async (_what, isRead, count) => {
  const { clock, connection, memory, peer, rejections } = await start();
  memory.resize(MIB, 2 * MIB);
  memory.waiting.bytes += MIB + 1;
  await peer.send(open("Hold"), ...begin(20_000, 100));
  connection.out.blocked = !isRead;
  clock.advance(41_000);
  expect(rejections(await peer.send())).toBe(count);
});
