// The slab allocator for the key index. It carves blocks of 8-byte units out of large ArrayBuffers, so that a
// million keys are only a few objects to the garbage collector. A block is addressed by a 32-bit `ref`, with
// the slab number in the upper 10 bits and the unit offset in the lower 22. Ref 0 means "none".
//
// A slab is large enough that malloc serves it with a separate mmap. Its pages use no memory until they are
// touched, and it never sits at the top of malloc's heap, where it would prevent the heap from shrinking
// after a burst of load.
//
// Sizes are rounded up to a size class. Classes are exact up to 64 units; above that there are eight per
// power of two, so at most an eighth is wasted. A freed block goes onto the LIFO free list of its class.
// Blocks are never coalesced and slabs are not returned to the OS, so the index stays at its high-water mark.
// The exception is a block larger than half a slab, which gets a dedicated slab that is released with it.
//
// Blocks are not zeroed, so the caller must initialize every field.

import { panic } from "#base";
import type { Pieces } from "./keys/pieces.js";

const UNIT_BITS = 22;
const SLAB_UNITS = 1 << UNIT_BITS; // 32 MiB
const OFFSET_MASK = SLAB_UNITS - 1;
const SLABS_MAX = 1 << (32 - UNIT_BITS);
/** The first slabs are small, because a test cluster has many stores with few keys. */
const SMALL_SLABS_UNITS = [1 << 12, 1 << 15];
const EXACT_CLASSES = 64;
const CLASSED_UNITS_MAX = SLAB_UNITS / 2;
const CLASS_COUNT = EXACT_CLASSES + 1 + 8 * (UNIT_BITS - 1 - 6);

/** One ArrayBuffer with three typed views. */
export class Slab {
  readonly units: number;
  readonly f64: Float64Array;
  readonly u32: Uint32Array;
  readonly u8: Uint8Array;

  constructor(memory: ArrayBuffer) {
    this.units = memory.byteLength / 8;
    this.f64 = new Float64Array(memory);
    this.u32 = new Uint32Array(memory);
    this.u8 = new Uint8Array(memory);
  }
}

/** Offset of a ref inside its slab, in units. */
export function offsetOf(ref: number): number {
  return ref & OFFSET_MASK;
}

export class Slabs {
  /** Indexed by slab number. It is public because every access to a block starts here. */
  readonly slabs: Slab[] = [];
  /** The bytes that have ever been carved into blocks, minus those of released dedicated slabs. */
  bytesReserved = 0;
  /** The bytes in currently allocated blocks, including rounding. */
  bytesUsed = 0;
  private readonly free = new Uint32Array(CLASS_COUNT);
  private emptySlots: number[] = [];
  private current = 0;
  private next = 1; // Unit 0 of slab 0 is never used, so that ref 0 can mean "none".

  constructor() {
    this.addSlab(SMALL_SLABS_UNITS[0]);
  }

  *save(): Generator<ArrayBufferView> {
    yield Float64Array.of(this.slabs.length, this.current, this.next, this.bytesReserved, this.bytesUsed);
    yield this.free;
    yield Uint32Array.from(this.emptySlots);
    for (const [slot, { u8 }] of this.slabs.entries()) {
      yield slot === this.current ? u8.subarray(0, this.next * 8) : u8;
    }
  }

  load(pieces: Pieces): void {
    const [count, current, next, bytesReserved, bytesUsed] = pieces.numbers();
    this.current = current;
    this.next = next;
    this.bytesReserved = bytesReserved;
    this.bytesUsed = bytesUsed;
    this.free.set(pieces.words());
    this.emptySlots = [...pieces.words()];
    for (let slot = 0; slot < count; slot++) this.slabs[slot] = new Slab(pieces.memory());
  }

  /** The end of the current slab. V8 counts it as allocated, but it takes no memory yet. */
  get bytesUntouched(): number {
    return (this.slabs[this.current].units - this.next) * 8;
  }

