// Tests that the same frames are read however the bytes are split into chunks. A payload must also stay
// unchanged until its chunk has been processed, because unary handlers hold views of it.

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { turns } from "#testing";
import {
  data,
  frame,
  GOAWAY,
  headers,
  message,
  PREFACE,
  ping,
  RawClient,
  settings,
} from "../../../test/compatibility/http2/raw-client.js";
import { RpcServer } from "../grpc/server.js";
import { RpcListener } from "../net/listener.js";
import { type FrameHandler, FrameReader } from "./frame-reader.js";

class Collector {
  readonly seen: string[] = [];
  readonly held: { view: Buffer; copy: Buffer }[] = [];
  unreadable = "";

  onFrame(type: number, flags: number, streamId: number, buf: Buffer, start: number, end: number): void {
    const view = buf.subarray(start, end);
    this.seen.push(`${type} ${flags} ${streamId} ${view.toString("hex")}`);
    this.held.push({ view, copy: Buffer.from(view) });
  }

  onUnreadable(reason: string): void {
    this.unreadable = reason;
  }

  /** The chunk is through: everything held must still be what it was. */
  chunkEnd(): void {
    for (const { view, copy } of this.held.splice(0)) expect(view.equals(copy)).toBe(true);
  }
}

const anyFrame = fc
  .record({
    type: fc.nat(255),
    flags: fc.nat(255),
    streamId: fc.nat(0x7fff_ffff),
    payload: fc.oneof(fc.uint8Array({ maxLength: 40 }), fc.uint8Array({ maxLength: 3_000 })),
  })
  .map((f) => frame(f.type, f.flags, f.streamId, Buffer.from(f.payload)));

test("any chunking yields the same frames", async () => {
  await fc.assert(
    fc.property(
      fc.array(anyFrame, { maxLength: 12 }),
      fc.array(fc.integer({ min: 1, max: 700 })),
      (frames, sizes) => {
        const bytes = Buffer.concat([PREFACE, ...frames]);
        const whole = new Collector();
        new FrameReader(whole, true).feed(Buffer.from(bytes));
        const cut = new Collector();
        const reader = new FrameReader(cut, true);
        let at = 0;
        for (let i = 0; at < bytes.length; i++) {
          const size = sizes.length === 0 ? 1 : sizes[i % sizes.length];
          reader.feed(Buffer.from(bytes.subarray(at, at + size)));
          cut.chunkEnd();
          at += size;
        }
        expect(whole.seen).toHaveLength(frames.length);
        expect(cut.seen).toEqual(whole.seen);
      },
    ),
    { numRuns: 300 },
  );
});

test("only a frame that spans chunks is copied", () => {
  const bytes = Buffer.concat([1, 3, 5].map((streamId) => frame(0, 0, streamId, Buffer.from("payload"))));
  const chunks: Buffer[] = [bytes.subarray(0, bytes.length / 2), bytes.subarray(bytes.length / 2)];
  const sources: number[] = [];
  const onFrame: FrameHandler["onFrame"] = (_type, _flags, _id, buf) =>
    void sources.push(chunks.indexOf(buf));
  const reader = new FrameReader({ onFrame, onUnreadable: expect.unreachable }, false);
  for (const chunk of chunks) reader.feed(chunk);
  expect(sources).toEqual([0, -1, 1]);
});

test("a reader that is stopped by a frame passes on no later frame", () => {
  const streamIds: number[] = [];
  const onFrame: FrameHandler["onFrame"] = (_type, _flags, streamId) => {
    streamIds.push(streamId);
    reader.stopped = true;
  };
  const reader = new FrameReader({ onFrame, onUnreadable: expect.unreachable }, false);
  reader.feed(Buffer.concat([data(1, message("a")), data(3, message("b"))]));
  reader.feed(data(5, message("c")));
  expect(streamIds).toEqual([1]);
});

test("an invalid preface and an oversized frame are reported", () => {
  const wrong = new Collector();
  new FrameReader(wrong, true).feed(Buffer.from("GET / HTTP/1.1\r\n"));
  expect(wrong.unreadable).toBe("preface");
  for (const cut of [3, 9, 100]) {
    const large = new Collector();
    const reader = new FrameReader(large, false);
    const bytes = frame(0, 0, 1, Buffer.alloc(16_385));
    reader.feed(bytes.subarray(0, cut));
    if (large.unreadable === "") reader.feed(bytes.subarray(cut));
    expect(large.unreadable).toBe("frame-size");
    expect(large.seen).toEqual([]);
  }
});

