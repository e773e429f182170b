// The lease manager, called the lessor as in etcd, holds this member's copy of the cluster's leases. Grants,
// revocations and checkpoints arrive through the Raft log and are applied identically on every member.
//
// Only the primary, which is the Raft leader, tracks expiry. On the other members leases never expire. A new
// leader does not know how much of each TTL has elapsed, so it restarts every lease with its full TTL (or the
// checkpointed remainder) plus an election timeout. Keys therefore live for at least their TTL, and somewhat
// longer if the leader changes. After a transfer, the previous leader reports what had remained (`inherit`).
//
// The current time is passed in, as milliseconds on a monotonic clock. Leases are persisted in the `lease`
// bucket, but their attached keys are not. Each key records its lease, so the store reattaches the keys when
// it is restored.

import { exponentialBounds, Histogram } from "#base";
import {
  ErrLeaseExist,
  ErrLeaseNotFound,
  ErrLeaseTTLTooLarge,
  type LeaseId,
  NO_LEASE,
  type Outcome,
} from "#proto";
import { Checkpoints, type LeaseCheckpoint } from "./checkpoints.js";
import { Expiry } from "./expiry.js";
import { attachedBytes, FOREVER, Lease, type LeaseKeys } from "./lease.js";
import {
  CHECKPOINT_INTERVAL_MS,
  EXPIRED_PER_PASS_MAX,
  SPREAD_FROM,
  SPREAD_PER_SECOND,
  TTL_SECONDS_MAX,
} from "./limits.js";
import { decodeLease, encodeLease, leaseKey } from "./record.js";

/** The subset of the backend interface that the lessor uses. */
export interface LeaseBackend {
  put(bucket: "lease", key: Uint8Array, value: Uint8Array): void;
  delete(bucket: "lease", key: Uint8Array): void;
  scan(bucket: "lease", visit: (key: Uint8Array, value: Uint8Array) => boolean | undefined): void;
}

export interface LessorOptions {
  /** The minimum TTL in seconds. See `ttlSecondsMin`. */
  readonly ttlMin: number;
  /** How long to wait for a proposed revocation to be applied before retrying it. */
  readonly revokeRetryMs: number;
  /** The LeaseCheckpoint feature gate: the primary proposes checkpoints. */
  readonly checkpoints: boolean;
  readonly checkpointIntervalMs?: number;
  /**
   * Returns true if checkpoints are persisted, which the LeaseCheckpointPersist feature gate or cluster
   * version 3.6 enables. It must give the same result on all members at the same log index.
   */
  readonly storesCheckpoints: () => boolean;
}

/** The Raft timing settings, which must be the same on all members. */
export interface ElectionTimes {
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
}

/**
 * Returns the minimum TTL in seconds, chosen so that a lease outlives an election. It is stored in leases, so
 * all members must round it in the same way.
 */
export function ttlSecondsMin({ electionTimeoutMs, heartbeatIntervalMs }: ElectionTimes): number {
  const electionTicks = Math.floor(electionTimeoutMs / heartbeatIntervalMs);
  return Math.ceil((Math.floor((3 * electionTicks) / 2) * heartbeatIntervalMs) / 1000);
}

/**
 * The reason why a lease was not renewed. Two of them need further action from the caller:
 * - `expired`: the lease is being revoked. Respond with "not found" once the revocation has been applied.
 * - `checkpointed`: the lease has a checkpoint, or one is in flight. Apply a checkpoint with a remaining TTL
 *   of 0 to clear it, and then retry.
 */
export type RenewFailure = "not found" | "not primary" | "expired" | "checkpointed";

export class Lessor {
  isPrimary = false;

  // Counters for metrics.
  grantedTotal = 0;
  revokedTotal = 0;
  renewedTotal = 0;
  /** The approximate memory of the copies that the leases keep of their keys. */
  keyBytes = 0;
  /** The distribution of granted TTLs, in seconds. */
  readonly grantedTtls = new Histogram(exponentialBounds(1, 2, 24));
  private readonly leases = new Map<LeaseId, Lease>();
  private readonly expiry: Expiry;
  private readonly checkpoints: Checkpoints;

  constructor(
    private readonly backend: LeaseBackend,
    private readonly options: LessorOptions,
  ) {
    this.expiry = new Expiry(options.revokeRetryMs);
    this.checkpoints = new Checkpoints(options.checkpointIntervalMs ?? CHECKPOINT_INTERVAL_MS);
  }

  get size(): number {
    return this.leases.size;
  }

  /** The number of leases without keys, for the metrics. It visits every lease. */
  countWithoutKeys(): number {
    let count = 0;
    for (const lease of this.leases.values()) if (!lease.hasKeys) count++;
    return count;
  }

  get expiredTotal(): number {
    return this.expiry.expiredTotal;
  }

