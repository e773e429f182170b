// The limits of the transport between members: the sizes of messages and queues, the timeouts, and the
// backoff for redialing. Those on which other members depend (the link heartbeat interval and the stream read
// timeout) have etcd's values.

import { assert } from "#base";

const KIB = 1024;
const MIB = 1024 * KIB;

/**
 * The maximum size of a Raft message on a stream or in a POST. A peer that sends a larger one is
 * disconnected.
 */
export const MESSAGE_BYTES_MAX = 512 * MIB;
/** The maximum size of the Raft message that precedes a database snapshot. */
export const SNAPSHOT_MESSAGE_BYTES_MAX = 64 * MIB;
/**
 * The maximum number of entries in one frame. A leader sends at most 1 MiB of entries per message, unless a
 * single entry is larger.
 */
export const FRAME_ENTRIES_MAX = 1 << 20;

/** The maximum size of a request or response body that is not a Raft message, a snapshot or a lease's keys. */
export const BODY_BYTES_MAX = 16 * MIB;
/** The maximum size of the status line and headers of a stream's response. */
export const RESPONSE_HEADER_BYTES_MAX = 16 * KIB;
/** The maximum size of a lease request. */
export const LEASE_BODY_BYTES_MAX = 64 * KIB;
/** The maximum number of leases that one request renews. Each takes up to 13 bytes. */
export const RENEWAL_BATCH_MAX = LEASE_BODY_BYTES_MAX / 16;
/** For how long the keys of a lease are encoded or decoded before the event loop runs. */
export const CODEC_SLICE_MS = 2;

/**
 * The maximum unsent bytes in a stream's socket. Beyond that, messages are dropped and the peer is reported
 * as unreachable.
 */
export const STREAM_BACKLOG_BYTES_MAX = 64 * MIB;
/** A stream's write buffer is released instead of reused if it has grown beyond this size. */
export const STREAM_BUFFER_BYTES_KEPT = 2 * MIB;
/**
 * The maximum number of messages queued in a peer's pipeline. The next constant limits its concurrent POSTs.
 */
export const POST_QUEUE_MAX = 64;
export const POSTS_IN_FLIGHT_MAX = 4;
/** While no stream is open, messages are posted one at a time until this many in a row have succeeded. */
export const SERIAL_POSTS = 16;
/**
 * A forwarded proposal of at least this size is sent through the pipeline. On the message stream it would
 * delay acknowledgements and votes, and on a slow link that could make the leader step down.
 */
export const POSTED_PROPOSAL_BYTES = 64 * KIB;
/**
 * The maximum number of such proposals in the queue. They use no extra memory, because their requests are
 * waiting anyway.
 */
export const PROPOSAL_QUEUE_MAX = 4096;
/** The maximum number of senders that are not known to be members, but to which responses are posted. */
export const STRANGERS_MAX = 16;
/** The maximum number of database snapshots that are received concurrently. */
export const SNAPSHOTS_RECEIVED_MAX = 4;

/**
 * The backoff before redialling a stream. It doubles after each failure, and is reset when the peer is heard
 * from. The first delay is short because only a refused connection reveals that the peer's process has
 * exited.
 */
export const REDIAL_MS_MIN = 20;
export const REDIAL_MS_MAX = 1000;
/** The interval between link heartbeats on each stream. */
export const LINK_HEARTBEAT_MS = 1667;
/**
 * A stream that receives nothing for this long is considered broken, unless a longer timeout is configured.
 * This tolerates one late link heartbeat, but not two.
 */
export const STREAM_SILENCE_MS = 5000;
/** The timeout for dialling a stream: 1 s plus an election timeout. */
export const DIAL_MS_MAX = 2000;
/** The timeout for posting a Raft message: 5 s plus two election timeouts. */
export const POST_MS_MAX = 7000;
/** The timeout for a query to a peer, which may have to wait for a linearizable read. */
export const ASK_MS_MAX = 7000;
/** The timeout for a peer status query at startup. It is short because the query is retried. */
export const PEER_STATUS_MS_MAX = 1000;
/** The timeout if the peer probes its disk first, which takes up to 2 s. */
export const PROBED_PEER_STATUS_MS_MAX = 3000;
/** HAProxy tries a dead member for 3 seconds before it closes the connection. Until then it looks like a stalled one. */
export const PROXY_RETRIES_MS = 4000;
/**
 * That response is padded to more than a jumbo frame. A member whose large packets are lost works as a follower,
 * but could replicate nothing as the leader, and could then not hand over either.
 */
export const PROBED_PEER_STATUS_BYTES = 10_000;
/**
 * The number of link heartbeats per round-trip probe. Probes are frequent enough to reuse one keep-alive
 * connection.
 */
export const HEARTBEATS_PER_PROBE = 2;
/** An outgoing connection is not reused after being idle for this long, because peers close it after 5 s. */
export const IDLE_CONNECTION_MS = 4000;
/** How often the name of a reused connection is resolved again. */
export const ADDRESS_CHECK_MS = 5000;
/**
 * This member closes an incoming connection that has been idle for this long. Clients stop reusing it
 * earlier.
 */
export const KEPT_CONNECTION_MS = 5000;
/**
 * A snapshot transfer is aborted if it cannot connect, or transfers nothing, for this long. The retry sends a
 * newer snapshot.
 */
export const SNAPSHOT_SILENCE_MS = 10_000;
/**
 * After the last byte, the receiver stores and fsyncs the file without sending anything. The sender's timeout
 * assumes at least this rate, and is capped by the next constant.
 */
export const SNAPSHOT_STORED_BYTES_PER_MS = 20_000;
export const SNAPSHOT_STORED_MS_MAX = 300_000;
/** Any request body other than a snapshot must arrive within this time, or the connection is closed. */
export const BODY_MS_MAX = 10_000;

assert(2 * LINK_HEARTBEAT_MS < STREAM_SILENCE_MS, "one late heartbeat must not break a stream");
assert(IDLE_CONNECTION_MS < KEPT_CONNECTION_MS, "a connection in use must not be closed as idle");
assert(HEARTBEATS_PER_PROBE * LINK_HEARTBEAT_MS < IDLE_CONNECTION_MS, "probes share a connection");
assert(SNAPSHOT_MESSAGE_BYTES_MAX <= MESSAGE_BYTES_MAX, "a snapshot begins with an ordinary message");
