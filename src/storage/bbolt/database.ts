// Creates and opens bbolt database files. Opening reads the meta pages and the page table, our addition to
// the format that records which pages are free and the checksums of the others. If the Go etcd wrote the last
// transaction, there is no valid page table, and it is rebuilt by reading the whole tree. See DESIGN.md.

import { type Disk, type DiskFile, EMPTY_BYTES } from "#base";
import { CorruptBackendError } from "../backend/backend.js";
import { parentOf } from "../disk/directories.js";
import { withFile } from "../disk/whole-file.js";
import { Changes } from "./changes.js";
import {
  CorruptImageError,
  FLAG_BRANCH,
  FLAG_LEAF,
  PAGE_HEADER,
  readUint64LE,
  viewOf,
  writeUint64LE,
} from "./format.js";
import { META_SECTOR, type Meta, metaPage, readMetas } from "./meta.js";
import { PageTable } from "./page-table.js";
import { tableOfTree } from "./tree-check.js";
import { TreeReader } from "./tree-reader.js";
import { TreeWriter, type WriterOptions } from "./tree-writer.js";

const PAGE_SIZE = 4096;
const FIRST_ROOT = 2;
/** The longest run of pages that `isOverwritten` searches for. It corresponds to a 64 MB value. */
const RUN_PAGES_MAX = 16384;

/**
 * Opens or creates the file for reading, and ensures that it has a valid page table. No writer may have the
 * file open. Throws CorruptBackendError if the file is corrupt, and DiskError on an I/O error.
 * @param buckets the buckets to create if they do not exist
 */
export async function openReader(
  disk: Disk,
  path: string,
  options: WriterOptions = {},
  buckets: readonly string[] = [],
): Promise<{ reader: TreeReader; file: DiskFile }> {
  if (((await disk.stat(path))?.size ?? 0) === 0) await createDatabase(disk, path);
  const file = await disk.open(path, "r+");
  try {
    const { meta, table, filePages, isStale } = readTable(file, await file.size());
    if (options.unsafeNoFsync !== true) await saveMetas(file, meta.pageSize);
    const state = { ...meta, free: table.free };
    const reader = new TreeReader(file, { entries: table.copy(), state });
    const missing = buckets.filter((bucket) => !reader.buckets().includes(bucket));
    if (isStale || missing.length > 0) {
      const changes = new Changes();
      for (const bucket of missing) changes.of(bucket);
      const writer = new TreeWriter(file, meta, table, filePages, options);
      reader.advance(await writer.commit(changes));
    }
    return { reader, file };
  } catch (error) {
    await file.close();
    if (!(error instanceof CorruptImageError)) throw error;
    throw new CorruptBackendError(path, error.detail, { offset: error.offset });
  }
}

/**
 * Rewrites and fsyncs both meta pages. The latest one may exist only in the page cache, because the process
 * was killed before its fsync or because that fsync failed. After a failure, a later fsync persists only data
 * that is written again. The pages that this transaction freed must not be reused until it is durable.
 */
async function saveMetas(file: DiskFile, pageSize: number): Promise<void> {
  await file.write(0, await file.read(0, 2 * pageSize));
  await file.datasync();
}

/** Returns the writer of a file that `openReader` has opened before. Closing the writer closes the file. */
export async function writerOf(file: DiskFile, options: WriterOptions = {}): Promise<TreeWriter> {
  const { meta, table, filePages } = readTable(file, await file.size());
  return new TreeWriter(file, meta, table, filePages, options);
}

