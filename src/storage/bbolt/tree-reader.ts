// Reads the tree of one transaction, within the call. Branch pages stay in memory. Leaves are read from the system's page cache; when they
// are asked for one after the other, as by a scan or by a range of keys that were written together, ever more neighbours come with the same
// read.

import { DiskError, type DiskFile, panic } from "#base";
import { type Bucket, bucketsOf } from "./buckets.js";
import { ELEMENT, PAGE_HEADER, viewOf } from "./format.js";
import { significantBytes } from "./keys.js";
import { isLeaf, type TreePage } from "./merge.js";
import { PageFile } from "./page-file.js";
import { endOfRun, FREE, PageTable } from "./page-table.js";
import { childAt, childOf, elementOf, orderAt } from "./search.js";
import type { Committed, TreeState } from "./tree-writer.js";

/** Pages read at once, at most. */
const AHEAD_MAX = 64;

/** Sees a record whose key is `bytes[key, value)` and whose value is `bytes[value, end)`; stops when it returns false.
 *  @param leftOut bytes of the value that are not there (leaf-heads.ts) */
export type PlaceVisitor = (
  bytes: Uint8Array,
  key: number,
  value: number,
  end: number,
  leftOut?: number,
) => unknown;

/** Sees the page of a leaf, and the branch above with the position at which it names the leaf. */
export type LeafVisitor = (page: number, branch: TreePage, at: number) => void;

/** What a reader of one transaction needs beside the file. */
export interface TreePin {
  /** The page table, of which a reader needs sums and lengths. */
  readonly entries: Uint32Array;
  readonly state: TreeState;
}

/** Reads the page table for a brief pin. */
export function completePin(file: DiskFile, state: TreeState): TreePin {
  const pages = new PageFile(file, state.pageSize);
  const read = (page: number, count: number): Uint8Array => {
    const bytes = new Uint8Array(count * state.pageSize);
    pages.read(page, count, bytes);
    return bytes;
  };
  const table = PageTable.load(state, read, (page) => pages.damaged("checksum mismatch", page))!;
  return { entries: table.copy(), state };
}

export class TreeReader {
  readonly path: string;
  private readonly pages: PageFile;
  readonly pageSize: number;
  /** Pages that are new since the start. */
  pagesWritten = 0;
  /** The page table, of which a reader needs sums and lengths. */
  private entries: Uint32Array;
  private state: TreeState;
  private found: Map<string, Bucket> | undefined;
  private readonly branches = new Map<number, TreePage>();
  private passing: TreePage | undefined;
  /** The pages of the last read: `ahead` of them from `first` on. */
  private memory: Uint8Array;
  private first = 0;
  private ahead = 0;
  /** The leaves among these pages whose checksums were compared. */
  private readonly leaves = new Map<number, TreePage>();
  /** The leaf that the last key was in, one of `leaves`. */
  private recent: TreePage | undefined;
  private recentBucket = "";

  /** The entries are the reader's own from now on. */
  constructor(file: DiskFile, { entries, state }: TreePin) {
    const { pageSize } = state;
    this.path = file.path;
    this.pages = new PageFile(file, pageSize);
    this.pageSize = pageSize;
    this.entries = entries;
    this.state = state;
    this.memory = new Uint8Array(AHEAD_MAX * pageSize);
  }

  get transaction(): number {
    return this.state.transaction;
  }

  /** Bytes of the file, free pages included. */
  get fileBytes(): number {
    return this.state.pages * this.pageSize;
  }

  get freeBytes(): number {
    return this.state.free * this.pageSize;
  }

  /** The present transaction, for another reader. Its pages must not be used again meanwhile.
   *  @param isBrief without the page table, which `completePin` finds in the file */
  pin(isBrief = false): TreePin {
    return { entries: this.entries.slice(0, isBrief ? 0 : this.state.pages), state: this.state };
  }

  /** Goes on with a later transaction. */
  advance(next: Committed): void {
    const { changed } = next;
    if (next.pages > this.entries.length) {
      const grown = new Uint32Array(Math.ceil(next.pages * 1.25));
      grown.set(this.entries);
      this.entries = grown;
    }
    for (let i = 0; i < changed.length; i += 2) {
      const page = changed[i];
      this.entries[page] = changed[i + 1];
      if (changed[i + 1] !== FREE) this.pagesWritten++;
      this.branches.delete(page);
    }
    const { changed: _changed, ...state } = next;
    this.state = state;
    this.forget();
    this.found = undefined;
  }

