// Tests the copy of a database that the offline tools make.

import { expect, test } from "vitest";
import { SeededRandom, utf8, utf8Text } from "#base";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { readUntrusted, watchOperations } from "../bbolt/testkit.js";
import { MemoryDisk } from "../disk/index.js";
import { trackOpenFiles } from "../testkit.js";
import { EXCHANGE_BUCKETS, exchangeMain, revisionKey, type StoredRecord } from "./exchange.js";
import { recordsOf } from "./inspect.js";
import { rewriteDatabase } from "./rewrite.js";

const record = (bucket: string, key: string): StoredRecord => ({
  bucket,
  key: utf8(key),
  value: utf8("old"),
});

async function linesOf(disk: FaultyDisk): Promise<string[]> {
  const { reader } = await readUntrusted(disk, "/db");
  expect(reader.buckets()).toEqual(EXCHANGE_BUCKETS);
  return Array.from(recordsOf(reader), ({ bucket, key, value }) =>
    bucket === "key"
      ? `revision ${exchangeMain(key)}: ${value.length} bytes`
      : `${bucket} ${utf8Text(key)}=${utf8Text(value)}`,
  );
}

test("a copy has every bucket, and the requested changes", async () => {
  const disk = new FaultyDisk();
  const records = [record("members", "a"), record("meta", "b"), record("meta", "c")];
  await rewriteDatabase(disk, records, "/db", {
    cleared: ["members"],
    entries: [
      { bucket: "members", key: utf8("d"), value: utf8("new") },
      { bucket: "meta", key: utf8("b"), value: null },
    ],
    emptyRevision: 2 ** 32 + 5,
  });
  expect(await linesOf(disk)).toEqual([`revision ${2 ** 32 + 5}: 0 bytes`, "members d=new", "meta c=old"]);
});

test("records that are read in several batches are each read once", async () => {
  const disk = new FaultyDisk();
  const revisions = [2, 3, 4, 5, 6];
  const value = new Uint8Array(2 ** 17);
  await rewriteDatabase(
    disk,
    revisions.map((main) => ({ bucket: "key", key: revisionKey(main), value })),
    "/db",
  );
  expect(await linesOf(disk)).toEqual(revisions.map((main) => `revision ${main}: ${value.length} bytes`));
});

test("a failed copy leaves only the old file", async () => {
  const disk = new FaultyDisk();
  await rewriteDatabase(disk, [record("meta", "a")], "/db");
  function* unreadable(): Generator<StoredRecord> {
    yield record("meta", "b");
    throw new Error("corrupt");
  }
  await expect(rewriteDatabase(disk, unreadable(), "/db")).rejects.toThrow("corrupt");
  expect([await disk.list("/"), await linesOf(disk)]).toEqual([["db"], ["meta a=old"]]);
});

test("a copy is made durable by one fsync after its last commit, and leaves no file open", async () => {
  const disk = new FaultyDisk();
  const [files, operations] = [trackOpenFiles(disk), watchOperations(disk, /sync|rename/)];
  await rewriteDatabase(disk, [record("meta", "a")], "/db");
  // Creating the empty database takes the same three steps.
  expect([operations.join(" "), files().length]).toEqual(["sync rename syncdir sync rename syncdir", 0]);
  expect(await linesOf(disk.crash(new SeededRandom(1)))).toEqual(["meta a=old"]);
});

test("a transaction of a copy ends once it has 8 MiB of records", async () => {
  const value = new Uint8Array(2 ** 22 - 17);
  const [small, large] = [new MemoryDisk(), new MemoryDisk()];
  await rewriteDatabase(small, [record("meta", "a")], "/db");
  await rewriteDatabase(
    large,
    [1, 2].map((main) => ({ bucket: "key", key: revisionKey(main), value })),
    "/db",
  );
  const transactionOf = async (disk: MemoryDisk) => (await readUntrusted(disk, "/db")).reader.transaction;
  expect(await transactionOf(large)).toBe((await transactionOf(small)) + 1);
});
