// A queue worker's cached list of the jobs that no worker has taken, from which it chooses the next ones to
// run. The list is read again when it is empty or stale. When workers conflict over the first jobs, each
// chooses at random among more of them, which trades strict order for throughput.

import type { StoredJob } from "./keys.js";
import type { OwnClaims, QueueReader } from "./reader.js";

/** The list is used for at least this long. A new job of a higher priority may have to wait until then. */
const LIST_MS = 100;
/** A list that was slow to read is used for this many times as long as the read took. */
const LIST_SHARE = 10;
/** How many jobs are read beyond those that can start immediately. */
const AHEAD = 128;
/** The maximum number of jobs that a later one may overtake. */
const SPREAD_MAX = 500;

export class FreeJobs {
  private list: StoredJob[] = [];
  private oldAt = 0;
  /** How many free jobs a chosen one may currently overtake. */
  private spread = 0;

  constructor(private readonly reader: QueueReader) {}

  /**
   * Waits until there may be a job. Returns at most `slots` jobs, which other workers may have taken
   * meanwhile.
   */
  async choose(slots: number, own: OwnClaims, signal: AbortSignal): Promise<StoredJob[]> {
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
