// The hash table for point lookups in the key index. It uses extendible hashing (Fagin, Nievergelt, Pippenger
// and Strong, 1979): the high bits of the hash select a segment through a directory, the low bits select a
// slot, and collisions are resolved by linear probing. A full segment doubles until it has 16 Ki slots, and
// after that splits in two on the next high bit. The table never rehashes more than one segment at a time, so
// growing it never stalls a request.
//
// A slot is two words, the hash and the ref of the key's block. A lookup therefore reads another key's block
// only if all 32 bits of the hash are equal.
//
// A client cannot slow the table down by choosing colliding keys (hash flooding). A key that finds no free
// slot within PROBES_MAX probes is left out, and its segment is marked as overflowed. A lookup that misses in
// such a segment falls back to the ordered keys, which contain every key. This does not happen with ordinary
// keys.

import type { KeyEntries } from "./entry.js";
import type { Pieces } from "./pieces.js";

const FIRST_SLOTS = 64;
const SEGMENT_SLOTS_MAX = 1 << 14;
/** Together with the 14 bits of the slot this uses all 32 bits of the hash. */
const DEPTH_MAX = 18;
const PROBES_MAX = 128;

/** The lookup missed, but the key may still exist. The caller must search the ordered keys. */
export const UNSETTLED = -1;

class Segment {
  readonly slotCount: number;
  readonly mask: number;
  /** The number of keys in this segment, at most 5/8 of its slots. */
  count = 0;
  /** True if a key that belongs in this segment was left out. */
  overflowed = false;

  constructor(
    // [hash, ref] pairs. A ref of 0 marks an empty slot.
    readonly slots: Uint32Array,
    /** The number of high hash bits that all keys in this segment share. */
    readonly depth: number,
  ) {
    this.slotCount = slots.length / 2;
    this.mask = this.slotCount - 1;
  }

  insert(hash: number, ref: number): void {
    const slots = this.slots;
    let slot = hash & this.mask;
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      if (slots[slot * 2 + 1] === 0) {
        slots[slot * 2] = hash;
        slots[slot * 2 + 1] = ref;
        this.count++;
        return;
      }
      slot = (slot + 1) & this.mask;
    }
    this.overflowed = true;
  }

  /** Empties a slot and shifts later keys of the same probe sequence back, so that no sequence has a gap. */
  removeAt(slot: number): void {
    const slots = this.slots;
    const mask = this.mask;
    let hole = slot;
    for (let next = (hole + 1) & mask; slots[next * 2 + 1] !== 0; next = (next + 1) & mask) {
      const home = slots[next * 2] & mask;
      // Skip a key that would be moved to before its home slot.
      if (((next - home) & mask) < ((next - hole) & mask)) continue;
      slots[hole * 2] = slots[next * 2];
      slots[hole * 2 + 1] = slots[next * 2 + 1];
      hole = next;
    }
    slots[hole * 2 + 1] = 0;
    this.count--;
  }
}

export class KeyTable {
  private directory: Segment[];
  /** log2 of the directory's length. It is at least 1, because in JavaScript a shift by 32 does nothing. */
  private depth = 1;

  constructor(private readonly entries: KeyEntries) {
    const first = emptySegment(FIRST_SLOTS, 0);
    this.directory = [first, first];
  }

