// Bounds how far a member may run ahead of its disk. The backlog is what it holds in memory only because the
// disk has not taken it yet: queued WAL writes, and applied changes that are not committed to the database.
//
// - A follower whose backlog is full drops the leader's appends, as if the network had lost them, until half
//   of the backlog is written. Once that makes it miss a commit it is "overrun": it can no longer serve its
//   clients, and sends them to other members until it has caught up.
// - A follower that catches up stops reading appends at half of the bound, while its disk works. A Go leader does
//   not limit the bytes in flight, and would send them all again after each drop.
// - A leader stops taking proposals at half of the bound, so that equally slow followers are never overrun.
//   Long before that, it lets proposals wait for its database, which keeps commits short under a flood of
//   writes. It does not wait for a disk that has stalled while the others keep working.
// - A leader also stops when as much waits for the disks of the others. Followers whose disks hang still
//   respond to heartbeats, so it stays the leader, and it cannot drop an entry that it has appended.

import type { Logger } from "#base";
import type { RaftMessage } from "#proto";
import type { RawNode } from "#raft";
import { DATABASE_STALL_MS, QUEUED_ENTRY_BYTES, WAL_HUNG_MS, WAL_STALL_MS } from "./limits.js";

/** A queue in front of the disk. */
export interface PendingWrites {
  readonly bytes: number;
  /** How long the oldest unfinished write has waited; 0 if there is none. */
  readonly pendingMs: number;
}

export class DiskBacklog {
  private isDropping = false;
  /** The highest commit index in the appends that were dropped, until this member has reached it. */
  private missedCommit = 0;

  constructor(
    private readonly wal: PendingWrites,
    private readonly database: PendingWrites & { readonly keepsUp: boolean },
    private readonly log: Pick<RawNode, "commitIndex" | "durableIndex" | "last" | "uncommittedBytes">,
    private readonly bytesMax: number,
    private readonly logger: Logger,
    private readonly heldLogBytes: () => number = () => 0,
  ) {}

  /** Entries that change little, such as transactions whose comparison fails, show only in the log that is held. */
  get bytes(): number {
    return Math.max(this.wal.bytes + this.database.bytes, this.heldLogBytes());
  }

  /** Whether this member has fallen behind the cluster because its backlog was full. */
  get isOverrun(): boolean {
    return this.missedCommit > 0;
  }

  /** Whether the backlog has reached the bound for a leader. */
  get stopsLeader(): boolean {
    return this.bytes >= this.bytesMax / 2;
  }

  /** Whether a leader's uncommitted entries have reached the same bound. */
  get awaitsQuorum(): boolean {
    const { commitIndex, last, uncommittedBytes } = this.log;
    return uncommittedBytes + (last.index - commitIndex) * QUEUED_ENTRY_BYTES >= this.bytesMax / 2;
  }

  /** Whether a leader may append new entries now. */
  get admitsProposals(): boolean {
    if (this.stopsLeader || this.awaitsQuorum) return false;
    return this.database.keepsUp || this.hasStalled;
  }

  /** Whether the backlog is large, but the disk is working it off. */
  get isWorthWaitingFor(): boolean {
    if (!this.stopsLeader) return false;
    const pendingMs = Math.max(this.wal.pendingMs, this.database.pendingMs);
    return pendingMs > 0 && pendingMs < WAL_HUNG_MS;
  }

  /** Decides whether Raft gets an append from the leader. */
  admitsAppend({ commit }: RaftMessage): boolean {
    this.isDropping = this.bytes >= (this.isDropping ? this.bytesMax / 2 : this.bytesMax);
    if (!this.isDropping) return true;
    if (commit <= Math.max(this.log.commitIndex, this.missedCommit)) return false;
    if (!this.isOverrun)
      this.logger.warn("the disk is too far behind; this member is not ready until it has caught up", {
        "backlog-bytes": this.bytes,
      });
    this.missedCommit = commit;
    return false;
  }

  /** To be called after entries or a snapshot were applied. */
  onApplied(appliedIndex: number): void {
    if (!this.isOverrun || appliedIndex < this.missedCommit) return;
    this.missedCommit = 0;
    this.logger.info("the disk has caught up; this member is ready again");
  }

  /** Whether the disk has stalled while those of a quorum keep working. */
  get hasStalled(): boolean {
    const { wal, database, log } = this;
    const quorumIsAhead = log.commitIndex > log.durableIndex;
    return (quorumIsAhead && wal.pendingMs >= WAL_STALL_MS) || database.pendingMs >= DATABASE_STALL_MS;
  }
}
