// Tests how pages are allocated, held for open views, and reused, and how the table is stored.

import { describe, expect, test, vi } from "vitest";
import { viewOf } from "./format.js";
import type { Meta } from "./meta.js";
import { PageTable, pagesOfTable, sumOfPages } from "./page-table.js";

const SUM = 77;

function take(table: PageTable, count: number): number {
  const page = table.allocate(count);
  table.use(page, count, SUM);
  return page;
}

/** Returns a table after transaction 1, with runs at the pages 2, 3 to 5, and 6. */
function filledTable(): PageTable {
  const table = new PageTable(4096, 2);
  for (const count of [1, 3, 1]) take(table, count);
  table.settle(1);
  return table;
}

test.each([
  ["a meta page", 1, 1],
  ["the page after the last", 7, 1],
  ["a run that ends after the last page", 6, 2],
])("%s cannot be used", (_, page, count) => {
  expect(() => filledTable().use(page, count, SUM)).toThrow("page outside the table");
});

test("each page of the tree belongs to one run", () => {
  const table = filledTable();
  expect([1, 2, 3, 5, 6, 7].map((page) => table.runOf(page))).toEqual([undefined, 2, 3, 3, 6, undefined]);
  expect([2, 3, 6].map((page) => table.runAt(page))).toEqual([1, 3, 1]);
  expect([1, 2, 6, 7].map((page) => table.isReusable(page))).toEqual([false, false, false, true]);
});

test("dropped pages count as free at once, but are reused only after their transaction is released", () => {
  const table = filledTable();
  table.drop(3);
  expect([...table.settle(2)]).toEqual([3, 0, 4, 0, 5, 0]);
  expect([table.free, ...table.copy().subarray(2, 7)]).toEqual([3, SUM, 0, 0, 0, SUM]);
  table.release(1);
  expect([take(table, 1), take(table, 2)]).toEqual([7, 8]);
  table.settle(3);
  table.release(2);
  expect([take(table, 4), take(table, 2), take(table, 1), table.free]).toEqual([10, 3, 5, 0]);
});

test("free pages at the end are given up", () => {
  const table = filledTable();
  for (const page of [3, 6]) table.drop(page);
  table.settle(2);
  table.release(2);
  expect([table.pages, table.free]).toEqual([3, 0]);
});

test("an open view holds its own pages, but not those that were allocated after it", () => {
  const table = filledTable();
  table.release(1, 1);
  const young = take(table, 2000);
  take(table, 1);
  table.settle(2);
  for (const page of [2, young]) table.drop(page);
  table.settle(3);
  table.release(1, 1);
  expect([2, young, young + 1999].map((page) => table.isReusable(page))).toEqual([false, true, true]);
});

test("a transaction that is rolled back leaves no trace", () => {
  const [table, untouched] = [filledTable(), filledTable()];
  table.drop(3);
  take(table, 1);
  table.rollBack();
  expect([...table.settle(2)]).toEqual([]);
  table.release(2);
  expect([table.pages, table.free, table.copy()]).toEqual([7, 0, untouched.copy()]);
  expect(take(table, 1)).toBe(7);
});

test("the checksum of a run is its CRC-32, moved out of the reserved values", () => {
  expect([Buffer.from("123456789"), Buffer.of()].map(sumOfPages)).toEqual([0xcbf43926, 4]);
});

test("a table whose pages are all dropped keeps the meta pages", () => {
  const table = filledTable();
  for (const page of [2, 3, 6]) table.drop(page);
  table.settle(2);
  table.release(2);
  expect([table.pages, table.free]).toEqual([2, 0]);
});

test.each([
  [1, true],
  [2, false],
])("if the newest view shows transaction %i, a page of transaction 2 is reused: %s", (newest, isReused) => {
  const table = filledTable();
  table.release(1, 1);
  const page = take(table, 1);
  table.settle(2);
  table.release(1, newest);
  table.drop(page);
  table.settle(3);
  table.release(1, newest);
  expect(table.isReusable(page)).toBe(isReused);
});

