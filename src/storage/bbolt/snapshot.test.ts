// Tests how a snapshot is streamed, stored and verified.

import { expect, test } from "vitest";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { readFile, trackOpenFiles } from "../testkit.js";
import { readTable } from "./database.js";
import { readMetas } from "./meta.js";
import { snapshotOf, verifyFile, writeSnapshot } from "./snapshot.js";
import {
  branchOf,
  bucketOf,
  imageOf,
  leafOf,
  openImage,
  PAGE,
  readUntrusted,
  store,
  watchOperations,
} from "./testkit.js";

const run = (key: string, pages: number): Buffer => leafOf([key, key.repeat(pages * PAGE - 100)]);

const IMAGE = imageOf(
  leafOf(bucketOf("b", 3)),
  branchOf(["a", 4], ["b", 204], ["c", 304], ["d", 604]),
  ...[run("a", 200), run("b", 100), run("c", 300), run("d", 1)],
);
const SMALL = imageOf(leafOf(bucketOf("b", 3)), run("a", 1));

/** @param damage is called after the page table has been built */
async function chunksOf(damage: (disk: FaultyDisk) => unknown = () => {}): Promise<Buffer[]> {
  const disk = await store(new FaultyDisk(), "/db", IMAGE);
  const { reader } = await readUntrusted(disk, "/db");
  await damage(disk);
  const chunks: Buffer[] = [];
  for await (const chunk of snapshotOf(await disk.open("/db", "r"), reader.pin()))
    chunks.push(Buffer.from(chunk));
  return chunks;
}

test("a chunk has whole runs of up to 256 pages in all, or one longer run", async () => {
  const chunks = await chunksOf();
  expect(chunks.map(({ length }) => length / PAGE)).toEqual([1, 1, 202, 100, 300, 1]);
  expect(Buffer.concat(chunks.slice(2)).equals(IMAGE.subarray(2 * PAGE))).toBe(true);
});

test("both meta pages of a snapshot point to its tree, and the first has its transaction", async () => {
  const image = Buffer.concat(await chunksOf());
  expect(readMetas((at, length) => image.subarray(at, at + length))).toMatchObject([
    { transaction: 1, root: 2 },
    { transaction: 0, root: 2 },
  ]);
});

test.each<[string, (disk: FaultyDisk) => unknown]>([
  ["checksum mismatch (page 204,", (disk) => disk.corrupt("/db", 250 * PAGE, 1)],
  ["the file ends early (page 304,", async (disk) => (await disk.open("/db", "r+")).truncate(400 * PAGE)],
])("a snapshot fails with %j rather than pass on damage", async (detail, damage) => {
  await expect(chunksOf(damage)).rejects.toThrow(detail);
});

test("a received snapshot is stored as it arrives", async () => {
  const disk = new FaultyDisk();
  async function* chunks() {
    yield* [SMALL.subarray(0, 100), SMALL.subarray(100)];
  }
  expect(await writeSnapshot(await disk.open("/db", "w+"), chunks())).toBe(SMALL.length);
  expect(await readFile(disk, "/db")).toEqual(SMALL);
});

test("verifying a file of etcd's adds a page table, and verifying it again only makes it durable", async () => {
  const disk = await store(new FaultyDisk(), "/db", SMALL);
  await verifyFile(disk, "/db");
  const file = await disk.open("/db", "r");
  expect(readTable(file, await file.size()).isStale).toBe(false);
  const [files, operations] = [trackOpenFiles(disk), watchOperations(disk, /write|sync/)];
  await verifyFile(disk, "/db");
  expect([operations, files().length]).toEqual([["sync"], 0]);
});

test.each([
  ["a value", [3 * PAGE + 200], { offset: 3 * PAGE, detail: "checksum mismatch (page 3, offset 1536)" }],
  ["both meta pages", [16, PAGE + 16], { offset: 0, detail: "no valid meta page" }],
])("verifying a file with damage in %s reports a corrupt image", async (_, positions, error) => {
  const disk = new FaultyDisk();
  await openImage(disk, SMALL);
  for (const position of positions) disk.corrupt("/db", position, 1);
  await expect(verifyFile(disk, "/db")).rejects.toMatchObject({ name: "CorruptImageError", ...error });
});
