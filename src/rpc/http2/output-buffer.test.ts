// Tests how output is gathered into writes, and when the memory of a write may be used again.

import type { Socket } from "node:net";
import { beforeEach, expect, test } from "vitest";
import { BUDGETS } from "../budgets.js";
import { clearOutputPools, OutputBuffer, takeLargeBuffer, trimOutputPools } from "./output-buffer.js";

const { outputLargeBytes: LARGE, outputSmallBytes: SMALL } = BUDGETS;

beforeEach(clearOutputPools);

/** Returns a buffer on a socket that records its system calls. As in Node, writes call back later. */
function output() {
  const calls: string[][] = [];
  const callbacks: (() => void)[] = [];
  let corked: string[] | undefined;
  const socket = {
    isFull: false,
    writableLength: 0,
    cork(): void {
      corked = [];
    },
    uncork(): void {
      calls.push(corked!);
      corked = undefined;
    },
    write(chunk: Uint8Array, callback?: () => void): void {
      const text = Buffer.from(chunk).toString();
      if (corked === undefined) calls.push([text]);
      else corked.push(text);
      if (socket.isFull) socket.writableLength += chunk.length;
      if (callback !== undefined) callbacks.push(callback);
    },
  };
  const out = new OutputBuffer(socket as unknown as Socket);
  /** Returns the buffer that the text went into. */
  const put = (text: string): Buffer => {
    const at = out.reserve(text.length);
    out.buf.write(text, at);
    return out.buf;
  };
  return { calls, out, put, socket, completeWrite: () => callbacks.shift()!() };
}

/** Takes the next buffer of that size out of its pool, and returns whether it is this one. */
function isPooled(buffer: Buffer): boolean {
  return output().put("x".repeat(buffer.length)) === buffer;
}

test("output moves from a small buffer to a large one, and is written when that is full", () => {
  const { calls, out, put } = output();
  const parts = ["a".repeat(SMALL - 1), "b", "c", "d".repeat(LARGE - SMALL - 1)];
  const buffers = parts.map(put);
  expect([buffers.map(({ length }) => length), calls]).toEqual([[SMALL, SMALL, LARGE, LARGE], []]);
  expect(isPooled(buffers[0])).toBe(true);
  put("e");
  out.flush();
  out.flush();
  expect([calls, out.bytesWritten]).toEqual([[[parts.join("")], ["e"]], LARGE + 1]);
});

test.each([
  [[SMALL], SMALL],
  [[SMALL + 1], LARGE],
  [[LARGE], LARGE],
  [[1, LARGE - 1], LARGE],
])("reservations of %j bytes share a buffer of %i", (counts, size) => {
  const { calls, out } = output();
  for (const count of counts) out.reserve(count);
  expect([out.buf.length, calls]).toEqual([size, []]);
});

test("no reservation may exceed a large buffer", () => {
  expect(() => output().out.reserve(LARGE + 1)).toThrow("no single write is larger than an output buffer");
});

test.each([
  ["", ["a", "VIEW", "b", "END"]],
  ["c", ["a", "VIEW", "b", "END", "c"]],
])("appended views are written between the other bytes, in one system call (%#)", (tail, parts) => {
  const { calls, out, put, completeWrite } = output();
  for (const [text, view] of [
    ["a", "VIEW"],
    ["b", "END"],
  ]) {
    put(text);
    out.append(Buffer.from(view));
  }
  put(tail);
  out.flush();
  completeWrite();
  put("next");
  out.flush();
  expect([calls, out.bytesWritten]).toEqual([[parts, ["next"]], parts.join("").length + 4]);
});

test("a small buffer with views is written instead of moved when it is full", () => {
  const { calls, out, put } = output();
  put("a");
  out.append(Buffer.from("VIEW"));
  put("b".repeat(SMALL));
  expect(calls).toEqual([["a", "VIEW"]]);
});

test("memory is released when the kernel has accepted it, and only once", () => {
  const { out, put, socket, completeWrite } = output();
  const released: string[] = [];
  const write = (name: string): void => {
    put(name);
    out.lent.push(() => released.push(name));
    out.flush();
  };
  write("at once");
  socket.isFull = true;
  write("first");
  write("second");
  const stages = [released.splice(0)];
  for (let i = 0; i < 3; i++) {
    completeWrite();
    stages.push(released.splice(0));
  }
  expect(stages).toEqual([["at once"], [], ["first"], ["second"]]);
});

test.each([
  [SMALL, []],
  [LARGE, []],
  [SMALL, [() => {}]],
])("a buffer of %i bytes returns to its pool only when its write is done (%#)", (size, lent) => {
  const { out, put, socket, completeWrite } = output();
  socket.isFull = true;
  const buffer = put("x".repeat(size));
  out.lent.push(...lent);
  out.flush();
  expect(isPooled(buffer)).toBe(false);
  completeWrite();
  expect(isPooled(buffer)).toBe(true);
});

test("the output is blocked from 512 KiB in the socket on, and the peak is remembered", () => {
  const { out, socket } = output();
  const states = [512 * 1024 - 1, 5, 512 * 1024].map((buffered) => {
    socket.writableLength = buffered;
    out.reserve(1);
    out.flush();
    return [out.blocked, out.peakBytes];
  });
  expect(states).toEqual([
    [false, 524_287],
    [false, 524_287],
    [true, 524_288],
  ]);
});

test("discarded output is never written, and its buffer returns to the pool", () => {
  const { calls, out, put } = output();
  const buffer = put("a");
  out.append(Buffer.from("VIEW"));
  out.discard();
  out.discard();
  out.flush();
  expect([calls, isPooled(buffer), takeLargeBuffer().length]).toEqual([[], true, LARGE]);
});

test.each([SMALL, LARGE])(
  "a pooled buffer of %i bytes is freed if it is unused between two trims",
  (size) => {
    const isKeptAfter = (...steps: (() => void)[]): boolean => {
      const { out, put } = output();
      const buffer = put("x".repeat(size));
      out.flush();
      for (const step of steps) step();
      return isPooled(buffer);
    };
    expect([
      isKeptAfter(trimOutputPools),
      isKeptAfter(trimOutputPools, trimOutputPools),
      isKeptAfter(clearOutputPools),
    ]).toEqual([true, false, false]);
  },
);
