// Tests the parser of LMDB files on a small file, and on each kind of corruption in it.

import { describe, expect, test } from "vitest";
import { isLmdb, LmdbTree } from "./lmdb-tree.js";
import { fileWith, lmdbFile } from "./testkit.js";

const PAGE = 512;
/** Offsets in the file: the content of the current meta page, its tree, the only leaf, and that leaf's two nodes. */
const META = PAGE + 24;
const TREE = META + 72;
const LEAF = 2 * PAGE;
const NODES = [LEAF + 124, LEAF + 224];

/** Returns a file of transaction 7, in which the keys a and b have the values 1 and 2. */
function smallFile(): Buffer {
  const file = Buffer.alloc(3 * PAGE);
  for (const page of [0, PAGE]) {
    file[page + 18] = 8;
    file.writeUInt32LE(0xbeefc0de, page + 24);
    file[page + 28] = 2;
    file.writeUInt32LE(PAGE, page + 48);
  }
  Object.assign(file, { [TREE + 6]: 1, [TREE + 32]: 2, [TREE + 40]: 2, [META + 120]: 2, [META + 128]: 7 });
  Object.assign(file, { [LEAF]: 2, [LEAF + 8]: 7, [LEAF + 18]: 2, [LEAF + 20]: 4 });
  for (const [i, node] of NODES.entries()) {
    file[LEAF + 24 + 2 * i] = node - LEAF - 24;
    Object.assign(file, { [node]: 1, [node + 6]: 1 });
    file.write(["a1", "b2"][i], node + 8);
  }
  return file;
}

async function entriesOf(bytes: Buffer): Promise<string[]> {
  return Array.from(new LmdbTree(await fileWith(bytes), bytes.length).entries(), (entry) => entry.join("="));
}

test("an intact file yields its entries, and a truncated one is rejected", async () => {
  expect(await entriesOf(smallFile())).toEqual(["a=1", "b=2"]);
  await expect(entriesOf(smallFile().subarray(0, -1))).rejects.toThrow(
    "the file ends early (position 1024, length 512)",
  );
});

test.each([
  ["no lmdb magic in a meta page", META, 0],
  ["unknown version of the lmdb format (version 3)", META + 4, 3],
  ["impossible page size (pageSize 513)", 48, 1],
  ["impossible page size (pageSize 256)", 49, 1],
  ["meta pages disagree on the page size (page 1)", META + 25, 4],
  ["not a meta page (page 1)", PAGE + 18, 2],
  ["impossible depth of a tree (depth 33)", TREE + 6, 33],
  ["a page is of the wrong kind (page 2)", TREE + 6, 32],
  ["the tree does not hold what it says it holds (count 2, expected 3)", TREE + 32, 3],
  ["a page number lies outside the file (page 1)", TREE + 40, 1],
  ["a page number lies outside the file (page 3)", TREE + 40, 3],
  ["a page carries another page's number (page 2)", LEAF, 3],
  ["a page is newer than the tree (page 2)", LEAF + 8, 8],
  ["a page is of the wrong kind (page 2)", LEAF + 18, 1],
  ["impossible bounds of a page (page 2)", LEAF + 21, 2],
  ["a node lies outside its page", LEAF + 25, 2],
  ["an entry runs out of its page (node 124)", NODES[0] + 1, 2],
  ["an entry runs out of its page (node 124)", NODES[0] + 4, 2],
  ["a large value does not fit its pages (page 49, size 1, pages 0)", NODES[0] + 4, 1],
  ["keys out of order", NODES[1] + 8, 0x61],
])("%s: the byte at %i is %i", async (message, offset, byte) => {
  const file = smallFile();
  file[offset] = byte;
  await expect(entriesOf(file)).rejects.toThrow(message);
});

test("a file is recognized by the magic number of its first meta page", async () => {
  const files = await Promise.all([smallFile(), Buffer.alloc(PAGE), Buffer.alloc(0)].map(fileWith));
  expect(files.map(isLmdb)).toEqual([true, false, false]);
});

test("pages may have 64 KiB, and no more", async () => {
  expect(await entriesOf(lmdbFile([], 1 << 16))).toEqual([]);
  await expect(entriesOf(lmdbFile([], 1 << 17))).rejects.toThrow("impossible page size (pageSize 131072)");
});

test("a tree without a root page is empty, whatever its depth says", async () => {
  const file = smallFile().fill(0xff, TREE + 40, TREE + 48);
  file[TREE + 32] = 0;
  expect(await entriesOf(file)).toEqual([]);
});

test("a node whose header crosses the end of its page is rejected", async () => {
  const file = smallFile();
  file.writeUInt16LE(PAGE - 24 - 7, LEAF + 24);
  await expect(entriesOf(file)).rejects.toThrow("a node lies outside its page");
});

test("a branch has the high bits of its child's page number in place of the flags", async () => {
  const file = Object.assign(smallFile(), { [TREE + 6]: 2, [LEAF + 18]: 1, [NODES[0] + 4]: 1 });
  await expect(entriesOf(file)).rejects.toThrow(`a page number lies outside the file (page ${2 ** 32 + 1})`);
});

describe("a large value", () => {
  /** The key a refers to a run of one page, whose own header states `pages`. */
  function fileWithRun(size: number, pages = 1): Buffer {
    const [node, run] = [NODES[0], 3 * PAGE];
    const file = Buffer.concat([smallFile(), Buffer.alloc(24), Buffer.alloc(PAGE - 24, "x")]);
    file.writeUInt32LE(size, node);
    Object.assign(file, { [META + 120]: 3, [node + 4]: 1, [node + 9]: 3, [node + 25]: 1 });
    return Object.assign(file, { [run]: 3, [run + 18]: 4, [run + 20]: pages });
  }

  test.each([0, PAGE - 24])("of %i bytes is read from its overflow page", async (size) => {
    expect(await entriesOf(fileWithRun(size))).toEqual([`a=${"x".repeat(size)}`, "b=2"]);
  });

  test.each([
    ["a large value does not fit its pages (page 3, size 489, pages 1)", 489, 1],
    ["not the pages of a large value (page 3)", 488, 2],
  ])("is rejected with %j", async (message, size, pages) => {
    await expect(entriesOf(fileWithRun(size, pages))).rejects.toThrow(message);
  });
});
