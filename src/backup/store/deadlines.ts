// Puts a deadline on each call that a store makes to its destination, and cancels all of them when the store
// is closed.

import { type Clock, unlessAborted, withDeadline } from "#base";

/** A call fails if the destination is silent for this long. */
export const SILENCE_MS = 60_000;

/** How long a closed store waits for the removal of an incomplete file. The member may be stopping. */
export const CLEANUP_MS = 2000;

export class TimeoutError extends Error {
  override readonly name = "TimeoutError";
}

export class Deadlines {
  private readonly pending = new Set<AbortController>();
  isClosed = false;

  /** @param location the destination, for messages */
  constructor(
    private readonly location: string,
    readonly clock: Clock,
  ) {}

  /**
   * Runs `call`, and rejects after `ms` or when the store is closed, whether or not `call` obeys its signal.
   * @throws TimeoutError
   */
  async within<T>(ms: number, call: (signal: AbortSignal) => Promise<T>): Promise<T> {
    if (this.isClosed) throw this.closedError();
    const controller = new AbortController();
    const { signal } = controller;
    this.pending.add(controller);
    try {
      return await withDeadline(unlessAborted(call(signal), signal), this.clock, ms, () => {
        controller.abort(
          new TimeoutError(`${this.location} did not respond within ${Math.round(ms / 1000)}s`),
        );
        throw signal.reason;
      });
    } finally {
      this.pending.delete(controller);
    }
  }

  /** Waits for a backoff. Rejects when the store is closed. */
  async sleep(ms: number): Promise<void> {
    await this.within(ms, () => new Promise(() => {})).catch((error: unknown) => {
      if (!(error instanceof TimeoutError)) throw error;
    });
  }

  close(): void {
    this.isClosed = true;
    for (const controller of this.pending) controller.abort(this.closedError());
  }

  private closedError(): Error {
    return new Error(`the access to ${this.location} was canceled`);
  }
}
