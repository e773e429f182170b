// Polling that is slow enough for checks that start a process or call the API server.

import { setTimeout as pause } from "node:timers/promises";

const DEADLINE_MS = 120_000;
const PERIOD_MS = 250;

/** Retries `check` until it does not throw. After the deadline, its last error is the cause of the failure. */
export async function eventually<T>(what: string, check: () => T | Promise<T>): Promise<T> {
  const deadline = performance.now() + DEADLINE_MS;
  for (;;) {
    try {
      return await check();
    } catch (cause) {
      if (performance.now() > deadline) throw new Error(`timed out waiting for ${what}`, { cause });
    }
    await pause(PERIOD_MS);
  }
}
