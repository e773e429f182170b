// Tests when a member may do without a listing of the archive.

import { expect, test } from "vitest";
import type { SegmentFile } from "./names.js";
import { Shortcuts } from "./shortcuts.js";
import { DIRECTORY, FakeLog, segmentOf, storeOf } from "./testkit.js";

function shortcutsOf() {
  const log = new FakeLog();
  return { log, shortcuts: new Shortcuts(log, storeOf(), log.clock) };
}

const own = (sequence: number): SegmentFile => segmentOf(sequence, sequence, { sequence, writer: "1" });

test("a writer continues only the segment that it wrote last, and only for 6 s", () => {
  const { log, shortcuts } = shortcutsOf();
  expect(shortcuts.mayContinue(own(1))).toBe(false);
  shortcuts.onWritten(own(1));
  log.clock.advance(5999);
  expect([own(1), own(2)].map((tip) => shortcuts.mayContinue(tip))).toEqual([true, false]);
  log.clock.advance(1);
  expect(shortcuts.mayContinue(own(1))).toBe(false);
});

test.each([
  ["after four segments", [1, 2, 3, 4], [true, true, true, false]],
  ["at the end of a group", [198, 199], [true, false]],
])("a writer lists the archive %s", (_, sequences, expected) => {
  const { shortcuts } = shortcutsOf();
  const mayContinue = sequences.map(own).map((tip) => {
    shortcuts.onWritten(tip);
    return shortcuts.mayContinue(tip);
  });
  expect(mayContinue).toEqual(expected);
});

test.each([
  ["notices that a listing lacks one of its new segments", [own(1), own(2)], true],
  ["does not miss an empty segment, which others may delete", [segmentOf(2, 1), own(2)], false],
])("a writer %s", (_, written, isMissing) => {
  const { shortcuts } = shortcutsOf();
  for (const tip of written) shortcuts.onWritten(tip);
  expect(shortcuts.onListed({ directory: DIRECTORY, tip: own(2), segments: [own(2)] })).toBe(isMissing);
});

test("a member leaves a fresh segment to its writer only for 12 s after its start", () => {
  const { log, shortcuts } = shortcutsOf();
  const mustWait = [11_999, 1].map((ms) => {
    log.clock.advance(ms);
    return shortcuts.mustWait(segmentOf(1, 1, { timeMs: log.clock.now() }));
  });
  expect(mustWait).toEqual([true, false]);
});

test.each<[string, string, string | undefined]>([
  ["it is the member's own", "1", `memory/${segmentOf(2, 2).path}`],
  ["none arrives", "2", undefined],
  ["it names the known tip", "2", `memory/${segmentOf(1, 1).path}`],
  ["it names no segment", "2", `memory/${DIRECTORY}/notes`],
  ["it is of another directory", "2", `memory/${segmentOf(2, 2, {}, "archive-c/other").path}`],
  ["it is of another location", "2", `mirror/${segmentOf(2, 2).path}`],
])("the writer's announcement is ignored if %s", async (_, writer, file) => {
  const { log, shortcuts } = shortcutsOf();
  log.announcementOf = async () => file;
  expect(await shortcuts.askWriter(DIRECTORY, segmentOf(1, 1, { writer }))).toBeUndefined();
});

test("a later segment that the writer announces is the new tip", async () => {
  const { log, shortcuts } = shortcutsOf();
  log.announcements.set("2", `memory/${segmentOf(2, 2).path}`);
  expect(await shortcuts.askWriter(DIRECTORY, segmentOf(1, 1))).toEqual(segmentOf(2, 2));
});
