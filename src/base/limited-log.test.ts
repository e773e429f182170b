import { expect, test, vi } from "vitest";
import { ManualClock } from "#testing";
import { LINES_PER_SECOND, LimitedLog } from "./limited-log.js";

test("a flood is limited to a few lines per second, and the next line counts the dropped ones", () => {
  const warn = vi.fn();
  const clock = new ManualClock();
  const log = new LimitedLog({ warn }, clock);
  const fields = vi.fn(() => ({ from: "a" }));
  for (let i = 0; i < 1000; i++) log.warn("again", fields);
  expect(warn.mock.calls).toEqual(Array(LINES_PER_SECOND).fill(["again", { from: "a" }]));
  expect(fields).toHaveBeenCalledTimes(LINES_PER_SECOND);
  clock.advance(1000);
  log.warn("again", fields);
  log.warn("again", fields);
  expect(warn.mock.calls.slice(LINES_PER_SECOND)).toEqual([
    ["again", { from: "a", suppressed: 1000 - LINES_PER_SECOND }],
    ["again", { from: "a" }],
  ]);
});
