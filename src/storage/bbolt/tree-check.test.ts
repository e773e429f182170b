// Tests corrupt files that etcd wrote, which have no checksums. Corruption may cause an error or different
// values, but never a crash or a hang.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { concatBytes, SeededRandom } from "#base";
import { cases } from "#testing";
import { MemoryDisk } from "../disk/index.js";
import { Changes } from "./changes.js";
import { CorruptImageError, FLAG_BRANCH, PAGE_HEADER, readUint64LE, viewOf } from "./format.js";
import { branchOf, bucketOf, Database, imageOf, leafOf, linesOfSnapshot, PAGE } from "./testkit.js";

/** The database of a small member of etcd 3.5, with most buckets in place in the root bucket. */
const ETCD = new Uint8Array(gunzipSync(readFileSync(join(import.meta.dirname, "testdata/etcd-3.5.db.gz"))));

async function answers(image: Uint8Array): Promise<boolean> {
  try {
    await linesOfSnapshot(image);
    return true;
  } catch (error) {
    expect(error).toBeInstanceOf(CorruptImageError);
    return false;
  }
}

test("a file of etcd is read even with a trailing hash, but not if it is truncated", async () => {
  const lines = await linesOfSnapshot(ETCD);
  expect(lines.filter((line) => line.startsWith("key "))).toHaveLength(26);
  expect(lines.filter((line) => line.startsWith("auth"))).not.toHaveLength(0);
  expect(await linesOfSnapshot(concatBytes([ETCD, new Uint8Array(32)]))).toEqual(lines);
  for (const cut of [1, 31, 4096, ETCD.length - 4096, ETCD.length])
    expect(await answers(ETCD.subarray(0, ETCD.length - cut))).toBe(false);
});

test("flipped bits and random bytes never crash the check", async () => {
  const random = new SeededRandom(11);
  let errors = 0;
  for (let i = 0; i < cases(200); i++) {
    const copy = ETCD.slice();
    const at = random.below(i % 4 === 0 ? 8192 : copy.length);
    if (i % 2 === 0) copy[at] ^= 1 << random.below(8);
    else for (let b = at; b < Math.min(copy.length, at + 64); b++) copy[b] = random.below(256);
    if (!(await answers(copy))) errors++;
  }
  expect(errors).toBeGreaterThan(5);
});

test("one intact meta page is enough", async () => {
  const copy = ETCD.slice();
  copy[16 + 20] ^= 1;
  expect((await linesOfSnapshot(copy)).length).toBeGreaterThan(30);
  copy[4096 + 16 + 20] ^= 1;
  await expect(linesOfSnapshot(copy)).rejects.toThrow("no valid meta page");
});

/** Returns a tree of three levels, with the numbers of its root and of the first branch and leaf below that. */
async function deepTree(): Promise<{ image: Uint8Array; root: number; branch: number; leaf: number }> {
  const disk = new MemoryDisk();
  const database = await Database.open(disk, "/db");
  const changes = new Changes();
  for (let i = 0; i < 2000; i++) changes.put("bucket", Buffer.from(`${10_000 + i}`), new Uint8Array(1000));
  await database.commit(changes);
  await database.close();
  const file = await disk.open("/db", "r");
  const image = await file.read(0, await file.size());
  const view = viewOf(image);
  const isBranch = (page: number): boolean => view.getUint16(page * 4096 + 8, true) === FLAG_BRANCH;
  const firstChild = (page: number): number => readUint64LE(view, page * 4096 + PAGE_HEADER + 8);
  const pages = Array.from({ length: image.length / 4096 }, (_, page) => page);
  const root = pages.find((page) => isBranch(page) && isBranch(firstChild(page)))!;
  expect(await linesOfSnapshot(image)).toHaveLength(2000);
  return { image, root, branch: firstChild(root), leaf: firstChild(firstChild(root)) };
}