  /**
   * Reloads all leases from the backend. Afterwards the member is not the primary.
   * @param keys without it, the keys must be reattached
   */
  restore(keys?: LeaseKeys): void {
    this.demote();
    for (const { grantee } of this.leases.values()) grantee?.countLeases(-1);
    this.leases.clear();
    this.keyBytes = keys?.bytes ?? 0;
    this.backend.scan("lease", (_key, value) => {
      const lease = decodeLease(value, this.options.ttlMin);
      lease.keySet = keys?.byLease.get(lease.id);
      this.leases.set(lease.id, lease);
      return true;
    });
  }

  // Changes that are applied from the Raft log.

  /**
   * Grants a lease with the requested `ttl` in seconds. Returns the actual TTL, which is raised to the
   * minimum if necessary.
   */
  grant(id: LeaseId, ttl: number, nowMs: number, index = 0): Outcome<number> {
    if (id === NO_LEASE) return { ok: false, error: ErrLeaseNotFound };
    if (ttl > TTL_SECONDS_MAX) return { ok: false, error: ErrLeaseTTLTooLarge };
    if (this.leases.has(id)) return { ok: false, error: ErrLeaseExist };
    const lease = new Lease(id, Math.max(ttl, this.options.ttlMin), 0);
    lease.grantIndex = index;
    this.leases.set(id, lease);
    if (this.isPrimary) this.refresh(lease, 0, nowMs);
    this.persist(lease);
    this.grantedTotal++;
    this.grantedTtls.observe(lease.ttl);
    return { ok: true, value: lease.ttl };
  }

  /** Removes a lease, once the store has deleted its keys. Returns it, or undefined if it does not exist. */
  revoke(id: LeaseId): Lease | undefined {
    const lease = this.leases.get(id);
    if (lease === undefined) return undefined;
    this.leases.delete(id);
    lease.grantee?.countLeases(-1);
    this.expiry.forget(lease);
    this.backend.delete("lease", leaseKey(id));
    this.revokedTotal++;
    return lease;
  }

  /**
   * Applies a checkpoint. A `remainingTtl` of 0 clears the checkpoint. Returns false if the lease does not
   * exist.
   */
  checkpoint(id: LeaseId, remainingTtl: number, nowMs: number): boolean {
    const lease = this.leases.get(id);
    if (lease === undefined) return false;
    lease.remainingTtl = remainingTtl;
    lease.isCheckpointing = false;
    if (this.options.storesCheckpoints()) this.persist(lease);
    if (this.isPrimary && this.options.checkpoints) this.checkpoints.schedule(lease, nowMs);
    return true;
  }

  // The store calls these methods to attach keys to leases.

  exists(id: LeaseId): boolean {
    return this.leases.has(id);
  }

  attach(id: LeaseId, key: Uint8Array): void {
    if (this.leases.get(id)?.attach(key)) this.keyBytes += attachedBytes(key);
  }

  detach(id: LeaseId, key: Uint8Array): void {
    if (this.leases.get(id)?.detach(key)) this.keyBytes -= attachedBytes(key);
  }

  // Client requests.

  /** Resets a lease to its full TTL. Only the primary can do this. */
  renew(id: LeaseId, nowMs: number): Lease | RenewFailure {
    if (!this.isPrimary) return "not primary";
    const lease = this.leases.get(id);
    if (lease === undefined) return "not found";
    if (lease.expiryMs <= nowMs) return "expired";
    if (lease.remainingTtl > 0 || lease.isCheckpointing) {
      // Postpone the next checkpoint, so that it cannot follow the entry that clears this one.
      if (this.options.checkpoints) this.checkpoints.schedule(lease, nowMs);
      return "checkpointed";
    }
    this.refresh(lease, 0, nowMs);
    lease.isPromised = true;
    this.renewedTotal++;
    return lease;
  }

  lookup(id: LeaseId): Lease | undefined {
    return this.leases.get(id);
  }

  /**
   * Returns the remaining TTL in whole seconds, or 0 if the lease has expired but is not yet revoked. It is
   * meaningful only on the primary. The client may rely on the result, so `inherit` no longer shortens the lease.
   */
  timeToLive(lease: Lease, nowMs: number): number {
    lease.isPromised = true;
    return Math.max(0, Math.floor((lease.expiryMs - nowMs) / 1000));
  }

  /**
   * Returns all lease IDs, soonest expiry first. On a member that is not the primary, they are sorted by ID.
   */
  list(): LeaseId[] {
    return Array.from(this.leases.values())
      .sort((a, b) => (a.expiryMs === b.expiryMs ? byId(a, b) : a.expiryMs - b.expiryMs))
      .map(({ id }) => id);
  }

  // Leadership changes and expiry.

