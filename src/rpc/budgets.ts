// Defines every limit and timeout of gRPC and HTTP/2 connections. A peer may be slow, broken or hostile, so
// all memory, work and time that it can consume is counted against a number in this file. A connection that
// exceeds a limit is throttled or closed without harming the others. The relations between the numbers are
// asserted at load time.
//
// Rates are enforced by token buckets that refill once a second (abuse.ts). Times are in milliseconds, but a
// timer checks them only once a second (connection-group.ts), so they are accurate to one second.

import { assert } from "#base";
import { DEFAULT_HEADER_TABLE_BYTES, FRAME_BYTES_MIN, WINDOW_BYTES_MAX } from "./http2/protocol.js";

const KIB = 1024;
const MIB = 1024 * KIB;

export const BUDGETS = {
  // -- frames and header blocks -------------------------------------------------------------------------

  /** The largest frame payload that is accepted or sent. It is the protocol's minimum, as in Go's gRPC. */
  frameBytes: FRAME_BYTES_MIN,
  /** The compressed size of one header block, across its HEADERS and CONTINUATION frames. */
  headerBlockBytes: 64 * KIB,
  /** The number of CONTINUATION frames in one header block (CVE-2024-28182). */
  continuationFrames: 32,
  /** The decoded size of one header list, announced as SETTINGS_MAX_HEADER_LIST_SIZE. */
  headerListBytes: 64 * KIB,
  /** The size of the HPACK decoder's dynamic table. Using more is a connection error. */
  headerTableBytes: DEFAULT_HEADER_TABLE_BYTES,
  /** How much of an HTTP/1.1 request is buffered to check its line endings (bare-line-feeds.ts). */
  typedHeadBytes: 8 * KIB,
  /** The number of parameters in one SETTINGS frame. */
  settingsPerFrame: 32,
  /** The number of decoded header blocks that each connection caches. */
  headerBlockCacheEntries: 8,
  /**
   * Status messages are truncated to this many characters. Each takes up to nine bytes when it is escaped.
   */
  statusMessageChars: 4 * KIB,

  // -- memory -------------------------------------------------------------------------------------------

  /** The receive window of a stream. */
  streamWindowBytes: MIB,
  /** The receive window of a connection. */
  connectionWindowBytes: 2 * MIB,
  /**
   * The receive window of a stream while memory is tight, so that larger messages wait. A connection may
   * always have this much in calls.
   */
  smallMessageBytes: 16 * KIB,
  /** The number of concurrent streams on one connection, unless the configuration allows fewer. */
  concurrentStreams: 131_072,
  /**
   * The memory for the headers of open streams, per connection and per server. When the total is exceeded,
   * each connection may still hold headerListBytes. Identical headers are counted once.
   */
  headBytesPerConnection: 256 * MIB,
  headBytesTotal: 512 * MIB,
  /** When a stream has this much output queued, `send` tells its caller to wait for onDrain. */
  streamQueueHighBytes: 64 * KIB,
  /**
   * When a socket buffers this much that the kernel has not accepted, the connection stops producing output.
   */
  socketBufferBytes: 512 * KIB,
  /** When a connection has this much of unary responses queued, its next calls are not dispatched. */
  parkCallsBytes: 4 * MIB,
  /** When all connections together have this much output queued, the sweep closes those that do not read. */
  queuedBytesTotal: 512 * MIB,
  /**
   * When this many calls, or bytes of small messages, wait for dispatch, the connection is no longer read. If
   * it must be read because its responses wait for a WINDOW_UPDATE, its window is not replenished instead.
   */
  queuedCalls: 4_096,
  queuedCallBytes: 4 * MIB,
  /**
   * A connection whose calls have waited for a whole sweep, as for a hung disk or a throttle, is read on, because
   * its lease renewals arrive behind its other calls. That stops at this much request memory.
   */
  stuckCallBytesPerConnection: 64 * MIB,
  stuckCallBytesTotal: 256 * MIB,
  /** The number and total message size of one connection's calls in flight. */
  callsInFlight: 1_024,
  callBytesInFlight: 4 * MIB,
  /** The approximate memory of a call, without its messages. */
  callOverheadBytes: KIB,
  /** The approximate memory of an HTTP/2 request other than gRPC, which gets connections in memory. */
  bridgedStreamBytes: 96 * KIB,
  /** The requests of one HTTP/1.1 connection that are served at a time. */
  pipelinedRequests: 8,
  /**
   * Those that wait behind them on one server, at a few KiB each. One read of a socket can add 2000 or more.
   * The connection that exceeds this number is closed.
   */
  waitingPipelinedRequestsTotal: 100_000,
  /** A Lock or a Campaign takes this much for its handler, watch and cleanup, and this many copies of its request. */
  competingCallBytes: 23 * KIB,
  waitingCallCopies: 10,
  /** How many urgent calls of one connection may overtake its queue, and the maximum size of each. */
  urgentCalls: 16,
  urgentCallBytes: KIB,

  // -- rates, per connection ----------------------------------------------------------------------------

  /** The burst and rate of stream resets by either side (the Rapid Reset and MadeYouReset attacks). */
  resetBurst: 2_000,
  resetsPerSecond: 100,
  /** The cost of resetting a call whose handler has not run, so that only reading it was wasted. */
  earlyResetCost: 0.2,
  /**
   * The cost of resetting a call that has been open for lateResetMs. It also applies while the client has
   * reset no more streams within a second than it had open at once, so that it may cancel all its calls
   * together.
   */
  lateResetCost: 0.01,
  lateResetMs: 1_000,
  /**
   * The burst and rate of idle frames, which carry no work: empty or unknown frames, PING, SETTINGS,
   * PRIORITY, WINDOW_UPDATE and tiny DATA.
   */
  idleFrameBurst: 10_000,
  idleFramesPerSecond: 1_000,
  /**
   * The idle frames that are refunded for each message received and each DATA frame sent. Normal clients send
   * window updates and bandwidth probes in proportion to those.
   */
  idleFramesPerUnit: 8,
  /**
   * The cost of a SETTINGS frame, in idle frames. A DATA frame below tinyDataBytes without END_STREAM costs
   * 1.
   */
  settingsCost: 50,
  /** Raising INITIAL_WINDOW_SIZE visits every open stream, and costs one idle frame per this many streams. */
  streamsPerIdleFrame: 200,
  tinyDataBytes: 64,
  /** How many PINGs may violate the keepalive policy before GOAWAY is sent. Go's gRPC allows two. */
  pingStrikes: 2,

  // -- new connections and timeouts ---------------------------------------------------------------------

  /**
   * The kernel's accept backlog. It is large because thousands of clients reconnect when a member returns.
   */
  listenBacklog: 4_096,
  /** The connections that may wait at a port that is not served yet. One more closes the oldest. */
  earlyConnections: 1024,
  /**
   * The timeout from accept to the first bytes, the TLS handshake, and the client's preface and SETTINGS. It
   * also limits the time from the first byte of an HTTP/1.1 request to the end of its headers.
   */
  handshakeMs: 10_000,
  /** The connections of a listener that have not revealed their protocol or finished their handshake. */
  undecidedConnections: 4_096,
  /** How long after the end of an HTTP response a request that is still sending its body is reset. */
  bodyAfterResponseMs: 10_000,
  /** How long a server may not read, and how long a client may stall with request memory while that is tight. */
  socketStallMs: 20_000,
  /**
   * While queuedBytesTotal is exceeded, a connection must read fast enough to empty its queue within
   * queueDrainMs. One that has been slower for unreadMs counts as not reading.
   */
  queueDrainMs: 60_000,
  unreadMs: 5_000,
  /**
   * How long a socket stays open after the final GOAWAY, or after a slow reader's last progress, and how much
   * input is read and discarded in the meantime.
   */
  lingerMs: 1_000,
  lingerBytes: 4 * MIB,
  /** How long a connection of a client at its cap may take to show that it is not half-open. */
  probeMs: 5_000,
  /** The interval of the sweep, which checks all of these timeouts. */
  sweepMs: 1_000,
  /**
   * In a graceful stop, a client that has not acknowledged the PING by then is assumed to have seen the
   * GOAWAY.
   */
  drainPingMs: 1_000,

  // -- event-loop iterations ("turns") ------------------------------------------------------------------

  /** After this many stream resets, a connection is not read again until the next iteration. */
  turnResets: 200,
  /**
   * How long one connection's handlers may run before the next connection is served. A handler that takes
   * longer is not interrupted.
   */
  dispatchQuantumMs: 0.25,
  /** A chunk of at least this size suggests that more is waiting. A TLS record is the smallest full read. */
  largeChunkBytes: 16 * KIB,
  /** How long the handlers of all waiting connections may run in one iteration. */
  dispatchTurnMs: 0.5,
  /** The quanta that a new TLS connection adds to the next turn, which is enough for its first calls. */
  dispatchConnectQuanta: 8,
  /** How long the handlers of light clients may run on arrival, between two turns of the dispatcher. */
  dispatchReserveMs: 2,
  /** A quantum of this length makes its connection rest. It is above that of a slice of a long range. */
  dispatchLongMs: 5,
  /** How many stream messages of one socket read are delivered as they are parsed. */
  promptMessages: 4,

  // -- I/O threads --------------------------------------------------------------------------------------

  /** The shared memory for each direction between the main thread and an I/O thread. It is a power of two. */
  threadRingBytes: 1 * MIB,
  /** The largest payload of a record in it. */
  threadRecordBytes: 64 * KIB,
  /** How much of a connection's input and output may be on its way, and in which steps it is confirmed. */
  threadInputWindowBytes: 256 * KIB,
  threadOutputWindowBytes: 512 * KIB,
  threadCreditBytes: 64 * KIB,
  /** HTTP/1.1 has no flow control of its own, so every request that waits for memory holds a whole window of its body. */
  threadHttpInputWindowBytes: 64 * KIB,
  /** A thread frees chunks of this size at once. Smaller ones go with the minor collections that their objects cause. */
  threadFreedChunkBytes: 1 * KIB,
  /** A chunk that shares its buffer cannot be freed. After this much of them, a thread collects its young garbage. */
  threadGarbageBytes: 2 * MIB,

  // -- output buffers -----------------------------------------------------------------------------------

  /** The two sizes of output buffer: small for a few responses, and large when those do not fit. */
  outputSmallBytes: 8 * KIB,
  outputLargeBytes: 64 * KIB,
  /** How many free buffers each pool keeps. The sweep frees those that were unused for a second. */
  outputSmallPooled: 512,
  outputLargePooled: 1024,
  /**
   * Output of at least this size is written as a view with writev. Shorter output is copied into the buffer.
   */
  scatterBytes: 4 * KIB,
  /**
   * A client's bandwidth probe is acknowledged once this much DATA was sent since the last one. It is a quarter of
   * the window with which Go's gRPC starts.
   */
  bandwidthProbeBytes: 16 * KIB,
  /** A probe that arrives later than this after the last acknowledgement does not wait. */
  bandwidthProbeNearMs: 3,
  /** How much DATA a connection may write per iteration, so that one fast reader cannot starve the others. */
  turnBytes: 256 * KIB,
  /** How much one stream may write before the connection's next waiting stream is served. */
  sendQuantumBytes: 64 * KIB,
} as const;

