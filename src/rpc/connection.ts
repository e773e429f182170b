// One HTTP/2 connection (RFC 9113), of either role, over a net or tls socket: its streams, the budgets, the output of a turn, the end of
// the connection, and the sweep. incoming-frames.ts says what the peer's frames mean for it.
//
// Output is gathered in one buffer. It is flushed at the end of the chunk that caused it, or at the end of the turn of the event
// loop (`touch`). Useless work is charged to a budget (budgets.ts, abuse.ts). Every event of the socket has a handler, so a peer
// cannot cause an exception.

import type { Socket } from "node:net";
import { bracketed } from "#base";
import { AbuseMeter, type CutReason } from "./abuse.js";
import { BUDGETS } from "./budgets.js";
import { CLOSED_BY_PEER, CLOSED_BY_US, CLOSED_ENDED, ClosedStreams } from "./closed-streams.js";
import { type ConnectionGroup, sweeps } from "./connection-group.js";
import type { FrameReader } from "./frame-reader.js";
import { writeGoaway, writeRstStream, writeSettings, writeWindowUpdate } from "./frame-writer.js";
import { HeaderAssembler } from "./header-assembler.js";
import type { HeaderBlock } from "./hpack-decoder.js";
import { OutputBuffer } from "./output-buffer.js";
import { DEFAULT_WINDOW_BYTES, ErrorCode, Setting } from "./protocol.js";
import { Sender } from "./sender.js";
import { StallWatch } from "./stall-watch.js";
import type { Http2Stream } from "./stream.js";
import { StreamTable } from "./stream-table.js";

const STREAM_STALL_SWEEPS = sweeps(BUDGETS.streamStallMs);
const HANDSHAKE_SWEEPS = sweeps(BUDGETS.handshakeMs);
const LINGER_SWEEPS = sweeps(BUDGETS.lingerMs);

