// Tests flow control for outgoing DATA: what is sent at once, what is queued, and in which order streams resume.

import { expect, test } from "vitest";
import { EMPTY_BYTES } from "#base";
import { BUDGETS } from "../budgets.js";
import { ScriptedPeer } from "../testing/scripted-peer.js";
import { AbuseMeter } from "./abuse.js";
import { OutputBuffer } from "./output-buffer.js";
import { Sender } from "./sender.js";
import { Http2Stream } from "./stream.js";

const KIB = 1024;
const text = (value: string): Buffer => Buffer.from(value);
const fullFrames = (id: number, count: number): string[] => Array(count).fill(`DATA ${id} [16384 bytes]`);

class RecordingStream extends Http2Stream {
  readonly events: string[] = [];
  override receiveData(): void {}
  override receiveEnd(): void {}
  override receiveReset(): void {}
  override onDeadline(): void {}
  override onDrained(): void {
    this.events.push("drained");
  }
  override onSent(): void {
    this.events.push("sent");
  }
}

function senderWith(window: number, initialWindow: number) {
  const peer = new ScriptedPeer();
  const group = { queuedBytes: 0 };
  const sender = new Sender(new OutputBuffer(peer.socket), group, new AbuseMeter(0));
  Object.assign(sender, { window, initialWindow });
  const frames = (): Promise<string[]> => {
    sender.out.flush();
    return peer.send();
  };
  return { a: new RecordingStream(1), b: new RecordingStream(3), frames, group, sender };
}

test.each([0, 1, 3, 4, 6])("a window of %i bytes divides a message, and the rest is a copy", async (size) => {
  const { a, frames, group, sender } = senderWith(100, size);
  const [lead, rest] = [text("abc"), text("defg")];
  sender.sendInParts(a, lead, rest);
  for (const bytes of [lead, rest]) bytes.fill(0);
  expect([a.queuedBytes, sender.queuedBytes, group.queuedBytes]).toEqual(Array(3).fill(7 - size));
  sender.grantStream(a, 100);
  const parts = ["abcdefg".slice(0, size), "abcdefg".slice(size)].filter((part) => part !== "");
  expect(await frames()).toEqual(parts.map((part) => `DATA 1 [${part}]`));
  expect([group.queuedBytes, sender.pacedBytes, sender.window, a.hasQueued]).toEqual([0, 0, 93, false]);
  expect([sender.framesSent, sender.bytesSent, a.events]).toEqual([parts.length, 7, []]);
});

test("a lead of several buffers stays in order, and only its first byte must begin a frame", async () => {
  const { a, frames, sender } = senderWith(1000 * KIB, 0);
  sender.sendInParts(a, EMPTY_BYTES, text("before"));
  sender.sendInParts(a, Buffer.concat([Buffer.alloc(64 * KIB - 1), text("ab")]), text("c"));
  sender.grantStream(a, 7);
  sender.grantStream(a, 100 * KIB);
  expect(await frames()).toEqual(["DATA 1 [before]", "DATA 1 [.]", ...fullFrames(1, 4), "DATA 1 [c]"]);
});

test("streams that wait for the connection take turns of 64 KiB, up to 256 KiB at a time", async () => {
  const { a, b, frames, sender } = senderWith(0, 1000 * KIB);
  for (const stream of [a, b]) sender.enqueue(stream, Buffer.alloc(160 * KIB));
  sender.grantStream(a, 1);
  sender.grantConnection(1000 * KIB);
  expect(await frames()).toEqual([1, 3, 1, 3].flatMap((id) => fullFrames(id, 4)));
  sender.turnBytes = 0;
  sender.pumpWaiting();
  expect(await frames()).toEqual([1, 3].flatMap((id) => fullFrames(id, 2)));
});

