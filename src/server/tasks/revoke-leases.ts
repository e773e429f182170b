// Revokes expired leases. Only the leader decides that a lease has expired, and it proposes the revocation
// like any other write. The proposal is tied to the leader's term, so a leader that has been deposed
// meanwhile revokes nothing. This task also proposes the checkpoints of long leases, and lets renewals wait
// for a revocation that is in progress.
//
// A member that does not run, because of a long request, a garbage collection or a frozen machine, reads no
// renewals. That time does not count against any lease. A large entry pauses every member, though not at the
// same time or for equally long, and a paused follower forwards no renewals. So such a pause lasts until the
// followers respond again. A large delete may pause only a follower, which has watchers that the leader does
// not know of, so silent followers are waited for after it too.

import type { Auth } from "#auth";
import type { Environment } from "#config";
import { type Lessor, PAUSE_MS_MIN, REVOKES_IN_FLIGHT_MAX } from "#lease";
import type { Store } from "#mvcc";
import { type LeaseId, Operation, type RpcError } from "#proto";
import { OutcomeCallbacks, type Replica, TICK_MS } from "#replica";
import type { Alarms } from "#state";
import type { Audited } from "../audit/audit-log.js";
import { outcomeOf } from "../audit/outcome.js";
import { proposeAsLeader } from "../own-requests.js";
import type { BackgroundTask } from "./background-task.js";

/** How long the followers may stay paused after this member, as a multiple of its own pause. */
const FOLLOWER_PAUSE_FACTOR = 3;
/** A silent follower may also be down, and no lease expires while it is waited for. */
const FOLLOWER_PAUSE_MS_MAX = 15_000;
/** About how many bytes of deleted values a member sends to its watchers in a millisecond. */
const SENT_BYTES_PER_MS = 64 * 1024;
/** About how many events of deleted keys it builds in a millisecond, with their previous values. */
const SENT_KEYS_PER_MS = 100;

interface Waiter {
  callback(): void;
  isAbandoned(): boolean;
}

export class RevokeLeases implements BackgroundTask {
  /** Renewals that wait for a lease to be gone. */
  private readonly waiting = new Map<LeaseId, Waiter[]>();
  /** The last time at which this member is known to have been running. */
  private awakeAtMs = Number.POSITIVE_INFINITY;
  /** The end of the last pause, and for how long after that a silent follower may still be paused. */
  private grace = { fromMs: 0, ms: 0 };
  private seenDeletedKeys = 0;

  constructor(
    private readonly leases: Lessor,
    private readonly store: Pick<Store, "keysOfLargeDeletes" | "logSpace">,
    private readonly alarms: Pick<Alarms, "corrupt">,
    private readonly auth: Pick<Auth, "ownIdentity">,
    private readonly replica: Replica,
    private readonly environment: Pick<Environment, "clock" | "config" | "logger"> & Audited,
  ) {}

  /**
   * Calls back once an expired lease is revoked, or once this member is no longer the leader. If the lease
   * does not exist, it calls back immediately.
   * @param isAbandoned ends the wait at the next tick. A revocation may not commit for hours.
   */
  onceGone(id: LeaseId, callback: () => void, isAbandoned: () => boolean): void {
    if (!this.leases.exists(id)) return callback();
    const waiters = this.waiting.get(id) ?? [];
    waiters.push({ callback, isAbandoned });
    this.waiting.set(id, waiters);
  }

  /**
   * Returns the current time, after extending the leases by a pause that has just ended. Whatever may find a
   * lease expired must take the time from here, because it can run before the first tick after a pause.
   */
  nowAfterPause(): number {
    const { clock } = this.environment;
    const nowMs = clock.now();
    const hasPaused = nowMs - this.awakeAtMs > PAUSE_MS_MIN;
    // One tick always counts, so that leases expire even on a member that pauses all the time.
    if (hasPaused) {
      this.leases.discountPause(this.awakeAtMs + TICK_MS, nowMs);
      const isShared = this.replica.statistics.longEntryAtMs > this.awakeAtMs;
      if (isShared) this.expectFollowerPause(nowMs - this.awakeAtMs, nowMs);
    }
    // Extending millions of leases must not count as the next pause.
    this.awakeAtMs = hasPaused ? clock.now() : nowMs;
    return nowMs;
  }

  /** A new leader knows all leases once it has applied an entry of its own term. */
  onApplied(): void {
    const { leases, replica } = this;
    if (this.waiting.size > 0) this.callBack((id) => !leases.exists(id));
    if (!leases.isPrimary && replica.isLeader && replica.hasAppliedInTerm)
      leases.promote(this.nowAfterPause(), this.environment.config.electionTimeoutMs);
  }

  onLeadership(): void {
    if (this.replica.isLeader) return;
    // The lessor is already demoted if the change of leader came together with a snapshot.
    if (this.leases.isPrimary) this.leases.demote();
    // Renewals that waited for a revocation by this member must ask the new leader.
    this.callBack(() => true);
  }

