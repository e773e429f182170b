// Tests how a growing response claims memory, moves to a larger buffer, and is discarded if it is too large.

import { expect, test } from "vitest";
import { runSteps, WireWriter } from "#base";
import { writeLimits } from "./limits.js";
import { ResponseRoom } from "./response-room.js";
import { TestMemory } from "./testing/memory.js";

const MIB = 1 << 20;
const HEADER_BYTES = 100;
const VALUE_BYTES = 1000;
/** What a buffer must have free after `extend`. */
const NEXT_BYTES = 2 * MIB + VALUE_BYTES;

function setUp({
  capacity = 16 * MIB,
  memory = new TestMemory(64 * MIB),
  estimate = 0,
  builtBytes = 64 * MIB,
}) {
  const limits = { ...writeLimits(128, VALUE_BYTES), responseBytes: 8 * MIB, builtBytes };
  const room = new ResponseRoom(memory, limits, () => estimate);
  const out = new WireWriter(capacity);
  out.raw(new Uint8Array(HEADER_BYTES).fill(7));
  room.begin(out, undefined);
  const growTo = (bytes: number): WireWriter => Object.assign(out, { length: HEADER_BYTES + bytes });
  return { room, out, memory, growTo };
}

test("a response needs more room after each MiB, unless it is too large already", () => {
  const { room, growTo } = setUp({ builtBytes: 3 * MIB });
  expect([MIB, MIB + 1].map((bytes) => room.isShort(growTo(bytes)))).toEqual([false, true]);
  runSteps(room.extend(growTo(MIB + 1)));
  const sizes = [2 * MIB + 1, 2 * MIB + 2, 3 * MIB, 3 * MIB + 1];
  expect(sizes.map((bytes) => room.isShort(growTo(bytes)))).toEqual([false, true, true, false]);
});

test("a response may reach the limit, and one beyond it is replaced by an error", () => {
  const { room, out, growTo } = setUp({ builtBytes: 500 });
  expect([room.left(growTo(500)), room.end(out), out.length]).toEqual([0, undefined, HEADER_BYTES + 500]);
  expect([room.end(growTo(501))?.message, out.length]).toEqual([
    "trying to send message larger than max (501 vs. 500)",
    HEADER_BYTES,
  ]);
});

test("a MiB and one value need no claim, and later claims reach a MiB ahead", () => {
  const { room, memory, growTo } = setUp({});
  const granted = [MIB + VALUE_BYTES, 3 * MIB + VALUE_BYTES].map((bytes) => {
    runSteps(room.extend(growTo(bytes)));
    return memory.grantedBytes;
  });
  expect(granted).toEqual([0, 3 * MIB]);
});

const LENGTH = HEADER_BYTES + MIB + 1;

test.each([
  ["stays in a buffer that has room for the next part", 0, 4 * MIB, LENGTH],
  ["moves to a buffer with a quarter more than its estimate", 1, 4 * MIB, 5 * MIB],
  ["moves to a buffer of twice its size if the estimate is too low", 1, 0, 2 * LENGTH],
  ["is not expected to exceed the limit on estimates", 1, 20 * MIB, 10 * MIB],
])("a long response %s", (_title, lacking, estimate, bytes) => {
  const { room, out, memory, growTo } = setUp({ capacity: LENGTH + NEXT_BYTES - lacking, estimate });
  runSteps(room.extend(growTo(MIB + 1)));
  expect([out.buf.length, out.buf[HEADER_BYTES - 1], memory.grantedBytes]).toEqual([
    bytes + NEXT_BYTES,
    7,
    0,
  ]);
});

test("a response that has to move later claims the memory of its copy", () => {
  const { room, memory, growTo } = setUp({ capacity: 4 * MIB });
  for (const bytes of [MIB + VALUE_BYTES, 3 * MIB]) runSteps(room.extend(growTo(bytes)));
  expect(memory.grantedBytes).toBe(2 * MIB - VALUE_BYTES + 3 * MIB + MIB);
});

test.each([
  ["goes on if that makes room", 3 * MIB, undefined],
  [
    "fails if that does not",
    MIB,
    expect.stringContaining(`trying to send message larger than max (${3 * MIB} vs. `),
  ],
])("a response waits for a collection, and %s", (_title, freeBytes, error) => {
  const { room, out, memory, growTo } = setUp({ memory: new TestMemory(freeBytes, MIB) });
  const steps = room.extend(growTo(3 * MIB));
  expect([steps.next().done, steps.next().done]).toEqual([false, false]);
  memory.collect();
  expect([steps.next().done, room.end(out)?.message]).toEqual([true, error]);
});
