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
/** Log writes run on the main thread while their recent average stays below this; a slower disk gets a thread. */
export const QUICK_SYNC_MS = 1;
/** A batch of more entries is synced on a thread even on a quick disk: meanwhile the one before it is applied. */
export const SYNC_BESIDE_ENTRIES = 128;
/** Committed entries that are applied before what they answer leaves: clients go on while the rest is applied. */
export const ANSWERED_TOGETHER = 128;
/** How long a message waits for one that takes its place (notices.ts). */
export const NOTICE_WAIT_MS = 5;
/** Entries that may wait for a follower that the majority does not need, and the size of each (thrift.ts). */
export const THRIFT_ENTRIES_MAX = 16;
export const THRIFT_ENTRY_BYTES_MAX = 32 * 1024;
/** The followers that get a write at once may take so many times as long to answer as one that is spared. */
export const THRIFT_SLOWER_MAX = 1.5;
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
 *  the log's syncs wait for the disk to take them. */
export const BACKEND_BACKLOG_MAX = 200_000;
export const BACKEND_BACKLOG_BYTES_MAX = 8 * 1024 * 1024;

assert(PROPOSAL_BACKLOG_BYTES_MAX < PROPOSED_BYTES_MAX, "what is not proposed yet waits for its entry too");
assert(
  CATCHUP_LOG_BYTES < SNAPSHOT_LOG_BYTES,
  "the kept log must be shorter than the log that triggers a snapshot",
);
