// Stores the older revisions of a key, that is, all except the newest one, which is in the key's own block.
// They form a linked list of blocks, newest block first. Within a block each revision is a cell, in ascending
// order. A small block is replaced by one of twice its size. From 1 KiB on, a block is added at the head
// instead, because keys that grow in step could never reuse the blocks that they have outgrown. Its size follows the
// cells in use, up to 16 Ki cells, so a million revisions take about a hundred blocks. A lookup follows the list and
// does a binary search in one block.
//
//   unit     content
//   0        u32 ref of the next older block, or 0      u32 capacity in cells
//   1        u32 first cell in use                      u32 end of the cells in use
//   2        f64 create revision of the first cell in use, if that is a put
//   3        f64 version of the first cell in use, if that is a put
//   4 + 2i   f64 main revision of cell i
//   5 + 2i   u32 (sub revision << 1) | tombstone        u32 cell where its generation starts, or NOT_HERE
//
// Versions and create revisions are derived instead of being stored in each cell. A generation is the life of
// a key from its creation to its tombstone. If it starts in this block, its first cell has version 1. If it
// started earlier, it continues from the numbers stored for the first cell in use. This works because
// compaction removes only a key's oldest revisions, and so leaves no gaps.

import { offsetOf, type Slab, type Slabs } from "../slabs.js";

const HEADER_UNITS = 4;
const CHAINED_UNITS_MIN = 1 << 7;
const BLOCK_UNITS_MAX = 1 << 15;
const NOT_HERE = 0xffffffff;

/** One revision of a key, as filled in by lookups. Callers reuse the object to avoid allocations. */
export class KeyRevision {
  main = 0;
  sub = 0;
  tombstone = false;
  created = 0;
  version = 0;
}

export class KeyHistory {
  constructor(private readonly memory: Slabs) {}

  /**
   * Appends a revision, which must be newer than all others in the list.
   * @param list the ref of the list, or 0 for an empty one
   * @returns the list's new ref
   */
  push(list: number, { main, sub, tombstone, created, version }: KeyRevision): number {
    const block = list === 0 ? this.createBlock(6, 0) : this.withRoom(list);
    const slab = this.memory.slabOf(block);
    const at = offsetOf(block);
    const u32 = slab.u32;
    const cell = u32[at * 2 + 3]++;
    if (cell === u32[at * 2 + 2] && !tombstone) {
      slab.f64[at + 2] = created;
      slab.f64[at + 3] = version;
    }
    const cellAt = at + HEADER_UNITS + cell * 2;
    slab.f64[cellAt] = main;
    u32[cellAt * 2 + 2] = (sub << 1) | (tombstone ? 1 : 0);
    if (tombstone) u32[cellAt * 2 + 3] = NOT_HERE;
    else if (version === 1) u32[cellAt * 2 + 3] = cell;
    else if (cell === u32[at * 2 + 2]) u32[cellAt * 2 + 3] = NOT_HERE;
    else u32[cellAt * 2 + 3] = u32[cellAt * 2 - 1]; // The previous cell is a put of the same generation.
    return block;
  }

  /** Finds the newest revision with main <= `atRevision`. Returns false if there is none. */
  find(list: number, atRevision: number, into: KeyRevision): boolean {
    for (let block = list; block !== 0;) {
      const slab = this.memory.slabOf(block);
      const at = offsetOf(block);
      const first = slab.u32[at * 2 + 2];
      if (slab.f64[at + HEADER_UNITS + first * 2] <= atRevision) {
        readCell(slab, at, searchCells(slab, at, atRevision), into);
        return true;
      }
      block = slab.u32[at * 2];
    }
    return false;
  }

  /**
   * Drops everything older than the newest revision with main <= `revision`. That revision is dropped too if
   * it is a tombstone.
   * @returns the list's new ref, or 0 if the list is now empty
   */
  dropBefore(list: number, revision: number): number {
    let newer = 0;
    for (let block = list; block !== 0;) {
      const slab = this.memory.slabOf(block);
      const at = offsetOf(block);
      const older = slab.u32[at * 2];
      if (slab.f64[at + HEADER_UNITS + slab.u32[at * 2 + 2] * 2] <= revision) {
        this.drop(older);
        slab.u32[at * 2] = 0;
        return this.cut(list, newer, block, revision);
      }
      newer = block;
      block = older;
    }
    return list;
  }

  /** Frees a whole list. */
  drop(list: number): void {
    for (let block = list; block !== 0;) {
      const slab = this.memory.slabOf(block);
      const at = offsetOf(block);
      const older = slab.u32[at * 2];
      this.memory.release(block, unitsOf(slab, at));
      block = older;
    }
  }

  /** Drops the cells that compaction at `revision` removes from `block`, the oldest remaining block. */
  private cut(list: number, newer: number, block: number, revision: number): number {
    const slab = this.memory.slabOf(block);
    const at = offsetOf(block);
    let cell = searchCells(slab, at, revision);
    const kept = new KeyRevision();
    readCell(slab, at, cell, kept);
    if (kept.tombstone) {
      cell++;
      if (cell === slab.u32[at * 2 + 3]) return this.forget(list, newer, block);
      readCell(slab, at, cell, kept);
    }
    slab.u32[at * 2 + 2] = cell;
    slab.f64[at + 2] = kept.created;
    slab.f64[at + 3] = kept.version;
    return newer === 0 ? this.shrink(block) : list;
  }

