// Implements the `Clock` interface with Node's real time and timers; servers and connections use it by
// default. It captures the timer functions when it is loaded, so an application's test that installs fake
// timers does not freeze an embedded server or a client connection.

import { setNext } from "./next-iteration.js";
import type { Clock, Timer } from "./ports.js";

const { clearTimeout, setTimeout } = globalThis;
const now = performance.now.bind(performance);

/** setTimeout fires immediately if it is given a longer delay than this. */
const TIMER_MS_MAX = 0x7fff_ffff;

type Start = (callback: () => void, ms: number) => NodeJS.Timeout;

/** A timer for a delay that is too long for setTimeout. It waits in several steps. */
class LongTimer {
  step!: NodeJS.Timeout;

  constructor(delayMs: number, callback: () => void, start: Start) {
    const next = (leftMs: number): void => {
      const stepMs = Math.min(leftMs, TIMER_MS_MAX);
      this.step = start(() => (leftMs > stepMs ? next(leftMs - stepMs) : callback()), stepMs);
    };
    next(delayMs);
  }
}

function clockOf(start: Start): Clock {
  return {
    now,
    cpuMs,
    wallTime: () => Date.now(),
    setTimer: (delayMs: number, callback: () => void): Timer =>
      delayMs <= TIMER_MS_MAX ? start(callback, delayMs) : new LongTimer(delayMs, callback, start),
    clearTimer: (timer: Timer) =>
      clearTimeout(timer instanceof LongTimer ? timer.step : (timer as NodeJS.Timeout)),
    setNext,
  };
}

export const NODE_CLOCK = clockOf((callback, ms) => setTimeout(callback, ms));

/** Like NODE_CLOCK, but its timers do not keep the process alive. */
export const BACKGROUND_CLOCK = clockOf((callback, ms) => setTimeout(callback, ms).unref());

function cpuMs(): number {
  const { system, user } = process.threadCpuUsage();
  return (system + user) / 1000;
}
