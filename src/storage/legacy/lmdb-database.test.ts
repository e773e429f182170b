// Tests how the entries of an earlier release's database become the records of a bbolt file.

import { expect, test } from "vitest";
import { utf8 } from "#base";
import { LmdbDatabase, recordsOf } from "./lmdb-database.js";
import type { LmdbEntry } from "./lmdb-tree.js";
import { bucketEntry, checkedEntry, fileWith, lmdbFile, revisionEntry, shown } from "./testkit.js";

async function databaseWith(...entries: LmdbEntry[]): Promise<LmdbDatabase> {
  const bytes = lmdbFile(entries);
  return new LmdbDatabase(await fileWith(bytes), bytes.length);
}

const SMALL = [bucketEntry(1, "z", "1"), bucketEntry(2, "k", "2"), bucketEntry(9, "k", "3")];

test("the revision log comes between the buckets, in the order of their names", () => {
  expect(shown(recordsOf([...SMALL, revisionEntry(2, "a"), revisionEntry(2 ** 32 + 3, "b")]))).toEqual([
    "alarm z=1",
    "auth k=2",
    "key 2=a",
    "key 4294967299=b",
    "meta k=3",
  ]);
});

test("a database without revisions has all of its small buckets", () => {
  expect(shown(recordsOf(SMALL))).toEqual(["alarm z=1", "auth k=2", "meta k=3"]);
});

test("truncated keys are restored, and sorted by their whole length instead of their hash", () => {
  const long = (hash: number, key: string) => checkedEntry(Buffer.of(2, 0x6b, hash), 2, `\x02\0\0\0${key}v`);
  const entries = [SMALL[0], long(1, "kb"), long(2, "kc"), long(3, "ka"), SMALL[2]];
  expect(shown(recordsOf(entries))).toEqual(["alarm z=1", "auth ka=v", "auth kb=v", "auth kc=v", "meta k=3"]);
});

test("a value is found by its bucket and its key, without the revision log", async () => {
  const database = await databaseWith(...SMALL, revisionEntry(2, "a"));
  expect(shown(database.smallRecords())).toEqual(["alarm z=1", "auth k=2", "meta k=3"]);
  expect(database.get("meta", utf8("k"))).toEqual(utf8("3"));
  expect(database.get("meta", utf8("z"))).toBeUndefined();
});

test("a value may be empty", async () => {
  expect(shown((await databaseWith(bucketEntry(1, "k", ""))).records())).toEqual(["alarm k="]);
});

test.each<[string, LmdbEntry]>([
  ["belongs to another key", [SMALL[0][0], SMALL[1][1]]],
  ["is too short for its flags and its checksum", [SMALL[0][0], Buffer.of(0, 0, 0)]],
])("a value that %s is rejected", async (_, entry) => {
  const database = await databaseWith(entry);
  expect(() => shown(database.records())).toThrow("/db.lmdb is damaged: checksum mismatch of a record.");
});
