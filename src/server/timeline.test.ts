// Tests the timeline with clocks that jump, and over a long run.

import { expect, test } from "vitest";
import { markAt } from "#base";
import { LATER_CLOCK_MS, MARKS_MAX, Timeline } from "./timeline.js";

/** A member that applies one entry per tick. Entry n is applied at the true time 100 n. */
function member(): { timeline: Timeline; run(ticks: number, skewMs?: number): void } {
  let [index, skew] = [0, 0];
  const clock = { now: () => 100 * index - 77, wallTime: () => 100 * index + skew };
  const timeline = new Timeline(() => ({ index, revision: index }), clock);
  const run = (ticks: number, skewMs = 0): void => {
    skew = skewMs;
    for (let i = 0; i < ticks; i++) {
      index++;
      timeline.onTick();
    }
  };
  return { timeline, run };
}

test("a time gives the last revision before it, and none before the first mark", () => {
  const { timeline, run } = member();
  run(10);
  expect([99, 100, 599, 5000].map((timeMs) => markAt(timeline.marksAfter(-1), timeMs)?.revision)).toEqual([
    undefined,
    1,
    5,
    10,
  ]);
  expect([timeline.ageAfter(4), timeline.ageAfter(10)]).toEqual([500, undefined]);
});

test.each([
  [0, -60_000],
  [-60_000, 0],
])("no mark is early when the clock's error changes from %i to %i ms", (before, after) => {
  const { timeline, run } = member();
  run(10, before);
  run(10, after);
  expect(timeline.marksAfter(0).filter(({ index, timeMs }) => timeMs !== 100 * index)).toEqual([]);
});

test("a clock that was far ahead for a moment is forgotten", () => {
  const { timeline, run } = member();
  run(1, 1e12);
  run(LATER_CLOCK_MS / 100);
  expect(timeline.now()).toBe(LATER_CLOCK_MS + 100);
});

test("the marks are bounded, and their distance stays a small part of their age", () => {
  const { timeline, run } = member();
  run(100_000);
  const marks = timeline.marksAfter(0);
  expect(marks.length).toBeLessThanOrEqual(MARKS_MAX);
  expect(marks[0].index).toBe(1);
  const shares = marks.slice(1).map(({ index }, i) => (index - marks[i].index - 1) / (100_001 - index));
  expect(Math.max(...shares)).toBeLessThan(0.02);
});
