// Every bound of the replica, with the relations between them asserted at start. A queue without a row here is a defect.

import { assert } from "#base";

/** Requests that may wait for their log entry, in number and in bytes not yet proposed, before more are refused. */
export const PROPOSALS_MAX = 100_000;
export const PROPOSAL_BACKLOG_BYTES_MAX = 64 * 1024 * 1024;
/** Bytes of all requests that wait for their log entry. Each is kept until then, as it may have to be proposed again. */
export const PROPOSED_BYTES_MAX = 256 * 1024 * 1024;
/** Messages with proposals of other members that may wait at the leader. Further ones are lost while leadership is handed over, and proposed
 *  at once while its disk falls behind. */
export const HELD_MESSAGES_MAX = 10_000;
/** Linearizable reads that may wait for a confirmation before more are refused. */
export const READS_MAX = 100_000;

/** A request waits this long for a leader, and for a transfer of leadership. */
export const REQUEST_TIMEOUT_MS = 5000;
/** Pause between two attempts of a linearizable read to confirm leadership. */
export const READ_INDEX_RETRY_MS = 500;

/** The raft log is trimmed once this many bytes have been applied since the last snapshot, whatever the entry count. */
export const SNAPSHOT_LOG_BYTES = 64 * 1024 * 1024;
/** Entries kept behind a snapshot for slow followers are cut to this many bytes. */
export const CATCHUP_LOG_BYTES = 16 * 1024 * 1024;
/** Entries kept for a connected member that lags further, so that it catches up after a database image. Beyond either
 *  limit it gets another image. */
export const LAGGING_ENTRIES_MAX = 1_000_000;
export const LAGGING_LOG_BYTES = 256 * 1024 * 1024;
/** With a database of this size, entries for members that lag or are down go to a file instead (spilled-log.ts). It may take this share of the
 *  database's size, while the disk has this much free. */
export const SPILL_FROM_BYTES = 1024 * 1024 * 1024;
export const SPILL_SHARE_MAX = 1 / 4;
export const SPILL_FREE_BYTES_MIN = 1024 * 1024 * 1024;
/** Entries on their way to one member. A member that catches up gets no more at once: its stream would drop them, and the leader pause to send them. */
export const INFLIGHT_BYTES_MAX = 16 * 1024 * 1024;
/** Pause between two rounds of deleting old snapshots and log segments. */
export const PURGE_INTERVAL_MS = 30_000;

/** Largest encoded size of the entries handed to one log write, so that a burst does not become one giant write. */
export const PROPOSAL_BATCH_BYTES_MAX = 8 * 1024 * 1024;
/** A batch of proposals is not split below this size (proposals.ts). */
export const PROPOSAL_BATCH_ENTRIES_MIN = 256;
/** Committed entries that are applied before what they answer leaves: clients go on while the rest is applied. */
export const ANSWERED_TOGETHER = 128;
/** Interval for timeouts, expired leases and progress notices. */
export const TICK_MS = 100;
/** Time between two commits of the backend, unless configured. */
export const COMMIT_INTERVAL_MS = 100;
/** A commit with less than these bytes and fewer operations than `backendBatchLimit` waits for more, up to
 *  `COMMIT_INTERVALS_MAX` intervals. */
export const COMMIT_WORTHWHILE_BYTES = 2 * 1024 * 1024;
export const COMMIT_INTERVALS_MAX = 10;
/** After this long without writes, the commit thread ends and its memory is freed. The next commit starts it again, which takes some 50 ms of a
 *  processor, so it ends only after so many bytes. */
export const BACKEND_REST_MS = 4000;
export const BACKEND_REST_BYTES = 4 * 1024 * 1024;
/** Operations that may await their commit to the backend, and their bytes, before a leader lets proposals wait. A commit has about half of the bytes, and
 *  the log's syncs wait for the disk to take them. Light clients wait only at twice the bytes (write-gate.ts). */
export const BACKEND_BACKLOG_MAX = 200_000;
export const BACKEND_BACKLOG_BYTES_MAX = 8 * 1024 * 1024;
/** The most that a member holds in memory for a disk that is behind (disk-backlog.ts). */
export const DISK_BACKLOG_BYTES_MAX = 128 * 1024 * 1024;
/** How often a leader checks whether its database has caught up, while heavy clients wait for that. */
export const CONGESTION_POLL_MS = 2;
/** What an entry or a write counts in that backlog, in addition to its payload. */
export const QUEUED_ITEM_BYTES = 256;
/** A leader stops waiting for its database when a WAL write that a quorum already has, or a commit of the
 *  database, has been pending for this long. */
export const WAL_STALL_MS = 50;
export const DATABASE_STALL_MS = 1000;

assert(4 * BACKEND_BACKLOG_BYTES_MAX < DISK_BACKLOG_BYTES_MAX, "a healthy leader stays far below the bound");
assert(PROPOSAL_BACKLOG_BYTES_MAX < PROPOSED_BYTES_MAX, "what is not proposed yet waits for its entry too");
assert(
  CATCHUP_LOG_BYTES < SNAPSHOT_LOG_BYTES,
  "the kept log must be shorter than the log that triggers a snapshot",
);
