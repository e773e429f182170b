// Limits the cost of the work in flight, and keeps the rest in a backlog, where it can still be reordered. A
// client that uses less than its share need not wait at all, because it may use a reserve above the limit.
//
// This is on the hot path: without a backlog, a request costs one `tryEnter` and one `leave` (see the put
// rows of `npm run bench`).

import { assert } from "#base";
import type { Account } from "./account.js";
import { Backlog, type BacklogLimits, type Work } from "./backlog.js";
import { WINDOW_MAX } from "./limits.js";

const UNBOUNDED = { length: Number.POSITIVE_INFINITY, bytes: Number.POSITIVE_INFINITY };

export class Gate {
  /** The cost of the work that has entered and not left. */
  inFlight = 0;
  /** Requests that had to wait, since the start. */
  delayed = 0;
  readonly backlog: Backlog;
  /** What was in flight after the last regular entry. One large request may have exceeded the limit by far. */
  private filled = 0;
  private isReleasing = false;

  /**
   * @param limit work enters while less than this is in flight
   * @param reserve what light clients may add to that
   * @param backlog not needed where the transport bounds the calls in flight
   */
  constructor(
    protected limit: number,
    protected reserve: number,
    backlog: BacklogLimits = UNBOUNDED,
  ) {
    this.backlog = new Backlog(backlog);
  }

  /** Lets work enter if it need not wait. The caller then starts it, and calls `leave` at its end. */
  tryEnter(account: Account, cost: number): boolean {
    const { backlog, inFlight, limit } = this;
    if (backlog.length === 0 && inFlight < limit) {
      backlog.forgive(account);
      this.filled = inFlight + cost;
    } else {
      const part = backlog.reserveFor(account, cost);
      if (part === 0 || inFlight >= Math.max(limit, this.filled) + part * this.reserve) return false;
    }
    backlog.charge(account, cost);
    this.inFlight += cost;
    return true;
  }

  /** Queues work that `tryEnter` has turned down. */
  enqueue(work: Work): void {
    if (this.backlog.offer(work)) this.delayed++;
  }

  /** Starts the work now, or queues it. */
  admit(work: Work): void {
    if (this.tryEnter(work.account, work.cost)) work.start();
    else this.enqueue(work);
  }

  /** Work has ended. Waiting work may start within this call. */
  leave(cost: number): void {
    this.inFlight -= cost;
    assert(this.inFlight >= 0, "no more leaves a gate than has entered it");
    if (this.backlog.length > 0) this.release(this.limit);
  }

  /** Whether the next work must wait, although there is room for it. */
  protected get isNextHeld(): boolean {
    return false;
  }

  /**
   * Starts waiting work while less than `limit` is in flight.
   * @returns whether any has started
   */
  protected release(limit: number): boolean {
    // Work that ends as soon as it starts comes back here, and could keep this loop going for seconds.
    if (this.isReleasing) return false;
    this.isReleasing = true;
    let started = 0;
    try {
      while (this.inFlight < limit && started < WINDOW_MAX && !this.isNextHeld) {
        const work = this.backlog.next();
        if (work === undefined) break;
        started += work.cost;
        this.inFlight += work.cost;
        this.filled = this.inFlight;
        work.start();
      }
    } finally {
      this.isReleasing = false;
    }
    return started > 0;
  }
}
