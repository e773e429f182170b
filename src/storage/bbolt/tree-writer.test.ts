// Tests what a commit does to the file: the order of its writes, its failures, and how it moves, erases and
// truncates pages.

import { expect, test } from "vitest";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { readFile } from "../testkit.js";
import { Changes } from "./changes.js";
import { readMetas } from "./meta.js";
import {
  branchOf,
  bucketOf,
  type Database,
  deletionsOf,
  imageOf,
  keyOf,
  leafOf,
  leavesOf,
  numbersIn,
  openImage,
  PAGE,
  putsOf,
  range,
  readUntrusted,
  watchOperations,
} from "./testkit.js";
import type { CommitOptions } from "./tree-writer.js";

const unused = (pages: number): Buffer => Buffer.alloc(pages * PAGE, "GONE");
const viewOfNow = ({ reader }: Database) => ({
  oldestView: reader.transaction,
  newestView: reader.transaction,
});

/** Commits empty transactions, and returns the length of the file in pages after each. */
async function idle(disk: FaultyDisk, database: Database, count: number, options: CommitOptions = {}) {
  const lengths: number[] = [];
  for (let i = 0; i < count; i++) {
    await database.commit(new Changes(), options);
    lengths.push((await disk.stat("/db"))!.size / PAGE);
  }
  return lengths;
}

test.each([
  [{}, ["write 1", "write 8", "datasync", "write 1", "datasync"]],
  [{ isBlocking: true }, ["write! 1", "write! 8", "datasync!", "write 1", "datasync"]],
  [{ unsafeNoFsync: true }, ["write 1", "write 8", "write 1"]],
])(
  "with the options %j, adjacent pages are written together, and before the meta page",
  async (options, all) => {
    const disk = new FaultyDisk();
    const database = await openImage(disk, undefined, options);
    const operations = watchOperations(disk, /write|sync|truncate/);
    // The first leaf goes to the only free page. Four leaves, a branch, the root and the table extend the file.
    await database.commit(putsOf("b", range(0, 40)));
    expect(operations).toEqual(all);
    expect(numbersIn((await readUntrusted(disk, "/db")).reader, "b")).toEqual(range(0, 40));
  },
);

test("a commit keeps the meta page of the transaction before it", async () => {
  const disk = new FaultyDisk();
  await idle(disk, await openImage(disk), 1);
  const image = await readFile(disk, "/db");
  const metas = readMetas((at, length) => image.subarray(at, at + length));
  expect(metas.map(({ transaction }) => transaction)).toEqual([3, 2]);
});

test("after a failed write, the next commit is as if there had been no attempt", async () => {
  const [disk, untouched] = [new FaultyDisk(), new FaultyDisk()];
  const database = await openImage(disk);
  disk.plan = ({ kind }) => (kind === "write" ? { fail: "ENOSPC" } : {});
  await expect(database.commit(putsOf("lost", range(0, 40)))).rejects.toMatchObject({ code: "ENOSPC" });
  disk.plan = () => ({});
  for (const one of [database, await openImage(untouched)]) await one.commit(putsOf("b", range(0, 9)));
  expect((await readFile(disk, "/db")).equals(await readFile(untouched, "/db"))).toBe(true);
});

test("after a failure of the meta page, every commit is refused without touching the disk", async () => {
  const disk = new FaultyDisk();
  const database = await openImage(disk);
  let syncs = 0;
  disk.plan = ({ kind }) => (kind === "datasync" && ++syncs === 2 ? { fail: "EIO" } : {});
  const panic = { message: "the disk refused the end of a database transaction", fields: { path: "/db" } };
  await expect(database.commit(new Changes())).rejects.toMatchObject(panic);
  const operations = watchOperations(disk, /./);
  await expect(database.commit(new Changes())).rejects.toMatchObject(panic);
  expect(operations).toEqual([]);
});

test("free pages at the end are cut off once neither meta page counts them and no view is open", async () => {
  const disk = new FaultyDisk();
  const database = await openImage(disk, imageOf(leafOf(), unused(20)));
  expect(await idle(disk, database, 3, viewOfNow(database))).toEqual([23, 23, 23]);
  expect((await idle(disk, database, 1))[0]).toBeLessThan(15);
});

