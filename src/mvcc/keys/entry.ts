// The memory layout of a key in the index. Each key has one block of slab memory (in 8-byte units) with its
// newest main revision and its bytes. Most keys were written once and have no lease, so their other fields
// have default values that are not stored. The remaining keys have a second block with those details.
//
//   unit  key block
//   0     f64  main revision of the newest change
//   1     u32  ref of the details block, or 0
//         u32  (key length in bytes << 2) | ((sub revision is not 0) << 1) | tombstone
//   2..   key bytes
//
//   unit  details block                                                      default
//   0     f64  create revision of the newest generation; 0 for a tombstone   the main revision
//   1     f64  version within that generation; 0 for a tombstone             1
//   2     u32  (sub revision << 1) | tombstone                               0
//         u32  lease slot, or 0                                              0
//   3     u32  ref of the older revisions, or 0                              0
//         u32  unused
//
// The ref of the key block identifies the key for as long as it is in the index. Do not hold a ref across a
// call that can remove keys, because the block may be reused for another key.

import { assert, type WireWriter } from "#base";
import { offsetOf, Slabs } from "../slabs.js";
import type { KeyRevision } from "./history.js";

const HEADER_UNITS = 2;
const HEADER_BYTES = HEADER_UNITS * 8;
const DETAIL_UNITS = 4;
const TOMBSTONE = 1;
const HAS_SUB = 2;
const FLAG_BITS = 2;

export class KeyEntries {
  readonly memory = new Slabs();
  /** The length of the common prefix that the last `compare` call found. */
  matched = 0;

  /** Allocates a block for the key `source[from, to)`, without a revision. */
  create(source: Uint8Array, from = 0, to = source.length): number {
    const length = to - from;
    assert(length < 2 ** (32 - FLAG_BITS), "a key of a gigabyte");
    const ref = this.memory.allocate(unitsFor(length));
    const slab = this.memory.slabOf(ref);
    const at = offsetOf(ref);
    slab.f64[at] = 0;
    slab.u32[at * 2 + 2] = 0;
    slab.u32[at * 2 + 3] = length << FLAG_BITS;
    const bytes = slab.u8;
    const start = at * 8 + HEADER_BYTES;
    for (let i = 0; i < length; i++) bytes[start + i] = source[from + i];
    return ref;
  }

  destroy(ref: number): void {
    const details = this.details(ref);
    if (details !== 0) this.memory.release(details, DETAIL_UNITS);
    this.memory.release(ref, unitsFor(this.keyLength(ref)));
  }

  keyLength(ref: number): number {
    return this.memory.slabOf(ref).u32[offsetOf(ref) * 2 + 3] >>> FLAG_BITS;
  }

  /** The key's bytes, as a view that is valid until the key is removed. */
  keyView(ref: number): Uint8Array {
    const start = offsetOf(ref) * 8 + HEADER_BYTES;
    return this.memory.slabOf(ref).u8.subarray(start, start + this.keyLength(ref));
  }

  /** Appends the key with its length to `out`. This is faster than creating a view. */
  writeKey(ref: number, out: WireWriter): void {
    const start = offsetOf(ref) * 8 + HEADER_BYTES;
    const length = this.keyLength(ref);
    out.varint(length);
    out.rawRange(this.memory.slabOf(ref).u8, start, start + length);
  }

  equals(ref: number, source: Uint8Array, from: number, to: number): boolean {
    const slab = this.memory.slabOf(ref);
    const at = offsetOf(ref);
    const length = to - from;
    if (slab.u32[at * 2 + 3] >>> FLAG_BITS !== length) return false;
    const bytes = slab.u8;
    const start = at * 8 + HEADER_BYTES;
    for (let i = 0; i < length; i++) if (bytes[start + i] !== source[from + i]) return false;
    return true;
  }

  /**
   * Returns a negative number, zero or a positive number if the block's key sorts before, equal to or after
   * `key`.
   * @param from the number of leading bytes already known to be equal. Skipping them saves most of the work
   *   in a search through sorted keys.
   */
  compare(ref: number, key: Uint8Array, from: number): number {
    const slab = this.memory.slabOf(ref);
    const at = offsetOf(ref);
    const length = slab.u32[at * 2 + 3] >>> FLAG_BITS;
    const shared = Math.min(length, key.length);
    const bytes = slab.u8;
    const start = at * 8 + HEADER_BYTES;
    let i = from;
    while (i < shared && bytes[start + i] === key[i]) i++;
    this.matched = i;
    return i < shared ? bytes[start + i] - key[i] : length - key.length;
  }

  /** Returns four bytes of the key, starting at `from`, as a big-endian number padded with zeros. */
  fourBytes(ref: number, from: number): number {
    const slab = this.memory.slabOf(ref);
    const at = offsetOf(ref);
    const left = (slab.u32[at * 2 + 3] >>> FLAG_BITS) - from;
    const bytes = slab.u8;
    const start = at * 8 + HEADER_BYTES + from;
    const a = left > 0 ? bytes[start] : 0;
    const b = left > 1 ? bytes[start + 1] : 0;
    const c = left > 2 ? bytes[start + 2] : 0;
    const d = left > 3 ? bytes[start + 3] : 0;
    return ((a << 24) | (b << 16) | (c << 8) | d) >>> 0;
  }

  /** Returns six bytes of the key, starting at `from`, as a big-endian number padded with zeros. */
  sixBytes(ref: number, from: number): number {
    return this.fourBytes(ref, from) * 0x10000 + (this.fourBytes(ref, from + 4) >>> 16);
  }