  /** Frees the oldest block of a list. */
  private forget(list: number, newer: number, block: number): number {
    this.drop(block);
    if (newer === 0) return 0;
    this.memory.slabOf(newer).u32[offsetOf(newer) * 2] = 0;
    return list;
  }

  /**
   * Returns a head block with space for one more cell: `block` itself, a copy of it, or a new block linked in
   * front of it.
   */
  private withRoom(block: number): number {
    const slab = this.memory.slabOf(block);
    const at = offsetOf(block);
    const capacity = slab.u32[at * 2 + 1];
    const first = slab.u32[at * 2 + 2];
    if (slab.u32[at * 2 + 3] < capacity) return block;
    const units = capacity * 2 + HEADER_UNITS;
    if (first > capacity / 2) return this.move(block, units);
    if (units < CHAINED_UNITS_MIN) return this.move(block, nextUnits(units));
    return this.createBlock(this.chainedUnits(block), block);
  }

  /** Returns the size of a list's next block: at most a quarter of its cells, in few sizes, so that blocks are reused. */
  private chainedUnits(list: number): number {
    let cells = 0;
    for (let block = list; block !== 0;) {
      const { u32 } = this.memory.slabOf(block);
      const at = offsetOf(block);
      cells += u32[at * 2 + 3] - u32[at * 2 + 2];
      block = u32[at * 2];
    }
    let units = CHAINED_UNITS_MIN;
    while (units < BLOCK_UNITS_MAX && units * 4 <= (cells * 2) / 4) units *= 4;
    return units;
  }

  /** Moves the cells to a smaller block if at most a quarter of this one is in use. */
  private shrink(block: number): number {
    const slab = this.memory.slabOf(block);
    const at = offsetOf(block);
    const units = unitsOf(slab, at);
    const needed = HEADER_UNITS + (slab.u32[at * 2 + 3] - slab.u32[at * 2 + 2]) * 2;
    if (needed * 4 > units) return block;
    let smaller = 6;
    while (smaller < needed) smaller = nextUnits(smaller);
    return smaller < units ? this.move(block, smaller) : block;
  }

  private createBlock(units: number, older: number): number {
    const block = this.memory.allocate(units);
    const u32 = this.memory.slabOf(block).u32;
    const at = offsetOf(block);
    u32[at * 2] = older;
    u32[at * 2 + 1] = (units - HEADER_UNITS) / 2;
    u32[at * 2 + 2] = 0;
    u32[at * 2 + 3] = 0;
    return block;
  }

  /** Copies the cells in use to the front of a new block and frees the old one. */
  private move(block: number, units: number): number {
    const from = this.memory.slabOf(block);
    const fromAt = offsetOf(block);
    const first = from.u32[fromAt * 2 + 2];
    const count = from.u32[fromAt * 2 + 3] - first;
    const moved = this.createBlock(units, from.u32[fromAt * 2]);
    const to = this.memory.slabOf(moved);
    const toAt = offsetOf(moved);
    to.u32[toAt * 2 + 3] = count;
    to.f64[toAt + 2] = from.f64[fromAt + 2];
    to.f64[toAt + 3] = from.f64[fromAt + 3];
    const source = fromAt + HEADER_UNITS + first * 2;
    const target = toAt + HEADER_UNITS;
    // Copy as integers. A pair of u32 that is read as a double might be a NaN, whose bits a copy may change.
    to.u32.set(from.u32.subarray(source * 2, (source + count * 2) * 2), target * 2);
    if (first > 0) {
      for (let i = 0; i < count; i++) {
        const generation = (target + i * 2) * 2 + 3;
        const began = to.u32[generation];
        to.u32[generation] = began === NOT_HERE || began < first ? NOT_HERE : began - first;
      }
    }
    this.memory.release(block, unitsOf(from, fromAt));
    return moved;
  }
}

function unitsOf(slab: Slab, at: number): number {
  return HEADER_UNITS + slab.u32[at * 2 + 1] * 2;
}

/**
 * Returns the next block size. Blocks hold 1, 2, 6, 14, 30 … cells, so all but the first size are a power of
 * two in units.
 */
function nextUnits(units: number): number {
  return units === 6 ? 8 : units * 2;
}

/** Returns the last cell with main <= `atRevision`. The caller has checked that the first cell qualifies. */
function searchCells(slab: Slab, at: number, atRevision: number): number {
  const cells = at + HEADER_UNITS;
  let low = slab.u32[at * 2 + 2];
  let high = slab.u32[at * 2 + 3] - 1;
  while (low < high) {
    const middle = (low + high + 1) >>> 1;
    if (slab.f64[cells + middle * 2] <= atRevision) low = middle;
    else high = middle - 1;
  }
  return low;
}

export function readCell(slab: Slab, at: number, cell: number, into: KeyRevision): void {
  const first = slab.u32[at * 2 + 2];
  const cellAt = at + HEADER_UNITS + cell * 2;
  const subAndTombstone = slab.u32[cellAt * 2 + 2];
  const began = slab.u32[cellAt * 2 + 3];
  into.main = slab.f64[cellAt];
  into.sub = subAndTombstone >>> 1;
  into.tombstone = (subAndTombstone & 1) === 1;
  if (into.tombstone) {
    into.created = 0;
    into.version = 0;
  } else if (began !== NOT_HERE && began >= first) {
    into.created = slab.f64[at + HEADER_UNITS + began * 2];
    into.version = cell - began + 1;
  } else {
    into.created = slab.f64[at + 2];
    into.version = slab.f64[at + 3] + cell - first;
  }
}
