// Tests what opening a file (database.ts) writes to it, and which files are rejected.

import { expect, test } from "vitest";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { readFile, trackOpenFiles } from "../testkit.js";
import { Changes } from "./changes.js";
import { contentId, openReader, readTable } from "./database.js";
import { FLAG_BRANCH, FLAG_LEAF } from "./format.js";
import { bucketOf, imageOf, leafOf, openImage, PAGE, store, watchOperations } from "./testkit.js";

const ETCD = imageOf(leafOf(bucketOf("a", leafOf())));

async function tableOf(image: Uint8Array) {
  const disk = await store(new FaultyDisk(), "/db", image);
  return readTable(await disk.open("/db", "r"), image.length);
}

/** Returns a file with the root at page 2, three free pages, the table's part at page 6 and its index at 7. */
async function ownImage(): Promise<Buffer> {
  const disk = new FaultyDisk();
  await (await openImage(disk, ETCD)).commit(new Changes());
  return readFile(disk, "/db");
}

test("opening a file of etcd's gives it a page table", async () => {
  const disk = await store(new FaultyDisk(), "/db", ETCD);
  await openReader(disk, "/db");
  const tables = [await tableOf(ETCD), await tableOf(await readFile(disk, "/db"))];
  expect(tables).toMatchObject([
    { isStale: true, filePages: 3 },
    { isStale: false, filePages: 6 },
  ]);
});

test.each([
  [["a"], 3],
  [["a", "b"], 4],
])(
  "a file with the bucket a, opened for the buckets %j, is at transaction %i",
  async (buckets, transaction) => {
    const { reader } = await openReader(
      await store(new FaultyDisk(), "/db", await ownImage()),
      "/db",
      {},
      buckets,
    );
    expect([reader.buckets(), reader.transaction]).toEqual([buckets, transaction]);
  },
);

test.each([
  [false, ["write 2", "datasync"]],
  [true, []],
])("with unsafeNoFsync %s, opening makes both meta pages durable by %j", async (unsafeNoFsync, expected) => {
  const disk = await store(new FaultyDisk(), "/db", await ownImage());
  const operations = watchOperations(disk, /write|sync/);
  await openReader(disk, "/db", { unsafeNoFsync });
  expect(operations).toEqual(expected);
});

test("a truncated file is rejected as corrupt, and closed", async () => {
  const disk = await store(new FaultyDisk(), "/db", ETCD.subarray(0, 1500));
  const files = trackOpenFiles(disk);
  await expect(openReader(disk, "/db")).rejects.toMatchObject({
    name: "CorruptBackendError",
    detail: "the file ends early: 3 pages of 512 bytes expected (offset 1500)",
  });
  expect(files()).toHaveLength(0);
});

test("an I/O error is not taken for corruption", async () => {
  const disk = await store(new FaultyDisk(), "/db", ETCD);
  disk.plan = ({ kind }) => (kind === "read" ? { fail: "EIO" } : {});
  await expect(openReader(disk, "/db")).rejects.toMatchObject({ name: "DiskError", code: "EIO" });
});

interface Header {
  readonly page: number;
  readonly number?: number;
  readonly flags?: number;
  readonly overflow?: number;
}

/** Destroys the part of the table, and writes a page header as etcd would. */
async function overwritten({
  page,
  number = page,
  flags = FLAG_LEAF,
  overflow = 0,
}: Header): Promise<Buffer> {
  const image = (await ownImage()).fill("A", 6 * PAGE, 7 * PAGE);
  image.writeBigUInt64LE(BigInt(number), page * PAGE);
  image.writeUInt16LE(flags, page * PAGE + 8);
  image.writeUInt32LE(overflow, page * PAGE + 12);
  return image;
}

test.each([
  ["a leaf", { page: 6 }],
  ["a branch", { page: 6, flags: FLAG_BRANCH }],
  ["the end of a run", { page: 4, overflow: 2 }],
])("a table that etcd has overwritten with %s is rebuilt", async (_, header) => {
  expect((await tableOf(await overwritten(header))).isStale).toBe(true);
});

test.each([
  ["follows a run", { page: 4, overflow: 1 }],
  ["lies in a run without a type", { page: 4, overflow: 2, flags: 0 }],
  ["has the number of another page", { page: 6, number: 9 }],
])("a damaged page of the table that %s is corruption", async (_, header) => {
  await expect(tableOf(await overwritten(header))).rejects.toMatchObject({
    offset: 6 * PAGE,
    detail:
      "the checksums of its pages are damaged, so nothing shows whether its values are whole " +
      "(etcdutl snapshot restore /db --skip-hash-check reads them as they are)",
  });
});

test("the content ID is the current meta page, but only if that has a page table", async () => {
  const own = await ownImage();
  const idOf = async (image: Uint8Array) =>
    contentId(await (await store(new FaultyDisk(), "/db", image)).open("/db", "r"));
  expect(await idOf(own)).toEqual(new Uint8Array(own.subarray(PAGE, 2 * PAGE)));
  expect([await idOf(ETCD), await idOf(new Uint8Array(100))]).toEqual([undefined, undefined]);
});

test("a leaf that follows a damaged page of the table does not excuse the damage", async () => {
  const disk = new FaultyDisk();
  // The new root and the part of the table fill the two free pages before the leaf.
  await openImage(disk, imageOf(leafOf(bucketOf("a", 5)), leafOf(), leafOf(), leafOf()));
  disk.corrupt("/db", 4 * PAGE + 100, 1);
  await expect(tableOf(await readFile(disk, "/db"))).rejects.toMatchObject({ offset: 4 * PAGE });
});
