// The list from which a worker takes its next jobs. It is read again when it is empty or old.

import type { StoredJob } from "./keys.js";
import type { OwnClaims, QueueReader } from "./reader.js";

/** A new job of a higher priority may wait behind the list for this long, */
const LIST_MS = 100;
/** or for this many times as long as reading the list took. */
const LIST_SHARE = 10;
/** Jobs on the list beyond those that can begin at once. */
const AHEAD = 128;
/** Largest number of jobs that a later one may overtake. */
const SPREAD_MAX = 500;

export class FreeJobs {
  private list: StoredJob[] = [];
  private oldAt = 0;
  /** Free jobs that may come before a chosen one. */
  private spread = 0;

  constructor(private readonly reader: QueueReader) {}

  /**
   * Waits until there may be a job. Returns at most `slots` jobs, which other workers may have taken
   * meanwhile.
   */
  async take(slots: number, own: OwnClaims, signal: AbortSignal): Promise<StoredJob[]> {
    if (performance.now() > this.oldAt || this.list.length === 0)
      await this.read(slots + this.spread + AHEAD, own, signal);
    const chosen: StoredJob[] = [];
    while (chosen.length < slots && this.list.length > 0) {
      const index = Math.floor(Math.random() * Math.min(this.list.length, this.spread + 1));
      chosen.push(...this.list.splice(index, 1));
    }
    return chosen;
  }

  /**
   * Workers that all claim the first jobs conflict. The more often that happens, the more jobs they choose
   * from.
   */
  onClaimed(failed: number, tried: number): void {
    if (failed * 4 > tried) {
      this.spread = Math.min(2 * this.spread + tried, SPREAD_MAX);
      this.list = [];
    } else if (failed === 0) {
      this.spread = Math.floor(this.spread * 0.9);
    }
  }

  private async read(wanted: number, own: OwnClaims, signal: AbortSignal): Promise<void> {
    const began = performance.now();
    const { free, revision } = await this.reader.find(wanted, own, signal);
    const now = performance.now();
    this.oldAt = now + Math.max(LIST_MS, LIST_SHARE * (now - began));
    this.list = free.length > 0 ? free : await this.reader.untilChanged(revision, own, signal);
  }
}