  /** Returns the length of the common prefix of two keys, up to `max`. It is known to be at least `from`. */
  sharedBytes(a: number, b: number, max: number, from = 0): number {
    const slabA = this.memory.slabOf(a);
    const slabB = this.memory.slabOf(b);
    const wordA = (offsetOf(a) + HEADER_UNITS) * 2;
    const wordB = (offsetOf(b) + HEADER_UNITS) * 2;
    const end = Math.min(slabA.u32[wordA - 1] >>> FLAG_BITS, slabB.u32[wordB - 1] >>> FLAG_BITS, max);
    let i = from & ~3;
    for (const last = end - 4; i <= last; i += 4) {
      if (slabA.u32[wordA + (i >>> 2)] !== slabB.u32[wordB + (i >>> 2)]) break;
    }
    while (i < end && slabA.u8[wordA * 4 + i] === slabB.u8[wordB * 4 + i]) i++;
    return i;
  }

  /**
   * Returns a negative or positive number if the key of block `a` sorts before or after that of block `b`.
   * @param from the number of leading bytes that are known to be equal
   */
  compareKeys(a: number, b: number, from: number): number {
    const order = this.byteAt(a, from) - this.byteAt(b, from);
    if (order !== 0) return order;
    const at = this.sharedBytes(a, b, this.keyLength(a), from);
    return this.byteAt(a, at) - this.byteAt(b, at);
  }

  main(ref: number): number {
    return this.memory.slabOf(ref).f64[offsetOf(ref)];
  }

  /** Reads the key's newest revision into `into`. */
  read(ref: number, into: KeyRevision): void {
    const { f64, u32 } = this.memory.slabOf(ref);
    const at = offsetOf(ref);
    const details = u32[at * 2 + 2];
    into.main = into.created = f64[at];
    into.sub = 0;
    into.tombstone = false;
    into.version = 1;
    if (details === 0) return;
    const slab = this.memory.slabOf(details);
    const detailsAt = offsetOf(details);
    const subAndTombstone = slab.u32[detailsAt * 2 + 4];
    into.created = slab.f64[detailsAt];
    into.version = slab.f64[detailsAt + 1];
    into.sub = subAndTombstone >>> 1;
    into.tombstone = (subAndTombstone & TOMBSTONE) !== 0;
  }

  isTombstone(ref: number): boolean {
    return (this.memory.slabOf(ref).u32[offsetOf(ref) * 2 + 3] & TOMBSTONE) !== 0;
  }

  /** Returns the sub revision. It is usually 0, which a flag reveals without reading the details block. */
  sub(ref: number): number {
    const hasSub = (this.memory.slabOf(ref).u32[offsetOf(ref) * 2 + 3] & HAS_SUB) !== 0;
    return hasSub ? this.detailWord(ref, 4) >>> 1 : 0;
  }

  leaseSlot(ref: number): number {
    return this.detailWord(ref, 5);
  }

  older(ref: number): number {
    return this.detailWord(ref, 6);
  }

  /** Overwrites the key's newest revision. For a tombstone, `created` and `version` must be 0. */
  write(ref: number, { main, sub, tombstone, created, version }: KeyRevision): void {
    const slab = this.memory.slabOf(ref);
    const at = offsetOf(ref);
    slab.f64[at] = main;
    if (slab.u32[at * 2 + 2] === 0 && sub === 0 && !tombstone && created === main && version === 1) return;
    const flags = (sub > 0 ? HAS_SUB : 0) | (tombstone ? TOMBSTONE : 0);
    slab.u32[at * 2 + 3] = (slab.u32[at * 2 + 3] & -(1 << FLAG_BITS)) | flags;
    const details = this.withDetails(ref);
    const { f64, u32 } = this.memory.slabOf(details);
    const detailsAt = offsetOf(details);
    f64[detailsAt] = created;
    f64[detailsAt + 1] = version;
    u32[detailsAt * 2 + 4] = (sub << 1) | (tombstone ? TOMBSTONE : 0);
  }

  setLeaseSlot(ref: number, slot: number): void {
    if (slot !== this.leaseSlot(ref)) this.setDetailWord(ref, 5, slot);
  }

  setOlder(ref: number, older: number): void {
    if (older !== this.older(ref)) this.setDetailWord(ref, 6, older);
  }

  private details(ref: number): number {
    return this.memory.slabOf(ref).u32[offsetOf(ref) * 2 + 2];
  }

  private detailWord(ref: number, word: number): number {
    const details = this.details(ref);
    return details === 0 ? 0 : this.memory.slabOf(details).u32[offsetOf(details) * 2 + word];
  }

  private setDetailWord(ref: number, word: number, value: number): void {
    const details = this.withDetails(ref);
    this.memory.slabOf(details).u32[offsetOf(details) * 2 + word] = value;
  }

  /** Returns the ref of the key's details block, allocating one if necessary. */
  private withDetails(ref: number): number {
    const found = this.details(ref);
    if (found !== 0) return found;
    const details = this.memory.allocate(DETAIL_UNITS);
    const { f64, u32 } = this.memory.slabOf(details);
    const at = offsetOf(details);
    f64[at] = this.main(ref);
    f64[at + 1] = 1;
    u32[at * 2 + 4] = 0;
    u32[at * 2 + 5] = 0;
    u32[at * 2 + 6] = 0;
    u32[at * 2 + 7] = 0;
    this.memory.slabOf(ref).u32[offsetOf(ref) * 2 + 2] = details;
    return details;
  }

  /** Returns a byte of the key, or -1 past its end. */
  byteAt(ref: number, at: number): number {
    const { u8, u32 } = this.memory.slabOf(ref);
    const block = offsetOf(ref);
    return at < u32[block * 2 + 3] >>> FLAG_BITS ? u8[block * 8 + HEADER_BYTES + at] : -1;
  }
}

function unitsFor(keyBytes: number): number {
  return HEADER_UNITS + ((keyBytes + 7) >>> 3);
}
