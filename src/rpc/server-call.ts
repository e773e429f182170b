// One call at the server, and its method. The HTTP/2 stream, its gRPC messages and the handler's interface are one object, so a unary call
// allocates no other: no promise and no closure.
//
// HEADERS open a call. Its handler is called with the one message (unary and server streaming) or at the beginning (client
// streaming and bidirectional). The handler answers once, by reply, end or fail. The call is over when both sides have ended. If
// the peer or the transport ends it earlier, it is `cancelled`, and further calls by the handler have no effect.

import { assert, copyInto, EMPTY_BYTES, errorStack, errorText, Panic, WireError, writeUint32 } from "#base";
import { messageTooLarge, type RpcError, StatusCode } from "#proto";
import { BUDGETS } from "./budgets.js";
import type { CallMeter, ConnectionSlot } from "./call-meter.js";
import type { CallQueue } from "./call-queue.js";
import type { Http2Connection } from "./connection.js";
import { writeHeaders } from "./frame-writer.js";
import { OK_TRAILERS, RESPONSE_HEADERS, statusBlock } from "./grpc-status.js";
import { GrpcStream, MESSAGE_PREFIX_BYTES } from "./grpc-stream.js";
import type { Metadata } from "./metadata.js";
import { ErrorCode, Flag, FRAME_HEADER_BYTES, FrameType, writeFrameHeader } from "./protocol.js";
import type { RequestHead } from "./request-head.js";

export type MethodKind = "unary" | "serverStream" | "clientStream" | "bidi";

/** Callbacks of a streaming handler, which leaves out what it need not know. Message views are valid only during the call. */
export interface CallObserver {
  onMessage?(message: Uint8Array): void;
  /** The client will send no more. */
  onHalfClose?(): void;
  /** The call was cancelled, its deadline has passed, or the connection is lost. Nothing can be sent. */
  onCancel?(): void;
  /** There is room again after `send` returned false. */
  onDrain?(): void;
}

/**
 * What a method does. Message views are valid only during the call.
 *
 *   unary                 called with the message; answers with `call.reply` or `call.fail`, at once or later
 *   serverStream          called with the message; may return an observer for onCancel and onDrain
 *   clientStream, bidi    called when the call begins; returns the observer of its messages, or undefined when it has ended the call
 *
 * Streams answer with `call.send`, and end with `call.end` or `call.fail`.
 */
export type Handler =
  | ((call: ServerCall, message: Uint8Array) => void)
  | ((call: ServerCall, message: Uint8Array) => CallObserver | undefined);

/** Called at the end of every call of a method. Must not throw. */
export interface CallTimer {
  /** @param tookMs from the arrival of the headers until the status was written
   *  @param text the message of the status */
  onHandled(call: ServerCall, code: StatusCode, tookMs: number, text: string): void;
}

/** Counters of one method, for /metrics. */
export class MethodStats {
  started = 0;
  messagesReceived = 0;
  messagesSent = 0;
  /** Calls ended, indexed by status code. */
  readonly handled: number[] = new Array(17).fill(0);
}

export class Method {
  /** "/service/name", as in :path. */
  readonly path: string;
  /** True when the handler is called with the request message, false when it is called at the beginning of the call. */
  readonly takesOneMessage: boolean;
  /** True when the calls of the method count against `callsInFlight` of their connection. */
  readonly isBounded: boolean;
  /** True when its calls overtake those that wait in the queue of their connection. */
  isUrgent = false;
  readonly stats = new MethodStats();
  /** Set by the metrics to measure how long calls take. */
  timer: CallTimer | undefined = undefined;
  constructor(
    readonly service: string,
    readonly name: string,
    readonly kind: MethodKind,
    readonly handler: Handler,
    waitsForOthers: boolean,
  ) {
    this.path = `/${service}/${name}`;
    this.takesOneMessage = kind === "unary" || kind === "serverStream";
    this.isBounded = kind === "unary" && !waitsForOthers;
  }
}

/** Error texts of Go's gRPC for bytes that cannot be decoded, on a unary call and on a stream. */
const UNMARSHAL_UNARY = "grpc: error unmarshalling request";
const UNMARSHAL_STREAM = "grpc: failed to unmarshal the received message";

