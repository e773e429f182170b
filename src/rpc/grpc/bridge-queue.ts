// Decides when the bridged requests of one connection start (http-bridge.ts). A started one takes a hundred
// times the memory of one that waits. So while memory is tight, they start one at a time. Each start also
// takes a turn on the event loop, or a burst would make its own writes time out.

import type { MemoryBudget } from "#fairness";

interface Bridged {
  start(): void;
}

export class BridgeQueue {
  private readonly queued = new Set<Bridged>();
  /** The requests that were started since the last sweep, and whose response has not begun. */
  private readonly started = new Set<Bridged>();
  /** For how many sweeps requests have been queued without any response. */
  private silentSweeps = 0;
  private awaitsTurn = false;

  constructor(
    private readonly budget: MemoryBudget,
    private readonly turn: () => Promise<void>,
  ) {}

  add(request: Bridged): void {
    this.queued.add(request);
    this.startNext();
  }

  /** To be called when a request's response begins, and when it is closed. */
  remove(request: Bridged): void {
    this.queued.delete(request);
    if (this.started.delete(request)) this.silentSweeps = 0;
    this.startNext();
  }

  /** If no response comes, the started requests may be locks that wait for a queued one. So ever more start. */
  onSweep(): void {
    this.started.clear();
    this.silentSweeps = this.queued.size > 0 ? this.silentSweeps + 1 : 0;
    this.startNext();
  }

  private startNext(): void {
    if (this.awaitsTurn || this.queued.size === 0) return;
    if (this.budget.isTight && this.started.size >= 2 ** this.silentSweeps) return;
    this.awaitsTurn = true;
    void this.turn().then(() => {
      this.awaitsTurn = false;
      const [request] = this.queued;
      if (!this.queued.delete(request)) return;
      this.started.add(request);
      request.start();
      this.startNext();
    });
  }
}
