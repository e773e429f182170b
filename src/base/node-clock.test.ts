// Tests timers that are longer than setTimeout supports.

import { afterAll, expect, test, vi } from "vitest";

const DAY_MS = 86_400_000;

// The clocks keep the timers that they find. No other test may find these.
vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
vi.resetModules();
const { BACKGROUND_CLOCK, NODE_CLOCK } = await import("./node-clock.js");
vi.resetModules();
afterAll(() => void vi.useRealTimers());

test.each([NODE_CLOCK, BACKGROUND_CLOCK])(
  "a timer of 100 days neither fires at once nor is forgotten",
  (clock) => {
    const [fired, cleared, endless] = [vi.fn(), vi.fn(), vi.fn()];
    clock.setTimer(100 * DAY_MS, fired);
    const timer = clock.setTimer(100 * DAY_MS, cleared);
    clock.setTimer(Number.POSITIVE_INFINITY, endless);
    vi.advanceTimersByTime(99 * DAY_MS);
    expect(fired).not.toHaveBeenCalled();
    clock.clearTimer(timer);
    vi.advanceTimersByTime(2 * DAY_MS);
    expect([fired, cleared, endless].map(({ mock }) => mock.calls.length)).toEqual([1, 0, 0]);
  },
);
