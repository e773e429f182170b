// Tests the segments that a writer appends: where they end, and their revisions, times and marks.

import { expect, test } from "vitest";
import { PLAIN } from "../store/index.js";
import { HistoryWriter } from "./history-writer.js";
import { listGroup } from "./listing.js";
import { decodeSegment } from "./segment.js";
import { DIRECTORY, FakeLog, storeOf } from "./testkit.js";

/** Returns a log whose first entry was archived at time 1000, and which has committed one more every 100 ms. */
function logWith(...sizes: number[]): FakeLog {
  const log = new FakeLog(1);
  for (const bytes of sizes) {
    log.clock.advance(100);
    log.commit(bytes);
  }
  return log;
}

/** Archives the entries after the first. Returns the facts and the marks of each new segment. */
async function append(log: FakeLog, completeMs: number | undefined, isUntidy = false) {
  const store = storeOf();
  const writer = new HistoryWriter(log, store, PLAIN, DIRECTORY);
  const { isComplete } = await writer.append(log.segment(1, 1), log.timeline.mark()!, completeMs, isUntidy);
  const segments = (await listGroup(store, `${DIRECTORY}/00000000`)).map((file) => ({
    ...file,
    marks: decodeSegment(store.files.get(file.path)!, file).marks,
  }));
  return { isComplete, segments };
}

const mark = (index: number, revision: number, timeMs: number) => ({ index, revision, timeMs });

test("a segment leaves out the empty entries at its end, and their marks move to its last entry", async () => {
  const log = logWith(1, 1, 0);
  const marks = [mark(2, 2, 1100), mark(3, 3, 1200), mark(3, 3, 1300)];
  expect(await append(log, 5000)).toMatchObject({
    isComplete: true,
    segments: [{ sequence: 2, first: 2, last: 3, revision: 3, timeMs: 5000, writer: "1", marks }],
  });
  expect(log.reads).toEqual([2, 3, 4]);
});

test.each([
  ["advances the time", 5000, false, [{ sequence: 1, first: 2, last: 1, timeMs: 5000, marks: [] }]],
  ["gets a sequence number if such segments remain", 5000, true, [{ sequence: 2 }]],
  ["is not written without a quorum", undefined, false, []],
])("an empty segment %s", async (_, completeMs, isUntidy, segments) => {
  expect(await append(logWith(0), completeMs, isUntidy)).toMatchObject({ isComplete: true, segments });
});

test("a backlog is split after 8 MiB, and only its last segment advances the time", async () => {
  const { segments } = await append(logWith(1, 1, (8 << 20) - 2, 1), 5000);
  expect(segments).toMatchObject([
    { sequence: 2, first: 2, last: 4, revision: 4, timeMs: 1000 },
    { sequence: 3, first: 5, last: 5, revision: 5, timeMs: 5000 },
  ]);
});

test("the entries before one that the log lacks are archived, with only their own marks", async () => {
  const log = logWith(1, 1, 1);
  log.purged = [3];
  expect(await append(log, 5000)).toMatchObject({
    isComplete: false,
    segments: [{ first: 2, last: 2, revision: 2, timeMs: 1000, marks: [mark(2, 2, 1100)] }],
  });
});

test.each<[string, number | undefined, number[], object]>([
  ["a late mark with a quorum", 5000, [], { revision: 3, marks: [{ ...mark(3, 3, 1000), isLate: true }] }],
  ["no mark without a quorum", undefined, [], { revision: 3, timeMs: 1000, marks: [] }],
  ["no mark and the tip's revision if some are missing", 5000, [3], { revision: 1, marks: [] }],
])(
  "entries that a member has applied while it was catching up get %s",
  async (_, completeMs, purged, segment) => {
    const log = Object.assign(logWith(), { isBehind: true, purged });
    log.commit();
    log.commit();
    expect((await append(log, completeMs)).segments).toMatchObject([segment]);
  },
);
