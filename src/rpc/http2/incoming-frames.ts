// Validates and interprets the HTTP/2 frames that the peer sends (RFC 9113). It updates the connection's
// state, acknowledges SETTINGS and PING, and passes header blocks and data on to the connection and its
// streams. Invalid input causes a stream error or a connection error, never an exception.
//
// Two rules keep both sides in sync. Every header block is decoded, even for a rejected stream, because the
// HPACK state belongs to the connection. Every byte of DATA counts against the connection's flow-control
// window, even on a stream that is ignored.

import { readUint32 } from "#base";
import { BUDGETS } from "../budgets.js";
import type { CutReason } from "./abuse.js";
import { CLOSED_BY_PEER } from "./closed-streams.js";
import type { Http2Connection } from "./connection.js";
import { FrameReader } from "./frame-reader.js";
import { writeSettingsAck } from "./frame-writer.js";
import { HeaderAssembler } from "./header-assembler.js";
import { HpackDecoder } from "./hpack-decoder.js";
import {
  DEFAULT_HEADER_TABLE_BYTES,
  ErrorCode,
  errorName,
  Flag,
  FRAME_BYTES_MAX,
  FRAME_BYTES_MIN,
  FrameType,
  Setting,
  WINDOW_BYTES_MAX,
} from "./protocol.js";

export class IncomingFrames {
  /** Splits the socket's input into frames for this object. */
  readonly reader: FrameReader;
  private readonly decoder = new HpackDecoder();
  private readonly headers = new HeaderAssembler();
  /** The peer's limit on the size of our HPACK dynamic table. */
  private tableBytesMax = DEFAULT_HEADER_TABLE_BYTES;
  /** The peer's limit on concurrent streams, if it has set one. */
  private streamsMax: number | undefined = undefined;

  constructor(
    private readonly connection: Http2Connection,
    private readonly isServer: boolean,
  ) {
    this.reader = new FrameReader(this, isServer);
  }

  private connectionError(code: number, detail: string, reason?: CutReason): void {
    this.connection.connectionError(code, detail, reason);
  }

  onFrame(type: number, flags: number, streamId: number, buf: Buffer, start: number, end: number): void {
    if (!this.connection.hasSettings && (type !== FrameType.Settings || (flags & Flag.Ack) !== 0)) {
      // This is how a server rejects a connection (rejection.ts).
      if (type === FrameType.Goaway && !this.isServer) return this.onGoawayFrame(streamId, buf, start, end);
      return this.connectionError(ErrorCode.ProtocolError, "the first frame is not SETTINGS");
    }
    if (
      this.headers.streamId !== 0 &&
      (type !== FrameType.Continuation || streamId !== this.headers.streamId)
    ) {
      return this.connectionError(ErrorCode.ProtocolError, "a frame inside a header block");
    }
    switch (type) {
      case FrameType.Data:
        return this.onDataFrame(flags, streamId, buf, start, end);
      case FrameType.Headers:
        return this.onHeadersFrame(flags, streamId, buf, start, end);
      case FrameType.Priority:
        return this.onPriorityFrame(streamId, buf, start, end);
      case FrameType.RstStream:
        return this.onRstStreamFrame(streamId, buf, start, end);
      case FrameType.Settings:
        return this.onSettingsFrame(flags, streamId, buf, start, end);
      case FrameType.PushPromise:
        return this.connectionError(ErrorCode.ProtocolError, "PUSH_PROMISE");
      case FrameType.Ping:
        return this.onPingFrame(flags, streamId, buf, start, end);
      case FrameType.Goaway:
        return this.onGoawayFrame(streamId, buf, start, end);
      case FrameType.WindowUpdate:
        return this.onWindowUpdateFrame(streamId, buf, start, end);
      case FrameType.Continuation:
        return this.onContinuationFrame(flags, streamId, buf, start, end);
      default:
        // Extension frames are ignored (§4.1), but charged as idle frames.
        this.connection.chargeIdleFrame(1);
    }
  }

