// Decodes HTTP/2 header blocks, which are compressed with HPACK (RFC 7541 §3, §6). Any block may change the
// dynamic table that later blocks refer to, so every block is decoded completely, even for a rejected stream.
//
// To withstand hostile input, integers are limited to 2^28, strings must end inside the block, and the
// dynamic table has a fixed maximum size. One byte of input can refer to thousands of bytes, so fields are
// dropped once the decoded list exceeds its limit; decoding continues only to keep the table in sync.
//
// A block that does not change the dynamic table decodes to the same fields every time. Clients send such
// blocks again and again, so the last 8 are cached by their bytes, and a cache hit costs one comparison.

import { BUDGETS } from "../budgets.js";
import { HeaderField } from "./header-field.js";
import { DynamicTable } from "./hpack-table.js";
import { huffmanDecode, huffmanDecodedMax } from "./huffman.js";

/** A decoded header block. All requests with the same bytes share it, so treat it as immutable. */
export class HeaderBlock {
  readonly fields: HeaderField[] = [];
  /** The size as SETTINGS_MAX_HEADER_LIST_SIZE counts it. */
  listBytes = 0;
  /** True if the list exceeded its limit, in which case `fields` is incomplete. */
  oversize = false;
  /** The connection caches the RequestHead or ResponseHead of these fields here. */
  parsed: unknown = undefined;
}

const INTEGER_MAX = 0x0fff_ffff;
/** Blocks longer than this are not cached. */
const CACHED_BLOCK_BYTES = 1024;

/** A scratch buffer for Huffman-coded strings, shared by all decoders. */
const scratch = Buffer.allocUnsafeSlow(huffmanDecodedMax(BUDGETS.headerBlockBytes));

export class HpackDecoder {
  readonly table = new DynamicTable();
  private readonly cache: { readonly bytes: Uint8Array; readonly block: HeaderBlock }[] = [];
  private cacheGeneration = 0;

  // The block that is being decoded.
  private buf: Buffer = scratch;
  private pos = 0;
  private end = 0;

  /**
   * Decodes the block `buf[start, end)`. Returns undefined on an error, which is fatal for the connection.
   */
  decode(buf: Buffer, start: number, end: number): HeaderBlock | undefined {
    if (this.cacheGeneration !== this.table.generation) {
      this.cacheGeneration = this.table.generation;
      this.cache.length = 0;
    }
    const length = end - start;
    for (const { bytes, block } of this.cache) {
      let at = bytes.length === length ? 0 : length + 1;
      while (at < length && bytes[at] === buf[start + at]) at++;
      if (at === length) return block;
    }
    return this.decodeNew(buf, start, end);
  }

  private decodeNew(buf: Buffer, start: number, end: number): HeaderBlock | undefined {
    const { generation } = this.table;
    this.buf = buf;
    this.pos = start;
    this.end = end;
    const block = new HeaderBlock();
    const complete = this.readBlock(block);
    this.buf = scratch;
    if (!complete) return undefined;
    if (this.table.generation === generation && !block.oversize) this.remember(buf, start, end, block);
    return block;
  }

  private readBlock(block: HeaderBlock): boolean {
    let updatesAllowed = true;
    while (this.pos < this.end) {
      const first = this.buf[this.pos];
      if ((first & 0xe0) === 0x20) {
        if (!updatesAllowed || !this.readSizeUpdate()) return false;
        continue;
      }
      updatesAllowed = false;
      const field = (first & 0x80) !== 0 ? this.readIndexed() : this.readLiteral(first);
      if (field === undefined) return false;
      block.listBytes += field.size;
      if (block.listBytes > BUDGETS.headerListBytes) block.oversize = true;
      else block.fields.push(field);
    }
    return true;
  }

  private readIndexed(): HeaderField | undefined {
    const index = this.readInteger(7);
    return index < 0 ? undefined : this.table.lookup(index);
  }

  /** Reads a literal. 01xxxxxx inserts it into the table; 0000xxxx and 0001xxxx (never indexed) do not. */
  private readLiteral(first: number): HeaderField | undefined {
    const inserts = (first & 0x40) !== 0;
    const index = this.readInteger(inserts ? 6 : 4);
    if (index < 0) return undefined;
    const name = index === 0 ? this.readString() : this.table.lookup(index)?.name;
    if (name === undefined) return undefined;
    const value = this.readString();
    if (value === undefined) return undefined;
    const field = new HeaderField(name, value);
    if (inserts) this.table.insert(field);
    return field;
  }

  private readSizeUpdate(): boolean {
    const bytes = this.readInteger(5);
    if (bytes < 0 || bytes > BUDGETS.headerTableBytes) return false;
    this.table.resize(bytes);
    return true;
  }

  /** Reads an integer with an N-bit prefix (RFC 7541 §5.1). Returns -1 if it is truncated or above 2^28. */
  private readInteger(prefixBits: number): number {
    const mask = (1 << prefixBits) - 1;
    let value = this.buf[this.pos++] & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 28; shift += 7) {
      if (this.pos >= this.end) return -1;
      const byte = this.buf[this.pos++];
      value += (byte & 0x7f) * 2 ** shift;
      if (value > INTEGER_MAX) return -1;
      if (byte < 0x80) return value;
    }
    return -1;
  }

  private readString(): string | undefined {
    if (this.pos >= this.end) return undefined;
    const coded = (this.buf[this.pos] & 0x80) !== 0;
    const length = this.readInteger(7);
    if (length < 0 || length > this.end - this.pos) return undefined;
    const start = this.pos;
    this.pos = start + length;
    if (!coded) return this.buf.toString("latin1", start, this.pos);
    const decoded = huffmanDecode(this.buf, start, this.pos, scratch);
    return decoded < 0 ? undefined : scratch.toString("latin1", 0, decoded);
  }

  private remember(buf: Buffer, start: number, end: number, block: HeaderBlock): void {
    if (end - start > CACHED_BLOCK_BYTES) return;
    // The bytes are copied, so that the cache does not pin the whole chunk in memory.
    this.cache.push({ bytes: Uint8Array.prototype.slice.call(buf, start, end), block });
    if (this.cache.length > BUDGETS.headerBlockCacheEntries) this.cache.shift();
  }
}
