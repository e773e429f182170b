// `update` and `stm`. Each key holds a list of operation numbers, and an operation appends its number to one
// list or to two. The model applies the same appends one after the other: no append may be lost or repeated.

import { json, type Namespace } from "#client";
import type { Expectations, Program, Run } from "../run.js";
import { orUndefined } from "./holders.js";

const PREFIX = "lists/";

type Lists = Namespace<number[]>;
/** Appends `operation` to one or more lists. `think` stands for the caller's own code. */
type Append = (
  lists: Lists,
  operation: number,
  think: () => Promise<void>,
  signal: AbortSignal,
) => Promise<unknown>;

function appends(run: Run, keysPerOperation: number, append: Append): Expectations {
  const { server, scheduler } = run;
  const applied = new Set<number>();
  const aborted = new Set<number>();
  let operations = 0;
  let hasRecovered = false;
  server.onCommit = (changes) => {
    const operation: number = JSON.parse(changes[0].entry!.value).at(-1);
    run.check(changes.length === keysPerOperation, "a transaction was applied in part");
    run.check(!applied.has(operation), "an operation was applied twice");
    run.check(!aborted.has(operation), "an operation was applied although its function threw");
    applied.add(operation);
    for (const { entry, previous } of changes) {
      const expected = JSON.stringify([...JSON.parse(previous?.value ?? "[]"), operation]);
      run.check(entry?.value === expected, "an update was lost");
    }
  };
  const write = async ({ client, stop }: Program): Promise<void> => {
    const lists = client.namespace(PREFIX).as(json<number[]>());
    while (!stop.aborted) {
      const operation = ++operations;
      const bug = new Error("the function has a bug");
      const think = async (): Promise<void> => {
        await scheduler.sleep(scheduler.duration(300), stop);
        if (scheduler.chance(0.03)) throw bug;
      };
      try {
        if ((await orUndefined(append(lists, operation, think, stop))) !== undefined) {
          run.count("operation acknowledged");
          run.check(applied.has(operation), "an operation was acknowledged and not applied");
          hasRecovered ||= !run.hasFaults;
        }
      } catch (error) {
        if (error !== bug) throw error;
        run.check(!applied.has(operation), "an operation was applied although its function threw");
        aborted.add(operation);
      }
      await scheduler.sleep(run.hasFaults ? scheduler.duration(2000) : 4000, stop);
    }
  };
  for (let i = 0; i < 3; i++) run.supervise("writer", write);
  // A writer sleeps for 4 s between its operations.
  return { ownMs: 5000, pending: () => (hasRecovered ? undefined : "no operation succeeds") };
}

export function update(run: Run): Expectations {
  return appends(run, 1, (lists, operation, think, signal) => {
    const change = async (list: number[] = []): Promise<number[]> => {
      await think();
      return [...list, operation];
    };
    return lists.update("a", change, { signal });
  });
}

export function stm(run: Run): Expectations {
  const keys = ["a", "b", "c"];
  return appends(run, 2, (lists, operation, think, signal) =>
    lists.stm(
      async (transaction) => {
        const first = await transaction.get(keys[0]);
        await think();
        const rest = await Promise.all(keys.slice(1).map((key) => transaction.get(key)));
        const read = [first, ...rest].map((list) => list ?? []);
        // In any one revision each operation is in exactly two lists.
        const all = read.flat();
        run.check(all.length === 2 * new Set(all).size, "a transaction read from two revisions");
        const skipped = run.scheduler.random.below(keys.length);
        for (const [i, key] of keys.entries())
          if (i !== skipped) transaction.put(key, [...read[i], operation]);
        return true;
      },
      { signal },
    ),
  );
}
