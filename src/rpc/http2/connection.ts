// The base class of an HTTP/2 connection (RFC 9113) over a TCP or TLS socket, shared by client and server. It
// owns the streams, flow control, the output buffer, the abuse limits, the timeouts and the shutdown.
// incoming-frames.ts interprets the frames that the peer sends.
//
// Output is collected in one buffer, which is flushed at the end of the input chunk that caused it, or
// otherwise at the end of the event-loop iteration (`touch`). Useless work is charged to token buckets
// (budgets.ts, abuse.ts). Every socket event has a handler, so a peer cannot cause an uncaught exception.

import type { Socket } from "node:net";
import { bracketed } from "#base";
import { BUDGETS } from "../budgets.js";
import { AbuseMeter, type CutReason } from "./abuse.js";
import { CLOSED_BY_PEER, CLOSED_BY_US, CLOSED_ENDED, ClosedStreams } from "./closed-streams.js";
import { type ConnectionGroup, sweeps } from "./connection-group.js";
import type { FrameReader } from "./frame-reader.js";
import { writeGoaway, writePing, writeRstStream, writeSettings, writeWindowUpdate } from "./frame-writer.js";
import type { HeaderBlock } from "./hpack-decoder.js";
import { OutputBuffer } from "./output-buffer.js";
import { DEFAULT_WINDOW_BYTES, ErrorCode, Setting } from "./protocol.js";
import { RelayedSocket } from "./relayed-socket.js";
import { resetSocket } from "./reset-socket.js";
import { Sender } from "./sender.js";
import { StallWatch } from "./stall-watch.js";
import type { Http2Stream } from "./stream.js";
import { StreamTable } from "./stream-table.js";

const LINGER_SWEEPS = sweeps(BUDGETS.lingerMs);

/** Returns the peer's host:port, or "@" for a Unix socket, which is what Go prints for an unnamed peer. */
export function remoteName(socket: Socket): string {
  if (socket.remoteAddress === undefined) return "@";
  // A dual-stack listener reports IPv4 addresses as IPv4-mapped IPv6 addresses.
  const host = socket.remoteAddress.replace(/^::ffff:(?=\d+\.)/, "");
  return `${bracketed(host)}:${socket.remotePort}`;
}

export abstract class Http2Connection {
  /** The peer's address, for logs. */
  readonly remote: string;
  readonly out: OutputBuffer;
  readonly sender: Sender;
  readonly abuse: AbuseMeter;
  readonly streams = new StreamTable();
  protected readonly closedStreams = new ClosedStreams();
  /** The highest stream ID that the client has opened. */
  lastStreamId = 0;
  /** The peer has sent GOAWAY. */
  peerGone = false;
  /** The peer's first SETTINGS frame has arrived, which proves that it speaks HTTP/2. */
  hasSettings = false;
  /** The connection's flow-control window: how many bytes of DATA the peer may still send. */
  receiveWindow: number = DEFAULT_WINDOW_BYTES;
  /** A stream's window is replenished once this much of it is used. */
  protected readonly replenishBytes: number = BUDGETS.streamWindowBytes / 2;
  /** The second in which the last byte arrived. */
  protected receivedAt: number;
  /** When the last chunk arrived, on the group's clock. */
  receivedMs = 0;
  /** When the last chunk with DATA arrived. */
  dataReceivedMs = 0;
  /** The size of the last chunk. */
  protected chunkBytes = 0;
  /** The final GOAWAY has been sent and further input is discarded, or the socket is closed. */
  stopped = false;
  private closed = false;
  /** A chunk is being processed. The output is flushed when that is done. */
  private processing = false;
  private flushScheduled = false;
  /** Sending stopped at `turnBytes`, and resumes at the flush in the next event-loop iteration. */
  private unspentAtFlush = false;
  /**
   * How many RST_STREAM frames for closed streams the peer may send free of charge: one for each stream that
   * was not closed by its own reset, up to the limit on concurrent streams.
   */
  private endedHere = 0;
  /** The number of streams that were reset since reading was last paused. */
  private resetsInTurn = 0;
  /** Reading is paused until the next event-loop iteration. More resets may be waiting in the socket. */
  protected restsFromReading = false;
  private closingAt = 0;
  private discarded = 0;
  /** The total size of the partial messages on all streams. */
  assemblyBytes = 0;
  private readonly writeWatch = new StallWatch(BUDGETS.socketStallMs);
  /** Whether the peer reads hardly any of the queued output. Only a server judges that. */
  unread = false;