/** The frames of a unary reply, that of the message up to its first byte. Stream id and lengths are written into them. */
const REPLY_HEAD = frameTemplate(FrameType.Headers, RESPONSE_HEADERS, Flag.EndHeaders);
const REPLY_DATA = frameTemplate(FrameType.Data, new Uint8Array(MESSAGE_PREFIX_BYTES), 0);
const REPLY_TAIL = frameTemplate(FrameType.Headers, OK_TRAILERS, Flag.EndHeaders | Flag.EndStream);

function frameTemplate(type: number, block: Uint8Array, flags: number): Uint8Array {
  const frame = new Uint8Array(FRAME_HEADER_BYTES + block.length);
  writeFrameHeader(frame, 0, block.length, type, flags, 0);
  frame.set(block, FRAME_HEADER_BYTES);
  return frame;
}

function writeTemplate(out: Uint8Array, at: number, template: Uint8Array, streamId: number): number {
  for (let i = 0; i < template.length; i++) out[at + i] = template[i];
  writeUint32(out, at + 5, streamId);
  return at + template.length;
}

/** What a call needs of its connection. */
interface CallOwner extends Http2Connection, ConnectionSlot {
  readonly queue: CallQueue;
  readonly maxReceiveBytes: number;
  readonly maxSendBytes: number;
  readonly commonName: string | undefined;
  readonly onPanic: ((panic: Panic) => void) | undefined;
  awaitTurn(): void;
  countHead(head: RequestHead, by: 1 | -1): number;
}

export class ServerCall extends GrpcStream {
  /** Free for use by the handler. */
  context: unknown = undefined;
  /** When the cluster had agreed on the request, on the server's clock; 0 before. Set by the handler, read by the metrics. */
  agreedMs = 0;
  /** Set by the handler to learn what the call costs. */
  meter: CallMeter | undefined = undefined;
  /** Set by the handler for the log: what the request is about. */
  subject: Uint8Array | undefined = undefined;
  /** Bytes of the messages sent so far. */
  sentBytes = 0;
  /** Callbacks of a streaming handler. A unary handler may set it to be called when the call is cancelled. */
  observer: CallObserver | undefined = undefined;
  /** The call's deadline on the server's clock; Infinity without one. */
  deadline = Number.POSITIVE_INFINITY;
  /** True when the client, its deadline or a lost connection has ended the call. Nothing can be sent; a handler that works for
   *  long checks it now and then and stops. */
  cancelled = false;
  /** The handler was called. */
  dispatched = false;
  /** The one message of a call that has not been dispatched yet. */
  pending: Uint8Array | undefined = undefined;
  /** Size of the one message. */
  messageBytes = 0;
  /** Messages of a stream that came in the chunk in which it began, until its handler is called. */
  private early: Uint8Array[] | undefined = undefined;
  /** Counted against `callsInFlight` of its connection. */
  private isEntered = false;
  /** The second in which it was opened. */
  readonly openedAt: number;
  private headersSent = false;
  /** Bytes still missing of a reply that is written in pieces. */
  private pieceBytesLeft = 0;
  /** When the chunk that it began in was read, on the server's clock. */
  readonly beganMs: number;
  readonly metadata: Metadata;

  constructor(
    private readonly owner: CallOwner,
    id: number,
    readonly method: Method,
    private readonly head: RequestHead,
  ) {
    super(owner, id, owner.maxReceiveBytes);
    this.encoding = head.encoding;
    this.contentLeft = head.contentLength;
    this.openedAt = owner.group.second;
    this.beganMs = owner.receivedMs;
    this.metadata = head.metadata;
    if (head.timeoutMs >= 0) this.deadline = owner.group.clock.now() + head.timeoutMs;
  }

  /** Address of the client, as `host:port`. */
  get remote(): string {
    return this.owner.remote;
  }

  /** The same object for all calls of one connection. */
  get connectionSlot(): ConnectionSlot {
    return this.owner;
  }

  /** The address at which the client has reached the server; undefined for a unix socket, and once the connection is lost. */
  get local(): { readonly host: string; readonly port: number } | undefined {
    const { localAddress: host, localPort: port } = this.owner.socket;
    return host === undefined || port === undefined ? undefined : { host, port };
  }

