// A follower may have acknowledged entries that the leader has not applied: it may have committed them early, or
// they wait behind a long entry. They end at Raft's visible index. This file has the leader's rule for them:
//
//   A request waits until the leader has applied those of these entries that it depends on.
//
// The wait involves no other member and ends after half an election timeout, so it makes no request need a quorum.
// A revoked lease must never be reported as alive, so the users of `revokes` do a linearizable read instead.

import { type Auth, ROOT, ROOT_OPERATIONS } from "#auth";
import type { Timer } from "#base";
import type { Environment } from "#config";
import { EntryType, type LeaseId, Operation, ParsedRequest, parseRequest } from "#proto";
import type { Replica } from "#replica";

/** The entries that a request depends on: none, those that administer users and roles, or all. */
export type Need = "nothing" | "permissions" | "everything";

interface Waiting {
  onReady(): void;
}

export class LeaderLag {
  /** The log index of each lease's last revocation, and of the last entry that may change permissions. */
  private readonly revocations = new Map<LeaseId, number>();
  private authIndex = 0;
  private readonly request = new ParsedRequest();
  private scannedIndex = 0;
  /** The entries up to here have exceeded the timeout once, and delay no further request. */
  private overdueIndex = 0;
  private term = 0;
  /** The waiting requests, by the index that they need. */
  private readonly waits = new Map<number, { readonly timer: Timer; readonly requests: Waiting[] }>();

  constructor(
    private readonly replica: Pick<Replica, "appliedIndex" | "isLeader" | "isOnlyVoter" | "node">,
    private readonly auth: Pick<Auth, "users">,
    private readonly environment: Pick<Environment, "clock" | "config">,
  ) {}

  /** Returns the index that a request that arrives now must wait for, or 0. Every call asks this. */
  neededIndex(need: Need): number {
    const { replica } = this;
    if (need === "nothing" || replica.isOnlyVoter || !replica.isLeader) return 0;
    // Authentication cannot be enabled without the root user, so most clusters never scan for changes.
    if (need === "permissions" && this.auth.users.get(ROOT) === undefined) return 0;
    this.scan();
    const index = need === "everything" ? replica.node.visibleIndex : this.authIndex;
    return this.isAwaited(index) ? index : 0;
  }

  /** Whether a request must still wait for its `neededIndex`. */
  isAwaited(index: number): boolean {
    const { replica } = this;
    return index > replica.appliedIndex && index > this.overdueIndex && replica.isLeader;
  }

  /** Calls the request back once `index` is no longer awaited. */
  wait(index: number, request: Waiting): void {
    const { clock, config } = this.environment;
    const wait = this.waits.get(index) ?? {
      timer: clock.setTimer(config.electionTimeoutMs / 2, () => this.giveUp(index)),
      requests: [],
    };
    wait.requests.push(request);
    this.waits.set(index, wait);
  }

  /** Continues the requests whose wait is over. To be called after each turn of the Raft driver. */
  release(): void {
    if (this.waits.size === 0) return;
    for (const [index, { timer, requests }] of this.waits) {
      if (this.isAwaited(index)) continue;
      this.waits.delete(index);
      this.environment.clock.clearTimer(timer);
      for (const request of requests) request.onReady();
    }
  }

  /** Whether a revocation of the lease may be committed and is not applied. It may still be rejected. */
  revokes(id: LeaseId): boolean {
    this.scan();
    return (this.revocations.get(id) ?? 0) > this.replica.appliedIndex;
  }

  private giveUp(index: number): void {
    this.overdueIndex = Math.max(index, this.replica.node.visibleIndex);
    this.release();
  }

  private scan(): void {
    const { request, revocations } = this;
    const { appliedIndex, node } = this.replica;
    if (this.term !== node.term) {
      // Another leader may have replaced the entries that were only announced.
      revocations.clear();
      this.authIndex = this.scannedIndex = this.overdueIndex = 0;
      this.term = node.term;
    }
    const knownIndex = Math.max(appliedIndex, this.scannedIndex);
    if (knownIndex >= node.visibleIndex) return;
    for (const [id, index] of revocations) if (index <= appliedIndex) revocations.delete(id);
    for (const { type, data, index } of node.visibleAfter(knownIndex)) {
      if (type !== EntryType.Normal || data.length === 0) continue;
      parseRequest(data, request);
      if (request.field === Operation.LeaseRevoke.field)
        revocations.set(Operation.LeaseRevoke.decode(data, request.start, request.end).ID, index);
      else if (ROOT_OPERATIONS.has(request.field)) this.authIndex = index;
    }
    this.scannedIndex = node.visibleIndex;
  }
}
