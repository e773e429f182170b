// Tests the timeline with clocks that jump, and over a long run.

import { expect, test } from "vitest";
import { markAt } from "#base";
import { DOUBT_MS, LATER_CLOCK_MS } from "./time-of-day.js";
import { MARKS_MAX, Timeline } from "./timeline.js";

/** A member that applies one entry per tick. Entry n is applied at the true time 100 n. */
function member(
  otherSkews: number[] = [],
  roundTripMs = 0,
): {
  timeline: Timeline;
  run(ticks: number, skewMs?: number): void;
} {
  let [index, skew] = [0, 0];
  const clock = { now: () => 100 * index - 77, wallTime: () => 100 * index + skew };
  const others = () => otherSkews.map((skewMs) => ({ minMs: 77 + skewMs - roundTripMs, maxMs: 77 + skewMs }));
  const timeline = new Timeline(() => ({ index, revision: index }), clock, undefined, 0, others);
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

test.each([
  { own: -60_000, others: [0, 0], error: 0 },
  { own: -60_000, others: [0, 60_000], error: 0 },
  { own: -60_000, others: [-60_000, 0, 0, 0], error: 0 },
  { own: 0, others: [0, 60_000], error: 0 },
  { own: 0, others: [60_000], error: 0 },
  { own: 0, others: [0, 60_000, 60_000], error: 0 },
  { own: 0, others: [900, 900], error: 0 },
  { own: -60_000, others: [0], error: -60_000 },
])("only a majority overrules a clock that is behind: %j", ({ own, others, error }) => {
  const { timeline, run } = member(others);
  run(2, own);
  expect(timeline.marksAfter(0).map(({ timeMs }) => timeMs)).toEqual([100 + error, 200 + error]);
  expect([timeline.mark()?.timeMs, timeline.now()]).toEqual([200 + error, 200 + own]);
});

test.each([
  { own: 60_000, others: [0, 0], error: 0 },
  { own: 60_000, others: [-60_000, 0], error: 0 },
  { own: 60_000, others: [0, 0, 0, 60_000], error: 0 },
  { own: 60_000, others: [0], error: 60_000 },
  { own: 60_000, others: [0, 0, 60_000], error: 60_000 },
  { own: 900, others: [0, 0], error: 900 },
  { own: 0, others: [0, 0], error: 0 },
])(
  "only a majority overrules a clock that is ahead, and slow probes do not: %j",
  ({ own, others, error }) => {
    const { timeline, run } = member(others, 5000);
    run(2, own);
    expect(timeline.marksAfter(0).map(({ timeMs }) => timeMs)).toEqual([100 + error, 200 + error]);
    expect([timeline.mark()?.timeMs, timeline.now()]).toEqual([200 + error, 200 + error]);
  },
);

test("probes from before all clocks were set forward make no mark early", () => {
  const { timeline, run } = member([-60_000, -60_000]);
  run(1, -60_000);
  run(1);
  expect(timeline.marksAfter(0).map(({ timeMs }) => timeMs)).toEqual([100, 200]);
});

test("a member that catches up gives no marks, but its entries have an age", () => {
  let [index, nowMs, isBehind] = [0, 0, false];
  const clock = { now: () => nowMs, wallTime: () => nowMs };
  const timeline = new Timeline(
    () => ({ index, revision: index }),
    clock,
    () => isBehind,
  );
  for ([index, isBehind] of [
    [1, false],
    [2, true],
    [3, true],
    [3, false],
    [3, false],
  ] as const) {
    nowMs += 100;
    timeline.onTick();
  }
  expect(timeline.marksAfter(0).map(({ index, timeMs }) => [index, timeMs])).toEqual([
    [1, 100],
    [3, 400],
  ]);
  expect(timeline.ageAfter(1)).toBe(300);
});

test("after a pause, a member does not take the entries that were waiting for the cluster's present state", () => {
  let [index, nowMs] = [0, 0];
  const clock = { now: () => nowMs, wallTime: () => nowMs };
  const timeline = new Timeline(
    () => ({ index, revision: index }),
    clock,
    (wasPaused) => wasPaused,
    500,
  );
  for (nowMs of [0, 1400, 10_000, 10_500, 11_000, 11_500]) {
    index++;
    timeline.onTick();
  }
  expect(timeline.marksAfter(0).map(({ timeMs, isLate }) => `${timeMs}${isLate ? " late" : ""}`)).toEqual([
    "0",
    "1400",
    "11000 late",
    "11500",
  ]);
});

test("after a restart, the state in the WAL is not taken for the cluster's present state", () => {
  let nowMs = 0;
  const clock = { now: () => nowMs, wallTime: () => nowMs };
  const timeline = new Timeline(
    () => ({ index: 1 + nowMs, revision: 1 }),
    clock,
    (wasPaused) => wasPaused,
  );
  timeline.onRestart();
  for (nowMs of [0, 500, 1000]) timeline.onTick();
  expect(timeline.marksAfter(0)).toMatchObject([{ timeMs: 1000, isLate: true }]);
});

const DAY_MS = 86_400_000;

test.each([30, 6000])("a clock that was a day ahead for %i ticks leaves no trace in the marks", (ticks) => {
  const { timeline, run } = member();
  run(10);
  run(ticks, DAY_MS);
  run(1);
  expect(timeline.marksAfter(0).filter(({ index, timeMs }) => timeMs !== 100 * index)).toEqual([]);
  expect([timeline.now(), timeline.isClockInDoubt]).toEqual([100 * (ticks + 11), false]);
});

test("after a step forward, marks follow at once, and the time that others learn follows after a minute", () => {
  const { timeline, run } = member();
  run(10);
  run(1, DAY_MS);
  expect([timeline.mark()?.timeMs, timeline.now(), timeline.isClockInDoubt]).toEqual([
    DAY_MS + 1100,
    1100,
    true,
  ]);
  run(DOUBT_MS / 100, DAY_MS);
  expect([timeline.now(), timeline.isClockInDoubt]).toEqual([DAY_MS + DOUBT_MS + 1100, false]);
});

test.each([
  [30, 10_000],
  [6000, 600_000],
  [50_000, LATER_CLOCK_MS],
])("a clock that is stepped back %i ticks after the start is followed after %i ms", (ticks, heldMs) => {
  const { timeline, run } = member();
  run(ticks, DAY_MS);
  run(heldMs / 100 - 2);
  expect(timeline.now()).toBeGreaterThan(DAY_MS);
  run(2);
  expect(timeline.now()).toBe(100 * ticks + heldMs);
});

test("another member's later clock is followed until that member corrects it, and for an hour at most", () => {
  const { timeline, run } = member();
  run(10);
  timeline.observe(DAY_MS);
  expect(timeline.now()).toBe(DAY_MS);
  timeline.observe(900);
  expect(timeline.now()).toBe(1000);
  timeline.observe(DAY_MS);
  run(LATER_CLOCK_MS / 100);
  expect(timeline.now()).toBe(LATER_CLOCK_MS + 1000);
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
