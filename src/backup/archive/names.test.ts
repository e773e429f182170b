// Tests which names belong to the archive, and the order of segments.

import { expect, test } from "vitest";
import {
  byEnd,
  clusterOfArchive,
  endsGroup,
  isGroup,
  parseBase,
  parseHistoryId,
  parseSegment,
} from "./names.js";
import { segmentOf } from "./testkit.js";

const SEGMENT = "0000000201-17-28-15-8000-0123456789abcdef-8e9e.seg";
const BASE = "base-17-15-8000-etcd-c.db.ref";

test.each<[string, (name: string) => unknown, string[], string[]]>([
  ["an archive", clusterOfArchive, ["archive-c0"], ["archive-", "archive-c0.old", "old-archive-c0"]],
  [
    "a history",
    parseHistoryId,
    ["000001-new-0000002a", "1000000-gap-0000002a"],
    [
      "00001-new-0000002a",
      "000001-old-0000002a",
      "000001-new-2a",
      "000001-new-0000002a~",
      ".000001-new-0000002a",
    ],
  ],
  ["a group", isGroup, ["a/00000001", "100000000"], ["0000001", "00000001~", ".00000001"]],
  ["a base", parseBase, [BASE, `a/${BASE}.gz.bz2`], [`.${BASE}`, `${BASE}~`, "base-17-15-8000-other.ref"]],
  [
    "a segment",
    (name) => parseSegment(name, 0),
    ["", ".gz.age", ".bz2", ".lz4", ".7z", ".Z"].map((suffix) => `a/${SEGMENT}${suffix}`),
    [`${SEGMENT}.md5`, `${SEGMENT}~`, `.${SEGMENT}`, SEGMENT.replace("abcdef", "")],
  ],
])("the name of %s is told from similar ones", (_, parse, valid, invalid) => {
  expect([...valid, ...invalid].filter((name) => parse(name))).toEqual(valid);
});

test("a group ends after each 200 sequence numbers", () => {
  const sequences = [0, 198, 199, 200, 399];
  expect(sequences.filter((sequence) => endsGroup(segmentOf(1, 1, { sequence })))).toEqual([199, 399]);
});

test("segments are ordered by their last index, then by their time, and then by their writer", () => {
  const ordered = [
    segmentOf(1, 1, { timeMs: 9, writer: "c" }),
    segmentOf(1, 2, { timeMs: 1, writer: "c" }),
    segmentOf(1, 2, { timeMs: 2, writer: "a" }),
    segmentOf(1, 2, { timeMs: 2, writer: "b" }),
  ];
  expect([ordered.toSorted(byEnd), ordered.toReversed().sort(byEnd)]).toEqual([ordered, ordered]);
});
