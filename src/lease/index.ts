// The lease module: tracks leases, their expiry and their attached keys. Start reading at lessor.ts.

export type { LeaseCheckpoint } from "./checkpoints.js";
export { type Lease, LeaseKeys } from "./lease.js";
export {
  Lessor,
  ttlSecondsMin,
} from "./lessor.js";
export { CHECKPOINTS_PER_BATCH_MAX, PAUSE_MS_MIN, REVOKES_IN_FLIGHT_MAX, TTL_SECONDS_MAX } from "./limits.js";
