// Judges whether a member keeps up with its cluster and whether its disks work. Health checks, metrics and the
// choice of a leader rely on it.

import type { Committer } from "./committer.js";
import type { RaftDriver } from "./driver.js";
import { DATABASE_HUNG_MS, DATABASE_STALL_MS, REQUEST_TIMEOUT_MS, TICK_MS, WAL_HUNG_MS } from "./limits.js";

export class ReplicaHealth {
  /** For how many ticks the commit index has stayed at `quietAtIndex`, and for how many of them writes waited. */
  private quietTicks = 0;
  private stuckTicks = 0;
  private quietAtIndex = 0;

  constructor(
    private readonly driver: RaftDriver,
    private readonly committer: Committer,
    private readonly replica: { readonly hasLeader: boolean; readonly isOnlyVoter: boolean },
  ) {}

  /** Whether the cluster may have committed entries long ago that this member has not applied yet. */
  get mayBeBehind(): boolean {
    const { hasLeader, isOnlyVoter } = this.replica;
    return !isOnlyVoter && (!hasLeader || this.committer.appliedIndex < this.driver.catchUpIndex);
  }

  /** The disk is so far behind that this member no longer follows the leader (disk-backlog.ts). */
  get isOverrun(): boolean {
    return this.driver.backlog.isOverrun;
  }

  /**
   * Whether writes have waited for a request's timeout and none was committed, as when the disks of a quorum
   * hang. Reads do not show that, because they need no disk.
   */
  get isStuck(): boolean {
    return this.stuckTicks * TICK_MS >= REQUEST_TIMEOUT_MS;
  }

  /** Whether nothing was committed for a request's timeout, even if only because no client writes. */
  get isQuiet(): boolean {
    return this.quietTicks * TICK_MS >= REQUEST_TIMEOUT_MS;
  }

  /** Whether a database commit has been pending for long. */
  get isDatabaseStalled(): boolean {
    return this.committer.pendingMs >= DATABASE_STALL_MS;
  }

  /** Writes to the WAL, and resolves to false if its disk hangs, or that of the database, which may be another. */
  async probeDisk(): Promise<boolean> {
    if (this.isOverrun || this.committer.pendingMs >= DATABASE_HUNG_MS) return false;
    return this.driver.appends.probe(WAL_HUNG_MS);
  }

  /** To be called every `TICK_MS`. */
  tick(): void {
    const { commitIndex, last, isLeader } = this.driver.node;
    const areWritesWaiting = last.index > commitIndex || (isLeader && this.driver.backlog.stopsLeader);
    this.quietTicks = commitIndex === this.quietAtIndex ? this.quietTicks + 1 : 0;
    this.stuckTicks = areWritesWaiting && this.quietTicks > 0 ? this.stuckTicks + 1 : 0;
    this.quietAtIndex = commitIndex;
  }
}
