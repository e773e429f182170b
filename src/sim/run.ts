// Runs one seed from start to finish: draws its plan, simulates the cluster, and passes the history to all
// checkers. The result contains the violations, and the hash of the trace.

import { FIRST_AUTO_JOIN_SEED, withAutoJoin } from "./auto-join/plan.js";
import { CHECKERS } from "./check/all.js";
import type { Violation } from "./check/checker.js";
import { drawPlan, type Plan } from "./plan.js";
import { withProfile } from "./profiles.js";
import { Simulation } from "./simulation.js";
import type { TraceLine } from "./trace.js";

/** Changes of a seed's plan, by the command line or by the shrinker. */
export interface Adjustments {
  /** 1 is the full size. */
  readonly size?: number;
  readonly changes?: Partial<Plan>;
}

export interface RunStatistics {
  readonly simulatedMs: number;
  readonly events: number;
  readonly operations: number;
  readonly faults: number;
  readonly faultKinds: number;
}

export interface RunResult {
  readonly seed: number;
  readonly plan: Plan;
  readonly traceHash: string;
  /** Empty if all guarantees were kept. */
  readonly violations: readonly Violation[];
  /** The run came to its end, and all checkers ran. */
  readonly isChecked: boolean;
  readonly statistics: RunStatistics;
  /** Numbers of the faults that had an effect. */
  readonly faultNumbers: readonly number[];
  /** Empty unless asked for. */
  readonly lines: readonly TraceLine[];
}

export function planOf(seed: number, adjustments: Adjustments): Plan {
  const drawn = drawPlan(seed, adjustments.size);
  return {
    ...(seed >= FIRST_AUTO_JOIN_SEED ? withAutoJoin(drawn) : withProfile(drawn)),
    ...adjustments.changes,
  };
}

/** `runPlan` of some build. */
export type RunPlan = typeof runPlan;

export async function runPlan(plan: Plan, isVerbose = false): Promise<RunResult> {
  const simulation = new Simulation(plan, isVerbose);
  await simulation.run();
  const { history, world } = simulation;
  const violations = [...simulation.violations];
  // Most checkers need a run that came to its end.
  const isChecked = violations.length === 0;
  if (isChecked) for (const checker of CHECKERS) violations.push(...checker.check(history));
  const asked = history.operations.filter(
    ({ outcome }) => outcome.kind === "ok" || outcome.kind === "unknown",
  );
  return {
    seed: plan.seed,
    plan,
    traceHash: world.trace.hash,
    violations,
    isChecked,
    statistics: {
      simulatedMs: world.now,
      events: world.events,
      operations: asked.length,
      faults: history.faults.length,
      faultKinds: new Set(history.faults.map(({ kind }) => kind)).size,
    },
    faultNumbers: simulation.faults.injected,
    lines: world.trace.lines,
  };
}
