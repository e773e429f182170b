// Runs a "campaign": many cluster simulations, each with its own random seed, on all cores. Each core has a
// process that runs one seed after the other. A campaign ends after the last seed, after a given time, or
// after too many failures.

import { type ChildProcess, fork } from "node:child_process";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import type { CampaignTotals } from "./campaign-totals.js";
import type { SeedReport } from "./seed-worker.js";

/**
 * The V8 flags of a worker process. The workers already use all cores, so parallel garbage collection only
 * costs time, and larger generations make it rarer. Together they give a fifth more seeds per hour.
 * The parent's flags are not inherited, because a test runner's would make `#raft` resolve to the TypeScript
 * sources.
 */
const WORKER_FLAGS = [
  "--single-threaded-gc",
  "--initial-old-space-size=400",
  "--min-semi-space-size=64",
  "--max-semi-space-size=64",
];

export interface CampaignOptions {
  /** Continues these totals. Seeds before `totals.next` are included already. */
  readonly totals: CampaignTotals;
  readonly lastSeed: number;
  readonly forMs: number;
  readonly size: number;
  /** Directory of the compiled code to run. */
  readonly dist: string;
  /** Number of failed seeds after which no other one begins. */
  readonly failuresMax: number;
  readonly cores: number | undefined;
  /** Called after each seed, in no particular order. */
  readonly onReport: (report: SeedReport) => void;
}

export class Campaign {
  readonly cores: number;
  private nextSeed: number;
  private failed = 0;
  private isStopped = false;
  private startedMs = 0;

  constructor(private readonly options: CampaignOptions) {
    this.cores = options.cores ?? availableParallelism();
    this.nextSeed = options.totals.next;
  }

  /** Runs the campaign. Resolves when the last seed is counted. */
  async run(): Promise<CampaignTotals> {
    const { totals } = this.options;
    this.startedMs = performance.now();
    await Promise.all(Array.from({ length: this.cores }, () => this.work()));
    totals.coreMs += this.elapsedMs * this.cores;
    return totals;
  }

  /** Lets the running seeds finish and starts no other. */
  stop(): void {
    this.isStopped = true;
  }

  private get elapsedMs(): number {
    return performance.now() - this.startedMs;
  }

  private get isOver(): boolean {
    const { lastSeed, forMs, failuresMax } = this.options;
    return (
      this.isStopped || this.nextSeed > lastSeed || this.elapsedMs >= forMs || this.failed >= failuresMax
    );
  }

  /** Runs one worker process to its end. */
  private work(): Promise<void> {
    const { dist } = this.options;
    return new Promise((resolve, reject) => {
      const child = fork(join(dist, "sim", "seed-worker.js"), { execArgv: WORKER_FLAGS });
      let running = 0;
      const order = (): void => {
        running = this.order(child);
      };
      child.on("message", (report: SeedReport) => {
        this.addReport(report);
        order();
      });
      child.on("error", reject);
      child.on("exit", (code) => {
        if (code === 0) resolve();
        else reject(new Error(`the process that ran seed ${running} ended with ${code}`));
      });
      order();
    });
  }

  /** @returns the seed that the process now runs */
  private order(child: ChildProcess): number {
    if (this.isOver) {
      child.disconnect();
      return 0;
    }
    const seed = this.nextSeed++;
    child.send({ seed, size: this.options.size });
    return seed;
  }

  private addReport(report: SeedReport): void {
    const { totals, onReport } = this.options;
    if (report.violations.length > 0) this.failed++;
    totals.add(report);
    onReport(report);
  }
}
