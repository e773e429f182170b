// Picks the client or connection that is served next, by start-time fair queuing (Goyal, Vin and Cheng,
// SIGCOMM 1996). Every competitor has a counter of the cost that it was served, and the waiting competitor
// with the lowest counter is next. The virtual time is the counter of the one that was picked last. A
// competitor that returns from idleness starts at most its credit behind the virtual time, so it goes first
// for a while but cannot save up.

import { QUANTUM } from "./limits.js";

const NEW = Number.NEGATIVE_INFINITY;

export class Share {
  served = NEW;
  wasCharged = false;
  /** Position in the heap; -1 while it has nothing waiting. */
  position = -1;
  /** The size of what it has waiting. */
  waitingBytes = 0;

  get isIdle(): boolean {
    return this.position < 0;
  }
}

export class Shares<T extends Share> {
  /** The waiting competitors, as a binary min-heap by `served`. */
  readonly heap: T[] = [];
  private virtualTime = 0;

  constructor(private readonly credit: number) {}

  /** Whether it is so far behind the others that work of this cost need not wait for them. */
  isLight(share: T, cost: number): boolean {
    return share.isIdle && cost <= this.credit && share.served <= this.virtualTime - QUANTUM;
  }

  /** Cancels a debt, because service without competition is free. */
  forgive(share: T): void {
    share.served = Math.min(this.startOf(share), this.virtualTime - 2 * QUANTUM);
  }

  /** Makes it wait for its turn, unless it is waiting already. */
  add(share: T): void {
    if (!share.isIdle) return;
    share.served = this.startOf(share);
    this.heap.push(share);
    this.moveUp(share, this.heap.length - 1);
  }

  /** Starts the turn of the competitor that has been served least. One must be waiting. */
  pick(): T {
    const share = this.heap[0];
    if (share.served > this.virtualTime) this.virtualTime = share.served;
    return share;
  }

  charge(share: T, cost: number): void {
    if (share.isIdle) share.served = this.startOf(share);
    // Newcomers start behind the virtual time, so an endless stream of them would otherwise stop it.
    if (!share.wasCharged && this.heap.length > 0)
      this.virtualTime += Math.min(cost, this.credit) / (this.heap.length + 1);
    share.wasCharged = true;
    share.served += cost;
    if (!share.isIdle) this.moveDown(share, share.position);
  }

  /** Removes a competitor that has nothing waiting any more. */
  remove(share: T): void {
    const { position } = share;
    const last = this.heap.pop()!;
    share.position = -1;
    if (last === share) return;
    this.moveUp(last, position);
    this.moveDown(last, last.position);
  }

  /** A newcomer gets little credit, so that a crowd of them does not overtake the known light competitors. */
  private startOf({ served }: T): number {
    return served === NEW ? this.virtualTime - QUANTUM : Math.max(served, this.virtualTime - this.credit);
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
