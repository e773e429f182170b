// The constants of lease expiry: the largest TTL, how often the leader scans for expired leases, how fast it
// revokes them, and how often it replicates their remaining TTLs (checkpoints). They have etcd's values
// wherever clients or operators could notice a difference.

/** The largest TTL that a client may request. */
export const TTL_SECONDS_MAX = 9_000_000_000;

/** The interval between scans for expired leases. */
export const EXPIRY_PASS_MS = 500;
/**
 * A leader that has not run for longer than this, which is two of its ticks, has paused. Only one tick of a
 * pause counts against a TTL. A client may still give up on a lease whose renewals get no response for a
 * whole TTL, as ours and the Go client do.
 */
export const PAUSE_MS_MIN = 200;
/** The maximum number of expired leases that one scan collects. */
export const EXPIRED_PER_PASS_MAX = 500;
/** The maximum number of revocations that are proposed but not yet applied. */
export const REVOKES_IN_FLIGHT_MAX = 16;
/** A new leader with at least `SPREAD_FROM` leases lets at most this many of them expire per second. */
export const SPREAD_PER_SECOND = 750;
export const SPREAD_FROM = 1000;

/** The interval between checkpoints of a lease. Leases with a shorter TTL are not checkpointed. */
export const CHECKPOINT_INTERVAL_MS = 300_000;
export const CHECKPOINTS_PER_BATCH_MAX = 1000;
/** The minimum interval between two batches of checkpoints. */
export const CHECKPOINT_BATCH_MS = 1000;
