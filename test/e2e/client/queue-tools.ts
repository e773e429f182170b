// Helpers that the tests of work queues share.

import { utf8Text } from "#base";
import type { Client, FailedJob, JobHandler, WorkOptions } from "#client";
import { until } from "#testing";

interface QueueTools {
  /** Runs the jobs of `queue` with `handler` until `isDone`. */
  workUntil(
    queue: string,
    isDone: () => boolean | Promise<boolean>,
    handler: JobHandler<unknown>,
    options?: WorkOptions,
  ): Promise<void>;
  keysOf(prefix: string): Promise<string[]>;
  failedOf(queue: string): Promise<FailedJob<unknown>[]>;
}

/** @param client returns the client, which exists only once the tests have begun */
export function queueTools(client: () => Client): QueueTools {
  return {
    async workUntil(queue, isDone, handler, options) {
      const stop = new AbortController();
      const working = client().work(queue, { signal: stop.signal, ...options }, handler);
      await Promise.race([until(isDone), working]);
      stop.abort();
      await working;
    },
    async keysOf(prefix) {
      const { kvs } = await client().kv.get(prefix, { prefix: true, keysOnly: true });
      return kvs.map(({ key }) => utf8Text(key));
    },
    async failedOf(queue) {
      const failed: FailedJob<unknown>[] = [];
      for await (const job of client().failedJobs(queue)) failed.push(job);
      return failed;
    },
  };
}
