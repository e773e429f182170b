// Holds the memory guard's latest result for the parts of a member that act on it. They only read it, so none of
// them measures memory or forces a collection. Without a guard, memory is always free.

import type { ClaimResult, FreeMemory } from "#base";
import { NO_PRESSURE, type Pressure } from "./pressure.js";

/** Right after many writes, tens of megabytes outlast a collection although other threads are about to free them. */
const PATIENCE_MS = 1000;
/** A claim that waits can miss samples while its client waits for a turn. This is longer than a rest (pacer.ts). */
const ABSENCE_MS_MAX = 500;

export class MemoryGauge implements FreeMemory {
  pressure: Pressure = NO_PRESSURE;
  /** The memory of the keys, as a part of what the limit leaves for them. It rejects nothing. */
  keysRatio = 0;
  /** Whether a claim has been left waiting since the last sample. */
  hasUnmeasuredClaim = false;
  /** Since when claims have been waiting, and when one was last seen. */
  private waiting: { readonly sinceMs: number; readonly seenMs: number } | undefined = undefined;
  /** What was free after the last collection. */
  private collectedFreeBytes = Number.POSITIVE_INFINITY;
  private claimedBytes = 0;
  private callbacks: (() => void)[] = [];

  claim(bytes: number): ClaimResult {
    const { collection, freeBytes, mayReject } = this.pressure;
    if (this.claimedBytes + bytes <= freeBytes) {
      this.claimedBytes += bytes;
      return "granted";
    }
    const waitedMs = collection.atMs - (this.waiting?.sinceMs ?? collection.atMs);
    // Another claim may have used up the patience. One that would fit without garbage goes on waiting.
    if (waitedMs >= PATIENCE_MS && bytes > this.collectedFreeBytes) return mayReject ? "denied" : "granted";
    this.hasUnmeasuredClaim = true;
    return "unmeasured";
  }

  /** Calls back once, after the guard's next sample. */
  afterSample(callback: () => void): void {
    this.callbacks.push(callback);
  }

  /** Only the guard calls this. */
  publish(pressure: Pressure): void {
    const { atMs, followsCollection, freeBytes } = pressure;
    if (this.hasUnmeasuredClaim) this.waiting = { sinceMs: this.waiting?.sinceMs ?? atMs, seenMs: atMs };
    else if (this.waiting !== undefined && atMs - this.waiting.seenMs > ABSENCE_MS_MAX)
      this.waiting = undefined;
    if (followsCollection) this.collectedFreeBytes = freeBytes;
    this.pressure = pressure;
    this.claimedBytes = 0;
    this.hasUnmeasuredClaim = false;
    for (const callback of this.callbacks.splice(0)) callback();
  }
}
