// A read-only parser for LMDB data files, used to migrate the databases of earlier releases without depending
// on the LMDB library. For any input it yields either all entries, in key order, or a CorruptBackendError. It
// checks page numbers, page types, bounds and key order, and finally the tree's own entry count, so that
// nothing can be missed silently.
//
// Format (lmdb 0.9.90 as shipped with lmdb-js 3, data version 2; little-endian):
//
//   page header, 24 bytes             meta page, after the header
//   offset size                       offset size
//   0      8    page number           0      4    magic 0xBEEFC0DE
//   8      8    transaction           4      4    data version
//   18     2    flags: 1 branch,      24     4    page size
//               2 leaf, 4 overflow,   72     48   the tree: depth (2 bytes at 6), entries (8 at 32),
//               8 meta                            root page (8 at 40; all ones if empty)
//   20     2    bytes of node table   120    8    last page
//   22     2    end of free space     128    8    transaction; the higher one is current
//   20     4    overflow only: number of pages
//
// In a branch or leaf, the header is followed by the node table: 16-bit node offsets, relative to the end of
// the header. A node consists of:
// - 4 bytes: the data size in a leaf, or the low bits of the child's page number in a branch.
// - 2 bytes: the flags in a leaf, or the high bits of the page number in a branch.
// - 2 bytes: the key size, followed by the key and the data.
//
// If a leaf node has flag 1, its data refers to an overflow run: first page, transaction and page count, 8
// bytes each. The value starts after that run's page header.

import type { DiskFile } from "#base";
import { CorruptBackendError } from "../backend/backend.js";

const HEADER = 24;
const NODE_HEADER = 8;
const MAGIC = 0xbeefc0de;
const DATA_VERSION = 2;
const BRANCH = 1;
const LEAF = 2;
const OVERFLOW = 4;
const META = 8;
const LARGE_VALUE = 1;
/** The size of the reference that a node holds instead of a large value. */
const REFERENCE = 24;
const NO_PAGE = 0xffffffffffffffffn;
const DEPTH_MAX = 32;

export type LmdbEntry = readonly [key: Buffer, value: Buffer];

interface LmdbRoot {
  readonly page: number;
  readonly depth: number;
  readonly entries: number;
  /**
   * The number of pages in the database, including free ones. The last of them may never have been written.
   */
  readonly pages: number;
  readonly transaction: number;
}

/** Returns true if the file has LMDB's magic number. */
export function isLmdb(file: DiskFile): boolean {
  const magic = Buffer.alloc(4);
  return file.readSync(HEADER, magic, 0, 4) === 4 && magic.readUInt32LE(0) === MAGIC;
}

export class LmdbTree {
  readonly pageSize: number;
  readonly root: LmdbRoot;

  constructor(
    private readonly file: DiskFile,
    private readonly size: number,
  ) {
    const head = this.read(0, 512);
    this.checkMagic(head);
    this.pageSize = head.readUInt32LE(HEADER + 24);
    const isPossible = this.pageSize >= 512 && this.pageSize <= 65536;
    if (!isPossible || (this.pageSize & (this.pageSize - 1)) !== 0)
      this.damaged("impossible page size", { pageSize: this.pageSize });
    const [first, second] = [this.readRoot(0), this.readRoot(1)];
    this.root = first.transaction > second.transaction ? first : second;
    if (this.root.depth > DEPTH_MAX) this.damaged("impossible depth of a tree", { depth: this.root.depth });
  }

  /** Yields all entries in key order. */
  *entries(): Generator<LmdbEntry> {
    let count = 0;
    let previous: Buffer | undefined;
    for (const page of this.root.depth === 0 ? [] : this.leaves(this.root.page, 1)) {
      for (const node of this.nodesOf(page)) {
        const entry = this.entryAt(page, node);
        if (previous !== undefined && Buffer.compare(previous, entry[0]) >= 0)
          this.damaged("keys out of order");
        previous = entry[0];
        count++;
        yield entry;
      }
    }
    if (count !== this.root.entries)
      this.damaged("the tree does not hold what it says it holds", { count, expected: this.root.entries });
  }

  damaged(detail: string, fields: Readonly<Record<string, unknown>> = {}): never {
    throw new CorruptBackendError(this.file.path, detail, fields);
  }

