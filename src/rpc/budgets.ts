// Every limit of this module. A peer may be slow, broken or hostile. All memory, work and time that it can cause is counted
// against a number in this file, and a connection that exceeds one is closed without harm to the others. The relations
// between the numbers are asserted at load.
//
// Rates are token buckets that refill once a second (abuse.ts). Times are in milliseconds; the sweep checks them once a second,
// so they are exact to one second.

import { assert } from "#base";
import { DEFAULT_HEADER_TABLE_BYTES, FRAME_BYTES_MIN, WINDOW_BYTES_MAX } from "./protocol.js";

const KIB = 1024;
const MIB = 1024 * KIB;

export const BUDGETS = {
  // -- frames and header blocks ---------------------------------------------------------------------------------

  /** Largest frame payload that is accepted and sent: the protocol's minimum, as in Go's gRPC. */
  frameBytes: FRAME_BYTES_MIN,
  /** Compressed bytes of one header block over HEADERS and CONTINUATION frames. */
  headerBlockBytes: 64 * KIB,
  /** CONTINUATION frames of one header block (CVE-2024-28182). */
  continuationFrames: 32,
  /** Decoded size of one header list (names + values + 32 each), announced as SETTINGS_MAX_HEADER_LIST_SIZE. */
  headerListBytes: 64 * KIB,
  /** Dynamic table of the decoder. A peer that uses more makes a connection error. */
  headerTableBytes: DEFAULT_HEADER_TABLE_BYTES,
  /** Head of a request in HTTP/1.1 that is kept until it shows how its lines end. */
  typedHeadBytes: 8 * KIB,
  /** Parameters in one SETTINGS frame. */
  settingsPerFrame: 32,
  /** Decoded header blocks cached by their bytes, per connection. */
  headerBlockCacheEntries: 8,
  /** Characters of a status message that are sent. Escaped, each takes up to nine bytes. */
  statusMessageChars: 4 * KIB,

  // -- memory ----------------------------------------------------------------------------------------------------

  /** Receive window of one stream. */
  streamWindowBytes: MIB,
  /** Receive window of a connection. */
  connectionWindowBytes: 2 * MIB,
  /** Streams open at a time on one connection, unless the configuration allows fewer. */
  concurrentStreams: 131_072,
  /** Bytes of the headers of open streams, per connection and over all connections of a server. Beyond the total, a connection may
   *  still hold headerListBytes. Equal headers count once. */
  headBytesPerConnection: 256 * MIB,
  headBytesTotal: 512 * MIB,
  /** Bytes of half-received messages, per connection and over all connections of a server. */
  assemblyBytesPerConnection: 64 * MIB,
  assemblyBytesTotal: 256 * MIB,
  /** First allocation for a message that arrives in pieces. Its declared length alone allocates nothing. */
  assemblyFirstBytes: 16 * KIB,
  /** Queued bytes on one stream above which `send` asks its caller to wait for onDrain. */
  streamQueueHighBytes: 64 * KIB,
  /** Bytes handed to a socket and not yet taken by the kernel, above which the connection stops producing. */
  socketBufferBytes: 512 * KIB,
  /** Queued bytes of a connection above which its next calls wait before they reach a handler. */
  parkCallsBytes: 4 * MIB,
  /** Queued bytes over all connections above which the sweep cuts connections that do not read. */
  queuedBytesTotal: 512 * MIB,
  /** Calls of one connection that wait for their handler, and the bytes of their messages, above which the connection is
   *  not read from. Where it has to be read, because its replies wait for a window, its own window is not granted again. */
  queuedCalls: 4_096,
  queuedCallBytes: 4 * MIB,
  /** Calls of one connection that are with their handlers, and the bytes of their messages; then those over all connections. */
  callsInFlight: 1_024,
  callBytesInFlight: 4 * MIB,
  callsInFlightTotal: 65_536,
  callBytesInFlightTotal: 32 * MIB,
  /** A connection with fewer calls and bytes than this in flight may send another call, whatever the totals are. */
  callsReserved: 8,
  callBytesReserved: 16 * KIB,
  /** Calls of urgent methods that one connection may have ahead of its queue, and the size of each. */
  urgentCalls: 16,
  urgentCallBytes: KIB,

  // -- rates, per connection ---------------------------------------------------------------------------------------

  /** Streams that end by RST_STREAM of either side (rapid reset, MadeYouReset): at once, and each second. */
  resetBurst: 2_000,
  resetsPerSecond: 100,
  /** What the reset of a call costs whose handler had not begun: reading it was all the work. */
  earlyResetCost: 0.2,
  /** What it costs when the call had waited for lateResetMs, and when the client has reset no more streams in a second than it had open
   *  at once: it may give up all of them together. */
  lateResetCost: 0.01,
  lateResetMs: 1_000,
  /** Frames that carry no work: empty, unknown, PING, SETTINGS, PRIORITY, tiny DATA, WINDOW_UPDATE. */
  idleFrameBurst: 10_000,
  idleFramesPerSecond: 1_000,
  /** Idle frames given back for each message that arrives and each DATA frame that leaves. Window updates and bandwidth
   *  probes of normal clients come in proportion to those. */
  idleFramesPerUnit: 8,
  /** Bytes that gzip messages unfold to beyond inflationRatio times their own size: at once, and each second. */
  inflationRatio: 64,
  inflationBurst: 32 * MIB,
  inflationPerSecond: 4 * MIB,
  /** What a SETTINGS frame costs in idle frames. A DATA frame below tinyDataBytes that ends no stream costs 1. */
  settingsCost: 50,
  /** Open streams that a larger INITIAL_WINDOW_SIZE has to look at for the price of one. */
  streamsPerIdleFrame: 200,
  tinyDataBytes: 64,
  /** PINGs that break the keepalive policy before GOAWAY; Go's gRPC allows two. */
  pingStrikes: 2,

  // -- times -------------------------------------------------------------------------------------------------------

  /** Connections that the kernel may hold until they are accepted; it refuses more. Thousands of clients connect at once when a
   *  member comes back. */
  listenBacklog: 4_096,
  /** Connections that may wait at a port that is not served yet; a further one closes the oldest. */
  earlyConnections: 1024,
  /** From accept to the first bytes, the TLS handshake, and the client's preface and SETTINGS; from the first byte of an HTTP/1.1
   *  request to the end of its headers. */
  handshakeMs: 4_000,
  /** Connections of a listener that have not decided on a protocol, or not finished their handshake. */
  undecidedConnections: 4_096,
  /** From the first byte of a frame or a header block to its last. */
  partialFrameMs: 10_000,
  /** From the end of an answer over HTTP to the reset of a request whose body still comes. */
  answeredBodyMs: 10_000,
  /** From the headers of a unary request to the end of its message. */
  halfSentCallMs: 60_000,
  /** A socket takes no byte for this long although some wait. */
  socketStallMs: 20_000,
  /** The same at a server where more than heavyQueueBytes wait, which a client that stands still for a moment does not have. */
  heavyStallMs: 3_000,
  heavyQueueBytes: MIB,
  /** The window of a stream stays shut for this long although bytes wait. */
  streamStallMs: 60_000,
  /** While queuedBytesTotal is exceeded, a connection has to read as fast as it takes to empty its queue in queueDrainMs.
   *  One that has been slower for unreadMs has stopped reading. */
  queueDrainMs: 60_000,
  unreadMs: 5_000,
  /** From the last GOAWAY, or the last byte that a slow reader has taken after it, until the socket is destroyed, and the bytes
   *  that are read and dropped in between. */
  lingerMs: 1_000,
  lingerBytes: 4 * MIB,
  /** How often the sweep looks at all of these. */
  sweepMs: 1_000,
  /** Graceful stop: after this time without an answer to its PING, a client is assumed to have seen the first GOAWAY. */
  drainPingMs: 1_000,

  // -- turns of the event loop -----------------------------------------------------------------------------------------

  /** Stream resets after which a connection is not read until the next turn. */
  turnResets: 200,
  /** Time for the calls of one connection before it is the next one's turn, and for all that wait, in one turn of the event
   *  loop. A handler that takes longer is not interrupted. */
  dispatchQuantumMs: 1,
  /** A chunk from this size on was not all that the socket had: the record of TLS is the smallest full read. */
  largeChunkBytes: 16 * KIB,
  dispatchTurnMs: 2,
  /** A connection with no more calls than this has them handled on arrival, even when the turn's time is used up. */
  lightCalls: 4,

  // -- output buffers ------------------------------------------------------------------------------------------------

  /** Sizes of the two output buffers: small for a turn with a few replies, large when those do not fit. */
  outputSmallBytes: 8 * KIB,
  outputLargeBytes: 64 * KIB,
  /** Free buffers kept in each pool. The sweep frees those that were not needed for a second. */
  outputSmallPooled: 512,
  outputLargePooled: 1024,
  /** Bytes from this size on leave as a view beside the output buffer; shorter ones are copied into it. */
  scatterBytes: 4 * KIB,
  /** Bytes of DATA that a connection may write in one turn of the event loop, so that one fast reader does not hold up the
   *  other connections. */
  turnBytes: 256 * KIB,
  /** Bytes that one stream may write before it is the turn of the connection's next waiting stream. */
  sendQuantumBytes: 64 * KIB,
} as const;