/** Atomically creates a database without buckets. After a crash, the file is either complete or absent. */
export async function createDatabase(disk: Disk, path: string): Promise<void> {
  const temporary = `${path}.new`;
  await withFile(disk, temporary, "w+", async (file) => {
    const root = new Uint8Array(PAGE_SIZE);
    writeUint64LE(viewOf(root), 0, FIRST_ROOT);
    viewOf(root).setUint16(8, FLAG_LEAF, true);
    const meta = {
      pageSize: PAGE_SIZE,
      root: FIRST_ROOT,
      pages: FIRST_ROOT + 1,
      transaction: 1,
      table: undefined,
    };
    await file.write(0, metaPage({ ...meta, transaction: 0 }));
    await file.write(PAGE_SIZE, metaPage(meta));
    await file.write(FIRST_ROOT * PAGE_SIZE, root);
    await file.sync();
  });
  await disk.rename(temporary, path);
  await disk.syncDirectory(parentOf(path));
}

export interface OpenTable {
  readonly meta: Meta;
  readonly table: PageTable;
  readonly filePages: number;
  /** True if the file has no page table for its last transaction, so `table` was rebuilt from the tree. */
  readonly isStale: boolean;
}

/**
 * Reads the current meta page and the page table. Throws CorruptImageError if the file is corrupt.
 * @param onLostSums called if the page table is corrupt. If it returns instead of throwing, the pages are
 *   accepted without verifying their checksums.
 */
export function readTable(file: DiskFile, size: number, onLostSums = reject): OpenTable {
  const read = readerOf(file, size);
  const [meta] = readMetas(read);
  if (meta === undefined) throw new CorruptImageError(file.path, 0, "no valid meta page");
  const { pageSize, pages } = meta;
  if (pages * pageSize > size)
    throw new CorruptImageError(
      file.path,
      size,
      `the file ends early: ${pages} pages of ${pageSize} bytes expected`,
    );
  const filePages = Math.ceil(size / pageSize);
  const readPages = (page: number, count: number): Uint8Array => read(page * pageSize, count * pageSize);
  const table = PageTable.load(meta, readPages, (page, count) => {
    if (isOverwritten(page, count, (at) => read(at * pageSize, PAGE_HEADER))) return;
    const detail =
      "the checksums of its pages are damaged, so nothing shows whether its values are whole " +
      `(etcdutl snapshot restore ${file.path} --skip-hash-check reads them as they are)`;
    onLostSums(new CorruptImageError(file.path, page * pageSize, detail));
  });
  if (table !== undefined) return { meta, table, filePages, isStale: false };
  return { meta, table: tableOfTree(file, meta), filePages, isStale: true };
}

function reject(error: CorruptImageError): void {
  throw error;
}

/**
 * Returns true if tree pages have overwritten these pages of the table. etcd treats them as free, so an etcd
 * that was stopped during its first transaction may have written there. That is not corruption.
 */
function isOverwritten(first: number, count: number, readHeader: (page: number) => Uint8Array): boolean {
  for (let page = first; page < first + count; page++) {
    for (let start = page; start >= Math.max(2, page - RUN_PAGES_MAX); start--) {
      const header = viewOf(readHeader(start));
      const isRun = header.byteLength === PAGE_HEADER && readUint64LE(header, 0) === start;
      if (!isRun || start + header.getUint32(12, true) < page) continue;
      // The table's own pages have no type flag.
      if ((header.getUint16(8, true) & (FLAG_BRANCH | FLAG_LEAF)) !== 0) return true;
      break;
    }
  }
  return false;
}

/**
 * Returns a fingerprint of the database's content, which changes with every commit. It is the current meta
 * page, which contains the checksum of the page table, which in turn contains those of all pages. Returns
 * undefined if etcd wrote the last transaction.
 */
export async function contentId(file: DiskFile): Promise<Uint8Array | undefined> {
  const [meta] = readMetas(readerOf(file, await file.size()));
  return meta?.table === undefined ? undefined : metaPage(meta).subarray(0, META_SECTOR);
}

function readerOf(file: DiskFile, size: number): (position: number, length: number) => Uint8Array {
  return (position, length) => {
    if (position >= size) return EMPTY_BYTES;
    const bytes = new Uint8Array(Math.min(length, size - position));
    file.readSync(position, bytes, 0, bytes.length);
    return bytes;
  };
}