  /** The common name in the client's certificate, which the handshake has verified: "" if it has none, undefined without a certificate. */
  get commonName(): string | undefined {
    return this.owner.commonName;
  }

  // -- for the handler -------------------------------------------------------------------------------------------------

  /** Answers a unary call: headers, `message[start, end)`, OK. The bytes are copied before this returns. */
  reply(message: Uint8Array, start = 0, end = message.length): void {
    if (this.ended) return;
    const size = end - start;
    if (size > this.owner.maxSendBytes) return this.failTooLarge(size);
    const { sender } = this.owner;
    const { out } = sender;
    const total = MESSAGE_PREFIX_BYTES + size;
    this.countSent(size);
    if (this.headersSent || out.owesTableUpdate || total > sender.sendable(this)) {
      this.sendHeaders();
      this.writeMessage(message, start, end);
      return this.finish(StatusCode.OK, OK_TRAILERS);
    }
    // The usual case: three frames, one reservation.
    const begin = out.reserve(REPLY_HEAD.length + REPLY_DATA.length + size + REPLY_TAIL.length);
    const { buf } = out;
    const dataAt = writeTemplate(buf, begin, REPLY_HEAD, this.id);
    const messageAt = writeTemplate(buf, dataAt, REPLY_DATA, this.id);
    buf[dataAt] = total >>> 16;
    buf[dataAt + 1] = total >>> 8;
    buf[dataAt + 2] = total;
    writeUint32(buf, messageAt - 4, size);
    copyInto(buf, messageAt, message, start, end);
    writeTemplate(buf, messageAt + size, REPLY_TAIL, this.id);
    sender.countSent(this, total);
    this.close(StatusCode.OK, "");
    this.leaveTable();
    this.owner.touch();
  }

  /** As `reply`, for a large message: its bytes are not copied, and must not change until `giveBack` is called. That does not happen
   *  if the call ends before. */
  replyLent(message: Uint8Array, giveBack: () => void): void {
    if (!this.beginMessage(message.length)) return;
    this.writePrefix(message.length);
    this.owner.sender.enqueue(this, message, giveBack);
    this.finish(StatusCode.OK, OK_TRAILERS);
  }

  /** Sends one message of a streaming response; the bytes are copied before this returns.
   *  @returns false when the handler should wait for onDrain (further messages are queued), or when the call is over */
  send(message: Uint8Array, start = 0, end = message.length): boolean {
    return this.sendWithBody(message, start, end, EMPTY_BYTES);
  }

  /** As `send`, of the message that `head[start, end)` begins and `body` ends. The body may be sent to others too; its
   *  bytes are not copied and must never change. */
  sendWithBody(head: Uint8Array, start: number, end: number, body: Uint8Array): boolean {
    if (!this.beginMessage(end - start + body.length)) return false;
    this.writeMessage(head, start, end, body);
    return this.hasRoom;
  }

  /** Begins the answer to a unary call when its message is too large to be built as a whole: `length` bytes follow by
   *  `writePiece`, and the last of them ends the call. The handler sets `observer` before, for onDrain and onCancel. Until the
   *  last byte it may still `fail`; the client then gets no message. */
  beginReply(length: number): void {
    if (!this.beginMessage(length)) return;
    this.pieceBytesLeft = length;
    this.writePrefix(length);
    if (length === 0) this.finish(StatusCode.OK, OK_TRAILERS);
  }

  /** Writes the next bytes of the message that `beginReply` has announced. They are copied before this returns.
   *  @returns false when the handler has to wait for onDrain before it goes on, or when the call is over */
  writePiece(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    if (this.ended) return false;
    assert(end - start <= this.pieceBytesLeft, "a reply in pieces is not longer than announced");
    this.pieceBytesLeft -= end - start;
    this.writeBytes(bytes, start, end);
    this.owner.touch();
    if (this.pieceBytesLeft === 0) this.finish(StatusCode.OK, OK_TRAILERS);
    return this.hasRoom;
  }

  /** Counts a message of `size` bytes and sends the headers before it. @returns false when the call is over, or fails for the size */
  private beginMessage(size: number): boolean {
    if (this.ended) return false;
    if (size > this.owner.maxSendBytes) {
      this.failTooLarge(size);
      return false;
    }
    this.countSent(size);
    this.sendHeaders();
    return true;
  }