  close(): Promise<void> {
    return this.pages.file.close();
  }

  /** The buckets in the order of their names. */
  buckets(): readonly string[] {
    return [...this.known().keys()];
  }

  /** The value as a view that is valid until the next call. */
  get(bucket: string, key: Uint8Array): Uint8Array | undefined {
    const root = this.known().get(bucket)?.root;
    if (root === undefined) return undefined;
    const significant = significantBytes(bucket);
    // The next key of a range is mostly in the same leaf.
    const { recent } = this;
    if (recent !== undefined && this.recentBucket === bucket && spans(recent, key, significant))
      return valueIn(recent, key, significant);
    let page = this.load(root);
    while (!isLeaf(page)) page = this.load(childAt(page, childOf(page, key, significant)));
    this.recent = typeof root === "number" ? page : undefined;
    this.recentBucket = bucket;
    return valueIn(page, key, significant);
  }

  /** A copy of the bucket's last key, undefined when it has none. */
  lastKey(bucket: string): Uint8Array | undefined {
    const root = this.known().get(bucket)?.root;
    if (root === undefined) return undefined;
    let page = this.load(root);
    while (!isLeaf(page)) page = this.load(childAt(page, page.view.getUint16(10, true) - 1));
    const { bytes, view } = page;
    const count = view.getUint16(10, true);
    if (count === 0) return undefined;
    const element = PAGE_HEADER + (count - 1) * ELEMENT;
    const start = element + view.getUint32(element + 4, true);
    return bytes.slice(start, start + view.getUint32(element + 8, true));
  }

