// Renews leases on the leader, which alone counts their time. A renewal does not go through the log, so it is right only while this
// member leads. After a pause, or without contact to the others, it has its leadership confirmed first.

import type { Clock } from "#base";
import type { Lessor } from "#lease";
import {
  ErrLeaseNotFound,
  ErrNoLeader,
  ErrNotLeader,
  ErrTimeout,
  type LeaseId,
  Operation,
  type Outcome,
  type RpcError,
} from "#proto";
import type { Replica } from "#replica";
import { confirmed, type Proposer, proposeOwn } from "../own-requests.js";
import type { RevokeLeases } from "../tasks/revoke-leases.js";

export class Renewals {
  constructor(
    private readonly leases: Lessor,
    private readonly replica: Pick<Replica, "isLeader" | "leadsForCertain" | "readableNow" | "read"> &
      Proposer,
    private readonly revokeLeases: Pick<RevokeLeases, "onceGone">,
    private readonly clock: Clock,
  ) {}

  /** The TTL in seconds of a lease that can be renewed without waiting, 0 for one that does not exist; undefined if `renew` has to wait. */
  renewAtOnce(id: LeaseId): number | undefined {
    const { leases, replica, clock } = this;
    if (!replica.leadsForCertain) return undefined;
    const outcome = leases.renew(id, clock.now());
    if (typeof outcome === "object") return outcome.ttl;
    return outcome === "not found" && replica.readableNow ? 0 : undefined;
  }

  /** @returns the TTL in seconds; ErrNotLeader where this member does not lead, ErrNoLeader once it has lost its quorum */
  async renew(id: LeaseId): Promise<Outcome<number>> {
    const { leases, replica, revokeLeases, clock } = this;
    let error: RpcError | undefined;
    /** This member has applied everything that can concern the lease. */
    let isCurrent = false;
    while (error === undefined && replica.isLeader) {
      if (!replica.leadsForCertain) {
        error = await confirmed(replica, false, true);
        // The confirmation came too late to be used. The other members are slow, so a second attempt would end the same.
        if (replica.isLeader && !replica.leadsForCertain) error ??= ErrTimeout;
        continue;
      }
      const outcome = leases.renew(id, clock.now());
      if (typeof outcome === "object") return { ok: true, value: outcome.ttl };
      if (outcome === "expired") await new Promise<void>((resolve) => revokeLeases.onceGone(id, resolve));
      else if (outcome === "checkpointed") error = await this.clearCheckpoint(id);
      else if (isCurrent || replica.readableNow)
        error = outcome === "not found" ? ErrLeaseNotFound : ErrNoLeader;
      else {
        // A new leader still has to apply what older ones left it, this grant perhaps.
        error = await confirmed(replica, true, true);
        isCurrent = true;
      }
    }
    return { ok: false, error: error ?? ErrNotLeader };
  }

  private clearCheckpoint(id: LeaseId): Promise<RpcError | undefined> {
    const checkpoints = [{ ID: id, remainingTTL: 0n }];
    return new Promise((resolve) =>
      proposeOwn(this.replica, Operation.LeaseCheckpoint, { checkpoints }, resolve),
    );
  }
}
