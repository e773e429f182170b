import { expect, test } from "vitest";
import { ManualClock } from "#testing";
import { Ticks } from "./ticks.js";

function recorded(...intervals: number[]) {
  const clock = new ManualClock();
  const began = clock.now();
  const ticks = new Ticks(clock);
  const seen: string[] = [];
  for (const [i, intervalMs] of intervals.entries())
    ticks.every(intervalMs, (lateMs) =>
      seen.push(`${i}@${clock.now() - began}${lateMs > 0 ? ` late ${lateMs}` : ""}`),
    );
  ticks.start();
  return { clock, ticks, seen };
}

test("callbacks with the same interval run in the same tick, in order", () => {
  const { clock, seen } = recorded(100, 250, 100);
  clock.advance(250);
  expect(seen).toEqual(["0@100", "2@100", "0@200", "2@200", "1@250"]);
});

test("ticks that were missed while the process was paused are skipped", () => {
  const { clock, seen } = recorded(100);
  clock.standStill(350);
  clock.advance(100);
  expect(seen).toEqual(["0@350 late 250", "0@450"]);
});

test("no callback runs after a stop, even one that is due in the same tick", () => {
  const clock = new ManualClock();
  const ticks = new Ticks(clock);
  const seen: string[] = [];
  ticks.every(100, () => {
    seen.push("first");
    ticks.stop();
  });
  ticks.every(100, () => seen.push("second"));
  ticks.start();
  clock.advance(1000);
  expect(seen).toEqual(["first"]);
});
