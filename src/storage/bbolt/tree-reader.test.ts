// Tests lookups and scans in trees of several levels, what they read from the disk, and how they fail.

import { expect, test } from "vitest";
import { runSteps, utf8, utf8Text } from "#base";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { trackOpenFiles } from "../testkit.js";
import { Changes } from "./changes.js";
import {
  branchOf,
  bucketOf,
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
  store,
  watchOperations,
} from "./testkit.js";
import { completePin, TreeReader } from "./tree-reader.js";

const ODD = range(0, 250).map((i) => 2 * i + 1);
const key = (number: number): Uint8Array => utf8(keyOf(number));
const textOf = (bytes: Uint8Array | undefined): string | undefined => bytes && utf8Text(bytes);

/** The bucket "deep" has three levels, "leaf" has one page, "tiny" is inline, and "void" is empty. */
async function filled(disk = new FaultyDisk()) {
  const database = await openImage(disk);
  const changes = putsOf("deep", ODD, putsOf("leaf", [1, 3, 5], putsOf("tiny", [3])));
  changes.of("void");
  await database.commit(changes);
  return database;
}

/** A bucket "b" with a branch of 8 pages, which is followed by 200 leaves with one record each. */
const SEQUENTIAL = imageOf(
  leafOf(bucketOf("b", 3)),
  branchOf(...range(0, 200).map((i) => [keyOf(i), 11 + i] as const)),
  ...range(0, 200).map((i) => leafOf([keyOf(i), "v"])),
);

async function sequential(): Promise<{ disk: FaultyDisk; reader: TreeReader }> {
  const disk = await store(new FaultyDisk(), "/db", SEQUENTIAL);
  return { disk, reader: (await readUntrusted(disk, "/db")).reader };
}

test.each([
  ["ascending", range(0, 502)],
  ["descending", range(0, 502).reverse()],
])("lookups in %s order find every key, and nothing between the keys", async (_, numbers) => {
  const { reader } = await filled();
  const expected = numbers.map((i) => (ODD.includes(i) ? "".padEnd(42, `deep${keyOf(i)}`) : undefined));
  expect(numbers.map((i) => textOf(reader.get("deep", key(i))))).toEqual(expected);
});

test("the same key has its own value in each bucket", async () => {
  const { reader } = await filled();
  const buckets = ["deep", "leaf", "tiny", "deep", "void", "void", "absent"];
  const values = buckets.map((bucket) => textOf(reader.get(bucket, key(3)))?.slice(0, 4));
  expect(values).toEqual(["deep", "leaf", "tiny", "deep", undefined, undefined, undefined]);
});

test("a lookup sees the next commit, even in the leaf that it has just read", async () => {
  const database = await filled();
  const { reader } = database;
  expect(reader.get("leaf", key(3))).toBeDefined();
  await database.commit(deletionsOf("leaf", [1, 3, 5]));
  expect([reader.get("leaf", key(3)), reader.get("leaf", key(3))]).toEqual([undefined, undefined]);
});

test("the last key is that of the rightmost leaf, if the bucket has any", async () => {
  const { reader } = await filled();
  const keys = ["deep", "leaf", "tiny", "void", "absent"].map((bucket) => textOf(reader.lastKey(bucket)));
  expect(keys).toEqual(["0499", "0005", "0003", undefined, undefined]);
});

test.each([
  ["deep", 0, ODD.slice(0, 20)],
  ["deep", 373, ODD.slice(186, 206)],
  ["deep", 496, [497, 499]],
  ["deep", 500, []],
  ["absent", 0, []],
])(
  "a scan of %j from key %i visits the keys from there until it is stopped",
  async (bucket, from, expected) => {
    const { reader } = await filled();
    const seen: number[] = [];
    reader.scan(bucket, key(from), (found) => seen.push(Number(utf8Text(found))) < 20);
    expect(seen).toEqual(expected);
  },
);

