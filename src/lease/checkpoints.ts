// Lease checkpoints. Every few minutes the leader replicates the remaining TTL of each long lease, so that a
// new leader continues from there instead of restarting the full TTL. Without this, frequent elections could
// keep a lease alive forever. Only leases whose TTL exceeds the checkpoint interval are checkpointed.
//
// A renewal makes the last checkpoint too short, so the server clears the checkpoint through the log before
// it responds to the renewal. It does the same for a checkpoint that has been proposed but not yet applied.

import type { LeaseId } from "#proto";
import { FOREVER, type Lease } from "./lease.js";
import { CHECKPOINT_BATCH_MS, CHECKPOINTS_PER_BATCH_MAX } from "./limits.js";

/** Mirrors the LeaseCheckpoint message: a lease's remaining TTL in seconds. */
export interface LeaseCheckpoint {
  readonly id: LeaseId;
  readonly remainingTtl: number;
}

export class Checkpoints {
  private nextBatchMs = 0;

  constructor(private readonly intervalMs: number) {}

  /** Schedules a lease's next checkpoint, if its TTL is long enough to need one. */
  schedule(lease: Lease, nowMs: number): void {
    lease.checkpointMs = lease.effectiveTtl * 1000 > this.intervalMs ? nowMs + this.intervalMs : FOREVER;
  }

  /** Returns the checkpoints that are due, to be proposed as one entry. The list may be empty. */
  nextBatch(leases: Iterable<Lease>, nowMs: number): LeaseCheckpoint[] {
    const batch: LeaseCheckpoint[] = [];
    if (nowMs < this.nextBatchMs) return batch;
    this.nextBatchMs = nowMs + CHECKPOINT_BATCH_MS;
    for (const lease of leases) {
      if (lease.checkpointMs > nowMs) continue;
      // Check again after an interval in case this checkpoint is skipped or lost. Applying it reschedules the
      // lease.
      lease.checkpointMs = nowMs + this.intervalMs;
      const remainingTtl = Math.ceil((lease.expiryMs - nowMs) / 1000);
      // Skip a lease that has expired and is about to be revoked, or that still has its full TTL.
      if (remainingTtl <= 0 || remainingTtl >= lease.ttl) continue;
      lease.isCheckpointing = true;
      batch.push({ id: lease.id, remainingTtl });
      if (batch.length === CHECKPOINTS_PER_BATCH_MAX) break;
    }
    return batch;
  }
}
