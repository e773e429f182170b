// The limits of a member's replicated log: how many proposals and reads may wait and for how long, how much
// of the log is kept for slow followers, and when it is compacted. The relations between them are asserted at
// startup. Every queue in this module must have a limit here.

import { assert } from "#base";
import { REQUEST_COST, WINDOW_MAX } from "#fairness";

/**
 * The most that a gate lets in: its window, and the reserve of light clients. The limits on proposals and reads
 * are above it, so that clients wait at the gate instead of being rejected behind it.
 */
const GATE_COST_MAX = 2 * WINDOW_MAX;
/** How many requests may wait for their log entry before further ones are rejected. */
export const PROPOSALS_MAX = 150_000;
/**
 * The total size of the requests that wait for their entry. Each is retained, in case it must be proposed
 * again.
 */
export const PROPOSED_BYTES_MAX = 256 * 1024 * 1024;
/**
 * How many forwarded proposal messages may wait at the leader. Further ones are lost during a leadership
 * transfer and while too much is uncommitted. They are proposed immediately if the leader is only waiting for
 * its own disk.
 */
export const HELD_MESSAGES_MAX = 10_000;
/** How many linearizable reads may wait for a confirmation. A read costs half as much at its gate as a write. */
export const READS_MAX = 2 * PROPOSALS_MAX;

/** How many terms the first leader after a restart may skip. More would only make terms harder to read. */
export const TERMS_SKIPPED_MAX = 1000;

/**
 * How many terms a survivor skips when it becomes a cluster of one. The lost members may have gone on without it,
 * and clients such as Patroni ignore a member whose term is below one that they have seen under its cluster ID.
 */
export const RECOVERY_TERMS = 1000 * TERMS_SKIPPED_MAX;

/** A request waits this long for a leader, and for a transfer of leadership. */
export const REQUEST_TIMEOUT_MS = 5000;
/** The interval at which an unconfirmed ReadIndex request is retried. */
export const READ_INDEX_RETRY_MS = 500;
/**
 * A further ReadIndex request is sent once its reads are this share of those in flight. A few reads thus never wait
 * for each other, and the number of requests in flight grows only with the logarithm of the load.
 */
export const READ_ROUND_SHARE_MIN = 1 / 8;

/**
 * The Raft log is compacted once this many bytes were applied since the last snapshot, whatever the entry
 * count.
 */
export const SNAPSHOT_LOG_BYTES = 64 * 1024 * 1024;
/** The most bytes of entries that are kept before a snapshot, for slow followers. */
export const CATCHUP_LOG_BYTES = 16 * 1024 * 1024;
/**
 * How many entries are kept for a connected member that lags further, so that it can catch up after a
 * database snapshot. Beyond either limit, it needs another snapshot.
 */
export const LAGGING_ENTRIES_MAX = 1_000_000;
export const LAGGING_LOG_BYTES = 256 * 1024 * 1024;
/**
 * If this fraction of the database is more than that, entries for members that lag or are down are spilled to
 * a file instead (spilled-log.ts). The file may grow to that fraction, while the disk has this much free
 * space.
 */
export const SPILL_SHARE_MAX = 1 / 4;
export const SPILL_FREE_BYTES_MIN = 1024 * 1024 * 1024;
/**
 * The most bytes of entries in flight to one member. More would overflow its stream while it catches up, and
 * sending them would stall the leader.
 */
export const INFLIGHT_BYTES_MAX = 16 * 1024 * 1024;
/** The interval at which old snapshot files and WAL segments are deleted. */
export const PURGE_INTERVAL_MS = 30_000;

/**
 * Largest encoded size of the entries handed to one log write, so that a burst does not become one giant
 * write.
 */
export const PROPOSAL_BATCH_BYTES_MAX = 8 * 1024 * 1024;
/** A batch of proposals is not split below this size (proposals.ts). */
export const PROPOSAL_BATCH_ENTRIES_MIN = 256;
/**
 * How many committed entries are applied before their responses are flushed, so that those clients can
 * continue while the rest is applied.
 */
export const RESPONSES_TOGETHER = 128;
/** After applying for this long, a member reads its sockets and runs its timers before it goes on. */
export const APPLY_TURN_MS = 50;
/** The same within one long entry, and while a snapshot is indexed. A forwarded renewal waits for several slices. */
export const SLICE_MS = 10;
/**
 * Under a memory limit, applying pauses at this multiple of the bound of the disk backlog. A hung disk reaches
 * that bound first, and so makes the member reject its clients instead of letting them wait.
 */
export const OVERFULL_BACKLOGS = 1.25;
/** Interval for timeouts, expired leases and progress notices. */
export const TICK_MS = 100;
/** Time between two commits of the backend, unless configured. */
export const COMMIT_INTERVAL_MS = 100;
/** A commit with less than these bytes and fewer operations than `backendBatchLimit` waits for more, up to
 *  `COMMIT_INTERVALS_MAX` intervals. */
export const COMMIT_WORTHWHILE_BYTES = 2 * 1024 * 1024;
export const COMMIT_INTERVALS_MAX = 10;
/**
 * After this long without writes, the commit thread exits and its memory is freed. Restarting it costs about
 * 50 ms of CPU time, so it exits only after it has committed this many bytes.
 */
export const BACKEND_REST_MS = 4000;
export const BACKEND_REST_BYTES = 4 * 1024 * 1024;
/**
 * How many operations, and how many bytes, may be waiting for a database commit before a leader delays
 * proposals. One commit has about half of these bytes, and WAL fsyncs wait while the disk writes them. Light
 * clients are delayed only at twice the bytes (write-gate.ts).
 */
export const BACKEND_BACKLOG_MAX = 200_000;
export const BACKEND_BACKLOG_BYTES_MAX = 8 * 1024 * 1024;
/**
 * The most that a member holds in memory for a disk that is behind (disk-backlog.ts). A leader delays new
 * writes at half of this, and also when its uncommitted entries take that much.
 */
export const DISK_BACKLOG_BYTES_MAX = 128 * 1024 * 1024;
/** How often a leader checks whether its database has caught up, while heavy clients wait for that. */
export const CONGESTION_POLL_MS = 2;
/** What an entry counts in that backlog, in addition to its payload. */
export const QUEUED_ENTRY_BYTES = 256;
/** What a write counts, for its messages and promises. */
export const QUEUED_WRITE_BYTES = 1536;
/** A disk counts as hung if it does not finish a WAL write, or a database commit, in this time. */
export const WAL_HUNG_MS = 2000;
export const DATABASE_HUNG_MS = 5000;
/** A leader stops waiting for its database when a WAL write that a quorum already has, or a commit of the
 *  database, has been pending for this long. */
export const WAL_STALL_MS = 50;
export const DATABASE_STALL_MS = 1000;

assert(4 * BACKEND_BACKLOG_BYTES_MAX < DISK_BACKLOG_BYTES_MAX, "a healthy leader stays far below the bound");
assert(
  GATE_COST_MAX < Math.min(PROPOSED_BYTES_MAX, PROPOSALS_MAX * REQUEST_COST),
  "what has passed the gate is not rejected",
);
assert(
  CATCHUP_LOG_BYTES < SNAPSHOT_LOG_BYTES,
  "the kept log must be shorter than the log that triggers a snapshot",
);
