// The entry point of the worker processes, one per core, that run cluster simulations. Each receives random
// seeds from its parent, simulates one after the other, and sends back a report for each.

import { planOf, runPlan } from "./run.js";
import type { Shortcuts } from "./run-result.js";

/** A request to the worker. Its response is a SeedReport. */
export interface SeedOrder {
  readonly seed: number;
  readonly size: number;
}

export interface SeedReport {
  readonly seed: number;
  readonly traceHash: string;
  /** "checker: message" of each violation. */
  readonly violations: readonly string[];
  readonly members: number;
  readonly simulatedMs: number;
  readonly operations: number;
  readonly faults: number;
  readonly faultKinds: number;
  readonly shortcuts: Shortcuts;
  /** All checkers ran. They do not after a violation that ended the run. */
  readonly isChecked: boolean;
  /** CPU time of the process for this seed. */
  readonly cpuMs: number;
}

// Only a forked process serves. Other files import this one for its types.
if (process.send !== undefined && process.argv[1]?.endsWith("seed-worker.js") === true) serveSeeds();

function serveSeeds(): void {
  let cpuBefore = 0;
  process.on("message", (message: SeedOrder) => {
    run(message).then(
      (report) => {
        const cpu = cpuMs();
        process.send?.({ ...report, cpuMs: cpu - cpuBefore });
        cpuBefore = cpu;
      },
      (error: unknown) => {
        throw error;
      },
    );
  });
  // Ctrl-C reaches this process too. It ends when the campaign disconnects.
  process.on("SIGINT", () => {});
  process.on("disconnect", () => process.exit(0));
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

async function run(order: SeedOrder): Promise<Omit<SeedReport, "cpuMs">> {
  const result = await runPlan(planOf(order.seed, { size: order.size }));
  const { simulatedMs, operations, faults, faultKinds } = result.statistics;
  return {
    seed: order.seed,
    traceHash: result.traceHash,
    violations: result.violations.map(({ checker, message }) => `${checker}: ${message}`),
    members: result.plan.members,
    simulatedMs,
    operations,
    faults,
    faultKinds,
    shortcuts: result.statistics.shortcuts,
    isChecked: result.isChecked,
  };
}
