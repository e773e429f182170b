// Cooperative scheduling for long operations, so that they do not block short requests. A task is split into
// steps, and a `Lane` runs one step per event-loop iteration, so pending I/O is handled in between. Steps are
// limited by a count of keys or records instead of by time, so work is split identically on every machine and
// in the simulator.

import type { Clock } from "./ports.js";

export interface Task {
  /** Whom it works for, if the lane is to be fair between owners. */
  readonly owner?: object | undefined;
  /** Processes up to about `budget` keys or records. Returns true if there is more work to do now. */
  step(budget: number): boolean;
}

export interface LaneLimits {
  /**
   * The number of tasks that run round-robin. Further tasks wait in FIFO order until one of these finishes.
   * As many again may run that are their owner's only task, so that they do not wait for others' backlog.
   */
  readonly tasks: number;
  /** The budget that is passed to each step. */
  readonly budget: number;
}

export class Lane {
  /** The running tasks. The first one gets the next step. */
  private readonly sharing = new Set<Task>();
  private readonly waiting = new Set<Task>();
  /** How many tasks each owner has here. */
  private readonly owners = new Map<object, number>();
  private isScheduled = false;
  private readonly runTurn = (): void => this.turn();

  constructor(
    private readonly clock: Clock,
    private readonly limits: LaneLimits,
  ) {}

  /** True if a task that is added now would start without waiting for another one to finish. */
  hasRoomFor({ owner }: Task): boolean {
    const isOnlyOne = owner !== undefined && !this.owners.has(owner);
    return this.sharing.size < (isOnlyOne ? 2 : 1) * this.limits.tasks;
  }

  /**
   * Runs the task, starting in the next event-loop iteration, until a step returns false. Adding a task again
   * does not change its position.
   */
  add(task: Task): void {
    if (this.sharing.has(task) || this.waiting.has(task)) return;
    (this.hasRoomFor(task) ? this.sharing : this.waiting).add(task);
    this.count(task, 1);
    this.schedule();
  }

  private count({ owner }: Task, by: 1 | -1): void {
    if (owner === undefined) return;
    const count = (this.owners.get(owner) ?? 0) + by;
    if (count === 0) this.owners.delete(owner);
    else this.owners.set(owner, count);
  }

  private turn(): void {
    this.isScheduled = false;
    const [task] = this.sharing;
    const hasMore = task.step(this.limits.budget);
    this.sharing.delete(task);
    if (!hasMore) this.count(task, -1);
    const [next] = hasMore ? [task] : this.waiting;
    if (next === undefined || (!hasMore && this.sharing.size >= this.limits.tasks)) return this.schedule();
    this.waiting.delete(next);
    this.sharing.add(next);
    this.schedule();
  }

  private schedule(): void {
    if (this.isScheduled || this.sharing.size === 0) return;
    this.isScheduled = true;
    this.clock.setNext(this.runTurn);
  }
}
