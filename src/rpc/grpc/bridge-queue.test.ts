// Tests that bridged requests start one per turn of the event loop, and more slowly while memory is tight.

import { expect, test } from "vitest";
import type { MemoryBudget } from "#fairness";
import { turns as settle } from "#testing";
import { BridgeQueue } from "./bridge-queue.js";

test("a burst waits for one turn at a time, and an empty queue for none", async () => {
  const turns: (() => void)[] = [];
  const queue = new BridgeQueue(
    { isTight: false } as MemoryBudget,
    () => new Promise((next) => turns.push(next)),
  );
  const started: number[] = [];
  for (const n of [1, 2, 3]) queue.add({ start: () => started.push(n) });
  for (const expected of [[1], [1, 2], [1, 2, 3]]) {
    expect(turns).toHaveLength(1);
    turns.pop()!();
    await Promise.resolve();
    expect(started).toEqual(expected);
  }
  expect(turns).toHaveLength(0);
});

test("while memory is tight, one request starts per response, and ever more if no response comes", async () => {
  const queue = new BridgeQueue({ isTight: true } as MemoryBudget, async () => {});
  let started = 0;
  const requests = Array.from({ length: 20 }, () => ({ start: () => started++ }));
  const startedBy = async (event: () => void): Promise<number> => {
    started = 0;
    event();
    await settle();
    return started;
  };
  expect(await startedBy(() => requests.map((request) => queue.add(request)))).toBe(1);
  expect(await startedBy(() => queue.remove(requests[0]))).toBe(1);
  expect(await startedBy(() => queue.onSweep())).toBe(2);
  expect(await startedBy(() => queue.remove(requests[19]))).toBe(0);
  expect(await startedBy(() => queue.onSweep())).toBe(4);
  expect(await startedBy(() => queue.remove(requests[7]))).toBe(0);
  expect(await startedBy(() => queue.onSweep())).toBe(2);
});

test("sweeps without queued requests do not raise the number that start while memory is tight", async () => {
  const queue = new BridgeQueue({ isTight: true } as MemoryBudget, async () => {});
  let started = 0;
  queue.onSweep();
  for (let i = 0; i < 2; i++) queue.add({ start: () => started++ });
  await settle();
  expect(started).toBe(1);
});