  /** The slab that holds a block. */
  slabOf(ref: number): Slab {
    return this.slabs[ref >>> UNIT_BITS];
  }

  /** Allocates an uninitialized block of at least `units` units. */
  allocate(units: number): number {
    if (units > CLASSED_UNITS_MAX) return this.allocateAlone(units);
    const sizeClass = classOf(units);
    this.bytesUsed += classUnits(sizeClass) * 8;
    const ref = this.free[sizeClass];
    if (ref === 0) return this.carve(classUnits(sizeClass));
    this.free[sizeClass] = this.slabOf(ref).u32[offsetOf(ref) * 2];
    return ref;
  }

  /** Frees a block. `units` must be the size that was passed to `allocate`. */
  release(ref: number, units: number): void {
    if (units > CLASSED_UNITS_MAX) return this.releaseAlone(ref, units);
    const sizeClass = classOf(units);
    this.bytesUsed -= classUnits(sizeClass) * 8;
    this.addToFreeList(ref, sizeClass);
  }

  private addToFreeList(ref: number, sizeClass: number): void {
    this.slabOf(ref).u32[offsetOf(ref) * 2] = this.free[sizeClass];
    this.free[sizeClass] = ref;
  }

  private carve(units: number): number {
    if (this.next + units > this.slabs[this.current].units) {
      this.freeRemainder();
      const small = SMALL_SLABS_UNITS[this.slabs.length] ?? 0;
      this.current = this.addSlab(small < units ? SLAB_UNITS : small);
      this.next = 0;
    }
    const ref = (this.current << UNIT_BITS) + this.next;
    this.next += units;
    this.bytesReserved += units * 8;
    return ref >>> 0;
  }

  /** Splits the unused remainder of the current slab into blocks and puts them on the free lists. */
  private freeRemainder(): void {
    let rest = this.slabs[this.current].units - this.next;
    while (rest > 0) {
      let sizeClass = classOf(Math.min(rest, CLASSED_UNITS_MAX));
      if (classUnits(sizeClass) > rest) sizeClass--;
      this.addToFreeList(((this.current << UNIT_BITS) + this.next) >>> 0, sizeClass);
      this.next += classUnits(sizeClass);
      this.bytesReserved += classUnits(sizeClass) * 8;
      rest -= classUnits(sizeClass);
    }
  }

  private allocateAlone(units: number): number {
    this.bytesUsed += units * 8;
    this.bytesReserved += units * 8;
    return (this.addSlab(units) << UNIT_BITS) >>> 0;
  }

  private releaseAlone(ref: number, units: number): void {
    const slot = ref >>> UNIT_BITS;
    this.bytesUsed -= units * 8;
    this.bytesReserved -= units * 8;
    this.slabs[slot] = EMPTY_SLAB;
    this.emptySlots.push(slot);
  }

  private addSlab(units: number): number {
    const slot = this.emptySlots.pop() ?? this.slabs.length;
    if (slot >= SLABS_MAX) panic("key index is full", { slabs: slot });
    this.slabs[slot] = new Slab(new ArrayBuffer(units * 8));
    return slot;
  }
}

const EMPTY_SLAB = new Slab(new ArrayBuffer(0));

/** Returns the smallest size class that can hold `units`. */
function classOf(units: number): number {
  if (units <= EXACT_CLASSES) return units;
  const exponent = 31 - Math.clz32(units - 1); // 2^exponent < units <= 2^(exponent + 1)
  const step = exponent - 3;
  return EXACT_CLASSES + (exponent - 6) * 8 + ((units - (1 << exponent) + (1 << step) - 1) >>> step);
}

/** Returns the block size of a class, in units. */
function classUnits(sizeClass: number): number {
  if (sizeClass <= EXACT_CLASSES) return sizeClass;
  const above = sizeClass - EXACT_CLASSES - 1;
  const exponent = 6 + (above >>> 3);
  return (1 << exponent) + (((above & 7) + 1) << (exponent - 3));
}
