// The limits on what a trial asks of the member and of the machine, and on how long it waits.

const MIB = 1 << 20;

/** How often the member is asked how far it has applied its log. */
export const POLL_MS = 250;
/** The pause before each request of a comparison, which limits them to 50 a second. */
export const REQUEST_PAUSE_MS = 20;
/** The pause between two rounds of comparisons. */
export const ROUND_PAUSE_MS = 10_000;
/** How long an entry that the member has applied may be missing from its WAL, or unreadable. */
export const WAL_WAIT_MS = 30_000;
/** How long a step of the last round may wait for the member, or for the trial to catch up. */
export const LAST_WAIT_MS = 30_000;
/** How long the watch may take to deliver the revisions that the copy has. */
export const WATCH_WAIT_MS = 15_000;
/** The pause before another snapshot. It doubles each time, because a snapshot reads the whole database. */
export const SNAPSHOT_BACKOFF = { firstMs: 5000, maxMs: 1_800_000 };
/** The timeout of a hash, which reads the whole database. */
export const HASH_TIMEOUT_MS = 300_000;
/** How often the member is asked during a hash whether it is still there. */
export const HASH_CHECK_MS = 500;
/** How long a snapshot may deliver nothing. */
export const SNAPSHOT_SILENCE_MS = 60_000;

/** The entries that are read and applied at a time. */
export const BATCH_BYTES = 4 * MIB;
/** The changes that one side may be ahead of the other, at about 200 bytes each. */
export const WAITING_CHANGES_MAX = 500_000;
/** The size of a sampled range. */
export const RANGE_KEYS = 100;
export const RANGE_BYTES = MIB;
/** The ranges that are read in a round, and in search of the key behind unequal hashes. */
export const RANGES = { perRound: 5, afterHash: 500 };
/** The leases whose TTL is read in a round. */
export const LEASES_PER_ROUND = 10;
/** The users and roles that are read in a round. Each read is an entry in the cluster's log. */
export const ACCOUNTS = { perRound: 20, inLastRound: 1000 };
/** The highest minimum TTL that a member can have: 1.5 times the highest election timeout. */
export const MINIMUM_TTL_MAX = 75;
/** The gaps that a report lists. Further ones extend the last. */
export const GAPS_MAX = 100;
/** The disk space that is left to the member, in addition to the size of its database. */
export const RESERVE_BYTES = 512 * MIB;
