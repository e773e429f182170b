// Runs one job of a work queue once, from the call of the application's handler to the transaction that
// records the outcome.
//
// A run has exactly one outcome, the first of: the handler returns, it throws, it times out, or it is
// interrupted because the worker stops or no longer owns the job. What the handler does after that is
// ignored.

import { isTooLarge } from "../../errors.js";
import type { TxnOp } from "../../txn.js";
import { onAbort, timerMs } from "../../within.js";
import { describeThrown } from "../callbacks.js";
import { readValue } from "../change.js";
import type { ClaimedJob } from "./claimed-job.js";
import { ISOLATION_MS, type Isolation, type Turn } from "./isolation.js";
import { isPermanent, type JobHandler, type Rules } from "./rules.js";

type Outcome =
  | { readonly type: "done" | "interrupted" }
  | { readonly type: "failed"; readonly error: unknown };

export class JobRun<T> {
  private readonly controller = new AbortController();
  private timer: NodeJS.Timeout | undefined;
  private isFinished = false;
  private freeSlot: () => void = () => {};
  /** Resolves when the handler no longer counts toward the worker's concurrency. */
  readonly slotFree = new Promise<void>((resolve) => {
    this.freeSlot = resolve;
  });

  constructor(
    private readonly job: ClaimedJob,
    private readonly rules: Rules<T>,
    private readonly handler: JobHandler<T>,
  ) {
    job.onLost = () =>
      this.interrupt(new DOMException("the job was canceled, or its claim was deleted", "AbortError"));
  }

  /** Aborts the job's signal. Unless the start has an outcome already, the job is given back. */
  interrupt(reason: unknown): void {
    this.controller.abort(reason);
  }

  /**
   * The worker has stopped, so the timeout of a handler that is still running must not keep the process
   * alive.
   */
  abandon(): void {
    this.interrupt(new DOMException("the worker has stopped", "AbortError"));
    clearTimeout(this.timer);
  }

  /**
   * Resolves when the outcome has been written, or the claim is lost.
   * @param onError gets errors of writes in the background
   */
  async perform(isolation: Isolation, onError: (error: unknown) => void): Promise<void> {
    const { job, rules } = this;
    const isSuspect = job.crashes > 0 && job.attempt > rules.retries;
    let turn: Turn | undefined;
    let handled: Promise<Outcome> | undefined;
    let sharing: NodeJS.Timeout | undefined;
    try {
      if (isSuspect && (await job.hasCrashedAlone())) {
        const error = new Error(`its workers ended ${job.attempt - 1} times while it ran`);
        rules.onFailure(error, { id: job.id, attempt: job.attempt });
        return await job.giveUp(error.message);
      }
      turn = await isolation.enter(isSuspect, this.controller.signal);
      if (turn?.isExclusive) await job.markAlone(true);
      if (turn === undefined || this.controller.signal.aborted) return await job.giveBack();
      if (turn.isExclusive) sharing = this.shareLater(turn, onError);
      handled = this.callHandler();
      await this.record(await handled);
    } finally {
      clearTimeout(sharing);
      if (handled === undefined) this.freeSlot();
      // A handler that ignores its signal can still crash the process, so it counts as running.
      turn?.share();
      void this.slotFree.then(turn?.end);
    }
  }

  /**
   * Ends the isolation of a suspect that takes long, so that the other jobs can continue. The time doubles
   * with each further crash, so a job that crashes late is caught eventually.
   */
  private shareLater(turn: Turn, onError: (error: unknown) => void): NodeJS.Timeout {
    const { job, rules } = this;
    const ms = ISOLATION_MS * 2 ** (job.attempt - rules.retries - 1);
    return setTimeout(() => job.markAlone(false).then(turn.share, onError), timerMs(ms));
  }

  private callHandler(): Promise<Outcome> {
    const { job, rules, controller } = this;
    const { id, revision, attempt } = job;
    const { signal } = controller;
    const finish = async (operations: readonly TxnOp[]): Promise<boolean> => {
      const isFinished = await job.finish(operations);
      this.isFinished ||= isFinished;
      return isFinished;
    };
    return new Promise((resolve) => {
      const stopListening = onAbort(signal, () => resolve({ type: "interrupted" }));
      const settle = (outcome: Outcome): void => {
        clearTimeout(this.timer);
        stopListening();
        resolve(outcome);
        this.freeSlot();
      };
      // A handler that ignores its signal keeps running, but after the timeout it no longer blocks a slot.
      const timeOut = (ms: number): void => {
        const error = new DOMException(`the job did not end within ${ms} ms`, "TimeoutError");
        settle({ type: "failed", error });
        controller.abort(error);
      };
      const call = async (): Promise<void> => {
        const value = readValue(rules.codec, id, job.value);
        const ms = rules.timeoutMs(value);
        if (ms !== Number.POSITIVE_INFINITY) this.timer = setTimeout(() => timeOut(ms), timerMs(ms));
        await this.handler(value, { signal, id, revision, attempt, finish });
      };
      call().then(
        () => settle({ type: "done" }),
        (error: unknown) => settle({ type: "failed", error }),
      );
    });
  }

  private async record(outcome: Outcome): Promise<void> {
    const { job, rules } = this;
    if (this.isFinished) return;
    if (outcome.type !== "failed") return outcome.type === "done" ? job.complete() : job.giveBack();
    const { error } = outcome;
    rules.onFailure(error, { id: job.id, attempt: job.attempt });
    // The latest crashes are left out of this count, because they may have been another job's fault.
    const isSpent = job.stored.position.failures >= rules.retries;
    if (isSpent || isPermanent(error)) return job.giveUp(describeThrown(error));
    try {
      await job.retryAfter(rules.retryAfterMs(job.attempt));
    } catch (failure) {
      if (!isTooLarge(failure)) throw failure;
      await job.giveUp(
        `not retried, because the job is too close to the request size limit: ${describeThrown(error)}`,
      );
    }
  }
}
