// Reads and writes the two meta pages. Each points to a complete tree, and the valid one with the higher
// transaction ID is the current one. After bbolt's own fields, we add the location of the transaction's page
// table (page-table.ts). It is in the same sector, so both are written atomically:
//
//   offset in the page  size
//   128                 4    magic "PTBL"
//   132                 4    number of parts in the table
//   136                 8    first page of the table's index
//   144                 4    CRC-32 of the index
//   148                 4    CRC-32 of bbolt's fields and of the fields above
//
// etcd writes zeros there, which marks the table as stale. Any other content is corruption, and makes the
// meta page invalid.

import { crc32 } from "node:zlib";
import {
  FLAG_META,
  fnv64a,
  MAGIC,
  META_BYTES,
  META_SUMMED_BYTES,
  PAGE_HEADER,
  readUint64LE,
  VERSION,
  viewOf,
  writeUint64LE,
} from "./format.js";

const TABLE_MAGIC = 0x4c425450;
const TABLE_PLACE = 128;
const TABLE_SUM = 148;
/** The number of bytes of a meta page that need to be read. */
export const META_SECTOR = 512;
const NO_FREE_LIST = 0xffffffffffffffffn;

/** The location of the page table. */
export interface TablePlace {
  readonly parts: number;
  readonly indexPage: number;
  readonly indexSum: number;
}

export interface Meta {
  readonly pageSize: number;
  /** Root page of the root bucket. */
  readonly root: number;
  /** The number of pages in the database. Any data beyond them in the file is ignored. */
  readonly pages: number;
  readonly transaction: number;
  /** Absent when etcd wrote the transaction. */
  readonly table: TablePlace | undefined;
}

/**
 * Returns the valid meta pages, the current one first. At the end of the file, `read` may return fewer bytes
 * than requested.
 */
export function readMetas(read: (position: number, length: number) => Uint8Array): Meta[] {
  // The offset of the second meta page is the page size, which only a valid meta page reveals, so try each
  // size. Take the smallest that works, because later pages may contain a client's value that looks like a
  // meta page.
  for (let pageSize = 512; pageSize <= 65536; pageSize *= 2) {
    const metas = [0, 1].flatMap((number) => parseMeta(read(number * pageSize, META_SECTOR), pageSize) ?? []);
    if (metas.length > 0) return metas.sort((a, b) => b.transaction - a.transaction);
  }
  return [];
}

/**
 * Encodes the meta page that commits a transaction. It belongs at page `transaction % 2`, unless `number`
 * overrides that.
 */
export function metaPage(meta: Meta, number = meta.transaction % 2): Uint8Array {
  const page = new Uint8Array(meta.pageSize);
  const view = viewOf(page);
  writeUint64LE(view, 0, number);
  view.setUint16(8, FLAG_META, true);
  view.setUint32(PAGE_HEADER, MAGIC, true);
  view.setUint32(PAGE_HEADER + 4, VERSION, true);
  view.setUint32(PAGE_HEADER + 8, meta.pageSize, true);
  writeUint64LE(view, PAGE_HEADER + 16, meta.root);
  view.setBigUint64(PAGE_HEADER + 32, NO_FREE_LIST, true);
  writeUint64LE(view, PAGE_HEADER + 40, meta.pages);
  writeUint64LE(view, PAGE_HEADER + 48, meta.transaction);
  const sum = fnv64a(page.subarray(PAGE_HEADER, PAGE_HEADER + META_SUMMED_BYTES));
  view.setBigUint64(PAGE_HEADER + META_SUMMED_BYTES, sum, true);
  if (meta.table !== undefined) writePlace(page, view, meta.table);
  return page;
}

function writePlace(page: Uint8Array, view: DataView, { parts, indexPage, indexSum }: TablePlace): void {
  view.setUint32(TABLE_PLACE, TABLE_MAGIC, true);
  view.setUint32(TABLE_PLACE + 4, parts, true);
  writeUint64LE(view, TABLE_PLACE + 8, indexPage);
  view.setUint32(TABLE_PLACE + 16, indexSum, true);
  view.setUint32(TABLE_SUM, placeSum(page), true);
}

function placeSum(page: Uint8Array): number {
  return crc32(
    page.subarray(TABLE_PLACE, TABLE_SUM),
    crc32(page.subarray(PAGE_HEADER, PAGE_HEADER + META_BYTES)),
  );
}

function parseMeta(page: Uint8Array, pageSize: number): Meta | undefined {
  if (page.length < PAGE_HEADER + META_BYTES) return undefined;
  const view = viewOf(page);
  if ((view.getUint16(8, true) & FLAG_META) === 0) return undefined;
  const at = PAGE_HEADER;
  const isMeta =
    view.getUint32(at, true) === MAGIC &&
    view.getUint32(at + 4, true) === VERSION &&
    view.getUint32(at + 8, true) === pageSize &&
    view.getBigUint64(at + META_SUMMED_BYTES, true) === fnv64a(page.subarray(at, at + META_SUMMED_BYTES));
  const table = parsePlace(page, view);
  if (!isMeta || table === null) return undefined;
  return {
    pageSize,
    root: readUint64LE(view, at + 16),
    pages: readUint64LE(view, at + 40),
    transaction: readUint64LE(view, at + 48),
    table,
  };
}

/** Returns the table's location, undefined if etcd wrote this page, or null if the fields are corrupt. */
function parsePlace(page: Uint8Array, view: DataView): TablePlace | undefined | null {
  if (page.subarray(TABLE_PLACE, TABLE_SUM + 4).every((byte) => byte === 0)) return undefined;
  if (page.length < META_SECTOR || view.getUint32(TABLE_PLACE, true) !== TABLE_MAGIC) return null;
  if (view.getUint32(TABLE_SUM, true) !== placeSum(page)) return null;
  return {
    parts: view.getUint32(TABLE_PLACE + 4, true),
    indexPage: readUint64LE(view, TABLE_PLACE + 8),
    indexSum: view.getUint32(TABLE_PLACE + 16, true),
  };
}
