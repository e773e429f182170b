// What a start needs of the revision log: its records without the values of their keys. Of a database with large values this is a hundredth,
// in a file of its own.
//
// The file belongs to leaves, not to a database. It gives one only if the database has the same page with the same checksum, and if the branch
// above names the same first record. All others are read from the database. So it does not matter what was done to the database since, or whose
// it was: a start finds what it would find without the file.
//
//   block                                 leaf
//   offset size                           offset size
//   0      4    magic "HDS1"              0      4    page
//   4      4    length of the content     4      4    its checksum in the page table
//   8      4    CRC-32C of the content     8      4    length of the content
//   12          leaves in order           12          a leaf page (format.ts). The flags of an element say how many bytes its value lacks
//
// A leaf of small values has no content here, as reading it from the database takes hardly longer. Damage is the end of the file.

import { copyInto, crc32c, type Disk, DiskError, type DiskFile, EMPTY_BYTES, WireReader } from "#base";
import { passValue } from "#proto";
import { ELEMENT, PAGE_HEADER, viewOf } from "./format.js";
import { compareKeys, REVISION_KEY } from "./keys.js";
import type { TreePage } from "./merge.js";
import { completePin, type PlaceVisitor, TreeReader, visitLeaf } from "./tree-reader.js";
import type { TreeState } from "./tree-writer.js";

const BUCKET = "key";
const MAGIC = 0x31534448;
const HEAD_BYTES = 12;
/** A block is written once it has this many bytes. It has at most twice as many. */
const BLOCK_BYTES = 4 << 20;
/** A leaf is kept only if its values take almost all of it. */
const SHARE_MAX = 1 / 8;

/** The file, read once from its beginning along the leaves of a tree. */
export class LeafHeads {
  private block: TreePage = { bytes: EMPTY_BYTES, view: viewOf(EMPTY_BYTES) };
  /** Of the blocks, one after the other: fresh memory costs more than reading into it. */
  private memory = EMPTY_BYTES;
  private position = 0;
  /** The present leaf: its page, its sum, and the place of its content in the block. */
  private page = 0;
  private sum = 0;
  private start = 0;
  private end = 0;
  private isPassed = true;

  /** @param file undefined when there is none */
  constructor(private file: DiskFile | undefined) {}

  /** Visits all records of the revision log, most of them without values. */
  walk(reader: TreeReader, visit: PlaceVisitor): void {
    const isLarge = reader.eachLeaf(BUCKET, (page, branch, at) => {
      const isKept = this.find(reader, page, branch, at) && this.end > this.start;
      if (isKept) visitLeaf(this.block, undefined, REVISION_KEY, visit, this.start);
      else visitLeaf(reader.load(page), undefined, REVISION_KEY, visit);
    });
    if (!isLarge) reader.walk(BUCKET, undefined, visit);
  }

  /** Whether the file has this leaf, and so `content`. To be called for each leaf in order. */
  find(reader: TreeReader, page: number, branch: TreePage, at: number): boolean {
    if (this.isPassed) this.advance();
    // One that is still in the tree comes up later.
    while (this.file !== undefined && reader.entryOf(this.page) !== this.sum) this.advance();
    if (this.file === undefined || this.page !== page) return false;
    this.isPassed = true;
    return this.end === this.start || beginsAs(this.block, this.start, branch, at);
  }

  /** What the file has of the leaf that was found last; empty for small values. Valid until the next call of `find`. */
  get content(): Uint8Array {
    return this.block.bytes.subarray(this.start, this.end);
  }

  private advance(): void {
    this.isPassed = false;
    if (this.end === this.block.bytes.length) this.readBlock();
    if (this.file === undefined) return;
    const { view } = this.block;
    this.page = view.getUint32(this.end, true);
    this.sum = view.getUint32(this.end + 4, true);
    this.start = this.end + HEAD_BYTES;
    this.end = this.start + view.getUint32(this.end + 8, true);
  }

  private readBlock(): void {
    const head = viewOf(this.read(HEAD_BYTES));
    const isHead = head.byteLength === HEAD_BYTES && head.getUint32(0, true) === MAGIC;
    const length = isHead ? head.getUint32(4, true) : 0;
    const sum = isHead ? head.getUint32(8, true) : 0;
    const bytes = length <= 2 * BLOCK_BYTES ? this.read(length) : EMPTY_BYTES;
    this.block = { bytes, view: viewOf(bytes) };
    this.end = 0;
    const isWhole = bytes.length > 0 && bytes.length === length;
    if (!isWhole || crc32c(0, bytes) !== sum) this.file = undefined;
  }

  /** The next bytes, in the place of those before. */
  private read(length: number): Uint8Array {
    if (length > this.memory.length) this.memory = new Uint8Array(2 * length);
    try {
      const count = this.file?.readSync(this.position, this.memory, 0, length) ?? 0;
      this.position += length;
      return this.memory.subarray(0, count);
    } catch (error) {
      if (error instanceof DiskError) return EMPTY_BYTES;
      throw error;
    }
  }
}

