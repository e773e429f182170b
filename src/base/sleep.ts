// Promise-based sleeps and deadlines. They use the `Clock` that the caller passes instead of Node's timers, so
// that tests can run them on virtual time.

import type { Clock } from "./ports.js";

export function sleep(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => clock.setTimer(ms, resolve));
}

/**
 * Settles like `work`, but after `ms` at the latest. That does not cancel `work`.
 * @param onTimeout returns the result, or throws the error, for that case. By default the result is undefined.
 */
export async function withDeadline<T, Late = undefined>(
  work: Promise<T>,
  clock: Pick<Clock, "clearTimer" | "setTimer">,
  ms: number,
  onTimeout?: () => Late,
): Promise<T | Late> {
  let timer: unknown;
  const late = new Promise<typeof TIMED_OUT>((resolve) => {
    timer = clock.setTimer(ms, () => resolve(TIMED_OUT));
  });
  try {
    const result = await Promise.race([work, late]);
    return result === TIMED_OUT ? (onTimeout?.() as Late) : result;
  } finally {
    clock.clearTimer(timer);
  }
}

const TIMED_OUT = Symbol("timed out");
