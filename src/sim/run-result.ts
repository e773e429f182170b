// The result of one simulated run.

import type { RawNode } from "#raft";
import type { Violation } from "./check/checker.js";
import type { Plan } from "./plan.js";
import type { TraceLine } from "./trace.js";

/** How often members have saved a round trip. `witnessed` is the part of `reads` that followers confirmed. */
export type Shortcuts = RawNode["shortcuts"] & { readonly witnessed: number };

export interface RunStatistics {
  readonly simulatedMs: number;
  readonly events: number;
  readonly operations: number;
  readonly faults: number;
  readonly faultKinds: number;
  readonly shortcuts: Shortcuts;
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
