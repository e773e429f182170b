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

test("calls that are cancelled while a run hangs are not kept", async () => {
  let end = (): void => {};
  const add = sharedWork(1, () => new Promise((resolve) => (end = resolve)));
  add({ cancelled: false });
  await new Promise((resolve) => setImmediate(resolve));
  let visited = 0;
  const abandoned = {
    get cancelled() {
      visited++;
      return true;
    },
  };
  for (let i = 0; i < 10_000; i++) add(abandoned);
  visited = 0;
  end();
  await new Promise((resolve) => setImmediate(resolve));
  expect(visited).toBeLessThan(100);
});
