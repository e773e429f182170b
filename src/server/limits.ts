// The limits of the gRPC services: how many requests may be queued, how large response buffers may be, and
// how many keys a long range or hash may process before it yields to other requests. The relations between
// them are asserted at startup. Every queue must have a limit here, in replica/limits.ts or in
// rpc/budgets.ts.

import { assert } from "#base";
import { REQUEST_COST } from "#fairness";
import { MESSAGE_BYTES_MAX } from "#rpc";

/** A LeaseKeepAlive stream is ended when it has queued this many more renewals than there are leases. */
export const KEEPALIVE_QUEUE_MAX = 10_000;
/**
 * The memory for the messages of a stream that waits for admission, and what each takes beyond its size. A client
 * that reconnects sends all its watches or renewals at once, so about 100,000 of them fit.
 */
export const LATE_BYTES_MAX = 32 * 1024 * 1024;
export const LATE_MESSAGE_BYTES = 256;
/** How many of those messages are handled in one turn of their connection. */
export const LATE_MESSAGES_PER_TURN = 64;

/** The cost of a read in the fair queue. An empty write costs REQUEST_COST. */
export const READ_COST = REQUEST_COST / 2;
/**
 * What a write costs in addition if it goes through the generated codecs. A lease grant takes two to three
 * times the CPU time of a small put.
 */
export const GENERATED_CODEC_COST = 2 * REQUEST_COST;
/** The cost of each key that a transaction visits. A million of them fill the largest window. */
export const KEY_COST = 64;
/** The cost of each key of a lease that is revoked, listed, or checked for a user's permissions. */
export const LEASE_KEY_COST = 10 * KEY_COST;
/** A member lists the keys of leases for more clients only while fewer than this many are being listed. */
export const LISTED_LEASE_KEYS_MAX = 10_000;
/**
 * How many lease requests of each kind a follower has in flight to the leader, and what each of them costs. A single
 * renewal is "unsettled" if the leader takes batches, and has left its lease out. Otherwise every renewal is single,
 * and 1280 of them pass per second at a round trip of 100 ms.
 */
export const FORWARDS_MAX = { timeToLive: 32, renewal: 128, unsettledRenewal: 32 };
export const FORWARD_COST = 16 * REQUEST_COST;
/** How many batches of renewals a member has in flight, and what a renewal in a batch costs its client. */
export const RENEWAL_BATCHES_MAX = 32;
export const BATCHED_RENEWAL_COST = 64;
/** Bytes of a key, and of the end of a range, in the log line of a slow request. */
export const LOGGED_KEY_BYTES_MAX = 127;
/** The name of a user or role is a key of the database. A Go member exits on one above the limit of bbolt. */
export const NAME_BYTES_MAX = 32_768;
/** Keys and names in the audit log are truncated to these sizes. */
export const AUDIT_KEY_BYTES_MAX = 2048;
export const AUDIT_NAME_BYTES_MAX = 256;
/** The operations of a transaction continue on another line of the audit log beyond this size. */
export const AUDIT_SPLIT_BYTES = 6 * 1024;
/** The size of a buffer for audit lines. It is written once it is half full, so it never has to grow. */
export const AUDIT_CHUNK_BYTES = 512 * 1024;
/** The total size of those buffers, beyond which lines are dropped. */
export const AUDIT_QUEUE_BYTES_MAX = 32 * 1024 * 1024;
/** How long an audit line waits for others, so that they share a write. */
export const AUDIT_FLUSH_MS = 20;
export const AUDIT_RETRY_MS = 1000;
/** How long a member that stops waits for its audit log. */
export const AUDIT_CLOSE_MS = 3000;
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

/**
 * A range of up to this many keys and bytes is served without interruption; a longer one yields to other
 * requests. Bytes are limited too, because each value may have to be read from disk.
 */
export const RANGE_SLICE_KEYS = 2000;
export const RANGE_SLICE_BYTES = 256 * 1024;
/** How many long ranges are read at the same time. More would only share the CPU, and each needs a buffer. */
export const RANGES_AT_ONCE = 3;
/** How long in total a sorted response waits for its client to read before the next one may start beside it. */
export const SORT_AWAITS_CLIENT_MS = 1000;
/** How many response buffers, each of up to WHOLE_REPLY_BYTES, may be lent to the transport. */
export const REPLY_BUFFERS_MAX = 16;
/** A response up to this size is built in memory; a longer one is sent in chunks. */
export const WHOLE_REPLY_BYTES = 8 * 1024 * 1024;
/**
 * A message of RangeStream is this many times smaller than such a response, which a memory limit lowers. Only
 * a few responses are built at a time, but every open stream holds a message.
 */
