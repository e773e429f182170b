// Keeps the writes of a connection in order while one of them waits to be measured. Connections do not wait for
// each other here.
//
// The transport bounds these writes, because they are calls in flight and count as request memory. A cancelled
// call no longer counts there, so the cancelled ones are dropped before HELD_SWEEP_COST can take their place.

import { type Account, costOf, type Work } from "#fairness";
import { HELD_SWEEP_COST } from "../limits.js";

export interface HeldWrite extends Pick<Work, "account" | "bytes" | "call"> {
  /** While true, this write and the later ones of its connection wait. */
  readonly isCatchingUp?: boolean;
  /** Makes the write independent of the buffer in which it arrived. */
  keepBody(): void;
  /** Passes the write on to the log's gate, or fails it if it is cancelled or rejected. */
  release(): void;
}

export class HeldWrites {
  private readonly queues = new Map<Account, HeldWrite[]>();
  private addedSinceSweep = 0;

  has(account: Account): boolean {
    return this.queues.size > 0 && this.queues.has(account);
  }

  /** Adds a write that is catching up, or whose connection has held writes. */
  add(write: HeldWrite): void {
    write.keepBody();
    const queue = this.queues.get(write.account) ?? [];
    this.queues.set(write.account, queue);
    queue.push(write);
    this.addedSinceSweep += costOf(write.bytes);
    if (this.addedSinceSweep >= HELD_SWEEP_COST) this.dropCancelled();
  }

  /** Releases the writes of a connection, up to the first that is catching up. */
  release(account: Account): void {
    const queue = this.queues.get(account) ?? [];
    while (queue.length > 0 && !queue[0].isCatchingUp) queue.shift()!.release();
    if (queue.length === 0) this.queues.delete(account);
  }

  /** To be called at every tick, because a cancelled write is never measured, and would hold up later ones. */
  dropCancelled(): void {
    this.addedSinceSweep = 0;
    for (const [account, queue] of this.queues) {
      const kept: HeldWrite[] = [];
      for (const write of queue) {
        if (write.call.cancelled) write.release();
        else kept.push(write);
      }
      this.queues.set(account, kept);
      this.release(account);
    }
  }
}