/** The largest message that gRPC sends. */
export const MESSAGE_BYTES_MAX = 0x7fff_ffff;

/** The defaults of gRPC and etcd. The options of a server or connection override them. */
export const DEFAULTS = {
  maxReceiveBytes: 4 * MIB,
  maxSendBytes: MESSAGE_BYTES_MAX,
  /** The minimum interval between a client's pings, which is etcd's --grpc-keepalive-min-time. */
  keepaliveMinTimeMs: 5_000,
  /** The same for a client that has no open stream, and is not permitted to ping without one. */
  keepaliveIdleMinTimeMs: 7_200_000,
  /** The server's own pings: --grpc-keepalive-interval and --grpc-keepalive-timeout. */
  keepaliveIntervalMs: 7_200_000,
  keepaliveTimeoutMs: 20_000,
  connectTimeoutMs: 20_000,
} as const;

assert(BUDGETS.frameBytes >= FRAME_BYTES_MIN, "a frame limit below the protocol's minimum is not allowed");
assert(
  BUDGETS.connectionWindowBytes <= WINDOW_BYTES_MAX &&
    BUDGETS.streamWindowBytes <= BUDGETS.connectionWindowBytes,
  "a stream's window fits into its connection's",
);
assert(
  BUDGETS.frameBytes + 9 <= BUDGETS.outputLargeBytes && BUDGETS.outputSmallBytes < BUDGETS.outputLargeBytes,
  "a frame fits into an output buffer",
);
assert(
  BUDGETS.headerBlockBytes <= BUDGETS.continuationFrames * BUDGETS.frameBytes,
  "the largest header block can be sent within the frame count",
);
assert(
  BUDGETS.statusMessageChars * 9 + 1024 < BUDGETS.outputLargeBytes,
  "an escaped status fits into a buffer",
);
assert(
  BUDGETS.headBytesPerConnection >= BUDGETS.concurrentStreams * 2 * KIB &&
    BUDGETS.headBytesPerConnection < BUDGETS.headBytesTotal,
  "all streams of a connection may have headers of usual size, and one connection does not take it all",
);
assert(
  BUDGETS.resetBurst >= BUDGETS.concurrentStreams * BUDGETS.lateResetCost,
  "a client may give up all of its calls at once",
);
assert(
  BUDGETS.streamQueueHighBytes < BUDGETS.parkCallsBytes,
  "one stream at its mark does not park its neighbours",
);
assert(BUDGETS.outputLargeBytes <= BUDGETS.socketBufferBytes, "one full buffer does not block a connection");
assert(BUDGETS.threadCreditBytes <= BUDGETS.threadHttpInputWindowBytes, "a full window earns a credit");
assert(BUDGETS.threadRecordBytes <= BUDGETS.outputLargeBytes, "a record fits into one output buffer");
assert(BUDGETS.sweepMs <= BUDGETS.lingerMs, "times are no finer than the sweep that checks them");
