// Tests the names of WAL segments, and which segments a start reads.

import { expect, test } from "vitest";
import { isWalFile, parseSegmentName, type SegmentName, segmentName, segmentsFrom } from "./names.js";

const NAME = "000000000000000a-00000000000000ff.wal";

function segment(sequence: number, firstIndex: number): SegmentName {
  return { name: segmentName(sequence, firstIndex), sequence, firstIndex };
}

test("a name has the sequence number and the first index in hexadecimal", () => {
  expect(parseSegmentName(NAME)).toEqual(segment(10, 255));
});

test.each([`0${NAME}`, `${NAME}.broken`, "0.tmp", segmentName(2 ** 53, 0), segmentName(0, 2 ** 53)])(
  "%s is not a segment",
  (name) => expect(parseSegmentName(name)).toBeUndefined(),
);

test("segments, their copies from a repair and the history ID are the member's own files", () => {
  const own = [NAME, `${NAME}.broken`, "history.json"];
  expect([...own, `${NAME}.bak`, "lost+found"].filter(isWalFile)).toEqual(own);
});

test.each([
  [19, [2, 3]],
  [20, [3]],
])("a start after index %i ignores older segments, and gaps among them", (index, sequences) => {
  const segments = [segment(0, 0), segment(2, 10), segment(3, 20)];
  expect(segmentsFrom(segments, index, "/wal").map(({ sequence }) => sequence)).toEqual(sequences);
});

test.each([
  ["there is no segment", [], "not-found"],
  ["the first segment starts at 6", [segment(1, 6)], "not-found"],
  [`a segment is missing after ${segmentName(1, 5)}`, [segment(1, 5), segment(3, 9)], "corrupt"],
])("a start fails if %s", (cause, segments, kind) => {
  expect(() => segmentsFrom(segments, 5, "/wal")).toThrow(
    expect.objectContaining({ kind, message: expect.stringContaining(cause) }),
  );
});

test("the error for a gap has etcd's words, and names the segment after the gap", () => {
  expect(() => segmentsFrom([segment(8, 0), segment(10, 255)], 0, "/wal")).toThrow(
    `wal: file sequence numbers do not increase continuously: in file '/wal/${NAME}'`,
  );
});