export const STREAM_MESSAGES_PER_REPLY = 4;
/**
 * How long a compaction waits for the client of a response that is sent in chunks. An urgent one waits one interval
 * for a client that has paused, and longer for one that reads, but well below etcdctl's default timeout of 5 s.
 * If the rest of the response does not fit into memory, queuing it would cost the client its connection, so it gets longer.
 */
export const RANGE_HOLDS_COMPACTION_MS = 500;
export const RANGE_HOLDS_URGENT_COMPACTION_MS = 2500;
export const RANGE_HOLDS_URGENT_COMPACTION_MS_MAX = 10_000;
export const RANGE_HOLDS_COMPACTION_MS_MAX = 600_000;
/** The size of such a chunk. Every long response that is being sent holds at most one. */
export const RANGE_CHUNK_BYTES = 256 * 1024;
/**
 * A member with at least this many keys saves its key index when it stops. A smaller index is rebuilt in a
 * few tenths of a second.
 */
export const KEPT_INDEX_KEYS_MIN = 200_000;
/** Under a memory limit, an index is not saved if it has freed more than this part of its size. */
export const KEPT_INDEX_FREED_MAX = { usually: 0.3, underAlert: 0.02 } as const;
/** How many records HashKV hashes in one event-loop iteration. */
export const HASH_SLICE_RECORDS = 2000;
/**
 * Concurrent runs of Maintenance.Hash. Each needs a thread; calls that arrive meanwhile share the next run.
 */
export const HASHES_AT_ONCE = 1;
/**
 * Concurrent runs of Maintenance.Snapshot. Each reads and hashes the whole database; calls that arrive
 * meanwhile share the next run.
 */
export const SNAPSHOTS_AT_ONCE = 4;
/**
 * A snapshot that takes longer than SNAPSHOT_TURN_MS no longer counts toward that limit, because its clients
 * may just be slow. Each one holds 2 MiB, though, so with SNAPSHOTS_OPEN_MAX open the next one still waits.
 * As in etcd, a download stays open for as long as its client does not read.
 */
export const SNAPSHOT_TURN_MS = 3000;
export const SNAPSHOTS_OPEN_MAX = 32;
/** Blob size of Maintenance.Snapshot. */
export const SNAPSHOT_BLOB_BYTES = 32 * 1024;
/**
 * How many blobs are sent in one event-loop iteration, to all calls together. The sender of a snapshot also
 * sleeps for `SNAPSHOT_PAUSE_MS` after each chunk.
 */
export const SNAPSHOT_TURN_BLOBS = 8;
export const SNAPSHOT_PAUSE_MS = 1;
/** How long the calls that share a snapshot wait for one whose client has stopped reading. */
export const SNAPSHOT_STALL_TIMEOUT_MS = 500;
/**
 * How many responses a watch client may leave unread while it keeps sending requests. Events alone never
 * reach this limit.
 */
export const WATCH_CONTROL_QUEUE_MAX = 200_000;
/** A watch response that gRPC would not send is not encoded either, since no buffer may fit it. */
export const WATCH_RESPONSE_BYTES_MAX = MESSAGE_BYTES_MAX;
/**
 * Budgets for sending watch responses, where a short response costs 1: the budget of one event-loop
 * iteration, and that of one stream before the next is served. Serving a stream costs extra for its system
 * call, and so do the bytes of a response.
 */
export const WATCH_TURN_COST = 1024;
export const WATCH_QUANTUM = 512;
export const WATCH_STREAM_COST = 32;
export const WATCH_BYTES_PER_COST = 1024;
/** A replay of the past is a long read, so it sends no more per iteration than a range does. */
export const REPLAY_BYTES_PER_COST = RANGE_SLICE_BYTES / WATCH_TURN_COST;

/** A disk with less free space counts as full in health checks, even if no write has failed yet. */
export const FREE_BYTES_MIN = 1024 * 1024;

assert(RANGE_SLICE_BYTES <= WHOLE_REPLY_BYTES, "an answer that is sent in pieces took more than one slice");
assert(RANGE_SLICE_KEYS >= 1, "a range must make progress");

/** How often the same warning about a client's leak, or about the memory limit, is logged again. */
export const SHORTAGE_LOG_INTERVAL_MS = 60_000;

/** What a response takes in a stream's queue even if it is shared: two pointers, in rings that grow by doubling. */
export const WATCH_QUEUE_SLOT_BYTES = 32;
/** The requests of a watch stream that may wait at its client's cap, and how often they are tried again. */
export const WATCH_DELAY_COST_MAX = 16 * 1024 * 1024;
export const WATCH_DELAY_POLL_MS = 50;
/** The watchers of a closed stream that are removed in one event-loop iteration. */
export const WATCHERS_REMOVED_PER_TURN = 1000;
