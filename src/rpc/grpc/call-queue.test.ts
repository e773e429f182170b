// Tests the limits of a connection's call queue: when it is full, how many calls are in flight, and which overtake.

import { describe, expect, test } from "vitest";
import { allocateWithHeadroom } from "#base";
import { ConnectionMemory, MemoryBudget } from "#fairness";
import { BUDGETS } from "../budgets.js";
import type { CallMemory } from "./call-memory.js";
import { CallQueue } from "./call-queue.js";

const KIB = 1024;
const MIB = 1024 * KIB;

/** A call whose message counts as this size. `memory` says whether it has claimed its memory, or would get it. */
function call(messageBytes = 0, memory: "claimed" | "granted" | "denied" = "granted", isUrgent = false) {
  const onQueued = (): boolean => memory === "granted";
  return {
    pending: Uint8Array.of(1) as Uint8Array | undefined,
    messageBytes,
    unclaimedBytes: 0,
    memory: { isServing: memory === "claimed", bytes: messageBytes + KIB, onQueued } as CallMemory,
    ended: false,
    method: { isUrgent },
    meter: undefined,
    dispatch: () => {},
  };
}
type Call = ReturnType<typeof call>;

const urgent = (bytes = 0): Call => call(bytes, "granted", true);
const many = (count: number, make = (): Call => call()): Call[] =>
  Array.from({ length: count }, () => make());

function queueOf(calls: Call[] = []) {
  const budget = new MemoryBudget();
  const memory = new ConnectionMemory(budget, { account: { client: "a" } });
  const queue = new CallQueue(budget, memory);
  for (const one of calls) queue.add(one);
  return { budget, memory, queue };
}

test.each([
  ["4,096 calls", false, () => many(4095), () => call()],
  ["4 MiB of messages", false, () => [call(1), call(4 * MIB - 2)], () => call(1)],
  ["16 calls while memory is tight", true, () => many(15), () => call()],
  ["16 KiB of calls while memory is tight", true, () => [call(14 * KIB - 1)], () => call(1)],
])("a queue is full with %s, until one is removed", (_what, isTight, almost, last) => {
  const { budget, queue } = queueOf(almost());
  if (isTight) budget.resize(0, -1);
  const states = [queue.isFull];
  queue.add(last());
  states.push(queue.isFull);
  queue.shift();
  expect([...states, queue.isFull]).toEqual([false, true, false]);
});

test("messages that have claimed their memory do not fill the queue", () => {
  expect(queueOf([call(8 * MIB, "claimed")]).queue.isFull).toBe(false);
});

test.each([
  ["a small call in a short queue", [], call(16 * KIB, "denied"), true],
  ["a larger call", [], call(16 * KIB + 1, "denied"), false],
  ["a small call in a long queue", many(16), call(0, "denied"), false],
  ["an urgent call in a long queue", many(16), call(0, "denied", true), true],
])("without memory, %s is queued only if it is spared", (_what, before, one, isQueued) => {
  const { queue } = queueOf(before);
  expect([queue.add(one), queue.length]).toEqual([isQueued, before.length + Number(isQueued)]);
});

test.each([
  ["1,024 calls", many(1023, () => call(0, "claimed")), call(0, "claimed")],
  ["4 MiB of messages", [call(4 * MIB - 1, "claimed")], call(1, "claimed")],
  ["16 KiB that did not fit into the budget", [call(14 * KIB - 1), call(MIB, "claimed")], call(1)],
])("with %s in flight, only urgent calls are dispatched", (_what, almost, last) => {
  const { budget, queue } = queueOf([call()]);
  budget.resize(-1, MIB);
  for (const one of [...almost, last]) queue.countInFlight(1, one);
  expect(queue.hasNext).toBe(false);
  queue.add(urgent());
  expect(queue.hasNext).toBe(true);
  queue.shift();
  queue.countInFlight(-1, last);
  expect(queue.hasNext).toBe(true);
});

test.each([
  ["has claimed its memory", "claimed", -1],
  ["fits into the budget", "granted", MIB],
] as const)("a call that %s does not wait for those that did not fit", (_what, memory, limit) => {
  const { budget, queue } = queueOf([call(0, memory)]);
  budget.resize(limit, MIB);
  queue.countInFlight(1, call(16 * KIB));
  expect(queue.hasNext).toBe(true);
});

