// The replica module is a replicated log that knows nothing about keys. It drives Raft, writes the WAL, and
// applies committed entries to a state machine. Start reading at replica.ts, then driver.ts; ports.ts has the
// interfaces to other modules.

export {
  changesUpTo,
  completeConfState,
  membersChanged,
  readApplied,
  readConfState,
  writeAppliedIndex,
  writeAppliedTerm,
  writeConfState,
} from "./applied.js";
export { installDatabaseSnapshot } from "./database-snapshots.js";
export type { RaftDriver } from "./driver.js";
export type { ReplicaHealth } from "./health.js";
export { RECOVERY_TERMS, REQUEST_TIMEOUT_MS, TICK_MS, WAL_HUNG_MS } from "./limits.js";
export type { Origin } from "./origin.js";
export type { Links, ReplicaEnvironment } from "./ports.js";
export { Quota } from "./quota.js";
export { ReadCallbacks, ReadWaiter } from "./reads.js";
export { Replica } from "./replica.js";
export type { ApplyOutcomes, Delays } from "./statistics.js";
export { ReplicaStatistics } from "./statistics.js";
export { OutcomeCallbacks, Waiter } from "./waiters.js";
export { createGate } from "./write-gate.js";
