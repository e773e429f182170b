// One file of the in-memory test disk that simulates power losses (FaultyDisk). It has two states: what reads
// see (the page cache) and what survives a crash. Bytes are stored in 4 KiB pages, and a 512-byte sector
// reaches the medium either whole or not at all. The two states share a page until it is written, so an fsync
// costs one reference per page and a hole costs nothing.

import type { Random } from "#base";

const PAGE_BYTES = 4096;
const SLAB_BYTES = 16 * PAGE_BYTES;
export const SECTOR_BYTES = 512;
const SECTORS_PER_PAGE = PAGE_BYTES / SECTOR_BYTES;
const ALL_SECTORS = (1 << SECTORS_PER_PAGE) - 1;
const ZERO_PAGE: Uint8Array = new Uint8Array(PAGE_BYTES);

/** What a crash does to the sectors that were not fsynced. */
export const Survival = { None: 0, All: 1, Mixed: 2 } as const;
export type Survival = (typeof Survival)[keyof typeof Survival];

type Pages = Map<number, Uint8Array>;
/** Maps a page number to a bitmask of its affected sectors. */
type Sectors = Map<number, number>;

export class MemoryFile {
  size = 0;
  modifiedMs = 0;
  private durableSize = 0;
  private pages: Pages = new Map();
  private durable: Pages = new Map();
  /** The sectors written since the last fsync. */
  private dirty: Sectors = new Map();
  /** Sectors that a failed fsync has lost. Reads still see them, but only a new write makes them durable. */
  private lost: Sectors = new Map();
  /**
   * Content of a dirty sector before its last write, by number of the sector: it too may be what a crash
   * leaves.
   */
  private previous = new Map<number, Uint8Array>();

  constructor(public permissions: number) {}

  read(position: number, length: number): Uint8Array {
    const out = new Uint8Array(Math.max(0, Math.min(position + length, this.size) - position));
    this.readInto(position, out, 0, out.length);
    return out;
  }

  /** Reads into `target`, from `start` on, and returns how many bytes there were. */
  readInto(position: number, target: Uint8Array, start: number, length: number): number {
    const end = Math.min(position + length, this.size);
    for (let at = position; at < end;) {
      const page = this.pages.get(Math.floor(at / PAGE_BYTES)) ?? ZERO_PAGE;
      const from = at % PAGE_BYTES;
      const count = Math.min(PAGE_BYTES - from, end - at);
      target.set(count === PAGE_BYTES ? page : page.subarray(from, from + count), start + at - position);
      at += count;
    }
    return Math.max(0, end - position);
  }

  write(position: number, bytes: Uint8Array): void {
    const end = position + bytes.length;
    for (let at = position; at < end;) {
      const number = Math.floor(at / PAGE_BYTES);
      const from = at % PAGE_BYTES;
      const count = Math.min(PAGE_BYTES - from, end - at);
      this.writePage(number, from, bytes.subarray(at - position, at - position + count));
      at += count;
    }
    if (end > this.size) this.size = end;
  }

  truncate(size: number): void {
    if (size < this.size) {
      const first = Math.floor(size / PAGE_BYTES);
      const from = size % PAGE_BYTES;
      for (const number of [...this.pages.keys()]) {
        if (number === first && from > 0) this.writePage(first, from, ZERO_PAGE.subarray(from));
        else if (number >= first) this.dropPage(number);
      }
    }
    this.size = size;
  }

  sync(): void {
    for (const [number, mask] of this.dirty) this.savePage(number, mask);
    this.dirty.clear();
    this.previous.clear();
    this.durableSize = this.size;
  }

  /** Simulates a failed fsync: the dirty bytes never reach the medium, and later fsyncs succeed. */
  loseDirty(): void {
    for (const [number, mask] of this.dirty) this.lost.set(number, (this.lost.get(number) ?? 0) | mask);
    this.dirty.clear();
    this.previous.clear();
  }

  /** A deep copy in which everything that reads see is durable. */
  clone(): MemoryFile {
    const copy = new MemoryFile(this.permissions);
    copy.size = this.size;
    copy.durableSize = this.size;
    copy.modifiedMs = this.modifiedMs;
    for (const [number, page] of this.pages) copy.pages.set(number, page.slice());
    copy.durable = new Map(copy.pages);
    return copy;
  }

  /** The file as a crash leaves it. This one must not be written any more: the two share pages. */
  crash(random: Random, survival: Survival): MemoryFile {
    const image = new MemoryFile(this.permissions);
    image.modifiedMs = this.modifiedMs;
    image.durable = new Map(this.durable);
    for (const [number, mask] of this.dirty) {
      const page = this.crashedPage(number, mask, random, survival);
      image.durable.set(number, page);
    }
    image.durableSize = this.crashedSize(random, survival);
    image.size = image.durableSize;
    image.pages = new Map(image.durable);
    image.dropBeyondEnd();
    return image;
  }

