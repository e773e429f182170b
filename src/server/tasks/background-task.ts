// The background tasks of a server: one file per duty in this folder. The replica tells them of its events.

/** One background task. The replica calls these methods within its turns. */
export interface BackgroundTask {
  start?(): void;
  stop?(): void;
  /** Entries were applied that change more than keys, or that begin a term; or a database image replaced the state. */
  onApplied?(): void;
  /** Leader, role or term changed. */
  onLeadership?(): void;
  /** Every 100 ms. */
  onTick?(nowMs: number): void;
}

/** Several duties as one, which get each event in this order. */
export function together(tasks: readonly BackgroundTask[]): Required<BackgroundTask> {
  const each = (tell: (task: BackgroundTask) => void) => (): void => tasks.forEach(tell);
  return {
    start: each((task) => task.start?.()),
    stop: each((task) => task.stop?.()),
    onApplied: each((task) => task.onApplied?.()),
    onLeadership: each((task) => task.onLeadership?.()),
    onTick: (nowMs) => each((task) => task.onTick?.(nowMs))(),
  };
}