test("the leaves of a tree of many levels are listed in order, each with its place in its branch", async () => {
  const database = await openImage(new FaultyDisk());
  const changes = new Changes();
  // Two of these keys fill a branch, whose length varies with theirs.
  const keys = range(0, 20).map((i) => keyOf(i).padEnd(i < 10 ? 200 : 400));
  for (const one of keys) changes.put("b", utf8(one), new Uint8Array(480 - one.length));
  await database.commit(changes);
  const { reader } = database;
  const seen: [string, number][] = [];
  const listing = reader.eachLeaf("b", (page, { view }, at) => {
    seen.push([
      utf8Text(reader.load(page).bytes.subarray(32, 36)),
      view.getUint32(24 + 16 * at, true) - page,
    ]);
  });
  expect([runSteps(listing), seen]).toEqual([true, range(0, 20).map((i) => [keyOf(i), 0])]);
});

test.each(["leaf", "tiny", "absent"])("the bucket %j has no branch, so no leaf is listed", async (bucket) => {
  const { reader } = await filled();
  expect(runSteps(reader.eachLeaf(bucket, () => expect.unreachable()))).toBe(false);
});

test("listing the leaves does not keep the lowest branches in memory", async () => {
  const disk = new FaultyDisk();
  const { reader } = await filled(disk);
  leavesOf(reader, "deep");
  const reads = watchOperations(disk, /read/);
  expect(leavesOf(reader, "deep")).toHaveLength(32);
  expect(reads).toEqual(["read 1", "read 1"]);
});

test("the readahead of a scan doubles up to 64 pages, and ends with the file", async () => {
  const { disk, reader } = await sequential();
  const reads = watchOperations(disk, /read/);
  expect(numbersIn(reader, "b")).toEqual(range(0, 200));
  expect(reads).toEqual([1, 8, 16, 32, 64, 64, 24].map((pages) => `read ${pages}`));
});

test("a lookup elsewhere reads only its leaf, and a repeated one reads nothing", async () => {
  const { disk, reader } = await sequential();
  reader.get("b", key(100));
  const reads = watchOperations(disk, /read/);
  for (const number of [150, 150, 50, 50, 70]) reader.get("b", key(number));
  expect(reads).toEqual(["read 1", "read 1", "read 1"]);
});

test.each<[string, (disk: FaultyDisk) => unknown]>([
  ["checksum mismatch", (disk) => disk.corrupt("/db", 112 * PAGE - 1, 1)],
  ["the file ends early", async (disk) => (await disk.open("/db", "r+")).truncate(112 * PAGE - 1)],
])("a read reports %j with the page and its offset", async (detail, damage) => {
  const { disk, reader } = await sequential();
  await damage(disk);
  expect(() => reader.get("b", key(100))).toThrow(
    `database file /db is damaged: ${detail} (page 111, offset 56832).`,
  );
});

test.each([1, 4])("page %i, which starts no run, cannot be loaded", async (page) => {
  const { reader } = await sequential();
  expect(() => reader.load(page)).toThrow(`a page in use counts as free (page ${page},`);
});

test("an I/O error is fatal", async () => {
  const { disk, reader } = await sequential();
  disk.failAt(1, "EIO");
  const panic = { name: "Panic", message: "cannot read the database: read /db: EIO" };
  expect(() => reader.get("b", key(0))).toThrow(expect.objectContaining(panic));
});

test("a brief pin is completed from the file's page table, which must be intact", async () => {
  const disk = new FaultyDisk();
  const { entries, state } = (await filled(disk)).reader.pin(true);
  const file = await disk.open("/db", "r");
  expect([entries.length, numbersIn(new TreeReader(file, completePin(file, state)), "deep")]).toEqual([
    0,
    ODD,
  ]);
  const { indexPage } = state.table!;
  disk.corrupt("/db", indexPage * PAGE + 100, 1);
  expect(() => completePin(file, state)).toThrow(`checksum mismatch (page ${indexPage},`);
});

test("closing the reader and the writer closes their files", async () => {
  const disk = new FaultyDisk();
  const files = trackOpenFiles(disk);
  await (await openImage(disk)).close();
  expect(files()).toHaveLength(0);
});