  constructor(
    readonly socket: Socket,
    readonly group: ConnectionGroup,
  ) {
    this.remote = remoteName(socket);
    this.out = new OutputBuffer(socket);
    this.abuse = new AbuseMeter(group.second);
    this.sender = new Sender(this.out, group, this.abuse);
    this.receivedAt = group.second;
    group.add(this);
    socket.setNoDelay(true);
    socket.on("data", this.onData);
    socket.on("drain", () => this.onSocketDrain());
    socket.on("error", ({ message }) =>
      group.logger.debug("connection error", { "remote-addr": this.remote, error: message }),
    );
    socket.on("end", () => this.onSocketClosed("the peer closed the connection"));
    socket.on("close", () => this.onSocketClosed("the connection was closed"));
  }

  // -- implemented by the client and the server ---------------------------------------------------------

  /** Splits the input into frames, and passes them to an `IncomingFrames`. */
  protected abstract readonly reader: FrameReader;
  /** Handles a decoded header block: a server opens a stream, and a client reads headers or trailers. */
  abstract onHeaders(streamId: number, block: HeaderBlock, endStream: boolean): void;
  acknowledgePing(buf: Buffer, start: number): void {
    writePing(this.out, true, buf, start);
  }
  /** Called for each PING. Returns false if it violates the keepalive policy, which only a server has. */
  allowsPing(): boolean {
    return true;
  }
  abstract onPingAck(buf: Buffer, start: number): void;
  abstract onGoaway(lastStreamId: number, code: number, debug: string): void;
  /** Called when the peer's first SETTINGS frame has arrived. */
  onReady(): void {}
  /** Receives the peer's limit on concurrent streams. A server opens none, so it ignores the limit. */
  onMaxStreams(_count: number): void {}
  /** Called after all complete frames of a chunk have been processed. */
  protected onChunkEnd(): void {}
  /** The highest ID among the peer's streams that may have been processed, for GOAWAY. */
  protected abstract lastServedStreamId(): number;
  /** Called after a stream has been removed from the table. */
  protected abstract onStreamGone(): void;
  /**
   * False applies backpressure by pausing the socket. A client always reads, because a server may not read
   * until the client does.
   */
  protected get wantsInput(): boolean {
    return true;
  }
  /** False applies backpressure by not replenishing the connection's flow-control window. */
  protected get wantsData(): boolean {
    return true;
  }
  /** @param isSocketStuck whether the socket has accepted none of its output for `socketStallMs` */
  protected abstract onSweep(second: number, isSocketStuck: boolean): void;
  /** Called when the connection and all of its streams are closed. */
  protected abstract onClosed(reason: string): void;

  get openStreams(): number {
    return this.streams.size;
  }

  /** Whether the stream with this ID has never been opened (RFC 9113 §5.1.1). A server opens none. */
  isIdle(streamId: number): boolean {
    return streamId > this.lastStreamId || (streamId & 1) === 0;
  }

  /** The socket whose kernel buffers hold this connection's traffic. */
  get remoteSocket(): Socket {
    return this.socket;
  }

