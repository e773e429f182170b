// Reduces a failing cluster simulation to a smaller one that violates the same guarantee, so that it is
// easier to debug. It stops injecting faults at the time of the violation, then leaves out faults, clients
// and watchers, first in halves, then one by one. Each of them has its own random numbers, so the rest of the
// run stays nearly the same.

import type { Plan } from "./plan.js";
import type { RunPlan } from "./run.js";
import type { RunResult } from "./run-result.js";

export interface ShrinkOptions {
  /** Runs the plans. */
  readonly run: RunPlan;
  /** Highest number of runs. */
  readonly runsMax: number;
  readonly onProgress?: (text: string) => void;
}

type ListField = "skipFaults" | "skipClients" | "skipWatchClients";

/** @returns the smallest failing run found; `failing` if nothing could be left out */
export async function shrink(failing: RunResult, options: ShrinkOptions): Promise<RunResult> {
  const shrinker = new Shrinker(failing, options);
  await shrinker.shorten();
  await shrinker.tryChange({ isOperatorIdle: true });
  await shrinker.leaveOut("skipFaults", failing.faultNumbers);
  await shrinker.leaveOut("skipWatchClients", numbersTo(failing.plan.watchClients));
  await shrinker.leaveOut("skipClients", numbersTo(failing.plan.clients));
  await shrinker.shorten();
  return shrinker.best;
}

class Shrinker {
  best: RunResult;
  private readonly checker: string;
  private runs = 0;

  constructor(
    failing: RunResult,
    private readonly options: ShrinkOptions,
  ) {
    this.best = failing;
    this.checker = failing.violations[0].checker;
  }

  /** Ends the run soon after the violation. */
  async shorten(): Promise<void> {
    const at = this.best.violations[0].time;
    if (!Number.isFinite(at)) return;
    for (const safetyMs of [Math.ceil(at + 1000), Math.ceil(at * 0.7), Math.ceil(at * 0.4)])
      if (safetyMs < this.best.plan.safetyMs) await this.tryChange({ safetyMs });
  }

  async tryChange(changes: Partial<Plan>): Promise<boolean> {
    if (this.runs >= this.options.runsMax) return false;
    this.runs++;
    const result = await this.options.run({ ...this.best.plan, ...changes });
    if (!result.violations.some(({ checker }) => checker === this.checker)) return false;
    this.best = result;
    this.options.onProgress?.(describePlanSize(result));
    return true;
  }

  /** Leaves out as many of `numbers` as possible, in chunks of falling size. */
  async leaveOut(field: ListField, numbers: readonly number[]): Promise<void> {
    let left = numbers.filter((number) => !this.best.plan[field].includes(number));
    for (let size = Math.ceil(left.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
      for (let at = 0; at < left.length;) {
        const chunk = left.slice(at, at + size);
        const isOut = await this.tryChange({ [field]: [...this.best.plan[field], ...chunk] });
        if (isOut) left = left.filter((number) => !chunk.includes(number));
        else at += size;
      }
    }
  }
}

function numbersTo(count: number): number[] {
  return Array.from({ length: count }, (_, i) => i);
}

export function describePlanSize({ plan, statistics }: RunResult): string {
  const clients = plan.clients - plan.skipClients.length;
  const watchers = plan.watchClients - plan.skipWatchClients.length;
  return (
    `${(plan.safetyMs / 1000).toFixed(1)} s of faults, ${statistics.faults} faults, ${statistics.operations} operations, ` +
    `${clients} clients, ${watchers} watchers`
  );
}
