// Tests the order of the catalog, and the limits of its spans and gaps. format.test.ts has the typical cases.

import { expect, test } from "vitest";
import { catalogOf, chainFrom, type History } from "./catalog.js";
import type { SegmentFile } from "./names.js";
import { DIRECTORY, segmentOf } from "./testkit.js";

const historiesOf = (...names: string[]): History[] => catalogOf(names.map((name) => ({ name, bytes: 0 })));

/** @param bases each as INDEX-REVISION-TIME */
function historyOf(bases: string[], ...segments: SegmentFile[]): History {
  const names = bases.flatMap((base) => [`${DIRECTORY}/base-${base}-etcd-${base}.ref`, `etcd-${base}`]);
  return historiesOf(...names, ...segments.map(({ path }) => path))[0];
}

test("histories are ordered by cluster and age, and other directories are ignored", () => {
  const known = ["archive-b/000002-new-aaaaaaaa", DIRECTORY, "archive-c/000002-gap-aaaaaaaa"];
  const paths = [...known.toReversed(), "archive-c/notes", "copy/000003-new-aaaaaaaa"];
  const histories = historiesOf(...paths.map((path) => `${path}/file`));
  expect(histories.map(({ clusterId, id }) => `archive-${clusterId}/${id}`)).toEqual(known);
});

test("bases are ordered by index and then by time, and segments by their last index", () => {
  const { bases, segments } = historyOf(
    ["9-1-1", "5-1-3", "5-1-2", "5-1-4"],
    segmentOf(6, 9),
    segmentOf(1, 5),
  );
  expect(bases.map(({ name }) => name)).toEqual(["etcd-5-1-2", "etcd-5-1-3", "etcd-5-1-4", "etcd-9-1-1"]);
  expect(segments.map(({ last }) => last)).toEqual([5, 9]);
});

test.each([
  [["etcd-a", "etcd-a.gz"], "etcd-a"],
  [["etcd-a.gz"], "etcd-a.gz"],
])("while the files %j exist, the base etcd-a is restored from %s", (files, name) => {
  expect(historiesOf(`${DIRECTORY}/base-1-1-1-etcd-a.ref`, ...files)[0].bases).toMatchObject([{ name }]);
});

test("a chain leaves out the segments that add no entry", () => {
  const segments = [segmentOf(1, 5), segmentOf(6, 9), segmentOf(7, 9)];
  expect(chainFrom({ segments }, 5)).toEqual([segments[1]]);
});

test("a backup at the end of a span belongs to it, and the span ends at the latest revision and time", () => {
  const { spans, gaps } = historyOf(["5-2-100", "9-6-2000"], segmentOf(6, 9, { revision: 7 }));
  expect([spans, gaps]).toEqual([
    [{ from: { index: 5, revision: 2, timeMs: 100 }, to: { index: 9, revision: 7, timeMs: 2000 } }],
    [],
  ]);
});

test.each([
  ["more than a minute apart", ["12-12-50000", "13-13-110001"], "9-12 12-13"],
  ["exactly a minute apart", ["12-12-50000", "13-13-110000"], ""],
  ["of which the first has no new revision", ["12-9-50000", "13-13-120000"], ""],
  ["of which the first has no new entry", ["9-12-50000", "13-13-120000"], ""],
  ["with no revision between them", ["12-12-50000", "13-12-120000"], "9-12"],
])('two backups after the last segment, %s, give the gaps "%s"', (_, later, expected) => {
  const { gaps } = historyOf(["5-5-0", ...later], segmentOf(6, 9));
  expect(gaps.map(({ from, to }) => `${from.index}-${to.index}`).join(" ")).toBe(expected);
});
