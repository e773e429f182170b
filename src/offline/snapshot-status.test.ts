// Tests that the hash of `etcdutl snapshot status` depends on the records, and not on their places in a page.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { type SnapshotStatus, snapshotStatus } from "./snapshot-status.js";

/** The Go etcd has written this file, so its pages have no checksums. */
const DATABASE = new URL("../storage/bbolt/testdata/etcd-3.5.db.gz", import.meta.url);
const PAGE_BYTES = 4096;
const HEADER_BYTES = 16;
const ELEMENT_BYTES = 16;
const LEAF = 2;
const GAP_BYTES = 8;

function statusOf(database: Buffer): SnapshotStatus {
  const directory = mkdtempSync(join(tmpdir(), "etcd-status-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "db"), database);
  return snapshotStatus(join(directory, "db"));
}

/** Moves the last record of a leaf away from the others. Returns false if the page does not allow that. */
function addGap(page: Buffer): boolean {
  const count = page.readUInt16LE(10);
  if (page.readUInt16LE(8) !== LEAF || count < 2) return false;
  const element = HEADER_BYTES + (count - 1) * ELEMENT_BYTES;
  const [offset, keyBytes, valueBytes] = [4, 8, 12].map((at) => page.readUInt32LE(element + at));
  const start = element + offset;
  const end = start + keyBytes + valueBytes;
  if (end + GAP_BYTES > PAGE_BYTES) return false;
  page.copyWithin(start + GAP_BYTES, start, end);
  page.writeUInt32LE(offset + GAP_BYTES, element + 4);
  return true;
}

test("gaps between the records of a page do not change the status", () => {
  const database = gunzipSync(readFileSync(DATABASE));
  const expected = statusOf(database);
  let gaps = 0;
  for (let at = 0; at < database.length; at += PAGE_BYTES)
    if (addGap(database.subarray(at, at + PAGE_BYTES))) gaps++;
  expect(gaps).toBeGreaterThan(0);
  expect(statusOf(database)).toEqual(expected);
});
