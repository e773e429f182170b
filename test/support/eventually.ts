// Retries a step that fails until a cluster or another program is ready. It polls slowly enough for steps
// that start a process. For a cheap condition that must never throw, use `until` of #testing.

import { setTimeout as pause } from "node:timers/promises";

const POLL_MS = 200;

/**
 * Calls `attempt` until it neither throws nor returns false, and returns its result. On timeout, the last
 * error that it threw is the cause of the failure.
 */
export async function eventually<T>(
  what: string,
  attempt: () => T | false | Promise<T | false>,
  timeoutMs = 120_000,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  let cause: unknown;
  for (;;) {
    try {
      const result = await attempt();
      if (result !== false) return result;
    } catch (error) {
      cause = error;
    }
    if (performance.now() > deadline) throw new Error(`timed out after ${timeoutMs} ms: ${what}`, { cause });
    await pause(POLL_MS);
  }
}
