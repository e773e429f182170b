// Tests the rule that tells a slow link from a silent member.

import { expect, test } from "vitest";
import {
  bulkOf,
  DEAD_AFTER_MS,
  judge,
  type Signs,
  SLOW_LINK_BYTES_PER_SECOND,
  tickMsOf,
  UPLOAD_MAX_MS,
  type Verdict,
} from "./health.js";

const OPTIONS = { silentAfterMs: 2000, closesSilent: true };
const HEALTHY: Signs = {
  quietTicks: 0,
  silentTicks: 0,
  bulkBytes: 0,
  isAvoided: false,
  isRejecting: false,
  isDoubted: false,
  isOverdue: false,
  canPing: true,
};

function silentFor(ms: number, uploadSeconds = 0): Partial<Signs> {
  const ticks = ms / tickMsOf(OPTIONS);
  return { quietTicks: ticks, silentTicks: ticks, bulkBytes: uploadSeconds * SLOW_LINK_BYTES_PER_SECOND };
}

test.each<[string, Partial<Signs>, Partial<Verdict>]>([
  ["is silent", silentFor(2000), { leaves: true, moves: true, movesUploads: true, closes: false }],
  ["stays silent", silentFor(DEAD_AFTER_MS), { closes: true }],
  ["delivers bytes ahead of a renewal", { isOverdue: true }, { redials: true, moves: false }],
  ["delivers bytes ahead of a probe", { quietTicks: 100, isAvoided: true }, { leaves: true, moves: false }],
  ["delivers rejections", { isAvoided: true, isRejecting: true }, { moves: true, movesUploads: true }],
  ["may be uploading", silentFor(2000, 20), { leaves: true, moves: true, movesUploads: false }],
  ["may still be uploading", silentFor(DEAD_AFTER_MS, 20), { movesUploads: false, closes: false }],
  ["has had time to upload", silentFor(22_000, 20), { movesUploads: true, closes: false }],
  ["stays silent after an upload", silentFor(DEAD_AFTER_MS + 20_000, 20), { closes: true }],
  ["has any amount to upload", silentFor(DEAD_AFTER_MS + UPLOAD_MAX_MS, 1e6), { closes: true }],
])("a connection that %s", (_, signs, expected) => {
  expect(judge({ ...HEALTHY, ...signs }, "none", OPTIONS)).toMatchObject(expected);
});

test("a request that crosses a slow link within a second has no bulk", () => {
  expect(bulkOf(SLOW_LINK_BYTES_PER_SECOND)).toBe(0);
  expect(bulkOf(SLOW_LINK_BYTES_PER_SECOND + 5)).toBe(5);
});
