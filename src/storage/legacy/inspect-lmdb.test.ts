// Tests what the offline tools see of an earlier release's database.

import { expect, test } from "vitest";
import { utf8, utf8Text } from "#base";
import { openLmdb } from "./inspect-lmdb.js";
import { bucketEntry, fileWith, lmdbFile, revisionEntry, shown } from "./testkit.js";

const FILE = lmdbFile([
  bucketEntry(2, "a", "1"),
  bucketEntry(9, "m", "2"),
  revisionEntry(2, "x"),
  revisionEntry(3, "y"),
]);

async function open(bytes = FILE) {
  return openLmdb(await fileWith(bytes), bytes.length);
}

test("a file in another format is left to other readers", async () => {
  expect(await open(Buffer.alloc(4096))).toBeUndefined();
});

test("the facts come from the current meta page", async () => {
  expect(await open(Buffer.concat([FILE, Buffer.alloc(32)]))).toMatchObject({
    facts: { bytes: 1568, pageSize: 512, page: 2, depth: 1, entries: 4, pages: 3, transaction: 7 },
    pageBytes: 1536,
  });
});

test("a filter selects among the revisions, and keeps the other buckets", async () => {
  const file = await open();
  expect(shown(file?.records() ?? [])).toEqual(["auth a=1", "key 2=x", "key 3=y", "meta m=2"]);
  expect(shown(file?.records((_, value) => utf8Text(value) === "y") ?? [])).toEqual([
    "auth a=1",
    "key 3=y",
    "meta m=2",
  ]);
});

test("the last revision is that of the revision log, or 0 if that is empty", async () => {
  const files = await Promise.all([open(), open(lmdbFile([bucketEntry(9, "consistent_index", "1")]))]);
  expect(files.map((file) => file?.lastRevision())).toEqual([3, 0]);
});

test("a small bucket can be scanned and searched", async () => {
  const file = await open();
  const found: string[] = [];
  file?.scan("meta", (key, value) => void found.push(`${utf8Text(key)}=${utf8Text(value)}`));
  expect([found, file?.get("auth", utf8("a"))]).toEqual([["m=2"], utf8("1")]);
});