  /** Returns the ref of the key `bytes[start, end)` with this hash, 0 if it does not exist, or UNSETTLED. */
  find(bytes: Uint8Array, hash: number, start = 0, end = bytes.length): number {
    const segment = this.directory[hash >>> (32 - this.depth)];
    const slots = segment.slots;
    const mask = segment.mask;
    let slot = hash & mask;
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      const ref = slots[slot * 2 + 1];
      if (ref === 0) break;
      if (slots[slot * 2] === hash && this.entries.equals(ref, bytes, start, end)) return ref;
      slot = (slot + 1) & mask;
    }
    return segment.overflowed ? UNSETTLED : 0;
  }

  /** Adds a key that is not in the table. */
  insert(hash: number, ref: number): void {
    let segment = this.directory[hash >>> (32 - this.depth)];
    while ((segment.count + 1) * 8 > segment.slotCount * 5 && this.makeRoom(segment, hash)) {
      segment = this.directory[hash >>> (32 - this.depth)];
    }
    segment.insert(hash, ref);
  }

  /** Removes a key. Does nothing if the key was left out of the table. */
  remove(hash: number, ref: number): void {
    const segment = this.directory[hash >>> (32 - this.depth)];
    let slot = hash & segment.mask;
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      const found = segment.slots[slot * 2 + 1];
      if (found === 0) return;
      if (found === ref) return segment.removeAt(slot);
      slot = (slot + 1) & segment.mask;
    }
  }

  *save(): Generator<ArrayBufferView> {
    yield Float64Array.of(this.depth);
    for (const { depth, count, overflowed, slots } of this.segments()) {
      yield Float64Array.of(depth, count, overflowed ? 1 : 0);
      yield slots;
    }
  }

  load(pieces: Pieces): void {
    [this.depth] = pieces.numbers();
    this.directory = [];
    while (this.directory.length < 1 << this.depth) {
      const [depth, count, overflowed] = pieces.numbers();
      const segment = new Segment(pieces.words(), depth);
      segment.count = count;
      segment.overflowed = overflowed === 1;
      for (let places = 1 << (this.depth - depth); places > 0; places--) this.directory.push(segment);
    }
  }

  /**
   * Yields each segment once. A segment occupies 2^(directory depth - segment depth) consecutive directory
   * entries.
   */
  private *segments(): Generator<Segment> {
    for (let at = 0; at < this.directory.length; at += 1 << (this.depth - this.directory[at].depth)) {
      yield this.directory[at];
    }
  }

  /** Doubles or splits the segment. Returns false if neither is possible. */
  private makeRoom(segment: Segment, hash: number): boolean {
    if (segment.slotCount < SEGMENT_SLOTS_MAX) {
      const bigger = emptySegment(segment.slotCount * 2, segment.depth);
      copySlots(segment, bigger, bigger, 0);
      this.replace(segment, hash, bigger, bigger);
      return true;
    }
    if (segment.depth === DEPTH_MAX) return false;
    if (segment.depth === this.depth) this.doubleDirectory();
    const depth = segment.depth + 1;
    const low = emptySegment(SEGMENT_SLOTS_MAX, depth);
    const high = emptySegment(SEGMENT_SLOTS_MAX, depth);
    copySlots(segment, low, high, 32 - depth);
    this.replace(segment, hash, low, high);
    return true;
  }

  /** Points the lower half of the segment's directory entries to `low`, and the upper half to `high`. */
  private replace(segment: Segment, hash: number, low: Segment, high: Segment): void {
    const places = 1 << (this.depth - segment.depth);
    const first = (hash >>> (32 - this.depth)) & ~(places - 1);
    for (let i = 0; i < places; i++) this.directory[first + i] = i < places / 2 ? low : high;
    // A key that was left out cannot be inserted now, because only the ordered keys know its ref.
    if (segment.overflowed) low.overflowed = high.overflowed = true;
  }

  private doubleDirectory(): void {
    this.directory = this.directory.flatMap((segment) => [segment, segment]);
    this.depth++;
  }
}

function emptySegment(slotCount: number, depth: number): Segment {
  return new Segment(new Uint32Array(slotCount * 2), depth);
}

function copySlots(from: Segment, low: Segment, high: Segment, bit: number): void {
  const slots = from.slots;
  for (let slot = 0; slot < from.slotCount; slot++) {
    const ref = slots[slot * 2 + 1];
    if (ref === 0) continue;
    const hash = slots[slot * 2];
    ((hash >>> bit) & 1 ? high : low).insert(hash, ref);
  }
}

/**
 * Returns a 32-bit hash of the bytes. It multiplies and rotates four bytes at a time and ends with an
 * avalanche step, using MurmurHash3's constants.
 */
export function hashBytes(bytes: Uint8Array, start = 0, end = bytes.length): number {
  let h = end - start;
  let i = start;
  for (const last = end - 4; i <= last; i += 4) {
    h = mix(h, bytes[i] | (bytes[i + 1] << 8) | (bytes[i + 2] << 16) | (bytes[i + 3] << 24));
    h = (Math.imul((h << 13) | (h >>> 19), 5) + 0xe6546b64) | 0;
  }
  if (i < end) {
    let tail = 0;
    for (let shift = 0; i < end; i++, shift += 8) tail |= bytes[i] << shift;
    h = mix(h, tail);
  }
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
}

function mix(h: number, word: number): number {
  const k = Math.imul(word, 0xcc9e2d51);
  return h ^ Math.imul((k << 15) | (k >>> 17), 0x1b873593);
}