  private *leaves(number: number, level: number): Generator<Buffer> {
    if (level === this.root.depth) return yield this.readPage(number, LEAF);
    const page = this.readPage(number, BRANCH);
    for (const node of this.nodesOf(page))
      yield* this.leaves(page.readUInt16LE(node + 4) * 0x100000000 + page.readUInt32LE(node), level + 1);
  }

  /** Returns the offsets of a page's nodes. */
  private nodesOf(page: Buffer): number[] {
    const nodes = Array.from(
      { length: page.readUInt16LE(20) >>> 1 },
      (_, i) => HEADER + page.readUInt16LE(HEADER + 2 * i),
    );
    if (nodes.some((node) => node + NODE_HEADER > page.length)) this.damaged("a node lies outside its page");
    return nodes;
  }

  private entryAt(page: Buffer, node: number): LmdbEntry {
    const size = page.readUInt32LE(node);
    const flags = page.readUInt16LE(node + 4);
    const start = node + NODE_HEADER + page.readUInt16LE(node + 6);
    const end = start + (flags === 0 ? size : REFERENCE);
    if (flags > LARGE_VALUE || end > page.length) this.damaged("an entry runs out of its page", { node });
    const value = flags === 0 ? page.subarray(start, end) : this.readLarge(page, start, size);
    return [page.subarray(node + NODE_HEADER, start), value];
  }

  /**
   * Reads a value from overflow pages. If it replaced a longer value, it may have more pages than it needs.
   */
  private readLarge(page: Buffer, reference: number, size: number): Buffer {
    const first = Number(page.readBigUInt64LE(reference));
    const pages = Number(page.readBigUInt64LE(reference + 16));
    if (HEADER + size > pages * this.pageSize)
      this.damaged("a large value does not fit its pages", { page: first, size, pages });
    const run = this.readPage(first, OVERFLOW, HEADER + size);
    if (run.readUInt32LE(20) !== pages) this.damaged("not the pages of a large value", { page: first });
    return run.subarray(HEADER);
  }

  private readPage(number: number, kind: number, bytes = this.pageSize): Buffer {
    if (number < 2 || number >= this.root.pages)
      this.damaged("a page number lies outside the file", { page: number });
    const page = this.read(number * this.pageSize, bytes);
    if (Number(page.readBigUInt64LE(0)) !== number)
      this.damaged("a page carries another page's number", { page: number });
    if ((page.readUInt16LE(18) & (BRANCH | LEAF | OVERFLOW | META)) !== kind)
      this.damaged("a page is of the wrong kind", { page: number });
    if (Number(page.readBigUInt64LE(8)) > this.root.transaction)
      this.damaged("a page is newer than the tree", { page: number });
    if (kind !== OVERFLOW && HEADER + page.readUInt16LE(20) > page.length)
      this.damaged("impossible bounds of a page", { page: number });
    return page;
  }

  private readRoot(number: number): LmdbRoot {
    const page = this.read(number * this.pageSize, 512);
    if ((page.readUInt16LE(18) & META) === 0) this.damaged("not a meta page", { page: number });
    this.checkMagic(page);
    if (page.readUInt32LE(HEADER + 24) !== this.pageSize)
      this.damaged("meta pages disagree on the page size", { page: number });
    const tree = HEADER + 72;
    const root = page.readBigUInt64LE(tree + 40);
    return {
      page: Number(root),
      depth: root === NO_PAGE ? 0 : page.readUInt16LE(tree + 6),
      entries: Number(page.readBigUInt64LE(tree + 32)),
      pages: Number(page.readBigUInt64LE(HEADER + 120)) + 1,
      transaction: Number(page.readBigUInt64LE(HEADER + 128)),
    };
  }

  private checkMagic(page: Buffer): void {
    if (page.readUInt32LE(HEADER) !== MAGIC) this.damaged("no lmdb magic in a meta page");
    const version = page.readUInt32LE(HEADER + 4);
    if (version !== DATA_VERSION) this.damaged("unknown version of the lmdb format", { version });
  }

  private read(position: number, length: number): Buffer {
    if (position + length > this.size) this.damaged("the file ends early", { position, length });
    const bytes = Buffer.allocUnsafeSlow(length);
    this.file.readSync(position, bytes, 0, length);
    return bytes;
  }
}