  /** About how much memory of the process closing the connection would free. */
  get heldBytes(): number {
    const { out, socket } = this;
    // TLS keeps buffers as large as the largest read and write.
    const tlsBytes =
      "encrypted" in socket ? out.peakBytes + Math.min(socket.bytesRead, DEFAULT_WINDOW_BYTES) : 0;
    const bufferedBytes = socket.readableLength + socket.writableLength + this.sender.queuedBytes;
    const { remoteSocket } = this;
    const relayedBytes = remoteSocket instanceof RelayedSocket ? remoteSocket.relayedBytes : 0;
    return tlsBytes + relayedBytes + bufferedBytes + this.openStreams * BUDGETS.callOverheadBytes;
  }

  /** Sends the initial SETTINGS, one of which depends on the role, and enlarges the connection's window. */
  protected introduce(setting: number, value: number): void {
    writeSettings(this.out, [
      [setting, value],
      [Setting.InitialWindowSize, BUDGETS.streamWindowBytes],
      [Setting.MaxHeaderListSize, BUDGETS.headerListBytes],
    ]);
    this.replenishWindow();
  }

  /** Processes bytes from the socket. An owner that has read the first bytes itself also passes them here. */
  readonly onData = (chunk: Buffer): void => {
    if (this.stopped) return this.discard(chunk.length);
    this.receivedAt = this.group.second;
    this.chunkBytes = chunk.length;
    this.receivedMs = this.group.clock.now();
    this.processing = true;
    this.reader.feed(chunk);
    if (!this.stopped) this.onChunkEnd();
    this.processing = false;
    this.flush();
    this.group.onRead(chunk.length);
  };

  // -- closing streams ----------------------------------------------------------------------------------

  /** Handles a stream error (§5.4.2): resets the stream, notifies it, and charges the peer for a reset. */
  streamError(stream: Http2Stream, code: number, reason: string): void {
    if (stream.closed) return;
    this.resetStream(stream, code);
    stream.receiveReset(code, reason);
    this.chargeReset();
  }

  /** Resets a stream at its owner's request. The peer is not charged for it. */
  resetStream(stream: Http2Stream, code: number): void {
    if (stream.closed) return;
    // The frame is written first, because forgetting the last stream may close the connection.
    writeRstStream(this.out, stream.id, code);
    this.touch();
    this.forget(stream, CLOSED_BY_US);
  }

  /** Resets a stream that is not in the stream table. */
  protected resetUnopened(streamId: number, code: number): void {
    this.closedStreams.note(streamId, CLOSED_BY_US);
    writeRstStream(this.out, streamId, code);
    this.touch();
  }

  /** Removes a closed stream from the connection. */
  forget(stream: Http2Stream, how = CLOSED_ENDED): void {
    if (stream.closed) return;
    stream.closed = true;
    this.streams.delete(stream.id);
    this.closedStreams.note(stream.id, how);
    if (how !== CLOSED_BY_PEER && this.endedHere < BUDGETS.concurrentStreams) this.endedHere++;
    if (stream.queue !== undefined) this.sender.drop(stream, stream.queue);
    stream.onForgotten();
    if (stream.dueAt !== Number.POSITIVE_INFINITY) this.group.deadlines.disarm(stream);
    this.onStreamGone();
  }

  /**
   * Handles RST_STREAM for a closed stream. The peer may reset a stream before it sees it end, but only once.
   */
  onResetOfClosed(): void {
    if (this.endedHere > 0) this.endedHere--;
    else this.chargeIdleFrame(1);
  }

  /** Handles DATA or HEADERS for a stream that is not open (§5.1). */
  onFrameForClosed(streamId: number, what: string): void {
    if (this.isIdle(streamId))
      return this.connectionError(ErrorCode.ProtocolError, `${what} on an idle stream`);
    const how = this.closedStreams.recall(streamId);
    if (how === CLOSED_BY_US) {
      this.chargeIdleFrame(1);
      return;
    }
    if (what === "HEADERS" && how !== CLOSED_BY_PEER) {
      const code = how === CLOSED_ENDED ? ErrorCode.StreamClosed : ErrorCode.ProtocolError;
      return this.connectionError(code, "HEADERS on a closed stream");
    }
    this.errorOnStream(streamId, ErrorCode.StreamClosed, `${what} on a closed stream`);
  }

