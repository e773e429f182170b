// Tests that the beginning of a file yields the entries of its complete leaves, and no others.

import { expect, test } from "vitest";
import { utf8, utf8Text } from "#base";
import { MemoryDisk } from "../disk/index.js";
import { Changes } from "./changes.js";
import { entriesInHead } from "./file-head.js";
import { bucketOf, Database, imageOf, leafOf, PAGE } from "./testkit.js";

test("a file that is cut anywhere yields only whole entries, and more of them the longer it is", async () => {
  const disk = new MemoryDisk();
  const database = await Database.open(disk, "/db");
  const changes = new Changes();
  const values = new Map(Array.from({ length: 9 }, (_, i) => [`k${i}`, `${i}`.repeat(1500 * (i + 1))]));
  for (const [key, value] of values) changes.put("bucket", utf8(key), utf8(value));
  await database.commit(changes);
  await database.close();
  const file = await disk.open("/db", "r");
  const image = await file.read(0, await file.size());
  const counts: number[] = [];
  for (let end = 2 * 4096; end <= image.length; end += 2048) {
    const entries = [...entriesInHead(Uint8Array.from(image.subarray(0, end)))];
    for (const { key, value } of entries) expect(utf8Text(value)).toBe(values.get(utf8Text(key)));
    counts.push(entries.length);
  }
  expect(counts).toEqual(counts.toSorted());
  expect(new Set(counts).size).toBeGreaterThan(2);
  expect([counts[0], counts.at(-1)]).toEqual([0, values.size]);
  expect(() => [...entriesInHead(new Uint8Array(3 * 4096))]).toThrow("it is not a database");
});

function linesOf(head: Uint8Array): string[] {
  return Array.from(entriesInHead(head), ({ key, value }) => `${utf8Text(key)}=${utf8Text(value)}`);
}

test("inline buckets count, and so does a leaf that ends with the head", () => {
  const root = leafOf(bucketOf("inline", leafOf(["a", "1"], ["b", "2"])), bucketOf("paged", 3));
  expect(linesOf(imageOf(root, leafOf(["c", "3"], ["d", "4"])))).toEqual(["a=1", "b=2", "c=3", "d=4"]);
});

test("a page that does not carry its own number is not a leaf", () => {
  const image = imageOf(leafOf(), leafOf(["a", "1"]));
  image[3 * PAGE] = 9;
  expect(linesOf(image)).toEqual([]);
});

test("a head is read if only its second meta page is intact", () => {
  expect(linesOf(imageOf(leafOf(), leafOf(["a", "1"])).fill(0, 0, PAGE))).toEqual(["a=1"]);
});
