// Cooperative scheduling for long operations, so that they do not block short requests. A task is split into
// steps, and a `Lane` runs one step per event-loop iteration, so pending I/O is handled in between. Steps are
// limited by a count of keys or records instead of by time, so work is split identically on every machine and
// in the simulator. The steps are shared fairly, and the tasks of one connection take turns.

import type { Clock } from "#base";
import { type Account, OWN_ACCOUNT } from "./account.js";
import { FairQueue } from "./fair-queue.js";
import { QUANTUM } from "./limits.js";
import { Pacer } from "./pacer.js";

export interface Task {
  /** Whom it works for, unless that is the member itself. */
  readonly account?: Account;
  /** True if others have done its work meanwhile. It then leaves the lane without using up an iteration. */
  readonly isDone?: boolean;
  /** True if the next step is not urgent and may be long, so that the lane may rest after it (pacer.ts). */
  readonly allowsRest?: boolean;
  /** Processes up to about `budget` keys or records. Returns true if there is more work to do now. */
  step(budget: number): boolean;
}

export class Lane {
  private readonly tasks = new Set<Task>();
  private readonly queue = new FairQueue<Task>();
  private isScheduled = false;
  private isResting = false;

  /** @param budget what is passed to each step */
  constructor(
    private readonly clock: Clock,
    private readonly budget: number,
  ) {}

  /**
   * Runs the task, starting in the next event-loop iteration, until a step returns false. Adding a task again
   * does not change its position.
   */
  add(task: Task): void {
    if (this.tasks.has(task)) return;
    this.tasks.add(task);
    this.queue.push(task.account ?? OWN_ACCOUNT, task);
    this.schedule();
  }

  private readonly turn = (): void => {
    this.isScheduled = false;
    while (this.queue.length > 0 && !this.isResting) {
      const task = this.queue.shift();
      this.tasks.delete(task);
      if (task.isDone === true) continue;
      const { account = OWN_ACCOUNT, allowsRest = false } = task;
      this.queue.charge(account, QUANTUM);
      const beganMs = this.clock.now();
      if (task.step(this.budget)) this.add(task);
      const tookMs = this.clock.now() - beganMs;
      this.isResting = allowsRest && Pacer.of(this.clock).restsAfter(account, tookMs, this.endRest);
      break;
    }
    this.schedule();
  };

  private readonly endRest = (): void => {
    this.isResting = false;
    this.schedule();
  };

  private schedule(): void {
    if (this.isScheduled || this.isResting || this.tasks.size === 0) return;
    this.isScheduled = true;
    this.clock.setNext(this.turn);
  }
}
