// Runs one seed from start to finish: draws its plan, simulates the cluster, and passes the history to all
// checkers. The result contains the violations, and the hash of the trace.

import { FIRST_AUTO_JOIN_SEED, withAutoJoin } from "./auto-join/plan.js";
import { CHECKERS } from "./check/all.js";
import { drawPlan, type Plan } from "./plan.js";
import { withProfile } from "./profiles.js";
import {
  FIRST_LOST_QUORUM_SEED,
  FIRST_RECOVERY_SEED,
  FIRST_REGROWTH_SEED,
  withLostQuorum,
  withRecovery,
  withRegrowth,
} from "./recovery/plan.js";
import { runRecovery } from "./recovery/run.js";
import type { RunResult } from "./run-result.js";
import { Simulation } from "./simulation.js";

/** Changes of a seed's plan, by the command line or by the shrinker. */
export interface Adjustments {
  /** 1 is the full size. */
  readonly size?: number;
  readonly changes?: Partial<Plan>;
}

export function planOf(seed: number, adjustments: Adjustments): Plan {
  return { ...specialized(drawPlan(seed, adjustments.size)), ...adjustments.changes };
}

function specialized(plan: Plan): Plan {
  if (plan.seed >= FIRST_REGROWTH_SEED) return withRegrowth(plan);
  if (plan.seed >= FIRST_LOST_QUORUM_SEED) return withLostQuorum(plan);
  if (plan.seed >= FIRST_RECOVERY_SEED) return withRecovery(plan);
  return plan.seed >= FIRST_AUTO_JOIN_SEED ? withAutoJoin(plan) : withProfile(plan);
}

/** `runPlan` of some build. */
export type RunPlan = typeof runPlan;

export async function runPlan(plan: Plan, isVerbose = false): Promise<RunResult> {
  if (plan.recovery !== undefined) return runRecovery(plan, plan.recovery, isVerbose);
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
      shortcuts: simulation.recorder.shortcuts,
    },
    faultNumbers: simulation.faults.injected,
    lines: world.trace.lines,
  };
}