  /** Visits the records of a bucket in order, from the given key on. The visitor makes no call here, and its views are valid during the call. */
  scan(
    bucket: string,
    from: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array) => unknown,
  ): void {
    this.walk(bucket, from, (bytes, key, value, end) =>
      visit(bytes.subarray(key, value), bytes.subarray(value, end)),
    );
  }

  /** Visits the records of a bucket, from a key on, by their place in the page: no view is made. */
  walk(bucket: string, from: Uint8Array | undefined, visit: PlaceVisitor): void {
    const root = this.known().get(bucket)?.root;
    if (root === undefined) return;
    this.visit(this.load(root), from, significantBytes(bucket), visit);
  }

  /** Visits the leaves of a bucket in order, without reading them. False if no branch names them, because there is at most one. */
  eachLeaf(bucket: string, visit: LeafVisitor): boolean {
    const root = this.known().get(bucket)?.root;
    if (root === undefined) return false;
    let height = 0;
    for (let page = this.load(root); !isLeaf(page); page = this.load(childAt(page, 0))) height++;
    if (height > 0) this.eachLeafBelow(this.load(root), height, visit);
    return height > 0;
  }

  private eachLeafBelow(branch: TreePage, height: number, visit: LeafVisitor): void {
    const count = branch.view.getUint16(10, true);
    for (let at = 0; at < count; at++) {
      const child = childAt(branch, at);
      if (height === 1) visit(child, branch, at);
      else this.eachLeafBelow(height === 2 ? this.loadOnce(child) : this.load(child), height - 1, visit);
    }
  }

  /** A branch that is not kept, valid until the next one: those above the leaves of 30 GB are 80 MB, in objects that each collection visits. */
  private loadOnce(page: number): TreePage {
    const count = endOfRun(this.entries, page, this.state.pages) - page;
    if (this.passing?.bytes.length !== count * this.pageSize) {
      const bytes = new Uint8Array(count * this.pageSize);
      this.passing = { bytes, view: viewOf(bytes) };
    }
    this.read(page, count, this.passing.bytes);
    this.pages.check(page, this.passing.bytes, this.entries[page]);
    return this.passing;
  }

  /** What the page table says of a page. */
  entryOf(page: number): number | undefined {
    return this.entries[page];
  }

  private known(): Map<string, Bucket> {
    this.found ??= new Map(
      bucketsOf(this.state.root, (page) => this.load(page)).map((bucket) => [bucket.name, bucket]),
    );
    return this.found;
  }

  /** Visits all below this page from the key on. False when the visitor wants no more. */
  private visit(
    page: TreePage,
    from: Uint8Array | undefined,
    significant: number,
    visit: PlaceVisitor,
  ): boolean {
    if (isLeaf(page)) return visitLeaf(page, from, significant, visit);
    const count = page.view.getUint16(10, true);
    const first = from === undefined ? 0 : childOf(page, from, significant);
    for (let at = first; at < count; at++) {
      const child = this.load(childAt(page, at));
      if (!this.visit(child, at === first ? from : undefined, significant, visit)) return false;
    }
    return true;
  }

  /** Reads and checks the run of pages at `page`, or takes the leaf that lies in place. A leaf is valid until the next call. */
  load(page: number | TreePage): TreePage {
    if (typeof page !== "number") return page;
    const known = this.branches.get(page) ?? this.leaves.get(page);
    if (known !== undefined) return known;
    const count = endOfRun(this.entries, page, this.state.pages) - page;
    if (page < this.first || page + count > this.first + this.ahead) this.fetch(page, count);
    const start = (page - this.first) * this.pageSize;
    const bytes = this.memory.subarray(start, start + count * this.pageSize);
    this.pages.check(page, bytes, this.entries[page]);
    const leaf = { bytes, view: viewOf(bytes) };
    if (isLeaf(leaf)) {
      this.leaves.set(page, leaf);
      return leaf;
    }
    const own = bytes.slice();
    const branch = { bytes: own, view: viewOf(own) };
    this.branches.set(page, branch);
    return branch;
  }

  /** Reads these pages, and as many more as is likely to pay. */
  private fetch(page: number, count: number): void {
    const isNext = this.ahead > 0 && page === this.first + this.ahead;
    const likely = isNext ? Math.min(this.ahead * 2, AHEAD_MAX, this.state.pages - page) : 1;
    this.forget();
    const ahead = Math.max(count, likely);
    if (ahead > AHEAD_MAX || this.memory.length > AHEAD_MAX * this.pageSize)
      this.memory = new Uint8Array(Math.max(ahead, AHEAD_MAX) * this.pageSize);
    this.read(page, ahead, this.memory);
    this.first = page;
    this.ahead = ahead;
  }

  /** A member that cannot read its data must stop, as one whose data are damaged. */
  private read(page: number, count: number, target: Uint8Array): void {
    try {
      this.pages.read(page, count, target);
    } catch (error) {
      if (error instanceof DiskError) panic(`cannot read the database: ${error.message}`, {}, error);
      throw error;
    }
  }

  /** The memory of the last read gets other pages, or they are no longer those of the tree. */
  private forget(): void {
    this.ahead = 0;
    this.leaves.clear();
    this.recent = undefined;
  }
}

/** Whether the key lies between the first and the last one of this leaf. */
function spans(leaf: TreePage, key: Uint8Array, significant: number): boolean {
  const last = leaf.view.getUint16(10, true) - 1;
  return last >= 0 && orderAt(leaf, 0, key, significant) <= 0 && orderAt(leaf, last, key, significant) >= 0;
}

/** The value of the key in this leaf, as a view. */
function valueIn(leaf: TreePage, key: Uint8Array, significant: number): Uint8Array | undefined {
  const { bytes, view } = leaf;
  const at = elementOf(leaf, key, significant);
  if (at === view.getUint16(10, true) || orderAt(leaf, at, key, significant) !== 0) return undefined;
  const element = PAGE_HEADER + at * ELEMENT;
  const start = element + view.getUint32(element + 4, true) + view.getUint32(element + 8, true);
  return new Uint8Array(bytes.buffer, bytes.byteOffset + start, view.getUint32(element + 12, true));
}

/** @param start where the page begins in its bytes; without a `from` */
export function visitLeaf(
  page: TreePage,
  from: Uint8Array | undefined,
  significant: number,
  visit: PlaceVisitor,
  start = 0,
): boolean {
  const { bytes, view } = page;
  const count = view.getUint16(start + 10, true);
  for (let at = from === undefined ? 0 : elementOf(page, from, significant); at < count; at++) {
    const element = start + PAGE_HEADER + at * ELEMENT;
    const key = element + view.getUint32(element + 4, true);
    const value = key + view.getUint32(element + 8, true);
    const end = value + view.getUint32(element + 12, true);
    if (visit(bytes, key, value, end, view.getUint32(element, true)) === false) return false;
  }
  return true;
}