  private countSent(size: number): void {
    this.method.stats.messagesSent++;
    this.owner.group.counters.messageBytesSent += size;
    this.sentBytes += size;
    this.meter?.onSent(size);
  }

  /** False when the handler has to wait; onDrain follows. */
  private get hasRoom(): boolean {
    if (this.ended) return false;
    if (this.queuedBytes < BUDGETS.streamQueueHighBytes) return true;
    this.owesDrain = true;
    return false;
  }

  /** Sends the response headers ahead of the first message. */
  sendHeaders(): void {
    if (this.headersSent || this.ended) return;
    this.headersSent = true;
    writeHeaders(this.owner.out, this.id, RESPONSE_HEADERS, false);
    this.owner.touch();
  }

  /** Ends a streaming call with OK. */
  end(): void {
    if (this.ended) return;
    this.sendHeaders();
    this.finish(StatusCode.OK, OK_TRAILERS);
  }

  /** Ends the call with an error. */
  fail(code: StatusCode, text: string): void {
    if (this.ended) return;
    const block = statusBlock(code, text, this.headersSent ? undefined : RESPONSE_HEADERS);
    this.finish(code, block, text);
  }

  failWith(error: RpcError): void {
    this.fail(error.code, error.message);
  }

  // -- for the transport -----------------------------------------------------------------------------------------------

  /** Calls the handler of a method that takes a stream, and delivers the messages that have arrived. */
  dispatchOpen(): void {
    if (this.ended) return;
    this.dispatched = true;
    this.callHandler(EMPTY_BYTES);
    this.armDeadline();
    const early = this.early;
    this.early = undefined;
    for (let i = 0; early !== undefined && i < early.length && !this.ended; i++) {
      this.deliverToStream(early[i]);
    }
    if (this.remoteClosed && !this.ended) this.notify("onHalfClose");
  }

  private deliverToStream(message: Uint8Array): void {
    const { clock } = this.owner.group;
    const beganMs = clock.now();
    this.notify("onMessage", message);
    this.meter?.onReceived(message.length);
    this.meter?.onWorked(clock.now() - beganMs);
  }

  /** Calls the handler with the one message. */
  dispatch(): void {
    const message = this.pending!;
    this.pending = undefined;
    this.dispatched = true;
    const isLimited = this.deadline !== Number.POSITIVE_INFINITY;
    if (isLimited && this.deadline <= this.owner.group.clock.now()) return this.onDeadline();
    if (this.method.isBounded) {
      this.isEntered = true;
      this.owner.queue.countInFlight(1, this);
    }
    this.callHandler(message);
    if (isLimited) this.armDeadline();
  }

  /** @param message empty for a method that takes a stream of messages */
  private callHandler(message: Uint8Array): void {
    try {
      this.observer = this.method.handler(this, message) ?? this.observer;
    } catch (error) {
      this.onHandlerError(error);
    }
  }

  /** Calls a callback of the observer that the handler has returned. */
  private notify(callback: keyof CallObserver, message = EMPTY_BYTES): void {
    try {
      this.observer?.[callback]?.(message);
    } catch (error) {
      this.onHandlerError(error);
    }
  }

  /** A message that cannot be decoded ends the call as in Go's gRPC. A panic goes to `onPanic`. Any other error is a bug in a
   *  handler: it is logged, and the call fails. */
  private onHandlerError(error: unknown): void {
    if (error instanceof Panic) {
      if (this.owner.onPanic === undefined) throw error;
      this.owner.onPanic(error);
      return this.fail(StatusCode.Internal, "internal error");
    }
    if (error instanceof WireError) {
      const what = this.method.kind === "unary" ? UNMARSHAL_UNARY : UNMARSHAL_STREAM;
      return this.onFault(StatusCode.Internal, `${what}: ${error.message}`);
    }
    this.owner.group.logger.error("a handler failed", {
      method: this.method.path,
      error: errorStack(error) ?? errorText(error),
    });
    this.onFault(StatusCode.Internal, "internal error");
  }