test("each kind of corruption in a tree is named", async () => {
  const { image, root, branch, leaf } = await deepTree();
  const [flags, count, overflow, firstChild] = [8, 10, 12, PAGE_HEADER + 8];
  const corruptions: [message: string, page: number, offset: number, value: number][] = [
    ["leaves at different depths", root, firstChild, leaf],
    ["page number 1 outside the file", root, firstChild, 1],
    ["a page is reached twice", branch, firstChild, root],
    ["a page carries another page's number", leaf, 0, leaf + 1],
    ["a page runs out of the file", leaf, overflow, 0xffff],
    ["a page of unknown kind 64", leaf, flags, 64],
    ["a branch without children", branch, count, 0],
    ["more elements than a page can hold", leaf, count, 0xffff],
    ["an element runs out of its page", leaf, PAGE_HEADER + 12, 0xffff],
    ["a bucket inside a bucket", leaf, PAGE_HEADER, 1],
  ];
  for (const [message, page, offset, value] of corruptions) {
    const copy = Uint8Array.from(image);
    viewOf(copy).setUint16(page * 4096 + offset, value, true);
    await expect(linesOfSnapshot(copy)).rejects.toThrow(message);
  }
});

/** A file whose only bucket has its root at page 3. */
const treeOf = (...runs: Buffer[]): Buffer => imageOf(leafOf(bucketOf("b", 3)), ...runs);
const leaf = (...keys: string[]): Buffer => leafOf(...keys.map((key) => [key, ""] as const));
/** Branches with one child each, above one leaf. */
const chain = (branches: number): Buffer =>
  treeOf(...Array.from({ length: branches }, (_, i) => branchOf(["a", 4 + i])), leaf("a"));

/** Changes a 16-bit field of page 3. */
function patched(image: Buffer, offset: number, value: number): Buffer {
  image.writeUInt16LE(value, 3 * PAGE + offset);
  return image;
}

// biome-ignore format: a table, one case a line
test.each([
  ["a bucket without a header", 2, 33, imageOf(leafOf(["b", "short", 1]))],
  ["a page without a header", 2, 49, imageOf(leafOf(bucketOf("b", Buffer.alloc(15))))],
  ["a record outside any bucket", 2, 33, imageOf(leafOf(["b", "value"]))],
  ["a bucket inside a bucket", 3, 33, treeOf(leafOf(bucketOf("c", leafOf())))],
  ["page number 1 outside the file", 1, 0, treeOf(branchOf(["a", 1]))],
  ["page number 4 outside the file", 4, 0, treeOf(branchOf(["a", 4]))],
  ["a page carries another page's number", 3, 0, patched(treeOf(leaf()), 0, 4)],
  ["a page runs out of the file", 3, 0, patched(treeOf(leaf()), 12, 1)],
  ["a page is reached twice", 4, 0, treeOf(branchOf(["a", 4], ["b", 4]), leaf("a"))],
  ["a page is reached twice", 3, 0, patched(imageOf(leafOf(bucketOf("a", 4), bucketOf("b", 3)), leaf(), leaf()), 12, 1)],
  ["a page of unknown kind 16", 3, 0, patched(treeOf(leaf()), 8, 16)],
  ["the tree is too deep", 34, 0, chain(32)],
  ["leaves at different depths", 6, 0, treeOf(branchOf(["a", 4], ["b", 5]), leaf("a"), branchOf(["b", 6]), leaf("b"))],
  ["a branch without children", 3, 0, treeOf(branchOf())],
  ["more elements than a page can hold", 3, 0, patched(treeOf(leaf()), 10, 32)],
  ["an element runs out of its page", 3, 0, patched(treeOf(leaf("a")), 20, 15)],
  ["an element runs out of its page", 3, 0, patched(treeOf(leaf("a")), 28, PAGE - 32)],
  ["keys out of order", 3, 49, treeOf(leaf("b", "a"))],
  ["keys out of order", 3, 49, treeOf(leaf("a", "a"))],
  ["keys out of order", 3, 49, treeOf(branchOf(["a", 4], ["b", 5]), leaf("a", "c"), leaf("d"))],
  ["keys out of order", 5, 32, treeOf(branchOf(["a", 4], ["c", 5]), leaf("a"), leaf("b"))],
])("%j is reported in page %i at byte %i (case %#)", async (detail, page, at, image) => {
  await expect(linesOfSnapshot(image)).rejects.toMatchObject({ detail, offset: page * PAGE + at });
});

test.each([
  ["is 32 levels deep", chain(31)],
  ["has a branch whose first key is above the keys below it", treeOf(branchOf(["z", 4]), leaf("a"))],
])("a tree that %s is valid", async (_, image) => {
  expect(await linesOfSnapshot(image)).toEqual(["b 61 "]);
});
