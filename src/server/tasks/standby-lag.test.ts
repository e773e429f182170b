import { expect, test } from "vitest";
import { type Lag, nextLag } from "./standby-lag.js";

type IndexAt = (nowMs: number) => number;

/** The lag at each tick of the second minute. */
function lags(commit: IndexAt, durable: IndexAt): number[] {
  let lag: Lag | undefined;
  const ticks = Array.from({ length: 1201 }, (_, tick) => tick * 100);
  return ticks
    .map((nowMs) => {
      lag = nextLag(lag, durable(nowMs), commit(nowMs), nowMs);
      return lag.ms;
    })
    .slice(600);
}

const busy: IndexAt = (nowMs) => 7 + nowMs;
const idle: IndexAt = () => 7;

test.each([100, 300, 15_000])("a delay of %d ms is never understated, and at most doubled", (delayMs) => {
  const seen = lags(busy, (nowMs) => busy(nowMs - delayMs));
  expect(Math.min(...seen)).toBe(delayMs);
  expect(Math.max(...seen)).toBeLessThan(2 * delayMs);
});

test("an idle standby has no lag", () => {
  expect(Math.max(...lags(idle, idle))).toBe(0);
});

test("the lag grows from the last write that the standby has", () => {
  expect(lags(busy, (nowMs) => busy(Math.min(nowMs, 20_000))).at(-1)).toBe(100_000);
});