test("a call cannot leave a class of memory in which it was not dispatched", () => {
  expect(() => queueOf().queue.countInFlight(-1, call())).toThrow(
    "a call leaves the class in which it was dispatched",
  );
});

test("urgent calls of up to 1 KiB overtake, while fewer than 16 of them wait or are in flight", () => {
  const { queue } = queueOf();
  for (const one of [...many(15, urgent), call()]) queue.countInFlight(1, one);
  queue.countInFlight(-1, urgent());
  const calls = [call(), urgent(KIB + 1), urgent(KIB), urgent(), urgent()];
  for (const one of calls) queue.add(one);
  expect(calls.map(() => calls.indexOf(queue.shift() as Call))).toEqual([2, 3, 0, 1, 4]);
});

test("a call that has ended or lost its message is skipped, and a closed connection drops the rest", () => {
  const calls = many(4);
  const { queue } = queueOf([...calls, urgent()]);
  calls[0].ended = true;
  calls[1].pending = undefined;
  queue.ownMessages();
  queue.shift();
  expect([queue.shift(), queue.shift(), queue.length]).toEqual([undefined, undefined, 2]);
  queue.clear();
  expect([queue.length, queue.hasNext]).toEqual([0, false]);
});

test("a queued message outlasts its chunk, and is copied only once, and only if it is a view", () => {
  const { queue } = queueOf();
  const chunk = Uint8Array.of(1);
  const [first, second, third, overtaking] = [...many(3), urgent()].map((one) =>
    Object.assign(one, { pending: chunk }),
  );
  const assembled = allocateWithHeadroom(20_000);
  const large = Object.assign(call(), { pending: assembled });
  for (const one of [first, second]) queue.add(one);
  queue.ownMessages();
  const copy = second.pending;
  for (const one of [overtaking, third, large]) queue.add(one);
  queue.shift();
  queue.shift();
  queue.ownMessages();
  chunk.fill(0);
  expect([first, second, third, overtaking].map(({ pending }) => pending[0])).toEqual([1, 1, 1, 1]);
  expect([second.pending === copy, large.pending === assembled]).toEqual([true, true]);
});

describe("a long queue whose calls cannot be dispatched", () => {
  const blocker = call(4 * MIB, "claimed");

  function blocked() {
    const scene = queueOf([call(4 * MIB)]);
    scene.queue.countInFlight(1, blocker);
    scene.queue.onSweep();
    return scene;
  }

  test.each<[string, (queue: CallQueue) => unknown, boolean]>([
    ["a call has waited for a whole sweep", () => {}, true],
    ["only an urgent call has moved", (queue) => [queue.add(urgent()), queue.shift()], true],
    ["all of its calls are new", (queue) => [queue.shift(), queue.add(call(4 * MIB))], false],
    ["its next call could be dispatched again", (queue) => queue.countInFlight(-1, blocker), false],
  ])(
    "stops holding back its connection only if a sweep finds it stuck, when %s",
    (_what, change, isStuck) => {
      const { queue } = blocked();
      expect(queue.isFull).toBe(true);
      change(queue);
      queue.onSweep();
      expect(queue.isFull).toBe(!isStuck);
    },
  );

  test("counts as stuck until it is short again, even if its calls can be dispatched by then", () => {
    const { memory, queue } = blocked();
    queue.onSweep();
    queue.countInFlight(-1, blocker);
    queue.onSweep();
    expect(queue.isFull).toBe(false);
    queue.shift();
    memory.waiting.add(BUDGETS.stuckCallBytesPerConnection);
    expect(queue.isFull).toBe(false);
    memory.waiting.add(-1);
    queue.onSweep();
    queue.add(call(4 * MIB));
    expect(queue.isFull).toBe(true);
  });

  test.each([
    ["its connection", 64 * MIB, true],
    ["all connections", 256 * MIB, false],
  ])("is full once the waiting requests of %s take %i bytes", (_whose, bytes, isOwn) => {
    const { budget, memory, queue } = blocked();
    queue.onSweep();
    const { waiting } = isOwn ? memory : new ConnectionMemory(budget, { account: { client: "b" } });
    waiting.add(bytes - 1);
    expect(queue.isFull).toBe(false);
    waiting.add(1);
    expect(queue.isFull).toBe(true);
  });
});
