// A FIFO queue that limits the concurrency of asynchronous tasks, for example to serialize operations on one
// file, or to run only a few memory-hungry tasks at a time.

import { Ring } from "./ring.js";

/** Starts tasks in the order in which they were added, and at most `width` of them run at the same time. */
export class WorkQueue {
  private running = 0;
  private readonly waiting = new Ring<() => void>();

  constructor(private readonly width = 1) {}

  /**
   * Runs `task` when a slot is free, but never synchronously, and returns its result. A task that fails does
   * not block later ones.
   */
  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.running < this.width) {
      this.running++;
      await Promise.resolve();
    } else {
      // A finishing task passes its slot directly to this one, so `running` does not change.
      await new Promise<void>((resolve) => this.waiting.push(resolve));
    }
    try {
      return await task();
    } finally {
      const next = this.waiting.shift();
      if (next === undefined) this.running--;
      else next();
    }
  }
}
