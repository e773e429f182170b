// The bounds of the services, with the relations between them asserted at start. A queue without a row here, in
// replica/limits.ts or in rpc/budgets.ts is a defect.

import { assert } from "#base";
import { REQUEST_COST } from "#fairness";

/** Renewals that one LeaseKeepAlive stream may have unanswered before it is ended. */
export const KEEPALIVE_QUEUE_MAX = 10_000;
/** Messages that a stream may send before this member can judge its token. */
export const LATE_MESSAGES_MAX = 1000;

/** What the read of one key, and that of a range, count in the fair queue of reads. An empty write counts REQUEST_COST. */
export const READ_COST = REQUEST_COST / 2;
export const RANGE_COST = 16 * REQUEST_COST;
/** Bytes of a key, and of the end of a range, in the log line of a slow request. */
export const LOGGED_KEY_BYTES_MAX = 127;
/** The longest throttle. */
export const THROTTLE_MS_MAX = 30 * 24 * 3600 * 1000;
/** The rate limiter of a client is dropped when it has been idle for this long. */
export const LIMITER_IDLE_MS = 60_000;
/** Clients in one response of Clients.Top. */
export const TOP_CLIENTS_MAX = 1000;

/** A request limit above this gets a warning at start: large requests make every member slow. */
export const RECOMMENDED_REQUEST_BYTES_MAX = 10 * 1024 * 1024;
/** A quota above this gets a warning at start. */
export const RECOMMENDED_QUOTA_BYTES_MAX = 32 * 1024 * 1024 * 1024;

/** A range of up to this many keys is answered without a pause; a longer one yields to other requests. Its bytes may have to come from the disk,
 *  value by value. */
export const RANGE_SLICE_KEYS = 2000;
export const RANGE_SLICE_BYTES = 256 * 1024;
/** Long ranges that are read at the same time. More would only share the processor, each with a buffer that grows. */
export const RANGES_AT_ONCE = 3;
/** Buffers of long answers, each of up to WHOLE_ANSWER_BYTES, that may be on their way to clients instead of copies. */
export const ANSWER_BUFFERS_MAX = 16;
/** An answer up to this size is built in memory; a longer one is sent in pieces. */
export const WHOLE_ANSWER_BYTES = 8 * 1024 * 1024;
/** How long a compaction waits for the client of such a longer response. */
export const RANGE_HOLDS_COMPACTION_MS = 10_000;
/** Bytes of a piece. Every long answer that is being sent holds at most one. */
export const RANGE_PIECE_BYTES = 256 * 1024;
/** A member with at least this many keys saves their index when it stops. A start rebuilds a smaller one in a few tenths of a second. */
export const KEPT_INDEX_KEYS_MIN = 200_000;
/** Records hashed for HashKV in one turn of the event loop. */
export const HASH_SLICE_RECORDS = 2000;
/** Passes over the whole database for Maintenance.Hash at once. Each has a thread; calls that come meanwhile share the next. */
export const HASHES_AT_ONCE = 1;
/** Database images that Maintenance.Snapshot sends at once. Each reads the whole file and makes its SHA-256; other calls share the next. */
export const SNAPSHOTS_AT_ONCE = 4;
/** An image that takes longer does not count any more, as its clients may be slow: other calls wait no longer for it. Each holds 2 MiB, so
 *  with so many open the next one waits all the same. */
export const SNAPSHOT_TURN_MS = 3000;
export const SNAPSHOTS_OPEN_MAX = 32;
/** Blob size of Maintenance.Snapshot. */
export const SNAPSHOT_BLOB_BYTES = 32 * 1024;
/** Blobs sent in one turn of the event loop, to one call after the other. The sender of an image rests `SNAPSHOT_PAUSE_MS` after each
 *  chunk. */
export const SNAPSHOT_TURN_BLOBS = 8;
export const SNAPSHOT_PAUSE_MS = 1;
/** Calls that share an image wait so long for one that takes nothing. */
export const SNAPSHOT_PATIENCE_MS = 500;
/** Responses that a watch client may leave unread while it sends requests; events alone stop far below. */
export const WATCH_CONTROL_QUEUE_MAX = 200_000;
/** The work of sending watch responses, where a short response costs 1: in one event-loop iteration, and for one stream before
 *  the next one's turn. Each turn of a stream costs extra, for its system call, and so do the bytes of a response. */
export const WATCH_TURN_COST = 4096;
export const WATCH_QUANTUM = 512;
export const WATCH_STREAM_COST = 32;
export const WATCH_BYTES_PER_COST = 1024;

assert(RANGE_SLICE_BYTES <= WHOLE_ANSWER_BYTES, "an answer that is sent in pieces took more than one slice");
assert(RANGE_SLICE_KEYS >= 1, "a range must make progress");
