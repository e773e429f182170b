// Decides when the bridged requests of one connection start (http-bridge.ts). A started one takes a hundred
// times the memory of one that waits. So while memory is tight, they start one at a time.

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

  constructor(private readonly budget: MemoryBudget) {}

  add(request: Bridged): void {
    this.queued.add(request);
    this.start(1);
  }

  /** To be called when a request's response begins, and when it is closed. */
  remove(request: Bridged): void {
    this.queued.delete(request);
    if (this.started.delete(request)) this.silentSweeps = 0;
    if (this.queued.size > 0) queueMicrotask(() => this.start(1));
  }

  /** If no response comes, the started requests may be locks that wait for a queued one. So ever more start. */
  onSweep(): void {
    this.started.clear();
    this.silentSweeps = this.queued.size > 0 ? this.silentSweeps + 1 : 0;
    this.start(2 ** this.silentSweeps);
  }

  private start(startedMin: number): void {
    for (const request of this.queued) {
      if (this.budget.isTight && this.started.size >= startedMin) return;
      this.queued.delete(request);
      this.started.add(request);
      request.start();
    }
  }
}
