// Picks the client or connection that is served next, by start-time fair queuing (Goyal, Vin and Cheng,
// SIGCOMM 1996). Every competitor has a counter of the cost that it was served, and the waiting competitor
// with the lowest counter is next. The virtual time is the counter of the one that was picked last. A
// competitor that returns from idleness starts at most CREDIT behind the virtual time, so it goes first for a
// while but cannot save up.

import { CREDIT } from "./limits.js";

const NEW = Number.NEGATIVE_INFINITY;

export class Share {
  served = NEW;
  /** Position in the heap; -1 while it has nothing waiting. */
  position = -1;
}

export class Shares<T extends Share> {
  private virtualTime = 0;
  /** A binary min-heap by `served`. */
  private readonly heap: T[] = [];

  /** The waiting competitor that has been served least. */
  get first(): T | undefined {
    return this.heap[0];
  }

  /** Whether it has at least half of its credit left. */
  isLight(share: T): boolean {
    return share.position < 0 && share.served <= this.virtualTime - CREDIT / 2;
  }

  /** Service without competition is free, and restores the full credit. */
  forgive(share: T): void {
    share.served = this.virtualTime - CREDIT;
  }

  /** Makes it wait for its turn, unless it is waiting already. */
  add(share: T): void {
    if (share.position >= 0) return;
    this.limitCredit(share);
    this.heap.push(share);
    this.moveUp(share, this.heap.length - 1);
  }

  /** Starts the turn of `first`, which must exist. */
  pick(): T {
    const share = this.heap[0];
    if (share.served > this.virtualTime) this.virtualTime = share.served;
    return share;
  }

  charge(share: T, cost: number): void {
    if (share.position < 0) this.limitCredit(share);
    share.served += cost;
    if (share.position >= 0) this.moveDown(share, share.position);
  }

  /** Removes `first`, which has nothing waiting any more. */
  removeFirst(): void {
    const { heap } = this;
    const [first] = heap;
    const last = heap.pop()!;
    first.position = -1;
    if (last !== first) this.moveDown(last, 0);
  }

  /**
   * A newcomer gets half of the credit, so that a crowd of new connections does not overtake the known light
   * ones.
   */
  private limitCredit(share: T): void {
    if (share.served === NEW) share.served = this.virtualTime - CREDIT / 2;
    else share.served = Math.max(share.served, this.virtualTime - CREDIT);
  }

  private moveUp(share: T, from: number): void {
    let at = from;
    while (at > 0 && this.heap[(at - 1) >> 1].served > share.served) {
      this.place(this.heap[(at - 1) >> 1], at);
      at = (at - 1) >> 1;
    }
    this.place(share, at);
  }

  private moveDown(share: T, from: number): void {
    const { heap } = this;
    let at = from;
    for (let child = 2 * at + 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && heap[child + 1].served < heap[child].served) child++;
      if (heap[child].served > share.served) break;
      this.place(heap[child], at);
      at = child;
    }
    this.place(share, at);
  }

  private place(share: T, at: number): void {
    this.heap[at] = share;
    share.position = at;
  }
}