test("a file that has grown shrinks again after its records are deleted", async () => {
  const disk = new FaultyDisk();
  const database = await openImage(disk);
  await database.commit(putsOf("b", range(0, 160)));
  await database.commit(deletionsOf("b", range(0, 160)));
  expect((await idle(disk, database, 6, { moves: 9 })).at(-1)).toBeLessThan(12);
});

/** Three buckets. After a gap come the branch of "c" and its six leaves, of which the last has two pages. */
function imageWithGap(gap: number): Buffer {
  const root = leafOf(bucketOf("a", leafOf()), bucketOf("b", 3), bucketOf("c", 4 + gap));
  const branch = branchOf(...range(0, 6).map((i) => [keyOf(i), 5 + gap + i] as const));
  const leaves = range(0, 6).map((i) => leafOf([keyOf(i), "v".repeat(i < 5 ? 450 : 900)]));
  return imageOf(root, leafOf([keyOf(5), "v"]), unused(gap), branch, ...leaves);
}

test.each([
  [0, 30, []],
  [1, 30, [5]],
  [2, 30, [5]],
  [3, 30, [4, 5]],
  [4, 30, [3, 4, 5]],
  [100, 30, [0, 1, 2, 3, 4, 5]],
  // Four pages are free here, so only the last four pages lie beyond the end of a compacted file.
  [100, 6, [3, 4, 5]],
])("%i moves in a file with a gap of %i pages relocate the leaves %j", async (moves, gap, moved) => {
  const database = await openImage(new FaultyDisk(), imageWithGap(gap));
  const { reader } = database;
  const before = leavesOf(reader, "c");
  await database.commit(new Changes(), { moves });
  expect(range(0, 6).filter((i) => leavesOf(reader, "c")[i] !== before[i])).toEqual(moved);
  expect([numbersIn(reader, "b"), numbersIn(reader, "c")]).toEqual([[5], range(0, 6)]);
});

test.each([
  ["the leaf of an empty bucket", 34, [leafOf(), leafOf()]],
  ["a branch", 34, [leafOf(["a", "v"]), branchOf(["a", 33])]],
])("%s at the end of the file is moved too", async (_, root, runs) => {
  const disk = new FaultyDisk();
  const database = await openImage(disk, imageOf(leafOf(bucketOf("b", root)), unused(30), ...runs));
  expect((await idle(disk, database, 6, { moves: 1 })).at(-1)).toBeLessThan(15);
});

test("a branch below the root is moved by its first key", async () => {
  const disk = new FaultyDisk();
  const [a, b] = ["a", "b"].map((key) => key.repeat(250));
  const low = [branchOf(["a", 4], [b, 38]), branchOf([a, 6]), leafOf(), leafOf([a, "v"]), leafOf([b, "v"])];
  const database = await openImage(
    disk,
    imageOf(leafOf(bucketOf("b", 3)), ...low, unused(30), branchOf([b, 7])),
  );
  expect((await idle(disk, database, 6, { moves: 1 })).at(-1)).toBeLessThan(25);
});

test("a commit erases up to 512 free pages, and the last one also what follows the database", async () => {
  const disk = new FaultyDisk();
  const pages = imageOf(leafOf(bucketOf("b", 603)), unused(600), leafOf([keyOf(7), "v"]));
  const image = Buffer.concat([pages, Buffer.alloc(32, "GONE")]);
  const database = await openImage(disk, image);
  const view = viewOfNow(database);
  const erase = async (eraseFrom?: number) => {
    const committed = await database.commit(new Changes(), { ...view, eraseFrom });
    return [committed.eraseFrom, (await readFile(disk, "/db")).indexOf("GONE")];
  };
  // The root and the table are in the pages 3 to 9, so the first 512 free pages are page 2 and those from 10 on.
  expect(await erase(0)).toEqual([521, 521 * PAGE]);
  expect(await erase(undefined)).toEqual([undefined, 521 * PAGE]);
  expect(await erase(521)).toEqual([undefined, -1]);
  expect([(await disk.stat("/db"))?.size, numbersIn(database.reader, "b")]).toEqual([image.length, [7]]);
});
