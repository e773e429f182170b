// The interface of a server's background tasks, such as expiring leases or compacting. Each task has one file
// in this directory. The server notifies all of them of applied entries, leader changes and timer ticks, and
// a task implements only the callbacks that it needs.

/** One background task. Its callbacks are called synchronously by the replica, so they must not block. */
export interface BackgroundTask {
  start?(): void;
  stop?(): void;
  /**
   * Called after applying entries that change more than keys or that begin a term, and after installing a
   * snapshot.
   */
  onApplied?(): void;
  /** Called when the leader, the role or the term has changed. */
  onLeadership?(): void;
  /** Called every 100 ms. */
  onTick?(nowMs: number): void;
}

/** Combines several tasks into one, which passes each event to them in the given order. */
export function together(tasks: readonly BackgroundTask[]): Required<BackgroundTask> {
  const each = (notify: (task: BackgroundTask) => void) => (): void => tasks.forEach(notify);
  return {
    start: each((task) => task.start?.()),
    stop: each((task) => task.stop?.()),
    onApplied: each((task) => task.onApplied?.()),
    onLeadership: each((task) => task.onLeadership?.()),
    onTick: (nowMs) => each((task) => task.onTick?.(nowMs))(),
  };
}
