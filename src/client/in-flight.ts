// Counts operations that have begun and not ended, so that a shutdown can wait for them. Every call is counted,
// so `enter` and `leave` allocate nothing.

export class InFlight {
  private count = 0;
  private readonly waiters: (() => void)[] = [];

  get isEmpty(): boolean {
    return this.count === 0;
  }

  enter(): void {
    this.count++;
  }

  leave(): void {
    if (--this.count === 0 && this.waiters.length > 0) for (const wake of this.waiters.splice(0)) wake();
  }

  /** Counts `operation` until it settles. */
  async during<T>(operation: () => Promise<T>): Promise<T> {
    this.enter();
    try {
      return await operation();
    } finally {
      this.leave();
    }
  }

  /** Resolves when nothing is in flight. */
  async emptied(): Promise<void> {
    while (!this.isEmpty) await new Promise<void>((wake) => this.waiters.push(wake));
  }
}