  private writePage(number: number, from: number, bytes: Uint8Array): void {
    const existing = this.pages.get(number);
    const isZero = existing === undefined && Buffer.compare(bytes, ZERO_PAGE.subarray(0, bytes.length)) === 0;
    const mask = sectorMask(from, bytes.length);
    if (isZero) {
      // Zeros into a hole change nothing, unless the medium has something else there.
      if (this.durable.has(number)) this.markDirty(number, mask);
      return;
    }
    this.keepPrevious(number, existing, mask);
    const page = this.ownPage(number, existing);
    page.set(bytes, from);
    this.markDirty(number, mask);
  }

  private ownPage(number: number, existing: Uint8Array | undefined): Uint8Array {
    if (existing !== undefined && existing !== this.durable.get(number)) return existing;
    const page = newPage();
    if (existing !== undefined) page.set(existing);
    this.pages.set(number, page);
    return page;
  }

  private keepPrevious(number: number, page: Uint8Array | undefined, mask: number): void {
    const again = mask & (this.dirty.get(number) ?? 0);
    if (again === 0) return;
    for (let sector = 0; sector < SECTORS_PER_PAGE; sector++) {
      if ((again & (1 << sector)) === 0) continue;
      const from = sector * SECTOR_BYTES;
      this.previous.set(
        number * SECTORS_PER_PAGE + sector,
        (page ?? ZERO_PAGE).slice(from, from + SECTOR_BYTES),
      );
    }
  }

  private markDirty(number: number, mask: number): void {
    this.dirty.set(number, (this.dirty.get(number) ?? 0) | mask);
    const lost = this.lost.get(number);
    if (lost !== undefined) this.lost.set(number, lost & ~mask);
  }

  private dropPage(number: number): void {
    this.pages.delete(number);
    if (this.durable.has(number)) this.markDirty(number, ALL_SECTORS);
    else this.dirty.delete(number);
  }

  private savePage(number: number, mask: number): void {
    const page = this.pages.get(number);
    const lost = this.lost.get(number) ?? 0;
    if (lost !== 0)
      this.durable.set(number, merge(this.durable.get(number), page, mask | (ALL_SECTORS & ~lost)));
    else if (page !== undefined) this.durable.set(number, page);
    else this.durable.delete(number);
  }

  private crashedPage(number: number, mask: number, random: Random, survival: Survival): Uint8Array {
    const page = merge(this.durable.get(number), this.pages.get(number), 0);
    const latest = this.pages.get(number) ?? ZERO_PAGE;
    for (let sector = 0; sector < SECTORS_PER_PAGE; sector++) {
      if ((mask & (1 << sector)) === 0 || survival === Survival.None) continue;
      const from = sector * SECTOR_BYTES;
      const choice = survival === Survival.All ? 1 : random.below(3);
      const older = this.previous.get(number * SECTORS_PER_PAGE + sector);
      if (choice === 1) page.set(latest.subarray(from, from + SECTOR_BYTES), from);
      else if (choice === 2 && older !== undefined) page.set(older, from);
    }
    return page;
  }

  private crashedSize(random: Random, survival: Survival): number {
    if (this.size === this.durableSize || survival === Survival.None) return this.durableSize;
    if (survival === Survival.All) return this.size;
    const choice = random.below(3);
    if (choice === 0) return this.durableSize;
    if (choice === 1 || this.size < this.durableSize) return this.size;
    const sectors = Math.floor((this.size - this.durableSize) / SECTOR_BYTES);
    return this.durableSize + random.below(sectors + 1) * SECTOR_BYTES;
  }

  private dropBeyondEnd(): void {
    const first = Math.floor(this.size / PAGE_BYTES);
    const from = this.size % PAGE_BYTES;
    for (const [number, page] of [...this.pages]) {
      if (number < first) continue;
      this.pages.delete(number);
      this.durable.delete(number);
      if (number > first || from === 0) continue;
      const cut = page.slice().fill(0, from);
      this.pages.set(number, cut);
      this.durable.set(number, cut);
    }
  }
}

let slab = new ArrayBuffer(0);
let slabUsedBytes = 0;

/** Returns a page of zeros. Allocating and freeing a buffer for each page costs more than writing it. */
function newPage(): Uint8Array {
  if (slabUsedBytes === slab.byteLength) {
    slab = new ArrayBuffer(SLAB_BYTES);
    slabUsedBytes = 0;
  }
  slabUsedBytes += PAGE_BYTES;
  return new Uint8Array(slab, slabUsedBytes - PAGE_BYTES, PAGE_BYTES);
}

/** A new page: the sectors in `mask` from `upper`, the others from `lower`. */
function merge(lower: Uint8Array | undefined, upper: Uint8Array | undefined, mask: number): Uint8Array {
  const page = lower === undefined ? new Uint8Array(PAGE_BYTES) : lower.slice();
  for (let sector = 0; sector < SECTORS_PER_PAGE; sector++) {
    if ((mask & (1 << sector)) === 0) continue;
    const from = sector * SECTOR_BYTES;
    page.set((upper ?? ZERO_PAGE).subarray(from, from + SECTOR_BYTES), from);
  }
  return page;
}

function sectorMask(from: number, length: number): number {
  if (length === 0) return 0;
  const first = Math.floor(from / SECTOR_BYTES);
  const last = Math.floor((from + length - 1) / SECTOR_BYTES);
  return (ALL_SECTORS >> (SECTORS_PER_PAGE - 1 - last)) & ~((1 << first) - 1);
}
