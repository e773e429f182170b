import { expect, test } from "vitest";
import { combinedMarks, type Mark } from "./marks.js";

/** @param times by revision */
function timeline(times: Record<number, number>): Mark[] {
  return Object.entries(times).map(([revision, timeMs]) => ({ revision: Number(revision), timeMs }));
}

const EXACT = timeline({ 1: 10, 2: 20, 3: 30, 4: 40 });
const STALLED = timeline({ 1: 0, 4: 90 });
const RESTARTED = timeline({ 1: 80, 4: 81 });

test.each([
  ["a stalled member", [STALLED, EXACT, EXACT]],
  ["a stalled member beside one other", [STALLED, EXACT]],
  ["a clock that is behind", [timeline({ 1: 2, 2: 12, 3: 22, 4: 32 }), EXACT, EXACT]],
  ["members that replay their logs after a restart", [RESTARTED, RESTARTED, EXACT]],
  ["a member without a timeline", [[], EXACT]],
])("the times of revisions are not shifted by %s", (_, timelines) => {
  expect(combinedMarks(timelines).slice(1)).toEqual(EXACT.slice(1));
});
