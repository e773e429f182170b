// Tests the exact error for each kind of bad segment, and that unknown fields are skipped.

import { expect, test } from "vitest";
import { crc32c } from "#base";
import { decodeSegment, encodeSegment } from "./segment.js";

const MARKS = [
  { index: 0, revision: 0, timeMs: 0 },
  { index: 8, revision: 5, timeMs: 9, isLate: true as const },
];
const SEGMENT = { path: "a.seg", previous: "p", entries: [], marks: MARKS };
const BYTES = Uint8Array.from(encodeSegment(SEGMENT));
const TEXT = Buffer.from("something else");

test.each(["a.seg", "a.seg.gz", "a.seg.gz.age"])(
  "a segment keeps its marks when it is stored as %s",
  (path) => {
    expect(decodeSegment(BYTES, { path })).toEqual(SEGMENT);
  },
);

test("fields of a later release are skipped, in the segment and in its marks", () => {
  const message = ["0a05612e736567", "2a0101", "2208", "0808", "1809", "2000", "2807"].join("");
  const file = Buffer.concat([
    Buffer.from("etcdarc1\0\0\0\x14"),
    Buffer.from(message, "hex"),
    Buffer.alloc(4),
  ]);
  file.writeUInt32BE(crc32c(0, file, 0, file.length - 4), file.length - 4);
  expect(decodeSegment(file, { path: "a.seg" })).toEqual({
    path: "a.seg",
    previous: "",
    entries: [],
    marks: [{ index: 8, revision: 0, timeMs: 9 }],
  });
});

test.each<[string, string, Uint8Array]>([
  ["a.seg", "is not a segment of an archive", TEXT],
  ["a.seg.gz.age", "is not a segment of an archive", TEXT],
  ["a.seg.zst", "is in an unknown format: convert it back", TEXT],
  ["a.seg", "is truncated to 3 bytes", BYTES.subarray(0, 3)],
  ["a.seg", "is truncated to 11 bytes", BYTES.subarray(0, 11)],
  ["a.seg", "is truncated to 12 of 44 bytes", BYTES.subarray(0, 12)],
  ["a.seg", "is truncated to 43 of 44 bytes", BYTES.subarray(0, -1)],
  ["a.seg", "has an unknown format version: it is corrupt, or from a newer release", BYTES.with(7, 0x32)],
  ["a.seg", "is corrupt: its checksum does not match", BYTES.with(21, 0)],
  ["a.seg", "is corrupt: its checksum does not match", Uint8Array.of(...BYTES, 0)],
  ["b.seg", "does not belong here: it was written as a.seg", BYTES],
])("the error says that %s %s", (path, cause, content) => {
  expect(() => decodeSegment(content, { path })).toThrow(
    expect.objectContaining({
      name: "ArchiveError",
      message: `archive file ${path} ${cause}. Replace it with an intact copy, or choose an earlier restore point`,
    }),
  );
});
