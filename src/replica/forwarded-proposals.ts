// The leader's queue for proposals that followers have forwarded. They wait here whenever the leader's own
// proposals have to wait too: during a leadership transfer, without a quorum, or while the database is
// behind.

import type { RaftMessage } from "#proto";
import { HELD_MESSAGES_MAX, PROPOSAL_BATCH_BYTES_MAX, REQUEST_TIMEOUT_MS } from "./limits.js";

interface Held {
  readonly message: RaftMessage;
  readonly since: number;
}

export class ForwardedProposals {
  private held: Held[] = [];

  get isEmpty(): boolean {
    return this.held.length === 0;
  }

  /** Queues a Prop message. @returns false if the queue is full */
  hold(message: RaftMessage, nowMs: number): boolean {
    if (this.held.length >= HELD_MESSAGES_MAX) return false;
    this.held.push({ message, since: nowMs });
    return true;
  }

  /** Drops the proposals that have timed out at their senders. They could overwrite later changes. */
  expire(nowMs: number): void {
    this.held = this.held.filter(({ since }) => since > nowMs - REQUEST_TIMEOUT_MS);
  }

  /** Removes and returns the oldest messages, as many as fit into one WAL write. */
  nextBatch(): RaftMessage[] {
    let count = 0;
    for (let bytes = 0; count < this.held.length && bytes < PROPOSAL_BATCH_BYTES_MAX; count++)
      for (const { data } of this.held[count].message.entries) bytes += data.length;
    return this.held.splice(0, count).map(({ message }) => message);
  }
}
