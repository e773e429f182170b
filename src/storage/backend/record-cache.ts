// A cache of recently read revision records. Clients list the same keys over and over, and a hit saves both
// the tree search and the read of the leaf. Records never change, so they only have to be invalidated when
// they are deleted or the whole database is replaced.
//
// Records are stored in a ring buffer in the order in which they were read, and are found through a
// direct-mapped hash table. The ring overwrites its oldest records, and an entry's position shows whether its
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

export class RecordCache {
  private readonly ringBytes: number;
  private readonly segmentBytes: number;
  private readonly segments: ArrayBuffer[] = [];
  /**
   * The position of the next record: the bytes ever written plus one ring size, so that no position is 0. The
   * offset in the ring is this modulo its size.
   */
  private next: number;
  private readonly slots: number;
  private readonly mains: Float64Array;
  private readonly subs: Uint32Array;
  private readonly positions: Float64Array;
  private readonly lengths: Uint32Array;

  /** @param bytesMax a power of two that lowers the size of the ring */
  constructor(bytesMax = RING_BYTES) {
    const ringBytes = Math.max(RECORD_BYTES_MAX, Math.min(bytesMax, RING_BYTES));
    this.ringBytes = ringBytes;
    this.segmentBytes = Math.min(ringBytes, SEGMENT_BYTES);
    this.next = ringBytes;
    this.slots = ringBytes / RECORD_BYTES;
    this.mains = new Float64Array(this.slots);
    this.subs = new Uint32Array(this.slots);
    this.positions = new Float64Array(this.slots);
    this.lengths = new Uint32Array(this.slots);
  }

  /** Returns the record as a view that the next `add` may overwrite, or undefined. */
  get(main: number, sub: number): Uint8Array | undefined {
    const slot = this.slotOf(main, sub);
    const position = this.positions[slot];
    const isKept =
      this.mains[slot] === main && this.subs[slot] === sub && this.next - position <= this.ringBytes;
    return isKept && position > 0 ? this.viewAt(position, this.lengths[slot]) : undefined;
  }

  /** Caches a copy of a record that was read, if that is likely to pay off. */
  add(main: number, sub: number, record: Uint8Array): void {
    if (record.length > RECORD_BYTES_MAX) return;
    const slot = this.slotOf(main, sub);
    const wasRead = this.mains[slot] === main && this.subs[slot] === sub;
    this.mains[slot] = main;
    this.subs[slot] = sub;
    this.positions[slot] = 0;
    if (record.length > KEPT_AT_ONCE_BYTES_MAX && !wasRead) return;
    // A record never spans two segments.
    const rest = this.segmentBytes - (this.next % this.segmentBytes);
    if (record.length > rest) this.next += rest;
    this.positions[slot] = this.next;
    this.lengths[slot] = record.length;
    this.viewAt(this.next, record.length).set(record);
    this.next += record.length;
  }

  delete(main: number, sub: number): void {
    const slot = this.slotOf(main, sub);
    if (this.mains[slot] === main && this.subs[slot] === sub) this.positions[slot] = 0;
  }

  private viewAt(position: number, length: number): Uint8Array {
    const { segmentBytes, segments } = this;
    const offset = position & (this.ringBytes - 1);
    const index = Math.floor(offset / segmentBytes);
    segments[index] ??= new ArrayBuffer(segmentBytes);
    return new Uint8Array(segments[index], offset % segmentBytes, length);
  }

  private slotOf(main: number, sub: number): number {
    return (Math.imul((main + sub * 0x9e3779b9) | 0, 0x85ebca6b) >>> 7) & (this.slots - 1);
  }
}
