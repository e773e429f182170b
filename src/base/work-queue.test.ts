import { expect, test } from "vitest";
import { WorkQueue } from "./work-queue.js";

/** Tasks that run until `end` is called with their number. */
class Tasks {
  readonly started: number[] = [];
  private readonly ends: ((value: number) => void)[] = [];
  private readonly failures: ((error: Error) => void)[] = [];

  readonly task = (id: number) => (): Promise<number> => {
    this.started.push(id);
    return new Promise((resolve, reject) => {
      this.ends[id] = resolve;
      this.failures[id] = reject;
    });
  };

  end(id: number): void {
    this.ends[id](id);
  }

  fail(id: number): void {
    this.failures[id](new Error(`task ${id}`));
  }
}

test("tasks run two at a time and in order, whether they succeed or fail", async () => {
  const queue = new WorkQueue(2);
  const tasks = new Tasks();
  const results = [0, 1, 2, 3, 4].map((id) => queue.run(tasks.task(id)));
  expect(tasks.started).toEqual([]);
  await Promise.resolve();
  expect(tasks.started).toEqual([0, 1]);
  tasks.fail(1);
  await expect(results[1]).rejects.toThrow("task 1");
  expect(tasks.started).toEqual([0, 1, 2]);
  tasks.end(0);
  expect(await results[0]).toBe(0);
  expect(tasks.started).toEqual([0, 1, 2, 3]);
  for (const id of [2, 3]) tasks.end(id);
  await Promise.all([results[2], results[3]]);
  tasks.end(4);
  expect(await results[4]).toBe(4);
});

test("a task that is added while another finishes does not overtake the waiting ones", async () => {
  const queue = new WorkQueue();
  const order: number[] = [];
  const note = (id: number) => async (): Promise<void> => {
    order.push(id);
  };
  const first = queue.run(note(1));
  const second = queue.run(note(2));
  const third = first.then(() => queue.run(note(3)));
  await Promise.all([second, third]);
  expect(order).toEqual([1, 2, 3]);
});