  onUnreadable(reason: "preface" | "frame-size" | "text"): void {
    if (reason === "preface") return this.connectionError(ErrorCode.ProtocolError, "not an HTTP/2 preface");
    // nginx may send HTTP/1 on a pooled connection if its upstream serves both protocols. It would mistake a
    // GOAWAY for the response, whereas it retries on another connection if this one just closes.
    if (reason === "text") return this.connection.cut("protocol-error", "not HTTP/2");
    this.connectionError(ErrorCode.FrameSizeError, "a frame is too large");
  }

  private onDataFrame(flags: number, streamId: number, buf: Buffer, start: number, end: number): void {
    if (streamId === 0) return this.connectionError(ErrorCode.ProtocolError, "DATA on stream 0");
    const { connection } = this;
    const frameBytes = end - start;
    connection.dataReceivedMs = connection.receivedMs;
    connection.receiveWindow -= frameBytes;
    if (connection.receiveWindow < 0) {
      return this.connectionError(ErrorCode.FlowControlError, "the connection's window is exceeded");
    }
    if ((flags & Flag.Padded) !== 0) {
      end = this.endOfPadded(buf, start++, end);
      if (end < 0) return;
    }
    const last = (flags & Flag.EndStream) !== 0;
    const stream = connection.streams.get(streamId);
    if (stream === undefined) return connection.onFrameForClosed(streamId, "DATA");
    if (!last && end - start < BUDGETS.tinyDataBytes && !connection.chargeIdleFrame(1)) return;
    if (stream.remoteClosed)
      return connection.streamError(stream, ErrorCode.StreamClosed, "DATA after the end");
    const windowLeft = stream.receiveWindow - frameBytes;
    if (windowLeft < 0)
      return connection.streamError(stream, ErrorCode.FlowControlError, "the stream's window is exceeded");
    if (!last) stream.receiveWindow = windowLeft;
    if (stream.contentLeft >= 0) {
      stream.contentLeft -= end - start;
      if (stream.contentLeft < 0 || (last && stream.contentLeft > 0)) {
        const detail = "the body does not match content-length";
        return connection.streamError(stream, ErrorCode.ProtocolError, detail);
      }
    }
    if (last) stream.remoteClosed = true;
    stream.receiveData(buf, start, end, last);
  }

  /** Returns where the payload of a padded frame ends, or -1 after a connection error. */
  private endOfPadded(buf: Buffer, start: number, end: number): number {
    const padding = start < end ? buf[start] : 0;
    if (start + 1 + padding <= end) return end - padding;
    this.connectionError(ErrorCode.ProtocolError, "padding exceeds the frame");
    return -1;
  }

  private onHeadersFrame(flags: number, streamId: number, buf: Buffer, start: number, end: number): void {
    if (streamId === 0) return this.connectionError(ErrorCode.ProtocolError, "HEADERS on stream 0");
    if ((flags & Flag.Padded) !== 0) {
      end = this.endOfPadded(buf, start++, end);
      if (end < 0) return;
    }
    let dependsOnItself = false;
    if ((flags & Flag.Priority) !== 0) {
      if (end - start < 5) return this.connectionError(ErrorCode.FrameSizeError, "HEADERS cut short");
      dependsOnItself = (readUint32(buf, start) & 0x7fff_ffff) === streamId;
      start += 5;
    }
    const endStream = (flags & Flag.EndStream) !== 0;
    if ((flags & Flag.EndHeaders) !== 0) this.onHeaderBlock(streamId, endStream, buf, start, end);
    else {
      this.headers.begin(streamId, endStream);
      this.headers.append(buf, start, end);
    }
    if (dependsOnItself) this.onSelfDependency(streamId);
  }

  private onContinuationFrame(
    flags: number,
    streamId: number,
    buf: Buffer,
    start: number,
    end: number,
  ): void {
    if (this.headers.streamId === 0 || streamId === 0) {
      return this.connectionError(ErrorCode.ProtocolError, "CONTINUATION without HEADERS");
    }
    if (!this.headers.append(buf, start, end)) {
      return this.connectionError(ErrorCode.EnhanceYourCalm, "a header block is too long", "header-block");
    }
    if ((flags & Flag.EndHeaders) === 0) return;
    const endStream = this.headers.endStream;
    const block = this.headers.finish();
    this.onHeaderBlock(streamId, endStream, block, 0, block.length);
  }

