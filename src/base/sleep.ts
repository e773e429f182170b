// Promise-based sleeps and timeouts. They use the `Clock` that the caller passes instead of Node's timers, so
// that tests can run them on virtual time.

import type { Clock } from "./ports.js";

export function sleep(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => clock.setTimer(ms, resolve));
}

/**
 * Waits for `work` to settle, but for no longer than `ms`. It rejects if `work` does, and resolves on
 * timeout.
 */
export async function endOf(work: Promise<unknown>, clock: Clock, ms: number): Promise<void> {
  let timer: unknown;
  const late = new Promise<void>((resolve) => {
    timer = clock.setTimer(ms, resolve);
  });
  await Promise.race([work, late]);
  clock.clearTimer(timer);
}
