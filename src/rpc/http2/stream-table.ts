// Maps stream IDs to the open streams of one connection. It is a hash table with linear probing. Deletion
// shifts later entries back (Knuth, TAOCP 6.4, algorithm R), so there are no tombstones, and the table is
// rebuilt only when it is resized.
//
// A Map would be simpler, but V8 rebuilds a Map's table after every few deletions, and old tables that have
// been promoted to the old generation keep finished calls alive until a full collection. With many short
// calls, that cost more than the calls themselves (see the put rows of `npm run bench`).
//
// The peer chooses the IDs, so a secret random multiplier (Dietzfelbinger's multiply-shift) prevents
// deliberate collisions. The smallest table uses a fixed multiplier, because collisions cost little there,
// and a client with few calls then need not load node:crypto.

import { randomBytes } from "node:crypto";
import { slotsOf } from "#base";
import type { Http2Stream } from "./stream.js";

const BITS_MIN = 5;
/** A table larger than this shrinks when most of it is unused. */
const BITS_KEPT = 8;
/** Spreads consecutive IDs evenly (Knuth, TAOCP 6.4). */
const MULTIPLIER = 0x9e3779b1;
let secretMultiplier: number | undefined;

export class StreamTable {
  private bits = BITS_MIN;
  /** The probe for an ID starts at the highest bits of its product with the multiplier. */
  private shift = 32 - BITS_MIN;
  private slots: (Http2Stream | undefined)[] = slotsOf(1 << BITS_MIN, undefined);
  private mask = (1 << BITS_MIN) - 1;
  private multiplier = MULTIPLIER | 0;
  /** The number of streams in the table. */
  size = 0;

  get(id: number): Http2Stream | undefined {
    const { slots, mask } = this;
    let at = Math.imul(id, this.multiplier) >>> this.shift;
    for (;;) {
      const stream = slots[at];
      if (stream === undefined || stream.id === id) return stream;
      at = (at + 1) & mask;
    }
  }

  /** Adds a stream whose id is not in the table. */
  add(stream: Http2Stream): void {
    if ((this.size + 1) * 2 > this.slots.length) this.resize(this.bits + 1);
    const { slots, mask } = this;
    let at = Math.imul(stream.id, this.multiplier) >>> this.shift;
    while (slots[at] !== undefined) at = (at + 1) & mask;
    slots[at] = stream;
    this.size++;
  }

  delete(id: number): void {
    const { slots, mask } = this;
    let hole = Math.imul(id, this.multiplier) >>> this.shift;
    for (;;) {
      const stream = slots[hole];
      if (stream === undefined) return;
      if (stream.id === id) break;
      hole = (hole + 1) & mask;
    }
    this.size--;
    // An entry after the hole moves into it, unless the entry's home slot lies between the two.
    let at = (hole + 1) & mask;
    for (;;) {
      const stream = slots[at];
      if (stream === undefined) break;
      if (((at - (Math.imul(stream.id, this.multiplier) >>> this.shift)) & mask) >= ((at - hole) & mask)) {
        slots[hole] = stream;
        hole = at;
      }
      at = (at + 1) & mask;
    }
    slots[hole] = undefined;
    if (this.bits > BITS_KEPT && this.size * 8 < slots.length) this.resize(this.bits - 1);
  }

  /**
   * Returns the matching streams in ascending order of ID. The result is a copy, so the table may change
   * during the iteration. Sorting a hundred thousand streams takes a tenth of a second.
   */
  all(isWanted: (stream: Http2Stream) => boolean = () => true): Http2Stream[] {
    const streams: Http2Stream[] = [];
    for (const stream of this.slots) if (stream !== undefined && isWanted(stream)) streams.push(stream);
    return streams.sort((a, b) => a.id - b.id);
  }

  private resize(bits: number): void {
    const old = this.slots;
    secretMultiplier ??= randomBytes(4).readInt32LE() | 1;
    this.multiplier = secretMultiplier;
    this.bits = bits;
    this.shift = 32 - bits;
    this.slots = slotsOf(1 << bits, undefined);
    this.mask = (1 << bits) - 1;
    this.size = 0;
    for (const stream of old) if (stream !== undefined) this.add(stream);
  }
}
