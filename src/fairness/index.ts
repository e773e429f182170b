// The fairness module shares a member between its clients, with fair queues, admission control, rate limits
// and usage counters. It is pure: the time is passed in. Start reading at DESIGN.md and gate.ts.

export {
  ANY_CLIENT,
  type ClientLimit,
  limitFault,
  normalAddress,
  parseBytes,
  parseLimit,
  targetOf,
} from "./client-limit.js";
export { Flow, Party, type Work } from "./fair-queue.js";
export { Gate } from "./gate.js";
export { prefixLength } from "./key-prefix.js";
export { costOf, REQUEST_COST, THROTTLES_MAX, USAGE_PERIOD_MS } from "./limits.js";
export { type Delayed, RateLimiter } from "./rate-limiter.js";
export { ClientUsage, type Rates, UsageRow, UsageTable, weightOf } from "./usage.js";
export { AdaptiveWindow } from "./window.js";