test.each<[string, (sender: Sender, isOn: boolean) => unknown]>([
  ["the connection's window", (sender, isOn) => Object.assign(sender, { window: isOn ? 0 : 100 })],
  ["the socket", (sender, isOn) => Object.assign(sender.out, { blocked: isOn })],
  ["the next turn", (sender, isOn) => Object.assign(sender, { turnBytes: isOn ? BUDGETS.turnBytes : 0 })],
])("streams that wait for %s keep their order, and a new one goes last", async (_what, block) => {
  const { a, b, frames, sender } = senderWith(100, 100);
  block(sender, true);
  sender.sendInParts(a, text("a"), EMPTY_BYTES);
  sender.sendInParts(b, text("b"), EMPTY_BYTES);
  expect(await frames()).toEqual([]);
  block(sender, false);
  sender.sendInParts(new RecordingStream(5), text("c"), EMPTY_BYTES);
  expect(await frames()).toEqual(["DATA 1 [a]", "DATA 3 [b]", "DATA 5 [c]"]);
});

test("a stream that the connection's window has interrupted goes on when that opens", async () => {
  const { a, frames, sender } = senderWith(1, 100);
  sender.sendLent(a, text("ab"), text("cd"));
  for (const bytes of [1, 100]) sender.grantConnection(bytes);
  expect(await frames()).toEqual(["DATA 1 [a]", "DATA 1 [b]", "DATA 1 [cd]"]);
});

test("a stream ends once, after its queued data, and is not told to write more", async () => {
  const { a, frames, sender } = senderWith(100, 0);
  sender.enqueue(a, text("last"));
  a.owesDrain = true;
  sender.end(a, "end-data");
  expect(() => sender.end(a, "end-data")).toThrow("a stream ends once");
  expect(await frames()).toEqual([]);
  sender.grantStream(a, 4);
  expect(await frames()).toEqual(["DATA 1 [last]", "DATA 1 [] END"]);
  expect([a.events, sender.framesSent]).toEqual([["sent"], 2]);
});

test("a writer that was told to wait is called once, when its queue is empty", () => {
  const { a, sender } = senderWith(100, 0);
  sender.enqueue(a, text("ab"));
  a.owesDrain = true;
  sender.grantStream(a, 1);
  expect(a.events).toEqual([]);
  sender.grantStream(a, 100);
  sender.enqueue(a, text("c"));
  expect(a.events).toEqual(["drained"]);
});

test("what a writer sends when it is told to go on waits for the other streams, and needs no recursion", async () => {
  const { a, b, frames, sender } = senderWith(0, 100);
  sender.enqueue(a, text("a"));
  sender.enqueue(b, text("b"));
  a.owesDrain = true;
  a.onDrained = () => {
    sender.enqueue(a, text("c"));
    expect(sender.bytesSent).toBe(1);
  };
  sender.grantConnection(100);
  expect(await frames()).toEqual(["DATA 1 [a]", "DATA 3 [b]", "DATA 1 [c]"]);
});

test("lent bytes are given back once their last byte has been written", async () => {
  const { a, frames, sender } = senderWith(100 * KIB, 5 * KIB);
  sender.enqueue(a, Buffer.alloc(10 * KIB), () => a.events.push("given back"));
  expect([await frames(), a.events]).toEqual([["DATA 1 [5120 bytes]"], []]);
  sender.grantStream(a, 5 * KIB);
  expect(a.events).toEqual([]);
  expect([await frames(), a.events]).toEqual([["DATA 1 [5120 bytes]"], ["given back"]]);
});

test("the queues of closed streams are dropped, and the open streams among them keep their order", async () => {
  const { frames, group, sender } = senderWith(0, 100);
  for (let id = 1; id <= 200; id++) {
    const stream = new RecordingStream(id);
    Object.defineProperty(stream, "isPaced", { value: id > 100 });
    sender.enqueue(stream, text("x"));
    if (id % 50 === 1) continue;
    stream.closed = true;
    sender.drop(stream, stream.queue!);
  }
  expect([group.queuedBytes, sender.queuedBytes, sender.pacedBytes]).toEqual([4, 4, 2]);
  sender.grantConnection(100);
  expect(await frames()).toEqual([1, 51, 101, 151].map((id) => `DATA ${id} [x]`));
});

test("unless a subclass says otherwise, a stream is not paced, and its reset is free once it was served", () => {
  const { a, b, sender } = senderWith(100, 100);
  sender.enqueue(a, text("a"));
  expect([a.resetCost, b.resetCost, a.isPaced]).toEqual([0, 1, false]);
});
