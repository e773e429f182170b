// Tests which meta page is the current one, also if the other is corrupt.

import { expect, test } from "vitest";
import { concatBytes } from "#base";
import { fnv64a, viewOf } from "./format.js";
import { type Meta, metaPage, readMetas } from "./meta.js";

function metaOf(transaction: number, pageSize = 4096): Meta {
  return { pageSize, root: 3, pages: 9, transaction, table: { parts: 1, indexPage: 7, indexSum: 5 } };
}

function metasIn(file: Uint8Array): Meta[] {
  return readMetas((position, length) => file.subarray(position, position + length));
}

test.each([512, 4096, 65536])("the later transaction comes first with pages of %i bytes", (pageSize) => {
  const [older, newer] = [metaOf(4, pageSize), { ...metaOf(5, pageSize), table: undefined }];
  expect(metasIn(concatBytes([metaPage(older), metaPage(newer)]))).toEqual([newer, older]);
});

test.each([
  ["type", 8],
  ["magic number", 16],
  ["root", 32],
  ["checksum", 72],
  ["magic number of the table", 128],
  ["place of the table", 136],
  ["checksum of that place", 151],
])("a page with a corrupt %s is ignored", (_, offset) => {
  const file = concatBytes([metaPage(metaOf(6)), metaPage(metaOf(5))]);
  file[offset] ^= 4;
  expect(metasIn(file)).toEqual([metaOf(5)]);
});

test.each([0, 79, 511])("a file of %i bytes has no meta page", (bytes) => {
  expect(metasIn(metaPage(metaOf(4)).subarray(0, bytes))).toEqual([]);
});

test.each([
  ["magic number", 16],
  ["version", 20],
])("a page with another %s is ignored although its checksum is right", (_, offset) => {
  const page = metaPage({ ...metaOf(4), table: undefined });
  page[offset] ^= 1;
  viewOf(page).setBigUint64(72, fnv64a(page.subarray(16, 72)), true);
  expect(metasIn(page)).toEqual([]);
});

test("a page of etcd's is ignored if it has the checksum of a table's place", () => {
  const page = metaPage({ ...metaOf(4), table: undefined });
  page[151] = 1;
  expect(metasIn(page)).toEqual([]);
});

test("transactions alternate between the pages 0 and 1", () => {
  expect([4, 5, 6].map((transaction) => metaPage(metaOf(transaction))[0])).toEqual([0, 1, 0]);
});
