// Tests which directories a member considers, and how long it relies on the end that it has seen.

import { expect, test, vi } from "vitest";
import type { SegmentFile } from "./names.js";
import { Shortcuts } from "./shortcuts.js";
import { DIRECTORY, FakeLog, segmentOf, storeOf } from "./testkit.js";
import { TipFinder } from "./tip-finder.js";

const OTHER = "archive-c/000002-new-bbbbbbbb";

function finderOf(files: SegmentFile[] = [], isBilled = false) {
  const [log, store, onMissing] = [new FakeLog(3), storeOf(...files), vi.fn()];
  const shortcuts = isBilled ? new Shortcuts(log, store, log.clock) : undefined;
  const finder = new TipFinder(log, store, log.clock, shortcuts, onMissing);
  /** Does what a search does when it ends at this tip. */
  const follow = (tip: SegmentFile): void => {
    finder.adopt(DIRECTORY);
    finder.see(tip);
    finder.onSearched();
  };
  const candidates = async (directories: string[]): Promise<string[]> => {
    const found: string[] = [];
    for await (const { directory } of finder.candidates(directories)) found.push(directory);
    return found;
  };
  return { candidates, finder, follow, log, onMissing, shortcuts };
}

test("the last end is known once a search has found a tip in the followed directory", () => {
  const { finder } = finderOf();
  const tip = segmentOf(1, 1);
  finder.onSearched();
  const ends = [finder.lastEnd()];
  for (const step of [
    () => finder.adopt(DIRECTORY),
    () => finder.see(segmentOf(1, 1, {}, OTHER)),
    () => finder.see(tip),
    () => finder.requireSearch(),
  ]) {
    step();
    ends.push(finder.lastEnd());
  }
  expect(ends).toEqual([
    undefined,
    undefined,
    undefined,
    { directory: DIRECTORY, tip, segments: [tip] },
    undefined,
  ]);
});

test.each([
  ["another member's directory", "2", 0, 300_000],
  ["its own new directory", "1", 0, 15_000],
  ["its own directory of 40 s", "1", 40_000, 40_000],
  ["its own old directory", "1", 900_000, 300_000],
])("a member that follows %s searches again in time", (_, writer, ageMs, waitMs) => {
  const { finder, follow, log } = finderOf();
  for (const ms of [500_000, ageMs]) {
    log.clock.advance(ms);
    follow(segmentOf(1, 1, { writer }));
  }
  log.clock.advance(waitMs - 1);
  expect(finder.lastEnd()).toBeDefined();
  log.clock.advance(1);
  expect(finder.lastEnd()).toBeUndefined();
});

test.each<[string, string, number[], number | undefined]>([
  ["finds the progress of another writer", "2", [1, 2], 2],
  ["confirms the member's own tip", "1", [1], 1],
  ["does not suffice if another writer seems to have stopped", "2", [1], undefined],
  ["does not suffice if the files are gone", "2", [], undefined],
])("the listing of one group %s", async (_, writer, listed, last) => {
  const { finder, follow } = finderOf(listed.map((index) => segmentOf(index, index, { writer })));
  follow(segmentOf(1, 1, { writer }));
  expect((await finder.knownEnd())?.tip.last).toBe(last);
});

test("the candidates are the four newest directories, the followed one and those named after the history", async () => {
  const suffixes = [..."bbbbbca"].map((letter) => letter.repeat(8));
  const all = suffixes.map((suffix, i) => `archive-c/00000${9 - i}-new-${suffix}`);
  const { candidates, finder, log } = finderOf(all.slice(1).map((path) => segmentOf(1, 1, {}, path)));
  finder.adopt(all[5]);
  expect(await candidates(all)).toEqual([1, 2, 3, 5, 6].map((i) => all[i]));
  log.origin = null;
  expect(await candidates(all)).toEqual([1, 2, 3, 5].map((i) => all[i]));
});

test("after --force-new-cluster, the end of the parent's directory is no longer continued", () => {
  const { finder, follow, log } = finderOf();
  follow(segmentOf(1, 1));
  log.origin = { id: "f".repeat(16), ancestors: [], cause: "force-new-cluster", createdMs: 0 };
  expect(finder.lastEnd()).toBeUndefined();
});

test("only the listing of the followed directory can show that own segments are missing", async () => {
  const files = [segmentOf(1, 1), segmentOf(1, 1, {}, OTHER)];
  const { candidates, finder, onMissing, shortcuts } = finderOf(files, true);
  finder.adopt(DIRECTORY);
  shortcuts?.onWritten(segmentOf(2, 2));
  await candidates([OTHER]);
  expect(onMissing).not.toHaveBeenCalled();
  await candidates([DIRECTORY]);
  expect(onMissing).toHaveBeenCalledOnce();
});

test("a directory is forked if a rival is not in the log, and each rival is compared only once", async () => {
  const { finder, log } = finderOf();
  const rivals = [log.segment(1, 1), log.segment(1, 2)];
  for (const segments of [rivals, [], rivals]) expect(await finder.isForked(segments)).toBe(false);
  expect(await finder.isForked([...rivals, segmentOf(1, 3)])).toBe(true);
  expect(log.reads).toEqual([1, 2, 3]);
});

test.each([
  ["another member", "2", 9000],
  ["the member itself", "1", 1000],
])("a new tip from %s counts as a change once, and only another clock is adopted", (_, writer, nowMs) => {
  const { finder, log } = finderOf();
  const tip = segmentOf(1, 1, { writer, timeMs: 9000 });
  expect([finder.see(tip), finder.see({ ...tip }), log.timeline.now()]).toEqual([true, false, nowMs]);
});

test("a member defers only while it has seen a fresh segment of another writer", () => {
  const { finder } = finderOf([], true);
  const states = [finder.isDeferring];
  for (const tip of [segmentOf(1, 1), segmentOf(2, 1)]) {
    finder.see(tip);
    states.push(finder.isDeferring);
  }
  expect(states).toEqual([false, true, false]);
});