/** Writes the file anew for a transaction of the database. Only leaves that the present one does not have are read. */
export async function saveHeads(
  database: DiskFile,
  state: TreeState,
  disk: Disk,
  path: string,
): Promise<void> {
  const reader = new TreeReader(database, completePin(database, state));
  const present = (await disk.stat(path)) && (await disk.open(path, "r"));
  const file = await disk.open(`${path}.new`, "w+");
  let isWhole = false;
  try {
    const heads = new LeafHeads(present);
    const writer = new HeadsWriter(file, state.pages * (state.pageSize + HEAD_BYTES));
    reader.eachLeaf(BUCKET, (page, branch, at) => {
      const isFound = heads.find(reader, page, branch, at);
      const length = isFound ? writer.copy(heads.content) : writer.copyHeads(reader.load(page));
      writer.add(page, reader.entryOf(page)!, length);
    });
    writer.flush();
    isWhole = true;
  } finally {
    await file.close();
    await present?.close();
    // What is there of it may have taken the last of the disk.
    if (!isWhole) await disk.remove(`${path}.new`);
  }
  await disk.rename(`${path}.new`, path);
}

class HeadsWriter {
  private readonly memory: Uint8Array;
  private readonly view: DataView;
  private readonly record = new WireReader();
  /** Where the next leaf begins. */
  private at = HEAD_BYTES;
  private position = 0;

  /** @param bytesMax what the leaves may take together */
  constructor(
    private readonly file: DiskFile,
    bytesMax: number,
  ) {
    this.memory = new Uint8Array(Math.min(2 * BLOCK_BYTES, HEAD_BYTES + bytesMax));
    this.view = viewOf(this.memory);
  }

  /** Puts the content of the next leaf in its place. @returns its length */
  copy(content: Uint8Array): number {
    this.memory.set(content, this.at + HEAD_BYTES);
    return content.length;
  }

  /** As `copy`, without values. Puts nothing there if that would not be much less. */
  copyHeads({ bytes, view }: TreePage): number {
    if (bytes.length > BLOCK_BYTES / 2) return 0;
    const { memory, record } = this;
    const to = this.at + HEAD_BYTES;
    const elementsEnd = PAGE_HEADER + view.getUint16(10, true) * ELEMENT;
    copyInto(memory, to, bytes, 0, PAGE_HEADER);
    let end = to + elementsEnd;
    for (let element = PAGE_HEADER; element < elementsEnd; element += ELEMENT) {
      const key = element + view.getUint32(element + 4, true);
      const keyLength = view.getUint32(element + 8, true);
      const length = view.getUint32(element + 12, true);
      record.reset(bytes, key + keyLength, key + keyLength + length);
      const valueStart = passValue(record);
      copyInto(memory, end, bytes, key, valueStart);
      copyInto(memory, end + valueStart - key, bytes, record.pos, record.end);
      const leftOut = record.pos - valueStart;
      this.view.setUint32(to + element, leftOut, true);
      this.view.setUint32(to + element + 4, end - to - element, true);
      this.view.setUint32(to + element + 8, keyLength, true);
      this.view.setUint32(to + element + 12, length - leftOut, true);
      end += keyLength + length - leftOut;
    }
    return end - to <= SHARE_MAX * bytes.length ? end - to : 0;
  }

  /** Adds the next leaf. @param length of its content, which is in its place */
  add(page: number, sum: number, length: number): void {
    const { view, at } = this;
    view.setUint32(at, page, true);
    view.setUint32(at + 4, sum, true);
    view.setUint32(at + 8, length, true);
    this.at += HEAD_BYTES + length;
    if (this.at >= BLOCK_BYTES) this.flush();
  }

  /** Each block is synced by itself, since one sync of all would hold up those of the log. */
  flush(): void {
    const { memory, view, at, file } = this;
    if (at === HEAD_BYTES) return;
    view.setUint32(0, MAGIC, true);
    view.setUint32(4, at - HEAD_BYTES, true);
    view.setUint32(8, crc32c(0, memory, HEAD_BYTES, at), true);
    file.writeSync(this.position, memory.subarray(0, at));
    file.datasyncSync();
    this.position += at;
    this.at = HEAD_BYTES;
  }
}

/** Whether the first record of a leaf, which begins at `leafAt`, is the one that the branch above names. */
function beginsAs(leaf: TreePage, leafAt: number, { bytes, view }: TreePage, at: number): boolean {
  const element = PAGE_HEADER + at * ELEMENT;
  const start = element + view.getUint32(element, true);
  const length = view.getUint32(element + 4, true);
  const element0 = leafAt + PAGE_HEADER;
  const first = element0 + leaf.view.getUint32(element0 + 4, true);
  return compareKeys(bytes, start, length, leaf.bytes, first, REVISION_KEY, REVISION_KEY) === 0;
}