  /** A client that has waited for half of its timeout or more is not charged: its deadline has passed. The client's clock started
   *  earlier than the server's, by the latency and by any pause of either process. A call that has waited for long costs little: it
   *  kept its place among the streams of the connection, so such resets cannot be rapid. */
  override get resetCost(): number {
    if (this.served) return 0;
    const waited = this.owner.group.clock.now() - this.beganMs;
    if (this.dispatched && this.head.timeoutMs >= 0 && waited >= this.head.timeoutMs / 2) return 0;
    if (waited >= BUDGETS.lateResetMs) return BUDGETS.lateResetCost;
    return this.dispatched ? 1 : BUDGETS.earlyResetCost;
  }

  /** Arms the deadline unless the handler has already answered. */
  armDeadline(): void {
    if (this.deadline === Number.POSITIVE_INFINITY || this.ended) return;
    this.owner.group.deadlines.arm(this, this.deadline);
  }

  protected override onMessage(message: Uint8Array): void {
    this.method.stats.messagesReceived++;
    if (!this.method.takesOneMessage) {
      if (this.dispatched) return this.deliverToStream(message);
      this.early ??= [];
      this.early.push(message);
      return;
    }
    // Further messages are ignored, as in Go's gRPC.
    if (this.dispatched || this.pending !== undefined) return;
    this.pending = message;
    this.messageBytes = message.length;
    this.owner.queue.push(this);
  }

  override receiveEnd(): void {
    if (this.ended) return this.onSent();
    if (this.partial !== undefined) return this.onFault(StatusCode.Unknown, "unexpected EOF");
    if (!this.method.takesOneMessage) {
      if (this.dispatched) this.notify("onHalfClose");
    } else if (this.pending === undefined && !this.dispatched) this.fail(StatusCode.Unknown, "EOF");
  }

  override receiveReset(_code: number | undefined, _reason: string): void {
    if (!this.localClosed) this.close(StatusCode.Canceled, "");
    this.cancel();
  }

  override onForgotten(): void {
    this.ended = true;
    if (this.partial !== undefined) this.dropPartial();
    this.owner.countHead(this.head, -1);
  }

  override onDeadline(): void {
    if (this.ended) return;
    this.fail(StatusCode.DeadlineExceeded, "context deadline exceeded");
    this.cancelled = true;
    this.notify("onCancel");
  }

  override onDrained(): void {
    this.owner.replenishStreamWindow(this);
    this.notify("onDrain");
  }

  /** The trailers are sent. RST_STREAM stops a client that is still sending (RFC 9113 §8.1). */
  override onSent(): void {
    if (!this.closed && this.localClosed && !this.hasQueued) this.leaveTable();
  }

  private leaveTable(): void {
    if (this.remoteClosed) this.owner.forget(this);
    else this.owner.resetStream(this, ErrorCode.NoError);
  }

  /** The client may have sent many large messages in turns. It can repeat a call whose handler has not begun. */
  protected override onCrowded(): void {
    if (this.dispatched) return super.onCrowded();
    this.owner.resetStream(this, ErrorCode.RefusedStream);
    this.receiveReset(ErrorCode.RefusedStream, "");
  }

  /** Ends the call with an error that its handler does not know of: the handler is told, to let go what it holds for the call. */
  protected override onFault(code: StatusCode, text: string): void {
    this.fail(code, text);
    this.cancel();
  }

  private cancel(): void {
    if (this.cancelled) return;
    this.cancelled = true;
    this.pending = undefined;
    this.notify("onCancel");
  }

  /** Nothing follows this status. */
  private close(code: StatusCode, text: string): void {
    this.localClosed = true;
    this.ended = true;
    if (this.isEntered) {
      const { queue } = this.owner;
      this.isEntered = false;
      queue.countInFlight(-1, this);
      if (queue.calls.length > 0) this.owner.awaitTurn();
    }
    const { stats, timer } = this.method;
    stats.handled[code]++;
    if (timer !== undefined) timer.onHandled(this, code, this.owner.group.clock.now() - this.beganMs, text);
  }

  private failTooLarge(size: number): void {
    this.failWith(messageTooLarge(size, this.owner.maxSendBytes));
  }

  private finish(code: StatusCode, block: Buffer, text = ""): void {
    this.close(code, text);
    this.owner.sender.end(this, block);
    this.owner.touch();
  }
}
