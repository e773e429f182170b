// Tests when an archive shows the state at a time, and when its dates leave doubt. Times are in seconds after the
// first full backup, which has revision 1. Each case asks for the state at 5 seconds, and is run at 1000.

import { expect, onTestFinished, test } from "vitest";
import { utf8 } from "#base";
import { Operation } from "#proto";
import { testDirectory } from "#testing";
import { baseFor, choose, type InHistory } from "./choose.js";
import { openBackups } from "./reader.js";
import { findStateAtTime, type StateAtTime } from "./state-at-time.js";
import { archiveOf } from "./testing/segments.js";
import { Recording, START_MS } from "./testkit.js";

const POINT = { timeMs: 5000 };
const NOW_MS = 1_000_000;

/** @param segments see `archiveOf` */
async function find(segments: readonly string[]): Promise<StateAtTime> {
  const { reader, inventory, history } = await archiveOf(...segments);
  const base = baseFor(choose(inventory, POINT, NOW_MS) as InHistory, POINT);
  return findStateAtTime(reader, history, base, POINT.timeMs, NOW_MS);
}

function stateOf(segments: readonly string[]): Promise<string> {
  return find(segments).then(({ revision, timeMs }) => `revision ${revision} until ${timeMs / 1000}`, String);
}

// biome-ignore format: a table, one case a line
test.each<[string, string[], string]>([
  ["a mark has exactly that time", ["put@1 put@5 put@10"], "revision 3 until 5"],
  ["the cluster was idle", ["put@1", "put@2 put@10"], "revision 3 until 2"],
  ["only housekeeping follows", ["put@1 checkpoint@10 late"], "revision 2 until 5"],
  ["a late mark follows one within a second of the time", ["put@4 put@10 late"], "revision 2 until 4"],
  ["a late mark covers no write", ["put@1 checkpoint@10 late put@11"], "revision 2 until 1"],
  ["a member started before the next write", ["put@1 start put@10"], "revision 2 until 1"],
  ["an election comes after the next mark", ["put@1 put@10 elect put@20"], "revision 2 until 1"],
  ["the next segment begins with an election, but not at once", ["put@1 put@10", "elect@10.251 put@20"], "revision 2 until 1"],
  ["the next segment begins at once, but with a write", ["put@1 put@10", "put@10.1"], "revision 2 until 1"],
  ["an old mark covers only one entry", ["put@1 put@10 put@200"], "revision 2 until 1"],
  ["a mark of several entries is too young to be thinned out", ["put@1 put put@10 put@110"], "revision 2 until 1"],
  ["the clocks of two members differ by five seconds", ["put@1 put@15", "put@10"], "revision 2 until 1"],
  ["the clock was set back by less than members may differ", ["put@1 put@7", "put@3 backup", "put@10"], "revision 4 until 5"],
  ["the clock was set back by exactly as much as members may differ", ["put@1 put@10", "put@3 backup", "put@10"], "revision 4 until 5"],
  ["the dates before the clock was set back are still in the future", ["put@1 put@2000", "put@3 backup", "put@10"], "revision 4 until 3"],
  ["a segment is dated five seconds before its mark", ["put@1 put@15 dated@10"], "revision 2 until 1"],
  ["the first write comes after it", ["put@10"], "revision 1 until 0"],
  ["an empty segment follows the last write", ["put@1", "dated@10"], "revision 2 until 5"],
  ["an empty segment follows the full backup", ["dated@10"], "revision 1 until 5"],
  ["an empty segment follows an election", ["put@1 elect", "dated@10"], "revision 2 until 5"],
  ["an empty segment is at most a minute ahead of this machine", ["put@1", "dated@1060"], "revision 2 until 5"],
  ["an empty segment is at most five seconds ahead of the next", ["put@1", "dated@15", "put@10"], "revision 2 until 5"],
  ["an empty segment is further ahead of the next, and so proves nothing", ["put@1", "dated@16", "put@10"], "revision 2 until 1"],
  ["only a full backup is dated ahead, as by another member's clock", ["put@1 backup@100", "put@3", "put@10"], "revision 3 until 3"],
  ["a later full backup has no further entry", ["put@1 backup@10"], "revision 2 until 5"],
  ["only a membership change follows", ["put@1 add@10 late"], "revision 2 until 5"],
  ["the next segment begins with an election, but has no marks", ["put@1 put@10", "elect@10.1 put@20 unmarked"], "revision 2 until 1"],
  ["the segment after the next mark is corrupt", ["put@1 put@10", "put@20 corrupt"], "revision 2 until 1"],
  ["the location fails after a mark within a second of the time", ["put@4 put@10", "put@20 unavailable"], "revision 2 until 4"],
])("the state at a time is known if %s", async (_, segments, expected) => {
  expect(await stateOf(segments)).toBe(expected);
});

