// The fairness module shares a member between its clients, with fair queues, admission control, rate limits
// and usage counters. It is pure: the time is passed in. Start reading at DESIGN.md and fair-queue.ts.

export { type Account, ClientTable, OWN_ACCOUNT } from "./account.js";
export type { Work } from "./backlog.js";
export {
  ANY_CLIENT,
  addressOf,
  type Caps,
  type ClientLimit,
  type HeldKind,
  LOCAL,
  limitedClient,
  limitFault,
  limitOf,
  normalAddress,
  parseLimit,
  targetOf,
} from "./client-limit.js";
export { ConnectionTracker, type TrackedConnection } from "./connection-tracker.js";
export { FairQueue } from "./fair-queue.js";
export { Gate } from "./gate.js";
export { prefixLength } from "./key-prefix.js";
export { Lane, type Task } from "./lane.js";
export { Consumer, Ledger, type Scarcity } from "./ledger.js";
export {
  CHARGE_MAX,
  COST_PER_CPU_MS,
  costOf,
  DESCRIPTORS_RESERVED,
  HELD_BYTES,
  LIGHT_COUNTS,
  LONG_WORK_MS,
  QUANTUM,
  REQUEST_COST,
  SILENT_MS,
  STREAMS_GUARANTEED,
  THROTTLES_MAX,
  WINDOW_MAX,
} from "./limits.js";
export { ConnectionMemory, MemoryBudget, Reservation } from "./memory-budget.js";
export { MemoryGauge } from "./memory-gauge.js";
export { OverloadLog } from "./overload-log.js";
export { Pacer } from "./pacer.js";
export { PipelineGate } from "./pipeline-gate.js";
export {
  collectionFills,
  decide,
  fillOf,
  LEVELS,
  levelNumber,
  needsCollection,
  type Pressure,
  rejectionLevel,
  type Sample,
  STEP,
} from "./pressure.js";
export { RateLimiter } from "./rate-limiter.js";
export { SlotGate } from "./slot-gate.js";
export { Upload, UploadControl, type UploadOwner } from "./upload-control.js";
export { ClientUsage, type Rates, UsageRow, UsageTable, weightOf } from "./usage.js";
export { AdaptiveWindow } from "./window.js";
