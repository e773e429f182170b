// Lets concurrent calls share one run of expensive work, such as hashing or sending the whole database. Only
// a few runs are in progress at a time. Calls that arrive meanwhile wait, and the next run serves all of
// them. That run starts after the last of them has arrived, so each call sees every write that preceded it.

import { WorkQueue } from "#base";

/**
 * @param runsMax how many runs may be in progress at a time
 * @param serve does the work for `calls`, which is never empty, and handles its own failures
 * @returns a function that adds a call; a call that is cancelled before its run starts is skipped
 */
export function sharedWork<Call extends { readonly cancelled: boolean }>(
  runsMax: number,
  serve: (calls: readonly Call[]) => Promise<void>,
): (call: Call) => void {
  const queue = new WorkQueue(runsMax);
  let waiting: Call[] = [];
  let sweepAt = 0;
  return (call) => {
    const isRunQueued = waiting.length > 0;
    // A hung disk can hold up the runs for hours, while clients time out and retry.
    if (waiting.length >= sweepAt) {
      waiting = waiting.filter(({ cancelled }) => !cancelled);
      sweepAt = 2 * waiting.length;
    }
    waiting.push(call);
    if (isRunQueued) return;
    void queue.run(async () => {
      const calls = waiting.filter(({ cancelled }) => !cancelled);
      waiting = [];
      sweepAt = 0;
      if (calls.length > 0) await serve(calls);
    });
  };
}