  /** Makes this member the primary. Every lease restarts its TTL, extended by `extendMs`. */
  promote(nowMs: number, extendMs: number): void {
    this.isPrimary = true;
    this.expiry.clear();
    for (const lease of this.leases.values()) {
      // A checkpoint that an earlier leader proposed has been either applied or lost.
      lease.isCheckpointing = false;
      lease.isPromised = false;
      this.refresh(lease, extendMs, nowMs);
    }
    if (this.leases.size < SPREAD_FROM) return;
    // All leases with the same TTL would now expire at once, and their revocations would crowd out other
    // requests. Spread them out: each lease expires at least one second after the one that is
    // SPREAD_PER_SECOND places before it. Ties are not broken by ID, because comparing a million IDs takes
    // seconds, long enough for the other members to elect a new leader.
    const sorted = Array.from(this.leases.values()).sort((a, b) => a.expiryMs - b.expiryMs);
    for (let i = SPREAD_PER_SECOND; i < sorted.length; i++) {
      const soonest = sorted[i - SPREAD_PER_SECOND].expiryMs + 1000;
      if (sorted[i].expiryMs < soonest) this.expiry.schedule(sorted[i], soonest);
    }
  }

  /** Returns what is left of each TTL, rounded up, for the next primary. */
  remainingTtls(nowMs: number): LeaseCheckpoint[] {
    return Array.from(this.leases.values(), ({ id, expiryMs }) => ({
      id,
      remainingTtl: Math.max(0, Math.ceil((expiryMs - nowMs) / 1000)),
    }));
  }

  /**
   * Shortens the TTLs that `promote` has restarted to what the previous primary had left, counted from `fromMs`.
   * @param appliedIndex the last entry that it had applied
   */
  inherit(ttls: readonly LeaseCheckpoint[], appliedIndex: number, fromMs: number): void {
    for (const { id, remainingTtl } of ttls) {
      const lease = this.leases.get(id);
      if (lease === undefined || lease.isPromised || lease.grantIndex > appliedIndex) continue;
      lease.expiryMs = Math.min(lease.expiryMs, fromMs + remainingTtl * 1000);
    }
  }

  /** Stops being the primary. Leases no longer expire on this member, and it proposes no revocations. */
  demote(): void {
    this.isPrimary = false;
    this.expiry.clear();
    for (const lease of this.leases.values()) lease.expiryMs = FOREVER;
  }

  /**
   * Gives back the time from `fromMs` to `nowMs`, during which this member could not read renewals. A lease
   * that had expired before stays expired, and none gets more than its TTL.
   */
  discountPause(fromMs: number, nowMs: number): void {
    if (!this.isPrimary) return;
    for (const lease of this.leases.values()) this.giveBack(lease, fromMs, nowMs);
  }

  /**
   * Returns the leases whose revocation should be proposed now. Call it on every tick, and again after a
   * revocation was applied. A returned lease counts as in flight until `revoke` is called or the retry
   * timeout passes.
   */
  expired(nowMs: number, limit = EXPIRED_PER_PASS_MAX): LeaseId[] {
    return this.isPrimary ? this.expiry.nextBatch(this.leases.values(), nowMs, limit) : [];
  }

  /** Records that a revocation returned by `expired` was rejected, so that it is retried soon. */
  revocationRefused(id: LeaseId, nowMs: number): void {
    const lease = this.leases.get(id);
    if (lease !== undefined) this.expiry.rejected(lease, nowMs);
  }

  /** Returns the checkpoints to propose now, as one entry. Call it on every tick. */
  dueCheckpoints(nowMs: number): LeaseCheckpoint[] {
    return this.isPrimary && this.options.checkpoints
      ? this.checkpoints.nextBatch(this.leases.values(), nowMs)
      : [];
  }

  /** Returns a short, deterministic description with one line per lease, sorted by ID. */
  describe(nowMs: number): string {
    const sorted = Array.from(this.leases.values()).sort(byId);
    const lines = sorted.map((lease) => `\n  ${lease.describe(nowMs)}`);
    return `${this.isPrimary ? "primary" : "not primary"} leases=${this.leases.size}${lines.join("")}`;
  }

  private giveBack(lease: Lease, fromMs: number, nowMs: number): void {
    if (lease.expiryMs <= fromMs) return;
    const atMs = nowMs + Math.min(lease.expiryMs - fromMs, lease.effectiveTtl * 1000);
    if (atMs > lease.expiryMs) this.expiry.schedule(lease, atMs);
  }

  private refresh(lease: Lease, extendMs: number, nowMs: number): void {
    this.expiry.schedule(lease, nowMs + extendMs + lease.effectiveTtl * 1000);
    if (this.options.checkpoints) this.checkpoints.schedule(lease, nowMs);
  }

  private persist(lease: Lease): void {
    this.backend.put("lease", leaseKey(lease.id), encodeLease(lease));
  }
}

function byId(a: Lease, b: Lease): number {
  return a.id < b.id ? -1 : a.id > b.id ? 1 : 0;
}
