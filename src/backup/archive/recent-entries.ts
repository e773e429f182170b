// Holds on to the committed entries that the next segment will contain. Under load, Raft drops entries from
// memory within a fraction of a second, and reading them back from the WAL costs CPU time. This is
// only a cache: when it is full, or has missed entries, the WAL has them.

import type { Entry } from "#proto";

export const RECENT_BYTES_MAX = 96 * 1024 * 1024;
/** The memory that an entry needs besides its data. */
const OVERHEAD_BYTES = 160;

export class RecentEntries {
  private entries: Entry[] = [];
  private bytes = 0;

  constructor(private readonly bytesMax = RECENT_BYTES_MAX) {}

  /** The index of the next entry to add; undefined while the cache is empty. */
  get next(): number | undefined {
    const last = this.entries.at(-1);
    return last === undefined ? undefined : last.index + 1;
  }

  /** Adds consecutive entries. If they do not follow the cached ones, or do not fit, those are dropped. */
  add(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    if (entries[0].index !== this.next || this.bytes >= this.bytesMax)
      this.dropBefore(Number.POSITIVE_INFINITY);
    for (const entry of entries) {
      this.entries.push(entry);
      this.bytes += sizeOf(entry);
    }
  }

  dropBefore(index: number): void {
    const count = index - (this.entries[0]?.index ?? index);
    if (count > 0) for (const entry of this.entries.splice(0, count)) this.bytes -= sizeOf(entry);
  }

  /** Returns the entries in [from, to] up to about `bytesMax`, or none if the cache lacks entry `from`. */
  read(from: number, to: number, bytesMax: number): Entry[] {
    const { entries } = this;
    const start = from - (entries[0]?.index ?? Number.POSITIVE_INFINITY);
    if (start < 0) return [];
    const limit = Math.min(entries.length, start + to - from + 1);
    let end = start;
    for (let bytes = 0; end < limit && bytes < bytesMax; end++) bytes += sizeOf(entries[end]);
    return entries.slice(start, end);
  }
}

function sizeOf({ data }: Entry): number {
  return data.length + OVERHEAD_BYTES;
}
