// Tests the rule that tells a slow link from a silent member.

import { expect, test } from "vitest";
import { DEAD_AFTER_MS, judge, type Signs, tickMsOf, type Verdict } from "./health.js";

const OPTIONS = { silentAfterMs: 2000, closesSilent: true };
const HEALTHY: Signs = {
  quietTicks: 0,
  silentTicks: 0,
  uploadGapTicks: 0,
  isUploadUnseen: false,
  isAvoided: false,
  isRejecting: false,
  isDoubted: false,
  isOverdue: false,
  canPing: true,
};

function silentFor(ms: number): Partial<Signs> {
  const ticks = ms / tickMsOf(OPTIONS);
  return { quietTicks: ticks, silentTicks: ticks };
}

test.each<[string, Partial<Signs>, Partial<Verdict>]>([
  ["is silent", silentFor(2000), { leaves: true, moves: true, closes: false }],
  ["stays silent", silentFor(DEAD_AFTER_MS), { closes: true }],
  ["delivers bytes ahead of a renewal", { isOverdue: true }, { redials: true, moves: false }],
  ["delivers bytes ahead of a probe", { quietTicks: 100, isAvoided: true }, { leaves: true, moves: false }],
  ["delivers rejections", { isAvoided: true, isRejecting: true }, { moves: true }],
  ["pauses as its upload did before", { ...silentFor(3000), uploadGapTicks: 8 }, { moves: false }],
  ["pauses much longer than its upload did", { ...silentFor(7000), uploadGapTicks: 8 }, { moves: true }],
  ["stays silent after a slow upload", { ...silentFor(DEAD_AFTER_MS), uploadGapTicks: 30 }, { closes: true }],
  [
    "may be uploading unseen",
    { ...silentFor(DEAD_AFTER_MS), isUploadUnseen: true },
    { leaves: true, closes: false },
  ],
])("a connection that %s", (_, signs, expected) => {
  expect(judge({ ...HEALTHY, ...signs }, "none", OPTIONS)).toMatchObject(expected);
});
