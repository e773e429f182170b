// Where a log write runs. On a quick disk a write plus datasync takes about as long as handing it to a thread and back,
// so it is done on the main thread: less latency and less processor for one client, and requests that arrive meanwhile
// simply form the next batch. On a slow disk that would stall heartbeats and reads, so the write gets a thread. (So does a
// large batch on any disk, since there is enough to do meanwhile: driver.ts.)
//
// The choice follows a moving average of what syncs on the main thread took. Only those tell the disk's speed: a sync on
// a thread is timed with the hand-over and with whatever the loop was busy with when it ended. So after some syncs on a
// thread one is tried here again, at worst one slow sync in `RETRY_AFTER`.

import { QUICK_SYNC_MS } from "./limits.js";

/** Weight of the newest sample. */
const GAIN = 0.1;
/** On a busy machine one sync in a hundred takes some milliseconds, as the thread waits for a processor afterwards. That says nothing of the disk, so a
 *  sample counts as twice the limit at most. From this time on it is a stall, and counts whole. */
const STALL_MS = 20;
const RETRY_AFTER = 128;

export class SyncPolicy {
  /** Whether the main thread may wait for the next log write. */
  isQuick: boolean;
  private averageMs = 0;
  private onThread = 0;

  constructor(
    /** False pins every write to a thread: for members whose loop must never block. */
    private readonly allowed: boolean,
  ) {
    this.isQuick = allowed;
  }

  /** A write and sync on the main thread took this long. */
  observe(tookMs: number): void {
    this.onThread = 0;
    const sampleMs = tookMs < STALL_MS ? Math.min(tookMs, 2 * QUICK_SYNC_MS) : tookMs;
    this.averageMs += (sampleMs - this.averageMs) * GAIN;
    this.isQuick = this.allowed && this.averageMs < QUICK_SYNC_MS;
  }

  /** A write and sync ran on a thread because the disk is slow. */
  observeThread(): void {
    if (++this.onThread < RETRY_AFTER) return;
    // So near the limit that one slow sync ends the trial.
    this.averageMs = (1 - GAIN) * QUICK_SYNC_MS;
    this.isQuick = this.allowed;
  }
}
