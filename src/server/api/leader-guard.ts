// Streams whose clients insist on a leader (metadata `hasleader`): a member that is cut off from its cluster would let them wait forever. A
// call is refused at once when there is no leader; ending a stream costs its client more, so a stream is ended only when this member has
// looked for a leader three times, an election timeout apart, and found none.

import type { Clock } from "#base";
import { ErrNoLeader, type RpcError } from "#proto";
import type { Replica } from "#replica";

const LEADERLESS_MAX = 3;

export interface EndableStream {
  /** Ends with an error, and takes itself out of the guard. */
  end(error: RpcError): void;
}

export class LeaderGuard {
  private readonly intervalMs: number;
  private readonly streams = new Set<EndableStream>();
  /** Looks in a row that found no leader. */
  private leaderless = 0;
  private isWatching = false;

  /** @param electionTimeoutMs the pause between two looks */
  constructor(
    private readonly replica: Pick<Replica, "hasLeader" | "isOverrun">,
    private readonly clock: Clock,
    electionTimeoutMs: number,
  ) {
    this.intervalMs = electionTimeoutMs;
  }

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
    this.clock.setTimer(this.intervalMs, () => this.look());
  }

  private look(): void {
    this.isWatching = false;
    if (this.streams.size === 0) return;
    // An overrun member receives no more entries, so its watchers would wait in vain too.
    this.leaderless = this.replica.hasLeader && !this.replica.isOverrun ? 0 : this.leaderless + 1;
    if (this.leaderless < LEADERLESS_MAX) return this.watch();
    for (const stream of [...this.streams]) stream.end(ErrNoLeader);
  }
}
