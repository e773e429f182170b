// Tests backups in a bucket with a fake S3 client. test/ecosystem/applications/s3 tests them against a
// server.

import { createHash } from "node:crypto";
import { buffer } from "node:stream/consumers";
import { expect, test } from "vitest";
import { BackupBucket } from "./backup-bucket.js";
import { listBackupsIn } from "./backup-files.js";
import { BucketStore } from "./store/bucket-store.js";
import { encodingOf } from "./store/index.js";
import { parseBucketUrl, type S3Fields } from "./store/s3-client.js";
import { FakeBucket } from "./store/testkit.js";
import { imageOf, MINUTE, nameAt } from "./testkit.js";

const BYTES = Buffer.alloc(20_000_000, "database ");

async function* chunks(): AsyncGenerator<Uint8Array, void> {
  for (let at = 0; at < BYTES.length; at += 3_000_000) yield BYTES.subarray(at, at + 3_000_000);
}

function bucketAt(url: string, { library }: FakeBucket): BackupBucket {
  return new BackupBucket(new BucketStore(url, undefined, library), "c");
}

test("backups end with their checksum, and only this cluster's oldest are deleted", async () => {
  const played = new FakeBucket();
  played.objects.set("a/b/etcd-d-20010909T014640Z.db", Buffer.alloc(1));
  played.objects.set("a/b/etcd-notes.txt", Buffer.alloc(1));
  const bucket = bucketAt("s3://store/a/b/", played);
  for (const time of [1e12, 2e12, 3e12])
    expect(await bucket.write({ size: BYTES.length, chunks: chunks() }, time, () => false)).toMatch(
      /^etcd-c-/,
    );
  const [newest, ...others] = await listBackupsIn(bucket.store, "c");
  expect([newest.madeAt, newest.bytes, others.length]).toEqual([3e12, BYTES.length + 32, 2]);
  const sum = createHash("sha256").update(BYTES).digest();
  const store = new BucketStore("s3://store/a/b/", undefined, played.library);
  expect((await buffer(store.read(newest.name))).equals(Buffer.concat([BYTES, sum]))).toBe(true);
  for (const { name } of others) await bucket.store.delete(name);
  expect([...played.objects.keys()]).toEqual([
    "a/b/etcd-d-20010909T014640Z.db",
    "a/b/etcd-notes.txt",
    `a/b/${newest.name}`,
  ]);
});

test("of two members that write at the same time only the first to finish leaves a backup", async () => {
  const played = new FakeBucket();
  const [one, two] = [1, 2].map(() => bucketAt("s3://store", played));
  let first: Promise<string | undefined> | undefined;
  const meanwhile = async function* () {
    yield* chunks();
    first ??= two.write({ size: BYTES.length, chunks: chunks() }, 2e12, () => false);
    await first;
  };
  await one.write({ size: BYTES.length, chunks: chunks() }, 1e12, () => false);
  expect(await one.write({ size: BYTES.length, chunks: meanwhile() }, 3e12, () => false)).toBeUndefined();
  expect((await listBackupsIn(one.store, "c")).map(({ madeAt }) => madeAt)).toEqual([2e12, 1e12]);
  expect(played.uploads.size).toBe(0);
});

test("an interrupted backup leaves nothing behind", async () => {
  const played = new FakeBucket();
  const bucket = bucketAt("s3://store", played);
  const written = bucket.write({ size: BYTES.length, chunks: chunks() }, 0, () => played.uploads.size > 0);
  await expect(written).rejects.toThrow("the member is stopping");
  expect([played.objects.size, played.uploads.size]).toEqual([0, 0]);
});

test("an unresponsive server does not delay a shutdown", async () => {
  const played = new FakeBucket();
  const bucket = bucketAt("s3://store", played);
  const isStopped = (): boolean => {
    played.isSilent = true;
    setImmediate(() => bucket.close());
    return false;
  };
  const written = bucket.write({ size: BYTES.length, chunks: chunks() }, 0, isStopped);
  await expect(written).rejects.toThrow("the access to s3://store was canceled");
});

function bucketOfTwoPages(lastPage: S3Fields): { played: FakeBucket; bucket: BackupBucket } {
  const played = new FakeBucket();
  played.lastPage = lastPage;
  for (const second of [1, 2, 3]) played.objects.set(`etcd-c-20010909T01464${second}Z.db`, Buffer.alloc(1));
  return { played, bucket: bucketAt("s3://store", played) };
}

test.each([
  { IsTruncated: false, NextContinuationToken: "" },
  { IsTruncated: false, NextContinuationToken: "2" },
  { NextContinuationToken: "" },
])("a listing ends at a page with %o", async (lastPage) => {
  const { played, bucket } = bucketOfTwoPages(lastPage);
  expect([(await listBackupsIn(bucket.store, "c")).length, played.pagesListed]).toEqual([3, 2]);
});

test.each([{ IsTruncated: true }, { IsTruncated: true, NextContinuationToken: "2" }])(
  "a listing that cannot continue after %o fails",
  async (lastPage) => {
    await expect(listBackupsIn(bucketOfTwoPages(lastPage).bucket.store, "c")).rejects.toThrow(
      "without a new continuation token",
    );
  },
);

test("a bucket is named by its URL", () => {
  expect(parseBucketUrl("s3://store")).toEqual({ Bucket: "store", prefix: "" });
  expect(parseBucketUrl("s3://store/etcd/backups/")).toEqual({ Bucket: "store", prefix: "etcd/backups/" });
  expect(parseBucketUrl("https://store")).toBeUndefined();
});

test("a backup has the suffix of its encoding, and is completed only if its name can be claimed", async () => {
  const played = new FakeBucket();
  const store = new BucketStore("s3://store", undefined, played.library);
  const bucket = new BackupBucket(store, "c", encodingOf({ backupCompression: "gzip" }));
  const goesOn = (): boolean => false;
  expect(await bucket.write(imageOf(), MINUTE, goesOn)).toBe(`${nameAt(1)}.gz`);
  expect(await bucket.write(imageOf(), 2 * MINUTE, goesOn, async () => false)).toBeUndefined();
  expect([...played.objects.keys()]).toEqual([`${nameAt(1)}.gz`]);
});
