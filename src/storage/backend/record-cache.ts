// Records that were read lately, so that reading them again costs neither a search in the tree nor a read of its leaf: lists of the same
// keys are read over and over. A record of the revision log never changes: it is deleted, or all of them are replaced.
//
// The records lie in a ring of bytes in the order in which they were read; a table that holds one entry per place says where. The ring
// overwrites its oldest records, and an entry whose bytes are overwritten is known by its position (bench: `get --prefix` rows of
// `npm run bench`).

/** Most members read little. One that has filled a small ring gets a large one. */
const SMALL_RING_BYTES = 1 << 18;
const RING_BYTES = 1 << 25;
/** The table has a place for records of this size on average. */
const RECORD_BYTES = 256;
/**
 * Larger records are not kept: a few of them would push out all others. One of 50 KB is read 100 times as fast from here
 * as from the tree (14 us), and a read that has to add it first takes a third longer (tools/bench-storage.mjs).
 */
const RECORD_BYTES_MAX = 128 * 1024;
/** A larger record is kept from its second read on. Most are read once, by a list or as the value that a write replaces, and their copies would
 *  take longer than their reads. */
const KEPT_AT_ONCE_BYTES_MAX = 4096;

export class RecordCache {
  private readonly ring: Uint8Array;
  /** Position of the next record: bytes ever written, and a whole ring, so that no record is at 0. Its place is the remainder. */
  private next: number;
  private readonly slots: number;
  private readonly mains: Float64Array;
  private readonly subs: Uint32Array;
  private readonly positions: Float64Array;
  private readonly lengths: Uint32Array;

  constructor(private readonly ringBytes = RING_BYTES) {
    this.ring = new Uint8Array(ringBytes);
    this.next = ringBytes;
    this.slots = ringBytes / RECORD_BYTES;
    this.mains = new Float64Array(this.slots);
    this.subs = new Uint32Array(this.slots);
    this.positions = new Float64Array(this.slots);
    this.lengths = new Uint32Array(this.slots);
  }

  /** The cache for the next record: `cache`, or a new one. */
  static after(cache: RecordCache | undefined): RecordCache {
    if (cache === undefined) return new RecordCache(SMALL_RING_BYTES);
    const isOutgrown = cache.ringBytes < RING_BYTES && cache.next >= 2 * cache.ringBytes;
    return isOutgrown ? new RecordCache() : cache;
  }

  /** The record as a view that the next `add` may overwrite, or undefined. */
  get(main: number, sub: number): Uint8Array | undefined {
    const slot = this.slotOf(main, sub);
    const position = this.positions[slot];
    const isKept =
      this.mains[slot] === main && this.subs[slot] === sub && this.next - position <= this.ringBytes;
    return isKept && position > 0
      ? new Uint8Array(this.ring.buffer, position % this.ringBytes, this.lengths[slot])
      : undefined;
  }

  /** Keeps a copy of a record that was read, if that is likely to pay. */
  add(main: number, sub: number, record: Uint8Array): void {
    if (record.length > RECORD_BYTES_MAX) return;
    const slot = this.slotOf(main, sub);
    const wasRead = this.mains[slot] === main && this.subs[slot] === sub;
    this.mains[slot] = main;
    this.subs[slot] = sub;
    this.positions[slot] = 0;
    if (record.length > KEPT_AT_ONCE_BYTES_MAX && !wasRead) return;
    // A record is not divided between the end of the ring and its beginning.
    const rest = this.ringBytes - (this.next % this.ringBytes);
    if (record.length > rest) this.next += rest;
    this.positions[slot] = this.next;
    this.lengths[slot] = record.length;
    this.ring.set(record, this.next % this.ringBytes);
    this.next += record.length;
  }

  delete(main: number, sub: number): void {
    const slot = this.slotOf(main, sub);
    if (this.mains[slot] === main && this.subs[slot] === sub) this.positions[slot] = 0;
  }

  private slotOf(main: number, sub: number): number {
    return (Math.imul((main + sub * 0x9e3779b9) | 0, 0x85ebca6b) >>> 7) & (this.slots - 1);
  }
}
