// Tests the rule that tells a slow link from a silent member.

import { expect, test } from "vitest";
import { DEAD_AFTER_MS, judge, patienceOf, type Signs, tickMsOf, type Verdict } from "./health.js";

const OPTIONS = { silentAfterMs: 2000, closesSilent: true };
const HEALTHY: Signs = {
  quietTicks: 0,
  silentTicks: 0,
  isAvoided: false,
  isOverdue: false,
  canPing: true,
};

function silentFor(ms: number): Partial<Signs> {
  const ticks = ms / tickMsOf(OPTIONS);
  return { quietTicks: ticks, silentTicks: ticks };
}

test.each<[string, Partial<Signs>, Partial<Verdict>]>([
  ["is silent", silentFor(2000), { leaves: true, abandons: false }],
  ["stays silent", silentFor(DEAD_AFTER_MS), { abandons: true }],
  ["delivers bytes ahead of a renewal", { isOverdue: true }, { redials: true, leaves: false }],
  ["delivers bytes ahead of a probe", { quietTicks: 100 }, { leaves: true, abandons: false }],
])("a connection that %s", (_, signs, expected) => {
  expect(judge({ ...HEALTHY, ...signs }, "none", OPTIONS)).toMatchObject(expected);
});

test.each([
  { resends: 0, pauseMs: 0, ms: 1000 },
  { resends: 2, pauseMs: 0, ms: 4000 },
  { resends: 0, pauseMs: 1500, ms: 6000 },
])("a call is sent again after a silence of: %j", ({ resends, pauseMs, ms }) => {
  const tickMs = tickMsOf(OPTIONS);
  expect(patienceOf(resends, pauseMs / tickMs, OPTIONS) * tickMs).toBe(ms);
});
