// The result of one simulated run.

import type { RawNode } from "#raft";
import type { Violation } from "./check/checker.js";
import type { Plan } from "./plan.js";
import type { TraceLine } from "./trace.js";

export interface RunStatistics {
  readonly simulatedMs: number;
  readonly events: number;
  readonly operations: number;
  readonly faults: number;
  readonly faultKinds: number;
  readonly shortcuts: RawNode["shortcuts"];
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
