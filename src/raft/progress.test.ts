// Tests the rules by which a leader tracks one member, in cases that whole clusters rarely reach or only slow down in.

import { expect, test } from "vitest";
import { Inflights, Progress, ProgressState } from "./progress.js";
import { panicOf } from "./testkit.js";

const progressOf = (fields: Partial<Progress>): Progress =>
  Object.assign(new Progress(2n, 11, false, true, new Inflights(8, 1000)), fields);

test.each([
  ["is news", 7, 8, true],
  ["has been sent", 8, 8, false],
  ["adds only the last entry that the member has", 9, 12, true],
  ["adds only entries that the member lacks", 10, 12, false],
])("a commit index is worth a message, or not, if it %s", (_, sentCommit, commit, isSent) => {
  expect(progressOf({ sentCommit }).canBumpCommit(commit)).toBe(isSent);
});

test.each([
  ["an acknowledged index", 3],
  ["an earlier probe", 9],
  ["a later index than the probe's", 12],
])("a rejection of %s is stale, and leaves the probe in flight", (_, rejected) => {
  const progress = progressOf({ match: 3, appendPaused: true });
  expect(progress.backOff(rejected, 5)).toBe(false);
  expect(progress).toMatchObject({ next: 11, appendPaused: true });
});

test("a rejection of the probe continues after the hint, and the commit index is sent again", () => {
  const progress = progressOf({ match: 3, sentCommit: 10, appendPaused: true });
  expect(progress.backOff(10, 5)).toBe(true);
  expect(progress).toMatchObject({ next: 6, sentCommit: 5, appendPaused: false });
});

test.each([
  ["while appends are pipelined", ProgressState.Replicate, 5],
  ["with a hint below what is acknowledged", ProgressState.Probe, 1],
])("a rejection %s continues after the last acknowledged entry", (_, state, hint) => {
  const progress = progressOf({ match: 3, state });
  expect([progress.backOff(10, hint), progress.next]).toEqual([true, 4]);
});

test("after a return to probing, the commit index counts as sent only up to the last acknowledged entry", () => {
  const progress = progressOf({ match: 3, sentCommit: 10, state: ProgressState.Replicate });
  progress.becomeProbe();
  expect(progress).toMatchObject({ next: 4, sentCommit: 3 });
});

test("a member gets no announcements before it has asked for them in the current term", () => {
  const earlier = progressOf({ wantsAnnouncements: true });
  earlier.resetForTerm(0, 11);
  expect([progressOf({}).wantsAnnouncements, earlier.wantsAnnouncements]).toEqual([false, false]);
});

test("an append to a member that waits for a snapshot stops the leader", () => {
  const progress = progressOf({});
  progress.becomeSnapshot(20);
  expect(panicOf(() => progress.sentEntries(1, 1))).toEqual([
    "append sent to a member that waits for a snapshot",
    { progress: "snapshot match=0 next=21 paused pendingSnapshot=20" },
  ]);
});

test("the window is full as soon as it reaches its limit of bytes", () => {
  const { inflights } = progressOf({});
  inflights.add(11, 1000);
  expect(panicOf(() => inflights.add(12, 1))).toEqual([
    "too many appends in flight",
    { count: 1, bytes: 1000 },
  ]);
});