test("the lowest pages are allocated again after a rollback", () => {
  const table = filledTable();
  table.drop(3);
  table.settle(2);
  table.release(2);
  const pages = [take(table, 1), take(table, 1)];
  table.rollBack();
  expect([...pages, take(table, 1)]).toEqual([3, 4, 3]);
});

describe("a stored table", () => {
  /** A part has 12 entries, and the index needs a second page from the seventh part on. */
  const SIZE = 64;

  /** Stores a table of 74 pages. Its parts go to the pages 74 to 80, and its index to 81 and 82. */
  function stored() {
    const file = new Uint8Array(100 * SIZE);
    const read = (page: number, count: number) => file.subarray(page * SIZE, (page + count) * SIZE);
    let transaction = 0;
    const save = (table: PageTable): { meta: Meta; written: number[] } => {
      const written: number[] = [];
      const place = table.write((page, count) => {
        written.push(page);
        return { bytes: read(page, count).fill(0), view: viewOf(read(page, count)) };
      });
      table.settle(++transaction);
      return { meta: { pageSize: SIZE, root: 2, pages: table.pages, transaction, table: place }, written };
    };
    const original = new PageTable(SIZE, 2);
    for (let page = 2; page < 74; page++) original.use(original.allocate(1), 1, 100 + page);
    const { meta } = save(original);
    const load = (from: Meta) => PageTable.load(from, read, () => {})!;
    return { file, read, save, load, meta, original, table: load(meta) };
  }

  test("is loaded with the same entries, and its own pages are neither free nor part of a tree", () => {
    const { read, meta, original, table } = stored();
    const own = [74, 75, 76, 77, 78, 79, 80, 81, 82];
    expect([table.pages, table.free, table.copy()]).toEqual([83, 0, original.copy()]);
    expect([...pagesOfTable(meta, read)].sort()).toEqual(own);
    expect(own.filter((page) => table.isReusable(page) || table.runOf(page) !== undefined)).toEqual([]);
  });

  test("is updated by writing the changed part and the index, which frees their old pages", () => {
    const { save, load, table } = stored();
    table.drop(30);
    const { meta, written } = save(table);
    expect([written, table.free, load(meta).free]).toEqual([[83, 84], 4, 4]);
    expect(load(meta).copy()).toEqual(table.copy());
  });

  test.each([
    ["a page of the tree", 73, false, [83]],
    ["its first part", 74, true, [83, 84]],
    ["its last part", 80, true, [83, 84]],
    ["its index", 82, true, [83]],
  ])("is asked to move %s, page %i, and accepts: %s", (_, page, isOwn, written) => {
    const { save, table } = stored();
    expect([table.moveOwn(page), save(table).written]).toEqual([isOwn, written]);
  });

  test("gives up the parts that a shrunken file does not need", () => {
    const { save, table } = stored();
    for (let page = 14; page < 74; page++) table.drop(page);
    for (let round = 0; round < 5; round++) {
      for (let page = 14; page < table.pages; page++) table.moveOwn(page);
      table.release(save(table).meta.transaction);
    }
    const { meta } = save(table);
    // The pages of the tree, the parts, and one page of index.
    expect(table.pages - table.free).toBe(14 + meta.table!.parts + 1);
    expect(meta.table!.parts).toBeLessThanOrEqual(3);
  });

  test.each([
    ["a part", 77, [77, 1]],
    ["the index", 82, [81, 2]],
  ])("is not loaded if %s is corrupt", (_, page, lost) => {
    const { file, read, meta } = stored();
    file[(page + 1) * SIZE - 1] ^= 1;
    const onLost = vi.fn();
    expect([PageTable.load(meta, read, onLost), onLost.mock.calls]).toEqual([undefined, [lost]]);
  });
});