  private onHeaderBlock(streamId: number, endStream: boolean, buf: Buffer, start: number, end: number): void {
    const block = this.decoder.decode(buf, start, end);
    if (block === undefined) return this.connectionError(ErrorCode.CompressionError, "HPACK");
    this.connection.onHeaders(streamId, block, endStream);
  }

  /**
   * Priorities are ignored, as RFC 9113 §5.3 allows, but a stream that depends on itself is still an error.
   */
  private onPriorityFrame(streamId: number, buf: Buffer, start: number, end: number): void {
    if (streamId === 0) return this.connectionError(ErrorCode.ProtocolError, "PRIORITY on stream 0");
    if (!this.connection.chargeIdleFrame(1)) return;
    if (end - start !== 5)
      return this.connection.errorOnStream(streamId, ErrorCode.FrameSizeError, "PRIORITY of wrong size");
    if ((readUint32(buf, start) & 0x7fff_ffff) === streamId) this.onSelfDependency(streamId);
  }

  private onSelfDependency(streamId: number): void {
    if (!this.connection.stopped)
      this.connection.errorOnStream(streamId, ErrorCode.ProtocolError, "a stream depends on itself");
  }

  private onRstStreamFrame(streamId: number, buf: Buffer, start: number, end: number): void {
    if (end - start !== 4) return this.connectionError(ErrorCode.FrameSizeError, "RST_STREAM of wrong size");
    if (streamId === 0 || this.connection.isIdle(streamId)) {
      return this.connectionError(ErrorCode.ProtocolError, "RST_STREAM on an idle stream");
    }
    const stream = this.connection.streams.get(streamId);
    if (stream === undefined) return this.connection.onResetOfClosed();
    const code = readUint32(buf, start);
    const cost = this.connection.costOfReset(stream);
    this.connection.forget(stream, CLOSED_BY_PEER);
    stream.receiveReset(code, `reset by the peer: ${errorName(code)}`);
    this.connection.chargeReset(cost);
  }

  private onSettingsFrame(flags: number, streamId: number, buf: Buffer, start: number, end: number): void {
    if (streamId !== 0) return this.connectionError(ErrorCode.ProtocolError, "SETTINGS on a stream");
    const size = end - start;
    if ((flags & Flag.Ack) !== 0) {
      if (size !== 0) return this.connectionError(ErrorCode.FrameSizeError, "SETTINGS ACK with a payload");
      this.connection.chargeIdleFrame(1);
      return;
    }
    if (size % 6 !== 0) return this.connectionError(ErrorCode.FrameSizeError, "SETTINGS of wrong size");
    if (size / 6 > BUDGETS.settingsPerFrame) {
      return this.connectionError(ErrorCode.EnhanceYourCalm, "too many settings", "idle-frames");
    }
    const first = !this.connection.hasSettings;
    if (!first && !this.connection.chargeIdleFrame(BUDGETS.settingsCost)) return;
    this.connection.hasSettings = true;
    const { out, sender } = this.connection;
    const windowBefore = sender.initialWindow;
    if (!this.applySettings(buf, start, end)) return;
    // The peer counts on its new settings only from the acknowledgement on (§6.5.3), so nothing may use them earlier.
    writeSettingsAck(out);
    if (sender.initialWindow > windowBefore) this.onWindowsGrown();
    if (this.connection.stopped) return;
    if (this.streamsMax !== undefined) this.connection.onMaxStreams(this.streamsMax);
    if (first) this.connection.onReady();
  }