/** host:port; "@" for a unix socket, as Go names a peer without a name. */
export function remoteName(socket: Socket): string {
  if (socket.remoteAddress === undefined) return "@";
  // A listener for both families sees IPv4 addresses in the form of IPv6.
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
  /** Server: highest stream id that the peer has opened. Client: highest id that this side has opened. */
  lastStreamId = 0;
  /** The peer has sent GOAWAY. */
  peerGone = false;
  /** The peer's first SETTINGS have arrived: it speaks HTTP/2. */
  hasSettings = false;
  /** Whole frames that have arrived, and the header block that is not whole yet. */
  frames = 0;
  readonly headers = new HeaderAssembler();
  /** Bytes of DATA that the peer may still send. */
  receiveWindow: number = BUDGETS.connectionWindowBytes;
  /** The second in which the last byte came in. */
  protected receivedAt: number;
  /** When the last chunk came, on the group's clock. */
  receivedMs = 0;
  /** Size of the last chunk. */
  protected chunkBytes = 0;
  /** The last GOAWAY is sent, and what still arrives is dropped; or the socket is closed. */
  stopped = false;
  private closed = false;
  /** A chunk is being processed. Its end flushes the output. */
  private processing = false;
  private flushScheduled = false;
  /** The connection has written `turnBytes`. The next flush, a turn later, continues. */
  private unspentAtFlush = false;
  /** Streams that this side has ended, less the resets that came for such streams. At most as many as can have been open at once. */
  private endedHere = 0;
  /** Streams that were reset since the connection last rested from reading. */
  private resetsInTurn = 0;
  /** The socket is not read until the next turn, and more resets may wait there. */
  protected restsFromReading = false;
  protected readonly openedAt: number;
  private closingAt = 0;
  private discarded = 0;
  /** Bytes of half-received messages on all streams. */
  private assemblyBytes = 0;
  private readonly writeWatch = new StallWatch(BUDGETS.socketStallMs);
  private readonly readWatch = new StallWatch(BUDGETS.partialFrameMs);

  constructor(
    readonly socket: Socket,
    readonly group: ConnectionGroup,
  ) {
    this.remote = remoteName(socket);
    this.out = new OutputBuffer(socket);
    this.abuse = new AbuseMeter(group.second);
    this.sender = new Sender(this.out, group, this.abuse);
    this.openedAt = group.second;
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

  // -- what the roles add ----------------------------------------------------------------------------------------------

  /** Finds the peer's frames for an `IncomingFrames`. */
  protected abstract readonly reader: FrameReader;
  /** A decoded header block for a stream; the role opens the stream, or takes response headers or trailers. */
  abstract onHeaders(streamId: number, block: HeaderBlock, endStream: boolean): void;
  /** True when a stream with this id was never opened (RFC 9113 §5.1.1). */
  abstract isIdle(streamId: number): boolean;
  /** A PING that is not an answer; false when it breaks the keepalive policy. */
  abstract onPing(): boolean;
  abstract onPingAck(buf: Buffer, start: number): void;
  abstract onGoaway(lastStreamId: number, code: number, debug: string): void;
  /** The peer's first SETTINGS have arrived, so it speaks HTTP/2. */
  onReady(): void {}
  /** How many streams the peer allows. A server opens none. */
  onMaxStreams(_count: number): void {}
  /** All whole frames of a chunk are processed. */
  protected abstract onChunkEnd(): void;
  /** The highest of the peer's streams that was worked on, for GOAWAY. */
  protected abstract lastServedStreamId(): number;
  /** A stream has left the table. */
  protected abstract onStreamGone(): void;
  /** How long the peer may take to show that it speaks HTTP/2. */
  protected get handshakeSweeps(): number {
    return HANDSHAKE_SWEEPS;
  }
  /** False while the connection has enough to do with what it has read. A client always reads: a server may wait for that before it
   *  reads itself. */
  protected get wantsInput(): boolean {
    return true;
  }
  /** False while the connection has enough to do with the messages that it has read. */
  protected get wantsData(): boolean {
    return true;
  }
  protected abstract onSweep(second: number): void;
  /** The connection is over, and so are all of its streams. */
  protected abstract onClosed(reason: string): void;

  /** True when the peer takes hardly any of the queued bytes, as of the last sweep. A client has queued them itself, and waits. */
  get unread(): boolean {
    return false;
  }

  get openStreams(): number {
    return this.streams.size;
  }

  /** Sends this side's settings, of which one depends on the role, and opens the connection's window. */
  protected introduce(setting: number, value: number): void {
    writeSettings(this.out, [
      [setting, value],
      [Setting.InitialWindowSize, BUDGETS.streamWindowBytes],
      [Setting.MaxHeaderListSize, BUDGETS.headerListBytes],
    ]);
    writeWindowUpdate(this.out, 0, BUDGETS.connectionWindowBytes - DEFAULT_WINDOW_BYTES);
  }

  /** Takes bytes of the socket. Called by the socket, and by an owner that has read the first bytes itself. */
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
  };

  // -- ends of streams -----------------------------------------------------------------------------------------------

  /** A stream error (§5.4.2): resets the stream, calls its `receiveReset`, and charges the peer for a reset. */
  streamError(stream: Http2Stream, code: number, reason: string): void {
    if (stream.closed) return;
    this.resetStream(stream, code);
    stream.receiveReset(code, reason);
    this.chargeReset();
  }

  /** Resets a stream for its owner. It does not count as a fault of the peer. */
  resetStream(stream: Http2Stream, code: number): void {
    if (stream.closed) return;
    // First, because the end of its last stream may end the connection.
    this.sendReset(stream.id, code);
    this.forget(stream, CLOSED_BY_US);
  }

  protected sendReset(streamId: number, code: number): void {
    writeRstStream(this.out, streamId, code);
    this.touch();
  }

  /** A stream is over, by default because both sides have ended. */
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

  /** RST_STREAM for a stream that is over. The peer may have given it up before it saw the end, but not twice. */
  onResetOfClosed(): void {
    if (this.endedHere > 0) this.endedHere--;
    else this.chargeIdleFrame(1);
  }

  /** DATA or HEADERS for a stream that is not open (§5.1). */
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

  /** A stream error for a stream that may have no object. On an idle stream it is a connection error. */
  errorOnStream(streamId: number, code: number, reason: string): void {
    const stream = this.streams.get(streamId);
    if (stream !== undefined) return this.streamError(stream, code, reason);
    if (this.isIdle(streamId)) return this.connectionError(code, reason);
    this.closedStreams.note(streamId, CLOSED_BY_US);
    this.sendReset(streamId, code);
    this.chargeReset();
  }

  // -- budgets ---------------------------------------------------------------------------------------------------------

  /** Charges `cost` idle frames; false when the connection has been cut for it. */
  chargeIdleFrame(cost: number): boolean {
    const { abuse } = this;
    abuse.idleFrames.give(abuse.units * BUDGETS.idleFramesPerUnit);
    abuse.units = 0;
    if (abuse.idleFrames.take(cost, this.group.second)) return true;
    this.connectionError(ErrorCode.EnhanceYourCalm, "too many frames without work", "idle-frames");
    return false;
  }

  /** Charges the decompressed size of a message; false when the connection has been cut for it. */
  chargeInflation(packedBytes: number, bytes: number): boolean {
    const excess = bytes - packedBytes * BUDGETS.inflationRatio;
    if (excess <= 0 || this.abuse.inflation.take(excess, this.group.second)) return true;
    this.connectionError(ErrorCode.EnhanceYourCalm, "too many compression bombs", "compression-bombs");
    return false;
  }

  /** What the peer pays for resetting this stream. To give up all that is open costs little. */
  costOfReset({ resetCost }: Http2Stream): number {
    const { lateResetCost } = BUDGETS;
    if (resetCost <= lateResetCost) return resetCost;
    return this.abuse.noteReset(this.streams.size, this.group.second) ? lateResetCost : resetCost;
  }

  chargeReset(cost = 1): void {
    if (cost === 0) return;
    if (!this.abuse.resets.take(cost, this.group.second))
      return this.connectionError(ErrorCode.EnhanceYourCalm, "too many stream resets", "stream-resets");
    if (++this.resetsInTurn === BUDGETS.turnResets) this.restFromReading();
  }

  /** Leaves the socket unread until the next turn of the event loop. Node reads up to two megabytes of a socket in one go: tens of
   *  thousands of calls that are taken back at once, while all other connections wait. */
  private restFromReading(): void {
    this.restsFromReading = true;
    this.group.clock.setNext(() => {
      this.restsFromReading = false;
      this.resetsInTurn = 0;
      if (this.stopped) return;
      this.flush();
      this.onReadingAgain();
    });
  }

  /** The socket was left unread for a turn. */
  protected onReadingAgain(): void {}

  /** Counts bytes held for half-received messages; false when they are too many. */
  countAssembly(bytes: number): boolean {
    this.assemblyBytes += bytes;
    this.group.assemblyBytes += bytes;
    return (
      bytes <= 0 ||
      (this.assemblyBytes <= BUDGETS.assemblyBytesPerConnection &&
        this.group.assemblyBytes <= BUDGETS.assemblyBytesTotal)
    );
  }

  // -- output ----------------------------------------------------------------------------------------------------------

  /** Schedules a flush of what was just written: at the end of the current chunk, or of the turn of the event loop. */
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
    const owesWindow = this.receiveWindow <= BUDGETS.connectionWindowBytes / 2;
    if (owesWindow && this.wantsData && !this.stopped) this.grantWindow();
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

  /** Continues with output and calls that waited for the socket or for the next turn. */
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
    this.resumeSending();
    this.flush();
  }

  /** Grants the connection's window again, with one frame for many. */
  private grantWindow(): void {
    writeWindowUpdate(this.out, 0, BUDGETS.connectionWindowBytes - this.receiveWindow);
    this.receiveWindow = BUDGETS.connectionWindowBytes;
  }

  /** Grants a stream's window again once half of it is used and its owner has taken the bytes. */
  replenishStreamWindow(stream: Http2Stream): void {
    const used = BUDGETS.streamWindowBytes - stream.receiveWindow;
    if (used < BUDGETS.streamWindowBytes / 2 || stream.closed || stream.remoteClosed) return;
    stream.receiveWindow += used;
    writeWindowUpdate(this.out, stream.id, used);
    this.touch();
  }

  // -- ends of the connection ------------------------------------------------------------------------------------------

  /** A connection error (§5.4.1): sends GOAWAY with the reason and closes. Counted and logged as the peer's fault. */
  connectionError(code: number, detail: string, reason: CutReason = "protocol-error"): void {
    if (this.stopped) return;
    this.group.noteCut(this.remote, reason, detail);
    this.shutdown(code, detail);
  }

  /** Sends GOAWAY and closes. Streams that are still open are lost. */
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

  /** Destroys the connection without GOAWAY, which a peer that does not read would not see. */
  cut(reason: CutReason, detail: string): void {
    if (this.closed) return;
    if (!this.stopped) this.group.noteCut(this.remote, reason, detail);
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
    // After the peer's FIN the rest of the output is of no use, and a peer that does not read would hold it for good. Over TLS an orderly
    // end writes one more record, which took most of the time when thousands of clients went at once.
    this.socket.destroy();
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

  // -- the sweep -------------------------------------------------------------------------------------------------------

  sweep(second: number): void {
    const unwritten = this.socket.writableLength;
    const written = this.out.bytesWritten - unwritten;
    const isStuck = this.writeWatch.isStuck(unwritten > 0, written, second);
    if (this.stopped) {
      // A slow reader gets the whole of its last answers.
      if (unwritten > 0 && !isStuck) this.closingAt = second;
      else if (isStuck || second - this.closingAt > LINGER_SWEEPS) this.destroy("closed");
      return;
    }
    if (!this.hasSettings && second - this.openedAt >= this.handshakeSweeps) {
      return this.connectionError(ErrorCode.SettingsTimeout, "no SETTINGS in time", "handshake-timeout");
    }
    if (isStuck) return this.cut("socket-stalled", "the peer does not read");
    const isInBlock = this.headers.streamId !== 0;
    const isMidFrame = (isInBlock || this.reader.partial) && !this.socket.isPaused();
    // The frames of a header block count when it is whole.
    if (this.readWatch.isStuck(isMidFrame, isInBlock ? -1 : this.frames, second)) {
      return this.connectionError(ErrorCode.EnhanceYourCalm, "a frame was not finished", "partial-frame");
    }
    if (this.sender.queuedStreams > 0) this.resetStalledStreams(second);
    if (!this.stopped) this.onSweep(second);
  }

  private resetStalledStreams(second: number): void {
    const isStalled = (stream: Http2Stream): boolean =>
      stream.hasQueued && second - stream.queue!.progressAt >= STREAM_STALL_SWEEPS;
    for (const stream of this.streams.all(isStalled)) {
      this.streamError(stream, ErrorCode.EnhanceYourCalm, "the stream's window stayed shut");
      if (this.stopped) return;
    }
  }
}
