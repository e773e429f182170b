import { expect, test } from "vitest";
import { sharedWork } from "./shared-work.js";

test("waiting calls are served together, and concurrent runs stay within the limit", async () => {
  const runs: { calls: readonly number[]; end: () => void }[] = [];
  const add = sharedWork<{ id: number; cancelled: boolean }>(2, (calls) => {
    return new Promise((end) => runs.push({ calls: calls.map(({ id }) => id), end }));
  });
  const ask = (id: number, cancelled = false): void => add({ id, cancelled });
  const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  ask(1);
  await settle();
  ask(2);
  await settle();
  for (let call = 3; call <= 10; call++) ask(call, call === 5);
  await settle();
  expect(runs.map(({ calls }) => calls)).toEqual([[1], [2]]);
  runs[1].end();
  await settle();
  expect(runs[2].calls).toEqual([3, 4, 6, 7, 8, 9, 10]);
  ask(11);
  runs[0].end();
  runs[2].end();
  await settle();
  expect(runs[3].calls).toEqual([11]);
  runs[3].end();
  await settle();
  expect(runs.length).toBe(4);
});
