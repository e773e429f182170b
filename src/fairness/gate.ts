// Admission control for a FIFO pipeline, such as the Raft log. The gate limits the work in flight to a window
// (window.ts), and keeps the backlog in a fair queue (fair-queue.ts), where requests can still be reordered.
// A client that uses less than its share need not wait at all, because it may exceed the window.
//
// This is on the hot path: without a backlog, a request costs one `tryEnter` and one `leave` (see the put
// rows of `npm run bench`).

import { Company } from "./company.js";
import { FairQueue, type Flow, type Work } from "./fair-queue.js";
import { OVERDRAFT_MIN, WAITING_COST_MAX, WINDOW_MIN } from "./limits.js";
import type { AdaptiveWindow } from "./window.js";

export class Gate {
  /** The cost of the work that has entered and not left. */
  inFlight = 0;
  /** Requests that had to wait, since the start. */
  delayed = 0;
  readonly company = new Company();
  private readonly queue = new FairQueue();
  /** When the backlog last moved, or began. */
  private progressMs = 0;
  private isReleasing = false;
  private isPaused = false;

  /** @param stallMs if the backlog does not move for this long, the gate opens: see `release` */
  constructor(
    readonly window: AdaptiveWindow,
    private readonly stallMs: number,
  ) {}

  /** How many requests wait. */
  get waiting(): number {
    return this.queue.length;
  }

  /**
   * Lets work enter if it need not wait. The caller then starts it, and calls `leave` or `abort` at its end.
   */
  tryEnter(flow: Flow, cost: number): boolean {
    const { inFlight, queue } = this;
    const { size, limit } = this.window;
    this.company.note(flow.demand, cost, inFlight >= WINDOW_MIN);
    if (queue.length === 0 && inFlight < limit && !this.isPaused) queue.forgive(flow);
    else if (inFlight < size + Math.max(size, OVERDRAFT_MIN) && queue.isLight(flow)) queue.charge(flow, cost);
    else return false;
    this.inFlight += cost;
    return true;
  }

  /** Queues work that `tryEnter` has turned down. @returns false if the backlog is full */
  enqueue(flow: Flow, work: Work, nowMs: number): boolean {
    const { queue } = this;
    if (queue.cost >= WAITING_COST_MAX && flow.waiting.length > 0) return false;
    if (queue.length === 0) this.progressMs = nowMs;
    queue.push(flow, work);
    this.delayed++;
    return true;
  }

  /** Work that entered at `enteredMs` has succeeded. Waiting work may start within this call. */
  leave(cost: number, enteredMs: number, nowMs: number): void {
    this.window.observe(cost, nowMs - enteredMs, this.inFlight, nowMs);
    this.abort(cost, nowMs);
  }

  /** As `leave`, for work that has failed. Its latency says nothing about the pipeline. */
  abort(cost: number, nowMs: number): void {
    this.inFlight -= cost;
    if (this.queue.length > 0) this.release(nowMs);
  }

  /**
   * While paused, only light clients enter. For a bottleneck behind the pipeline, which its latency does not
   * show.
   */
  setPaused(isPaused: boolean, nowMs: number): void {
    this.isPaused = isPaused;
    this.release(nowMs);
  }

  /** Lets the whole backlog enter, because the pipeline is known to have stalled. */
  open(nowMs: number): void {
    this.progressMs = Number.NEGATIVE_INFINITY;
    this.release(nowMs);
  }

  /** To be called a few times per second. */
  tick(nowMs: number): void {
    this.company.tick(nowMs);
    this.window.advance(nowMs);
    this.window.isAlone = this.company.isAlone;
    this.release(nowMs);
  }

  /**
   * Starts waiting work while the window has space. When the pipeline has stalled, as during an election, the
   * whole backlog enters, so that requests get their usual timeouts and errors at the usual time.
   */
  private release(nowMs: number): void {
    // Work that fails as soon as it starts comes back here.
    if (this.isReleasing) return;
    const isStalled = nowMs - this.progressMs >= this.stallMs;
    const limit = isStalled ? Number.POSITIVE_INFINITY : this.isPaused ? 0 : this.window.limit;
    if (this.inFlight >= limit) return;
    this.progressMs = nowMs;
    this.isReleasing = true;
    try {
      while (this.queue.length > 0 && this.inFlight < limit) this.startBatch();
    } finally {
      this.isReleasing = false;
    }
  }

  private startBatch(): void {
    const batch: Work[] = [];
    this.queue.takeBatch(batch);
    for (const work of batch) {
      if (work.isAbandoned) work.drop();
      else {
        this.inFlight += work.cost;
        work.start();
      }
    }
  }
}
