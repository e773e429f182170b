// Ends the streams of clients that require a leader (metadata `hasleader`) when this member has none.
// Otherwise a partitioned member would let them wait forever. A new call is rejected immediately, but ending
// a stream costs its client more. So streams are ended only after three consecutive checks, an election
// timeout apart, have found no leader.

import type { Clock } from "#base";
import { ErrNoLeader, type RpcError } from "#proto";
import type { Replica, ReplicaHealth } from "#replica";

const LEADERLESS_MAX = 3;

export interface EndableStream {
  /** Fails the stream, which then removes itself from the guard. */
  end(error: RpcError): void;
}

export class LeaderGuard {
  private readonly streams = new Set<EndableStream>();
  /** The number of consecutive checks that found no leader. */
  private leaderless = 0;
  private isWatching = false;

  /** @param electionTimeoutMs the interval between two checks */
  constructor(
    private readonly replica: Pick<Replica, "hasLeader"> & { health: Pick<ReplicaHealth, "isOverrun"> },
    private readonly clock: Clock,
    private readonly electionTimeoutMs: number,
  ) {}

  add(stream: EndableStream): void {
    this.streams.add(stream);
    if (this.isWatching) return;
    this.leaderless = 0;
    this.watch();
  }

  remove(stream: EndableStream): void {
    this.streams.delete(stream);
  }

  private watch(): void {
    this.isWatching = true;
    this.clock.setTimer(this.electionTimeoutMs, () => this.check());
  }

  private check(): void {
    this.isWatching = false;
    if (this.streams.size === 0) return;
    // An overrun member receives no more entries, so its watchers would wait in vain too.
    this.leaderless = this.replica.hasLeader && !this.replica.health.isOverrun ? 0 : this.leaderless + 1;
    if (this.leaderless < LEADERLESS_MAX) return this.watch();
    for (const stream of [...this.streams]) stream.end(ErrNoLeader);
  }
}
