// A cache of recently read revision records. Clients list the same keys over and over, and a hit saves both
// the tree search and the read of the leaf. Records never change, so they only have to be invalidated when
// they are deleted or the whole database is replaced.
//
// Records are stored in a ring buffer in the order in which they were read, and are found through a
// set-associative hash table. The ring overwrites its oldest records, and an entry's position shows whether its
// bytes have been overwritten. (Benchmark: the `get --prefix` rows of `npm run bench`.)

/**
 * The ring is allocated in segments as it fills, because most members read little, and because a large
 * allocation makes V8 run a full garbage collection during the request.
 */
const SEGMENT_BYTES = 1 << 20;
const RING_BYTES = 1 << 25;
/** The table has one slot per this many bytes of the ring. */
const RECORD_BYTES = 256;
/** Larger records are not cached, because a few of them would evict all others. */
const RECORD_BYTES_MAX = 128 * 1024;
/**
 * A larger record is cached only on its second read. Most are read once, by a list or as the previous value
 * of a write, and copying them would take longer than reading them.
 */
const KEPT_AT_ONCE_BYTES_MAX = 4096;
/**
 * Once the ring is full, only one of this many records is added. A list that is longer than the ring would
 * otherwise copy every record, and overwrite it before the next list.
 */
const OFFERS_PER_ADDITION = 8;
/**
 * The slots in which a record may be. With only one, records that collide would evict each other in every list,
 * and their new copies would push all the others out of the ring.
 */
const WAYS = 4;
/** A slot has three numbers, which lie together so that a lookup misses the CPU's cache only once or twice. */
const MAIN = 0;
const POSITION = 1;
const SUB_AND_LENGTH = 2;
const SLOT_NUMBERS = 3;
const SET_NUMBERS = WAYS * SLOT_NUMBERS;
/** The last number is the sub revision times this, plus the length. */
const SUB_FACTOR = 2 * RECORD_BYTES_MAX;
/** The positions of an empty slot, and of a record that was read but not kept. The lowest is replaced first. */
const EMPTY = 0;
const SEEN = 1;

export class RecordCache {
  private readonly ringBytes: number;
  private readonly segmentBytes: number;
  private readonly segments: ArrayBuffer[] = [];
  /**
   * The position of the next record: the bytes ever written plus two ring sizes, so that EMPTY and SEEN count as
   * overwritten. The offset in the ring is this modulo its size.
   */
  private next: number;
  private offers = 0;
  private readonly sets: number;
  private readonly table: Float64Array;

  /** @param bytesMax a power of two that lowers the size of the ring */
  constructor(bytesMax = RING_BYTES) {
    const ringBytes = Math.max(RECORD_BYTES_MAX, Math.min(bytesMax, RING_BYTES));
    this.ringBytes = ringBytes;
    this.segmentBytes = Math.min(ringBytes, SEGMENT_BYTES);
    this.next = 2 * ringBytes;
    this.sets = ringBytes / RECORD_BYTES / WAYS;
    this.table = new Float64Array(this.sets * SET_NUMBERS);
  }

  /** Returns the record as a view that the next `add` may overwrite, or undefined. */
  get(main: number, sub: number): Uint8Array | undefined {
    const { table } = this;
    const slot = this.find(main, sub);
    if (slot < 0 || this.next - table[slot + POSITION] > this.ringBytes) return undefined;
    return this.viewAt(table[slot + POSITION], table[slot + SUB_AND_LENGTH] - sub * SUB_FACTOR);
  }

  /** Caches a copy of a record that was read, if that is likely to pay off. */
  add(main: number, sub: number, record: Uint8Array): void {
    if (record.length > RECORD_BYTES_MAX) return;
    if (this.next >= 3 * this.ringBytes && ++this.offers % OFFERS_PER_ADDITION !== 0) return;
    const { table } = this;
    const known = this.find(main, sub);
    const slot = known < 0 ? this.oldestSlotFor(main, sub) : known;
    table[slot + MAIN] = main;
    table[slot + SUB_AND_LENGTH] = sub * SUB_FACTOR + record.length;
    table[slot + POSITION] = SEEN;
    if (record.length > KEPT_AT_ONCE_BYTES_MAX && known < 0) return;
    // A record never spans two segments.
    const rest = this.segmentBytes - (this.next % this.segmentBytes);
    if (record.length > rest) this.next += rest;
    table[slot + POSITION] = this.next;
    this.viewAt(this.next, record.length).set(record);
    this.next += record.length;
  }

  delete(main: number, sub: number): void {
    const slot = this.find(main, sub);
    if (slot >= 0) this.table[slot + POSITION] = EMPTY;
  }

  private viewAt(position: number, length: number): Uint8Array {
    const { segmentBytes, segments } = this;
    const offset = position & (this.ringBytes - 1);
    const index = Math.floor(offset / segmentBytes);
    segments[index] ??= new ArrayBuffer(segmentBytes);
    return new Uint8Array(segments[index], offset % segmentBytes, length);
  }

  /** Returns the offset of the record's slot in the table, or -1. */
  private find(main: number, sub: number): number {
    const { table } = this;
    const first = this.setOf(main, sub);
    for (let slot = first; slot < first + SET_NUMBERS; slot += SLOT_NUMBERS)
      if (table[slot + MAIN] === main && Math.floor(table[slot + SUB_AND_LENGTH] / SUB_FACTOR) === sub)
        return slot;
    return -1;
  }

  private oldestSlotFor(main: number, sub: number): number {
    const { table } = this;
    const first = this.setOf(main, sub);
    let oldest = first;
    for (let slot = first + SLOT_NUMBERS; slot < first + SET_NUMBERS; slot += SLOT_NUMBERS)
      if (table[slot + POSITION] < table[oldest + POSITION]) oldest = slot;
    return oldest;
  }

  private setOf(main: number, sub: number): number {
    return ((Math.imul((main + sub * 0x9e3779b9) | 0, 0x85ebca6b) >>> 7) & (this.sets - 1)) * SET_NUMBERS;
  }
}
