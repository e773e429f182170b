// Ends expired leases. Only the leader judges a lease expired, and it does so by proposing a revocation like any other write:
// the entry carries the proposer's term through raft, so a leader that was deposed meanwhile revokes nothing. The same duty
// proposes the checkpoints of long leases, and lets renewals wait for a revocation that is under way.

import type { Auth } from "#auth";
import type { Environment } from "#config";
import { type Lessor, REVOKES_IN_FLIGHT_MAX } from "#lease";
import { type LeaseId, Operation, type RpcError } from "#proto";
import { OutcomeCallbacks, type Replica } from "#replica";
import { proposeAsLeader } from "../own-requests.js";
import type { BackgroundTask } from "./background-task.js";

export class RevokeLeases implements BackgroundTask {
  /** Callbacks that wait for a lease to be gone. */
  private readonly waiting = new Map<LeaseId, (() => void)[]>();

  constructor(
    private readonly leases: Lessor,
    private readonly auth: Pick<Auth, "ownIdentity">,
    private readonly replica: Replica,
    private readonly environment: Pick<Environment, "clock" | "config" | "logger">,
  ) {}

  /** Calls back once a lease that has expired is revoked, or once this member no longer leads; at once if it is gone. */
  onceGone(id: LeaseId, callback: () => void): void {
    if (!this.leases.exists(id)) return callback();
    const callbacks = this.waiting.get(id);
    if (callbacks === undefined) this.waiting.set(id, [callback]);
    else callbacks.push(callback);
  }

  /** A new leader knows every lease that there is once it has applied an entry of its own term. */
  onApplied(): void {
    const { leases, replica } = this;
    const { clock, config } = this.environment;
    if (this.waiting.size > 0) this.callBack((id) => !leases.exists(id));
    if (!leases.isPrimary && replica.isLeader && replica.hasAppliedInTerm)
      leases.promote(clock.now(), config.electionTimeoutMs);
  }

  onLeadership(): void {
    if (this.replica.isLeader) return;
    // The lessor is not primary any more if the news came with a database image.
    if (this.leases.isPrimary) this.leases.demote();
    // Renewals that waited for a revocation by this member must ask the new leader.
    this.callBack(() => true);
  }

  onTick(): void {
    this.revokeExpired();
    this.proposeCheckpoints();
  }

  private callBack(isOver: (id: LeaseId) => boolean): void {
    for (const [id, callbacks] of [...this.waiting]) {
      if (!isOver(id)) continue;
      this.waiting.delete(id);
      for (const callback of callbacks) callback();
    }
  }

  private revokeExpired(): void {
    for (const id of this.leases.expired(this.environment.clock.now(), REVOKES_IN_FLIGHT_MAX)) {
      const revocation = new OutcomeCallbacks(
        // The lease is gone, by this revocation or, if that was refused, by a client's. More may have been waiting for a place.
        () => this.revokeExpired(),
        (error) => this.onRefused(id, error),
      );
      const request = Operation.LeaseRevoke.encode({ ID: id });
      const { caller } = this.auth.ownIdentity();
      this.replica.propose(Operation.LeaseRevoke, request, revocation, caller, true);
    }
  }

  /** The lessor lists the lease again after a while; trying the next one at once would only meet the same refusal. */
  private onRefused(id: LeaseId, error: RpcError): void {
    this.leases.revocationRefused(id, this.environment.clock.now());
    this.environment.logger.warn("failed to revoke lease", { "lease-id": id, error: error.message });
  }

  /** Tells the other members how much is left of long leases, if checkpoints are on. A lost one is repeated when next due. */
  private proposeCheckpoints(): void {
    const due = this.leases.dueCheckpoints(this.environment.clock.now());
    if (due.length === 0) return;
    const checkpoints = due.map(({ id, remainingTtl }) => ({ ID: id, remainingTTL: BigInt(remainingTtl) }));
    proposeAsLeader(this.replica, Operation.LeaseCheckpoint, { checkpoints });
  }
}