// biome-ignore format: a table, one case a line
test.each<[string, string[], RegExp]>([
  ["the next mark is late", ["put@1 put@10 late"], /had fallen behind.*earlier is revision 2 at .* records is revision 3 at /],
  ["a member started after the next write", ["put@1 put start@10"], /only after a restart/],
  ["an election shares the mark of the next write", ["put@1 put elect@10 put@20"], /only after a restart/],
  ["the only voter elected itself right after the next mark", ["put@1 put@10", "elect@10.25 put@20"], /only after a restart/],
  ["the marks were thinned out", ["put@1 put put@10 put@111"], /archived late/],
  ["a segment is dated before its mark", ["put@1 put@20 put@10"], /archived late/],
  ["a later segment is dated much earlier", ["put@1 put@16", "put@10"], /a clock that was ahead/],
  ["the writes have no marks", ["put@1", "put@10 unmarked"], /no file of the archive confirms.*revision 2 at \S+\. Ask for/],
  ["the archive passes that time twice", ["put@1 put@100", "put@3 backup", "put@10"], /was set back.*has revision 2 at .*the last state is revision 4 at /],
  ["a late mark follows one that is over a second early", ["put@3.999 put@10 late"], /had fallen behind/],
  ["only a segment in the future follows", ["put@1", "dated@1060.001"], /no file of the archive confirms/],
  ["only housekeeping follows, which is dated in the future", ["put@1", "checkpoint@2000 unmarked"], /no file of the archive confirms/],
  ["the location fails before a restart is ruled out", ["put@1 put@10", "put@20 unavailable"], /the destination is unavailable/],
  ["the cluster was idle when it first passed that time", ["put@1 backup@100", "put@3 backup", "put@10"], /was set back.*has revision 2 at .*the last state is revision 3 at /],
  ["only an empty segment shows the first pass", ["put@1", "dated@100", "put@3 backup", "put@10"], /was set back.*has revision 2 at .*the last state is revision 3 at /],
])("the state at a time is not known if %s", async (_, segments, expected) => {
  expect(await stateOf(segments)).toMatch(expected);
});

// biome-ignore format: a table, one case a line
test.each<[string, string[], number[], number | undefined]>([
  ["the first that is dated at the time", ["put@1", "put@5", "put@10"], [2, 3], undefined],
  ["the first with a later mark, even if its own date is earlier", ["put@1", "put@4 put@6 dated@4", "put@10"], [2, 4], 6000],
  ["one with a later mark that the base does not include", ["put@1 put@7 backup@3", "put@10"], [4], 10_000],
  ["a later mark in the segment that has the base", ["put@6 put@7 backup@3 put@10"], [4], 10_000],
])("the segments are read up to %s", async (_, script, lasts, nextMs) => {
  const state = await find(script);
  expect([state.segments.map(({ last }) => last), state.nextMs]).toEqual([lasts, nextMs]);
});

test("a time that is passed twice may precede the oldest full backup by the first clock", async () => {
  const { reader, history } = await archiveOf("put@100 backup", "put@3 backup", "put@10");
  const bases = history.bases.slice(1);
  await expect(findStateAtTime(reader, { ...history, bases }, bases[1], 5000, NOW_MS)).rejects.toThrow(
    "the state at 1970-01-01T00:00:05Z is not known, because a clock was set back. By the clock before that step, this time " +
      "precedes the oldest full backup. By the clock after it, the last state is revision 3 at 1970-01-01T00:00:03Z. " +
      "Ask for the revision by the clock that was right",
  );
});

test("a reader reports the time that is certain, and rejects a time before a late mark", async () => {
  const location = testDirectory();
  const recording = await Recording.open(location, 1);
  await recording.begin();
  for (const seconds of [10, 20, 30]) {
    recording.apply(Operation.Put, { key: utf8("k") });
    recording.timeMs = START_MS + 1000 * seconds;
    recording.mark();
  }
  Object.assign(recording.marks.at(-1)!, { isLate: true });
  await recording.archive(false, { timeMs: recording.timeMs, hasMarks: true });
  const reader = await openBackups(location);
  onTestFinished(() => reader.close());

  const certain = { revision: 2, timeMs: recording.marks.at(-3)!.timeMs };
  expect(await reader.resolve({ timeMs: START_MS + 15_000 })).toMatchObject(certain);
  await expect(reader.resolve({ timeMs: START_MS + 25_000 })).rejects.toThrow("had fallen behind");
});
