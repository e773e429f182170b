// Every bound and every interval of the traffic between members, with its reason. Intervals that another member relies
// on (link heartbeats, silence) are etcd's.

import { assert } from "#base";

const KIB = 1024;
const MIB = 1024 * KIB;

/** Bytes of one raft message on a stream or in a POST. A sender with a larger one is cut off. */
export const MESSAGE_BYTES_MAX = 512 * MIB;
/** Bytes of the raft message in front of a database image. */
export const IMAGE_HEAD_BYTES_MAX = 64 * MIB;
/** Entries in one frame. A leader puts at most 1 MiB of them into a message, unless a single one is larger. */
export const FRAME_ENTRIES_MAX = 1 << 20;

/** Bytes of a request or answer that is neither a raft message nor an image. */
export const BODY_BYTES_MAX = 16 * MIB;
/** Bytes of the status line and the headers of a stream. */
export const ANSWER_HEAD_BYTES_MAX = 16 * KIB;
/** Bytes of a lease request. */
export const LEASE_BODY_BYTES_MAX = 64 * KIB;

/** Bytes that may wait in the socket of one stream. More is dropped and the member reported as unreachable. */
export const STREAM_BACKLOG_BYTES_MAX = 64 * MIB;
/** The buffer in which a stream gathers its next write is given back after a write above this size. */
export const STREAM_BUFFER_BYTES_KEPT = 2 * MIB;
/** Messages that wait to be posted to one member, and how many are posted at a time. */
export const POST_QUEUE_MAX = 64;
export const POSTS_IN_FLIGHT_MAX = 4;
/** A forwarded proposal with at least so many bytes is posted. On the message stream acknowledgements and votes would wait behind it, on a
 *  slow link for so long that the leader steps down. */
export const POSTED_PROPOSAL_BYTES = 64 * KIB;
/** Such proposals that wait to be posted. Their bytes are those of requests that wait in any case. */
export const PROPOSAL_QUEUE_MAX = 4096;
/** Senders that are no members as far as this member knows, to which answers are posted. */
export const STRANGERS_MAX = 16;
/** Database images that are received at a time. */
export const IMAGES_RECEIVED_MAX = 4;

/** Pause before a stream is dialled again: doubled after each failure, reset when bytes of the member arrive. The first one is short, as
 *  only a refused dial tells that the member's process has ended. */
export const REDIAL_MS_MIN = 20;
export const REDIAL_MS_MAX = 1000;
/** Each stream carries a link heartbeat this often. */
export const LINK_HEARTBEAT_MS = 1667;
/** A stream without a byte for this long is broken, unless the configuration has a longer time; a link heartbeat may be late, two
 *  may not. */
export const STREAM_SILENCE_MS = 5000;
/** A dial without an answer for this long is given up: 1 s and an election timeout. */
export const DIAL_MS_MAX = 2000;
/** A raft message that was posted must be answered within this time: 5 s and two election timeouts. */
export const POST_MS_MAX = 7000;
/** A question to another member must be answered within this time: it may wait for a linearizable read there. */
export const ASK_MS_MAX = 7000;
/** A member that starts gives another one this long to say what it knows; it asks again. */
export const STANDING_MS_MAX = 1000;
/** Link heartbeats for each measurement of the round trip: few enough for the next one to find the connection of the last. */
export const HEARTBEATS_PER_PROBE = 2;
/** A connection is not reused after this time without a request: others close it after 5 s. */
export const IDLE_CONNECTION_MS = 4000;
/** This member closes a connection that has been idle for this long. Clients stop using it earlier. */
export const KEPT_CONNECTION_MS = 5000;
/** An image is given up when its connection is not there, or moves no byte, for this long. The next one shows a later state. */
export const IMAGE_SILENCE_MS = 10_000;
/** After its last byte the receiver stores and syncs the file in silence, at this rate or faster, and answers in any case by then. */
export const IMAGE_STORED_BYTES_PER_MS = 20_000;
export const IMAGE_STORED_MS_MAX = 300_000;
/** A body below `BODY_BYTES_MAX` arrives within this time or its connection is cut. */
export const BODY_MS_MAX = 10_000;

assert(2 * LINK_HEARTBEAT_MS < STREAM_SILENCE_MS, "one late heartbeat must not break a stream");
assert(IDLE_CONNECTION_MS < KEPT_CONNECTION_MS, "a connection in use must not be closed as idle");
assert(HEARTBEATS_PER_PROBE * LINK_HEARTBEAT_MS < IDLE_CONNECTION_MS, "probes share a connection");
assert(IMAGE_HEAD_BYTES_MAX <= MESSAGE_BYTES_MAX, "the head of an image is a message");
