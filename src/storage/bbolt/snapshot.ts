// Database snapshots: streams a consistent copy of the database file while
// writes continue, and stores and verifies a copy that was received from elsewhere.

import type { Disk, DiskFile } from "#base";
import { CorruptBackendError } from "../backend/backend.js";
import { writeLong } from "../disk/long-write.js";
import { exceedsMemory, readThrough } from "../disk/uncached-file.js";
import { Changes } from "./changes.js";
import { readTable } from "./database.js";
import { CorruptImageError } from "./format.js";
import { metaPage, readMetas } from "./meta.js";
import { PageFile } from "./page-file.js";
import { CONTINUED, endOfRun, FREE, pagesOfTable } from "./page-table.js";
import type { TreePin } from "./tree-reader.js";
import { TreeWriter } from "./tree-writer.js";

/** The number of pages per read. */
const CHUNK_PAGES = 256;

/**
 * Streams the database file as of the pinned transaction, with both meta pages pointing to its tree. Every
 * run of pages is verified against its checksum. Free pages are replaced with zeros, because later
 * transactions write to them and every read of the same snapshot must give the same bytes. Each chunk reuses
 * the buffer of the previous one.
 */
export async function* snapshotOf(file: DiskFile, { entries, state }: TreePin): AsyncGenerator<Uint8Array> {
  const { pages, pageSize } = state;
  const source = new PageFile(file, pageSize);
  const ownPages = pagesOfTable(state, (page, count) => {
    const bytes = new Uint8Array(count * pageSize);
    source.read(page, count, bytes);
    return bytes;
  });
  yield metaPage(state, 0);
  yield metaPage({ ...state, transaction: state.transaction - 1 }, 1);
  const memory = new Uint8Array(CHUNK_PAGES * pageSize);
  for (let first = 2, end: number; first < pages; first = end) {
    end = Math.min(first + CHUNK_PAGES, pages);
    // Do not split a run of pages across chunks, because its checksum covers all of it.
    while (end > first + 1 && entries[end] === CONTINUED) end--;
    if (entries[end] === CONTINUED) end = endOfRun(entries, first, pages);
    const length = (end - first) * pageSize;
    const room = length > memory.length ? new Uint8Array(length) : memory;
    const bytes = await file.read(first * pageSize, length, room);
    if (bytes.length < length) source.damaged("the file ends early", first);
    for (let page = first, next: number; page < end; page = next) {
      next = endOfRun(entries, page, end);
      const run = bytes.subarray((page - first) * pageSize, (next - first) * pageSize);
      if (entries[page] !== FREE) source.check(page, run, entries[page]);
      else if (!ownPages.has(page)) run.fill(0);
    }
    yield bytes;
  }
}

/**
 * Writes a snapshot to a new file and returns its length. The data stays in the page cache if it fits into
 * memory, because it is read next.
 */
export function writeSnapshot(file: DiskFile, chunks: AsyncIterable<Uint8Array>): Promise<number> {
  return writeLong(file, chunks, (head) => {
    const [meta] = readMetas((position, length) => head.subarray(position, position + length));
    return meta !== undefined && exceedsMemory(meta.pages * meta.pageSize);
  });
}

/**
 * Verifies a whole file, adds a page table if it has none, and fsyncs it. Throws CorruptImageError if the
 * file is corrupt.
 */
export async function verifyFile(disk: Disk, path: string): Promise<void> {
  const file = await disk.open(path, "r+");
  try {
    const size = await file.size();
    const { meta, table, filePages, isStale } = await readThrough(file, (whole) => readTable(whole, size));
    if (isStale) {
      await new TreeWriter(file, meta, table, filePages).commit(new Changes());
    } else {
      const pin = { entries: table.copy(), state: { ...meta, free: table.free } };
      await readThrough(file, async (whole) => {
        for await (const _ of snapshotOf(whole, pin));
      });
    }
    await file.sync();
  } catch (error) {
    if (!(error instanceof CorruptBackendError)) throw error;
    throw new CorruptImageError(path, Number(error.fields.offset), error.detail);
  } finally {
    await file.close();
  }
}