  /**
   * Applies the peer's settings (§6.5) in order, ignoring unknown ones. Returns false after a connection
   * error.
   */
  private applySettings(buf: Buffer, start: number, end: number): boolean {
    for (let pos = start; pos < end; pos += 6) {
      const id = (buf[pos] << 8) | buf[pos + 1];
      const value = readUint32(buf, pos + 2);
      if (id === Setting.EnablePush) {
        if (value > 1) this.connectionError(ErrorCode.ProtocolError, "ENABLE_PUSH is neither 0 nor 1");
      } else if (id === Setting.InitialWindowSize) {
        if (value > WINDOW_BYTES_MAX)
          this.connectionError(ErrorCode.FlowControlError, "INITIAL_WINDOW_SIZE is too large");
        else this.connection.sender.initialWindow = value;
      } else if (id === Setting.MaxFrameSize) {
        // We never send frames larger than the protocol's minimum limit, so only the range is checked.
        if (value < FRAME_BYTES_MIN || value > FRAME_BYTES_MAX)
          this.connectionError(ErrorCode.ProtocolError, "MAX_FRAME_SIZE is out of range");
      } else if (id === Setting.HeaderTableSize) {
        if (value < this.tableBytesMax) this.connection.out.owesTableUpdate = true;
        this.tableBytesMax = value;
      } else if (id === Setting.MaxConcurrentStreams) this.streamsMax = value;
      if (this.connection.stopped) return false;
    }
    return true;
  }

  /** Resumes the streams after SETTINGS_INITIAL_WINDOW_SIZE has grown. */
  private onWindowsGrown(): void {
    const { sender, streams } = this.connection;
    if (!this.connection.chargeIdleFrame(streams.size / BUDGETS.streamsPerIdleFrame)) return;
    // Only a stream that was granted more than it has sent can overflow.
    const affected = streams.all(({ hasQueued, sendUsed }) => hasQueued || sendUsed < 0);
    if (!affected.every((stream) => sender.grantStream(stream, 0)))
      this.connectionError(ErrorCode.FlowControlError, "a stream's window overflows");
  }

  private onPingFrame(flags: number, streamId: number, buf: Buffer, start: number, end: number): void {
    if (streamId !== 0) return this.connectionError(ErrorCode.ProtocolError, "PING on a stream");
    if (end - start !== 8) return this.connectionError(ErrorCode.FrameSizeError, "PING of wrong size");
    if (!this.connection.chargeIdleFrame(1)) return;
    if ((flags & Flag.Ack) !== 0) return this.connection.onPingAck(buf, start);
    this.connection.acknowledgePing(buf, start);
    if (!this.connection.allowsPing()) {
      this.connectionError(ErrorCode.EnhanceYourCalm, "too_many_pings", "too-many-pings");
    }
  }

  private onGoawayFrame(streamId: number, buf: Buffer, start: number, end: number): void {
    if (streamId !== 0) return this.connectionError(ErrorCode.ProtocolError, "GOAWAY on a stream");
    if (end - start < 8) return this.connectionError(ErrorCode.FrameSizeError, "GOAWAY cut short");
    if (!this.connection.chargeIdleFrame(1)) return;
    this.connection.peerGone = true;
    const debug = buf.toString("latin1", start + 8, Math.min(end, start + 8 + 256));
    this.connection.onGoaway(readUint32(buf, start) & 0x7fff_ffff, readUint32(buf, start + 4), debug);
  }

  private onWindowUpdateFrame(streamId: number, buf: Buffer, start: number, end: number): void {
    const { connection } = this;
    if (end - start !== 4)
      return this.connectionError(ErrorCode.FrameSizeError, "WINDOW_UPDATE of wrong size");
    if (!connection.chargeIdleFrame(1)) return;
    const bytes = readUint32(buf, start) & 0x7fff_ffff;
    if (streamId === 0) {
      if (bytes === 0) this.connectionError(ErrorCode.ProtocolError, "WINDOW_UPDATE by 0");
      else if (!connection.sender.grantConnection(bytes))
        this.connectionError(ErrorCode.FlowControlError, "the connection's window overflows");
      return;
    }
    const stream = connection.streams.get(streamId);
    if (stream === undefined) {
      if (connection.isIdle(streamId))
        this.connectionError(ErrorCode.ProtocolError, "WINDOW_UPDATE on an idle stream");
    } else if (bytes === 0) connection.streamError(stream, ErrorCode.ProtocolError, "WINDOW_UPDATE by 0");
    else if (!connection.sender.grantStream(stream, bytes))
      connection.streamError(stream, ErrorCode.FlowControlError, "the stream's window overflows");
  }
}