test("a request without END_STREAM is served when it is split across chunks next to another frame", async () => {
  const server = new RpcServer();
  server.register("test.Service", "Echo", "unary", (call, bytes) => call.reply(bytes));
  const listener = new RpcListener({ rpc: server });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  const client = await RawClient.connect({ host: "127.0.0.1", port: listener.port });
  client.send(PREFACE, settings(), headers(1));
  const whole = Buffer.concat([data(1, message("the message")), ping("next one")]);
  for (const part of [
    whole.subarray(0, 12),
    whole.subarray(12, whole.length - 3),
    whole.subarray(whole.length - 3),
  ]) {
    await turns();
    client.send(part);
  }
  const reply = await client.until((f) => f.type === 0);
  expect(reply?.payload.subarray(5).toString()).toBe("the message");
  client.destroy();
  server.close();
  await listener.close();
});

test.each([1, 30])(
  "an HTTP/1 request on an HTTP/2 connection closes it without GOAWAY, split after %i bytes",
  async (cut) => {
    const server = new RpcServer();
    const listener = new RpcListener({ rpc: server });
    await listener.listen({ host: "127.0.0.1", port: 0 });
    const client = await RawClient.open({ host: "127.0.0.1", port: listener.port });
    const answered = client.frames.length;
    const request = Buffer.from("GET /version HTTP/1.0\r\nHost: a\r\n\r\n");
    client.send(request.subarray(0, cut));
    await turns();
    client.send(request.subarray(cut));
    expect(await client.untilClosed()).toBe(true);
    expect(client.frames.slice(answered).filter(({ type }) => type === GOAWAY)).toEqual([]);
    server.close();
    await listener.close();
  },
);

test.each([0, 5, 9, 100])(
  "the largest frame and an empty one are passed on at once (chunks cut at %i)",
  (at) => {
    const collector = new Collector();
    const reader = new FrameReader(collector, false);
    const bytes = Buffer.concat([data(1, Buffer.alloc(16_384)), data(3, Buffer.alloc(0))]);
    for (const chunk of [bytes.subarray(0, at), bytes.subarray(at)]) reader.feed(chunk);
    expect([collector.unreadable, collector.held.map(({ view }) => view.length)]).toEqual(["", [16_384, 0]]);
  },
);

test.each([
  [0x1f, "frame-size"],
  [0x20, "text"],
  [0x7e, "text"],
  [0x7f, "frame-size"],
])("an oversized frame of the type %i is reported as %s", (type, reason) => {
  const collector = new Collector();
  new FrameReader(collector, false).feed(frame(type, 0, 1, Buffer.alloc(0), 16_385));
  expect(collector.unreadable).toBe(reason);
});

test.each([
  ["DATA on a server", true, data],
  ["a GOAWAY on a client", false, (id: number, payload: Buffer) => frame(GOAWAY, 0, id, payload)],
])("%s that spans chunks is not overwritten by the next such frame", (_what, isServer, make) => {
  const collector = new Collector();
  const reader = new FrameReader(collector, isServer);
  if (isServer) reader.feed(PREFACE);
  const bytes = Buffer.concat([make(1, Buffer.from("first")), make(3, Buffer.from("other"))]);
  for (const chunk of [bytes.subarray(0, 10), bytes.subarray(10, -1)]) reader.feed(chunk);
  expect(collector.held.map(({ view }) => view.toString())).toEqual(["first"]);
});

test.each([
  { type: 0, bytes: 12, isInsideData: true },
  { type: 0, bytes: 17, isInsideData: false },
  { type: 6, bytes: 12, isInsideData: false },
])("a reader knows whether a DATA frame is arriving: %j", ({ type, bytes, isInsideData }) => {
  const reader = new FrameReader(new Collector(), false);
  reader.feed(frame(type, 0, 1, Buffer.alloc(8)).subarray(0, bytes));
  expect(reader.isInsideData).toBe(isInsideData);
});
