import { expect, test } from "vitest";
import { ManualClock } from "#testing";
import { ReplicaStatistics } from "./statistics.js";

test("the causes of a request's delay are listed, the longest first", () => {
  const clock = new ManualClock();
  const { delays, walFsync } = new ReplicaStatistics(clock);
  delays.note("apply", 500);
  clock.advance(10_000);
  delays.note("apply", 30);
  walFsync.observe(0.25);
  walFsync.observe(0.05);
  walFsync.observe(0.001);
  expect(delays.during(1000)).toBe("log sync 250ms, apply 30ms");
  expect(delays.during(20_000)).toBe("apply 500ms, log sync 250ms");
  clock.advance(10_000);
  expect(delays.during(1000)).toBe("");
});
