// Lists the checkers that the recorded history of every simulated cluster run must pass. Each one verifies
// one guarantee, such as linearizability or durability.

import type { History } from "../history.js";
import { agreement } from "./agreement.js";
import type { Checker, Violation } from "./checker.js";
import { durability } from "./durability.js";
import { latency } from "./latency.js";
import { lease } from "./lease.js";
import { linearizability } from "./linearizability.js";
import { liveness } from "./liveness.js";
import { raftHistory } from "./raft.js";
import { resources } from "./resources.js";
import { watch } from "./watch.js";

export const CHECKERS: readonly Checker[] = [
  agreement,
  raftHistory,
  linearizability,
  durability,
  watch,
  lease,
  liveness,
  latency,
  resources,
];

/** Returns the violations that all checkers find in a finished history. */
export function checkHistory(history: History): Violation[] {
  return CHECKERS.flatMap((checker) => checker.check(history));
}
