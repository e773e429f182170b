// Tests how elements are packed into pages. A page has 512 bytes here, of which 496 follow its header.

import { expect, test } from "vitest";
import { utf8 } from "#base";
import { viewOf } from "./format.js";
import { PageBuilder, spaceOfRecord } from "./page-builder.js";
import { branchOf, leafOf, PAGE } from "./testkit.js";

const SOURCE = new Uint8Array(4096);
const times = (count: number, size: number): number[] => Array(count).fill(size);

function builderOf(isLeaf: boolean) {
  const runs: Buffer[] = [];
  const begin = (pages: number) => {
    const bytes = new Uint8Array(pages * PAGE).fill(0xff, 16);
    return { page: runs.length, bytes, view: viewOf(bytes) };
  };
  const end = (_: number, bytes: Uint8Array) => runs.push(Buffer.from(bytes));
  const builder = new PageBuilder(isLeaf, { pageSize: PAGE, begin, end }, () => {});
  /** Adds elements of these sizes, which include their own 16 bytes. */
  const add = (sizes: number[]): void => {
    for (const size of sizes) builder.add(SOURCE, 0, isLeaf ? 4 : size - 16, isLeaf ? size - 20 : 0, 0);
  };
  return { builder, runs, add };
}

/** Returns the number of elements of each run, and after a slash its pages if it has several. */
function pack(isLeaf: boolean, sizes: number[], isRightEdge: boolean): string {
  const { builder, runs, add } = builderOf(isLeaf);
  add(sizes);
  builder.flush(isRightEdge);
  return runs
    .map((run) => `${run.readUInt16LE(10)}${run.length > PAGE ? `/${run.length / PAGE}` : ""}`)
    .join(" ");
}

test.each([
  [8, "8", "8"],
  [9, "8 1", "5 4"],
  [10, "8 2", "5 5"],
  [26, "8 8 8 2", "8 8 5 5"],
  [57, "8 8 8 8 8 8 8 1", "8 8 8 8 8 8 5 4"],
])("%i small elements are packed as %j at the right edge, and as %j elsewhere", (count, atEdge, inside) => {
  for (const isLeaf of [true, false])
    expect([true, false].map((isEdge) => pack(isLeaf, times(count, 62), isEdge))).toEqual([atEdge, inside]);
});

test.each([
  ["ends when it is 80 % full and the next record does not fit", [394, 200], "1 1"],
  ["grows when it is less than 80 % full", [393, 200], "2/2"],
  ["grows for a record that lacks one byte", [248, 249], "2/2"],
  ["grows until its pages are well filled", times(7, 300), "3/2 3/2 1"],
  ["of several pages takes no more records once it is well filled", [900, 20], "1/2 1"],
  ["of several pages takes small records until then", [600, 20], "2/2"],
  ["grows to four pages", [1100, 600], "2/4"],
  ["does not grow beyond four pages", [1600, 600], "1/4 1/2"],
  ["of four pages takes a record that just fits", [1600, 432], "2/4"],
  ["grows for a record of four pages", [20, 2048], "2/5"],
  ["ends before a larger record", [20, 2049], "1 1/5"],
  ["is as long as its only record", [3000], "1/6"],
  ["is not split evenly if one part would exceed a page", [300, 300, 300, 100], "3/2 1"],
  ["is not split beyond the end of its first page", [420, 100, 100, 290], "1 3"],
])("a leaf %s", (_, sizes, runs) => {
  expect(pack(true, sizes, false)).toBe(runs);
});

test.each([
  [times(5, 400), "2/2 2/2 1"],
  [[400, ...times(5, 20)], "2 4"],
  [[...times(8, 62), 400, ...times(5, 20)], "8 2 4"],
  [[200, 200, 62, 62], "2 2"],
])("branches with elements of the sizes %j get two children each where possible: %j", (sizes, runs) => {
  expect(pack(false, sizes, false)).toBe(runs);
});

test.each([
  [[], false],
  [[247], true],
  [[248], false],
])("after a flush, buffered elements of the sizes %j are underfull: %s", (sizes, isUnderfull) => {
  const { builder, add } = builderOf(true);
  add(times(17, 62));
  expect(builder.count).toBe(9);
  builder.flush(false);
  add(sizes);
  expect([builder.count, builder.isUnderfull]).toEqual([sizes.length, isUnderfull]);
});

test("a leaf has bbolt's layout and is padded with zeros, wherever its records come from", () => {
  const { builder, runs } = builderOf(true);
  const [one, other] = [utf8("a1b22--c333"), utf8("-----------d")];
  builder.add(one, 0, 1, 1, 0);
  builder.add(one, 2, 1, 2, 1);
  builder.add(one, 7, 1, 3, 0);
  builder.add(other, 11, 1, 0, 0);
  builder.flush(true);
  expect(runs).toEqual([Buffer.concat([leafOf(["a", "1"], ["b", "22", 1], ["c", "333"], ["d", ""])], PAGE)]);
});

test("a branch has bbolt's layout, with page numbers of 64 bits", () => {
  const { builder, runs } = builderOf(false);
  builder.add(utf8("a"), 0, 1, 0, 7);
  builder.add(utf8("bb"), 0, 2, 0, 2 ** 32 + 5);
  builder.flush(true);
  expect(runs).toEqual([Buffer.concat([branchOf(["a", 7], ["bb", 2 ** 32 + 5])], PAGE)]);
});

test.each([
  [46, PAGE / 8],
  [84, PAGE / 4],
  [240, (3 * PAGE) / 5],
  [284, (2 * PAGE) / 3],
  [496, (4 * PAGE) / 3],
  [2984, 6 * PAGE],
])("each of many records of %i bytes takes %d bytes of the file", (bytes, space) => {
  expect(spaceOfRecord(bytes, PAGE)).toBe(space);
});