/** Defaults of gRPC and etcd. The options of a server or connection replace them. */
export const DEFAULTS = {
  maxReceiveBytes: 4 * MIB,
  maxSendBytes: 0x7fff_ffff,
  /** Shortest time between a client's pings: etcd's grpc-keepalive-min-time. */
  keepaliveMinTimeMs: 5_000,
  /** The same for a client that has no stream open and may not ping then. */
  keepaliveIdleMinTimeMs: 7_200_000,
  /** The server's own pings: grpc-keepalive-interval and -timeout. */
  keepaliveIntervalMs: 7_200_000,
  keepaliveTimeoutMs: 20_000,
  connectTimeoutMs: 20_000,
} as const;

/** How often node:http looks for connections whose headers are late. */
const HTTP_CHECK_MS = 250;

/** Options of the HTTP/1.1 servers that get connections from a listener. */
export const HTTP_LIMITS = {
  maxHeaderSize: BUDGETS.headerListBytes,
  headersTimeout: BUDGETS.handshakeMs - HTTP_CHECK_MS,
  connectionsCheckingInterval: HTTP_CHECK_MS,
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
  BUDGETS.assemblyBytesPerConnection <= BUDGETS.assemblyBytesTotal,
  "one connection's share is not above the total",
);
assert(
  BUDGETS.headBytesPerConnection >= BUDGETS.concurrentStreams * 2 * KIB &&
    BUDGETS.headBytesPerConnection < BUDGETS.headBytesTotal,
  "all streams of a connection may have headers of usual size, and one connection does not take it all",
);
assert(BUDGETS.parkCallsBytes < BUDGETS.queuedBytesTotal, "calls wait before connections are cut");
assert(
  BUDGETS.resetBurst >= BUDGETS.concurrentStreams * BUDGETS.lateResetCost,
  "a client may give up all of its calls at once",
);
assert(
  BUDGETS.callsInFlight < BUDGETS.callsInFlightTotal &&
    BUDGETS.callBytesInFlight < BUDGETS.callBytesInFlightTotal,
  "one connection does not take it all",
);
assert(
  BUDGETS.streamQueueHighBytes < BUDGETS.parkCallsBytes,
  "one stream at its mark does not park its neighbours",
);
assert(BUDGETS.outputLargeBytes <= BUDGETS.socketBufferBytes, "one full buffer does not block a connection");
assert(BUDGETS.sweepMs <= BUDGETS.lingerMs, "times are no finer than the sweep that checks them");
