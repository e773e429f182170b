// Tests how often and how far ahead segments are read, and which errors concern only one file.

import { expect, onTestFinished, test } from "vitest";
import { OfflineError } from "#offline";
import { ArchiveError } from "../archive/index.js";
import { BackupFileError } from "../store/index.js";
import { Scratch } from "./scratch.js";
import { BadBackupError, isFileFault, SegmentReader } from "./segment-reader.js";
import { Spool } from "./spool.js";
import { archiveOf } from "./testing/segments.js";

/** Returns a reader of segments with one put each, and the names that it has read from the location. */
async function readerOf(count: number, isReused = false) {
  const { store, history } = await archiveOf(...Array.from({ length: count }, (_, i) => `put@${i + 1}`));
  const reads: string[] = [];
  store.faultOf = (_, name) => void reads.push(name);
  const scratch = new Scratch();
  const spool = new Spool(scratch);
  onTestFinished(() => {
    spool.close();
    scratch.close();
  });
  return {
    store,
    reads,
    files: history.segments,
    reader: new SegmentReader(store, [], spool, () => isReused),
  };
}

test.each([
  ["eight small segments", 100, [8, 9, 10]],
  ["a mebibyte of large segments", 1 << 19, [2, 3, 4]],
])("a chain has %s in flight", async (_, bytes, expected) => {
  const { reader, reads, files } = await readerOf(12);
  const counts: number[] = [];
  for await (const _ of reader.readChain(files.map((file) => ({ ...file, bytes }))))
    if (counts.push(reads.length) === 3) break;
  expect(counts).toEqual(expected);
});

test("a segment that does not continue the one before it is rejected", async () => {
  const { reader, files } = await readerOf(2);
  const chain = reader.readChain([{ ...files[0], checksum: "0".repeat(16) }, files[1]]);
  await chain.next();
  await expect(chain.next()).rejects.toThrow(`${files[1].path} does not continue ${files[0].path}`);
});

test.each([
  ["once if the command reuses it", true, 1],
  ["each time otherwise", false, 3],
])("a segment is downloaded %s, even by concurrent callers", async (_, isReused, expected) => {
  const { reader, reads, files } = await readerOf(1, isReused);
  const marks = await Promise.all([reader.marksOf(files[0]), reader.marksOf(files[0])]);
  marks.push(await reader.marksOf(files[0]));
  expect(marks).toEqual(Array(3).fill([{ index: 2, revision: 2, timeMs: 1000 }]));
  expect(reads).toHaveLength(expected);
});

test("a download that has failed is tried again", async () => {
  const { reader, store, files } = await readerOf(1);
  store.faultOf = () => "lose-response";
  await expect(reader.marksOf(files[0])).rejects.toThrow("the connection was reset");
  store.faultOf = () => undefined;
  expect(await reader.marksOf(files[0])).toHaveLength(1);
});

test("a segment may be larger than its listed size, as a compressed one is", async () => {
  const { reader, files } = await readerOf(1);
  expect(await reader.marksOf({ ...files[0], bytes: 1 })).toHaveLength(1);
});

test.each<[string, boolean, Error]>([
  ["a missing file", true, new BackupFileError("f", "no such file", undefined, "ENOENT")],
  ["a bad block", true, new BackupFileError("f", "input/output error", undefined, "EIO")],
  ["a file that cannot be decompressed", true, new BackupFileError("f", "it is corrupt or truncated")],
  ["a foreign segment", true, new ArchiveError("f", "does not belong here")],
  ["an unusable backup", true, new BadBackupError("it has no SHA-256")],
  ["a missing permission", false, new BackupFileError("f", "permission denied", undefined, "EACCES")],
  ["a missing private key", false, new BackupFileError("f", "it is encrypted")],
  ["any other error", false, new OfflineError("it is corrupt")],
])("whether other files may help after %s: %s", (_, expected, error) => {
  expect(isFileFault(error)).toBe(expected);
});