  /** Handles a stream error by stream ID. For an idle stream it becomes a connection error. */
  errorOnStream(streamId: number, code: number, reason: string): void {
    const stream = this.streams.get(streamId);
    if (stream !== undefined) return this.streamError(stream, code, reason);
    if (this.isIdle(streamId)) return this.connectionError(code, reason);
    this.resetUnopened(streamId, code);
    this.chargeReset();
  }

  // -- abuse limits -------------------------------------------------------------------------------------

  /** Charges `cost` idle frames. Returns false if that has closed the connection. */
  chargeIdleFrame(cost: number): boolean {
    const { abuse } = this;
    abuse.idleFrames.refill(abuse.units * BUDGETS.idleFramesPerUnit);
    abuse.units = 0;
    if (abuse.idleFrames.consume(cost, this.group.second)) return true;
    this.connectionError(ErrorCode.EnhanceYourCalm, "too many frames without work", "idle-frames");
    return false;
  }

  /**
   * Returns the tokens that the peer pays for resetting a stream. Cancelling all open calls at once is cheap.
   */
  costOfReset({ resetCost }: Http2Stream): number {
    const { lateResetCost } = BUDGETS;
    if (resetCost <= lateResetCost) return resetCost;
    return this.abuse.noteReset(this.streams.size, this.group.second) ? lateResetCost : resetCost;
  }

  chargeReset(cost = 1): void {
    if (cost === 0) return;
    if (!this.abuse.resets.consume(cost, this.group.second))
      return this.connectionError(ErrorCode.EnhanceYourCalm, "too many stream resets", "stream-resets");
    if (++this.resetsInTurn === BUDGETS.turnResets) this.pauseReading();
  }

  /**
   * Pauses reading until the next event-loop iteration. Node reads up to 2 MB from a socket at a time, which
   * can be tens of thousands of calls and their resets, and all other connections would wait meanwhile.
   */
  private pauseReading(): void {
    this.restsFromReading = true;
    this.group.clock.setNext(() => {
      this.restsFromReading = false;
      this.resetsInTurn = 0;
      if (this.stopped) return;
      this.flush();
      this.onReadingAgain();
    });
  }

  /** Called when reading resumes after `pauseReading`. */
  protected onReadingAgain(): void {}

  // -- output -------------------------------------------------------------------------------------------

  /** Schedules a flush, at the end of the current chunk or of the event-loop iteration. */
  touch(): void {
    if (this.processing || this.flushScheduled) return;
    this.flushScheduled = true;
    const { clock, dirty, flush } = this.group;
    if (dirty.push(this) === 1) clock.setNext(flush);
  }

  flush(): void {
    this.flushScheduled = false;
    if (this.unspentAtFlush) {
      this.unspentAtFlush = false;
      this.resumeSending();
    }
    this.replenishWindow();
    this.out.flush();
    const reads = this.wantsInput && !this.restsFromReading;
    if (reads === this.socket.isPaused() && !this.stopped) {
      if (reads) this.socket.resume();
      else this.socket.pause();
    }
    const isSpent = this.sender.turnBytes >= BUDGETS.turnBytes;
    this.sender.turnBytes = 0;
    if (!isSpent || this.stopped) return;
    this.unspentAtFlush = true;
    this.touch();
  }

  /** Resumes the output and the calls that waited for the socket or for the next event-loop iteration. */
  private resumeSending(): void {
    if (this.stopped) return;
    this.processing = true;
    this.sender.pumpWaiting();
    this.onChunkEnd();
    this.processing = false;
  }

  private onSocketDrain(): void {
    this.out.blocked = false;
    if (this.stopped) return;
    // A socket whose kernel has accepted everything drains within the same turn, which may be spent.
    if (this.unspentAtFlush) return this.touch();
    this.resumeSending();
    this.flush();
  }