  onTick(): void {
    const nowMs = this.nowAfterPause();
    this.expectPauseOfDeletes(nowMs);
    if (this.isFollowerPaused(nowMs)) {
      this.leases.discountSilence(nowMs - TICK_MS, nowMs, Math.max(FOLLOWER_PAUSE_MS_MAX, this.grace.ms));
      this.awakeAtMs = this.environment.clock.now();
    }
    this.revokeExpired();
    this.proposeCheckpoints();
    this.releaseAbandoned();
  }

  /** @param keysMs the time for a known number of keys. Only the part that is a guess is limited. */
  private expectFollowerPause(pauseMs: number, nowMs: number, keysMs = 0): void {
    const msMax = Math.max(FOLLOWER_PAUSE_MS_MAX, FOLLOWER_PAUSE_FACTOR * keysMs);
    const ms = Math.min(FOLLOWER_PAUSE_FACTOR * (pauseMs + keysMs), msMax);
    if (nowMs + ms > this.grace.fromMs + this.grace.ms) this.grace = { fromMs: nowMs, ms };
  }

  /** This member has not read the deleted values, so it assumes the largest that they can have been. */
  private expectPauseOfDeletes(nowMs: number): void {
    const keys = this.store.keysOfLargeDeletes - this.seenDeletedKeys;
    if (keys === 0) return;
    this.seenDeletedKeys += keys;
    const bytes = Math.min(keys * this.environment.config.maxRequestBytes, this.store.logSpace);
    this.expectFollowerPause(bytes / SENT_BYTES_PER_MS, nowMs, keys / SENT_KEYS_PER_MS);
  }

  /** A follower that has been silent for longer than the grace period is down for another reason. */
  private isFollowerPaused(nowMs: number): boolean {
    const { fromMs, ms } = this.grace;
    if (nowMs >= fromMs + ms) return false;
    const { heartbeatIntervalMs } = this.environment.config;
    const { members } = this.replica.node.status();
    return members.some(({ silentTicks = 0 }) => silentTicks > 1 && silentTicks * heartbeatIntervalMs <= ms);
  }

  private callBack(isOver: (id: LeaseId) => boolean): void {
    for (const [id, waiters] of [...this.waiting]) {
      if (!isOver(id)) continue;
      this.waiting.delete(id);
      for (const { callback } of waiters) callback();
    }
  }

  private releaseAbandoned(): void {
    for (const [id, waiters] of this.waiting) {
      const kept: Waiter[] = [];
      this.waiting.set(id, kept);
      for (const waiter of waiters) {
        if (waiter.isAbandoned()) waiter.callback();
        else kept.push(waiter);
      }
      if (kept.length === 0) this.waiting.delete(id);
    }
  }

  private revokeExpired(): void {
    const expired = this.leases.expired(this.nowAfterPause(), REVOKES_IN_FLIGHT_MAX);
    // Only etcd 3.5 might apply the revocations (../api/early-denial.ts). The lessor lists them again later.
    if (this.alarms.corrupt) return;
    for (const id of expired) {
      const revocation = new OutcomeCallbacks(
        // The lease is gone, through this revocation or a client's. Others may have been waiting for a free
        // slot.
        ({ error }) => {
          if (error === undefined) this.audit(id, undefined);
          this.revokeExpired();
        },
        (error) => this.onRejected(id, error),
      );
      const request = Operation.LeaseRevoke.encode({ ID: id });
      const { caller } = this.auth.ownIdentity();
      this.replica.propose(Operation.LeaseRevoke, request, revocation, caller, true);
    }
  }

  /**
   * The lessor lists the lease again after a while. Trying the next one now would only fail in the same way.
   */
  private onRejected(id: LeaseId, error: RpcError): void {
    if (outcomeOf(error) === "unknown") this.audit(id, error);
    this.leases.revocationRefused(id, this.environment.clock.now());
    this.environment.logger.warn("failed to revoke lease", { "lease-id": id, error: error.message });
  }

  private audit(id: LeaseId, error: RpcError | undefined): void {
    const { auditLog } = this.environment;
    auditLog?.record("LeaseRevoke", "expiry", error, (line) => {
      line.id("lease", id);
      if (error === undefined) line.value("keys", auditLog.store.lastWrite.changes);
    });
  }

  /**
   * Replicates the remaining TTLs of long leases, if checkpoints are enabled. A lost checkpoint is proposed
   * again when it is next due.
   */
  private proposeCheckpoints(): void {
    const due = this.leases.dueCheckpoints(this.environment.clock.now());
    if (due.length === 0) return;
    const checkpoints = due.map(({ id, remainingTtl }) => ({ ID: id, remainingTTL: BigInt(remainingTtl) }));
    proposeAsLeader(this.replica, Operation.LeaseCheckpoint, { checkpoints });
  }
}