  /**
   * Replenishes the connection's window, with one WINDOW_UPDATE for many DATA frames.
   * @param leastBytes how much of the window must be used. Default: half of it
   */
  protected replenishWindow(leastBytes = this.receiveWindow): void {
    if (this.stopped) return;
    const more = BUDGETS.connectionWindowBytes - this.receiveWindow;
    if (more < leastBytes || !this.wantsData) return;
    writeWindowUpdate(this.out, 0, more);
    this.receiveWindow += more;
  }

  /**
   * Replenishes a stream's window. Call it when the received bytes are consumed.
   * @param aheadBytes lets the peer send this much on top of the initial window
   */
  replenishStreamWindow(stream: Http2Stream, aheadBytes = 0): void {
    const used = BUDGETS.streamWindowBytes - stream.receiveWindow + aheadBytes;
    if (used < this.replenishBytes || stream.closed || stream.remoteClosed || this.stopped) return;
    stream.receiveWindow += used;
    writeWindowUpdate(this.out, stream.id, used);
    this.touch();
  }

  // -- closing the connection ---------------------------------------------------------------------------

  /** Handles a connection error (§5.4.1): logs it as the peer's fault, sends GOAWAY and closes. */
  connectionError(code: number, detail: string, reason: CutReason = "protocol-error"): void {
    if (this.stopped) return;
    this.group.noteCut(this.remote, reason, detail);
    this.shutdown(code, detail);
  }

  /** Sends GOAWAY and closes the connection. Streams that are still open fail. */
  shutdown(code: number, detail: string): void {
    if (this.stopped) return;
    this.stopped = this.reader.stopped = true;
    this.closingAt = this.group.second;
    writeGoaway(this.out, this.lastServedStreamId(), code, detail);
    this.loseStreams(detail);
    this.flush();
    this.socket.resume();
    this.socket.end();
  }

  /** Destroys the connection without a GOAWAY, which a peer that does not read would never see. */
  cut(reason: CutReason, detail: string): void {
    if (this.closed) return;
    if (!this.stopped) this.group.noteCut(this.remote, reason, detail);
    if (reason === "queued-bytes") resetSocket(this.socket);
    this.destroy(detail);
  }

  destroy(reason: string): void {
    this.socket.destroy();
    this.onSocketClosed(reason);
  }

  private onSocketClosed(reason: string): void {
    if (this.closed) return;
    this.closed = this.stopped = this.reader.stopped = true;
    this.loseStreams(reason);
    this.out.discard();
    this.group.remove(this);
    this.onClosed(reason);
    // After the peer's FIN the remaining output is useless, and a peer that does not read would keep it in
    // memory forever. An orderly TLS shutdown would also write one more record, which dominated the CPU time
    // when thousands of clients disconnected at once.
    this.socket.destroy();
    // A connection that waits for its turn stays reachable until then, and so would its buffered input.
    while (this.socket.read() !== null);
  }

  private loseStreams(reason: string): void {
    for (const stream of this.streams.all()) {
      if (stream.closed) continue;
      this.forget(stream, CLOSED_BY_US);
      stream.receiveReset(undefined, reason);
    }
  }

  private discard(bytes: number): void {
    this.discarded += bytes;
    if (this.discarded > BUDGETS.lingerBytes) this.destroy("too many bytes after GOAWAY");
  }

  // -- timeouts, checked once a second ------------------------------------------------------------------

  sweep(second: number): void {
    const unwritten = this.socket.writableLength;
    const written = this.out.bytesWritten - unwritten;
    const isStuck = this.writeWatch.isStuck(unwritten > 0, written, second);
    if (this.stopped) {
      // Keep the socket open for as long as a slow reader makes progress on its last responses.
      if (unwritten > 0 && !isStuck) this.closingAt = second;
      else if (isStuck || second - this.closingAt > LINGER_SWEEPS) this.destroy("closed");
      return;
    }
    this.onSweep(second, isStuck);
  }
}
