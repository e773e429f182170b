// The client side of an HTTP/2 connection. It opens gRPC calls, queues those that exceed the server's limit
// on concurrent streams, parses response headers, and sends keepalive pings. It never retries, because only
// the caller knows which calls are idempotent.

import type { Socket } from "node:net";
import { listenForAbort } from "#base";
import { StatusCode } from "#proto";
import { Http2Connection } from "../http2/connection.js";
import type { ConnectionGroup } from "../http2/connection-group.js";
import type { FrameReader } from "../http2/frame-reader.js";
import { writeHeaders, writePing } from "../http2/frame-writer.js";
import type { HeaderBlock } from "../http2/hpack-decoder.js";
import { type HeaderPair, literalBlock } from "../http2/hpack-encoder.js";
import { IncomingFrames } from "../http2/incoming-frames.js";
import { Keepalive } from "../http2/keepalive.js";
import { ErrorCode, errorName, PREFACE, Setting, STREAM_ID_MAX } from "../http2/protocol.js";
import { CallStatus, RpcStatusError } from "./call-status.js";
import { ClientCall, type ClientObserver, UnaryObserver } from "./client-call.js";
import { GRPC_CONTENT_TYPE } from "./grpc-status.js";
import { formatTimeout } from "./grpc-timeout.js";
import { ResponseHead } from "./response-head.js";

export interface ClientConnectionOptions {
  /** The :authority to send. */
  readonly authority: string;
  readonly scheme: "http" | "https";
  readonly maxReceiveBytes: number;
  readonly maxSendBytes: number;
  /** The interval between keepalive pings; 0 disables them. */
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
}

/** The metadata of a call. Names are lowercase, and binary values need a name that ends in -bin. */
export type CallMetadata = readonly (readonly [name: string, value: string | Uint8Array])[];

export interface CallOptions {
  readonly metadata?: CallMetadata | undefined;
  /** The time from now until the call's deadline. */
  readonly timeoutMs?: number | undefined;
  /** Cancels the call. */
  readonly signal?: AbortSignal | undefined;
}

interface EncodedHead {
  readonly path: string;
  readonly metadata: readonly HeaderPair[];
  readonly block: Buffer;
}

const NO_METADATA: CallMetadata = [];
const PING_PAYLOAD = Buffer.alloc(8);

export class ClientConnection extends Http2Connection {
  protected override readonly reader: FrameReader = new IncomingFrames(this, false).reader;
  readonly maxReceiveBytes: number;
  readonly maxSendBytes: number;
  /** Called once the server's SETTINGS have arrived. */
  onUsable: (() => void) | undefined = undefined;
  /** Called once when no more calls can be opened, because a GOAWAY has arrived or the connection is lost. */
  onUnusable: ((reason: string, isGraceful: boolean) => void) | undefined = undefined;
  /** While this returns true, the keepalive does not close the connection. */
  suspendsKeepalive: (() => boolean) | undefined = undefined;
  private readonly keepalive: Keepalive;
  private nextStreamId = 1;
  private maxStreams = Number.POSITIVE_INFINITY;
  /**
   * Callbacks of the calls that wait for a stream. They are woken one at a time as streams become available,
   * and all at once when the connection becomes unusable.
   */
  private readonly waiting = new Set<() => void>();
  /**
   * The position of the next call to wake. Restarting from the front of the set would skip over all deleted
   * entries each time, which is slow when a hundred thousand calls are waiting.
   */
  private nextWaiting = this.waiting.values();
  /** If true, the connection keeps the process alive only while calls are open. */
  private isBackground = false;
  /** The headers of the last call that had no deadline. */
  private lastHead: EncodedHead | undefined = undefined;

  constructor(
    socket: Socket,
    group: ConnectionGroup,
    private readonly options: ClientConnectionOptions,
  ) {
    super(socket, group);
    this.maxReceiveBytes = options.maxReceiveBytes;
    this.maxSendBytes = options.maxSendBytes;
    this.keepalive = new Keepalive(options.keepaliveTimeMs, options.keepaliveTimeoutMs, false);
    const at = this.out.reserve(PREFACE.length);
    this.out.buf.set(PREFACE, at);
    this.introduce(Setting.EnablePush, 0);
    this.flush();
  }

  /** False once no more calls can be opened. */
  get usable(): boolean {
    return !this.stopped && !this.peerGone && this.nextStreamId < STREAM_ID_MAX;
  }

  /** Makes a unary call. Resolves with a copy of the response, or rejects with RpcStatusError. */
  unary(path: string, message: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    if (!this.isReady) return this.whenStreamIsFree(options, (left) => this.unary(path, message, left));
    return new Promise((resolve, reject) => {
      const call = this.begin(path, new UnaryObserver(resolve, reject), options);
      call.send(message);
      call.end();
    });
  }

  /**
   * Opens a streaming call. If that is impossible, it rejects with RpcStatusError and never calls the
   * observer.
   */
  async stream(path: string, observer: ClientObserver, options: CallOptions = {}): Promise<ClientCall> {
    if (!this.isReady) return this.whenStreamIsFree(options, (left) => this.stream(path, observer, left));
    return this.begin(path, observer, options);
  }

  /** From now on, the connection keeps the process alive only while a call is open. */
  moveToBackground(): void {
    this.isBackground = true;
    if (this.streams.size === 0) this.socket.unref();
  }

  /** Sends a PING. Its acknowledgement shows in `receivedMs`. */
  ping(): void {
    writePing(this.out, false, PING_PAYLOAD, 0);
    this.touch();
  }

  /** Closes the connection. Open calls fail with Unavailable. */
  close(): void {
    this.onUnusable = undefined;
    this.shutdown(ErrorCode.NoError, "the connection was closed here");
  }

  /** Whether a call can be opened right now. */
  private get isReady(): boolean {
    return this.usable && this.hasRoom;
  }

  /** Whether the server's limit allows another stream. */
  private get hasRoom(): boolean {
    return this.streams.size < this.maxStreams;
  }

  /** Waits for a free stream, and then calls `start` with the remaining timeout. */
  private async whenStreamIsFree<T>(
    options: CallOptions,
    start: (options: CallOptions) => Promise<T>,
  ): Promise<T> {
    const { timeoutMs = Number.POSITIVE_INFINITY, signal } = options;
    const { clock } = this.group;
    const deadline = clock.now() + timeoutMs;
    await this.waitForStream(timeoutMs, signal);
    return start({ ...options, timeoutMs: Math.max(0, deadline - clock.now()) });
  }

  /**
   * Waits until a stream may be free. Rejects on timeout, on cancellation, or if the connection is unusable.
   */
  private waitForStream(timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    const { clock } = this.group;
    return new Promise((resolve, reject) => {
      const wake = (): void => {
        clock.clearTimer(timer);
        stopListening?.();
        this.waiting.delete(wake);
        resolve();
      };
      const giveUp = (code: StatusCode, text: string): void => {
        reject(new RpcStatusError(new CallStatus(code, text, true)));
        wake();
      };
      const cancel = (): void => giveUp(StatusCode.Canceled, "context canceled");
      const expire = (): void => giveUp(StatusCode.DeadlineExceeded, "context deadline exceeded");
      const isLimited = timeoutMs !== Number.POSITIVE_INFINITY;
      const timer = isLimited ? clock.setTimer(timeoutMs, expire) : undefined;
      const stopListening = signal && listenForAbort(signal, cancel);
      if (signal?.aborted === true) cancel();
      else if (this.usable) this.waiting.add(wake);
      else giveUp(StatusCode.Unavailable, "the connection was lost");
    });
  }

  /**
   * Opens a call; the connection must be ready. A finite timeout is sent to the server and enforced here too.
   */
  private begin(path: string, observer: ClientObserver, options: CallOptions): ClientCall {
    const { metadata = NO_METADATA, timeoutMs = Number.POSITIVE_INFINITY, signal } = options;
    let head: Buffer;
    try {
      head = this.encodeHead(path, metadata, timeoutMs);
    } catch (error) {
      // The metadata is neither strings nor bytes. Pass the stream that this call may have waited for to the
      // next one.
      this.wakeNext();
      throw error;
    }
    const id = this.nextStreamId;
    this.nextStreamId += 2;
    this.lastStreamId = id;
    const call = new ClientCall(this, id, observer);
    this.streams.add(call);
    if (this.isBackground && this.streams.size === 1) this.socket.ref();
    this.group.counters.streamsOpened++;
    writeHeaders(this.out, id, head, false);
    if (timeoutMs !== Number.POSITIVE_INFINITY) {
      this.group.deadlines.arm(call, this.group.clock.now() + timeoutMs);
    }
    this.touch();
    if (!this.usable) this.becomeUnusable("all stream ids are used");
    if (signal !== undefined) cancelOnAbort(call, signal);
    return call;
  }

  private encodeHead(path: string, metadata: CallMetadata, timeoutMs: number): Buffer {
    const { lastHead } = this;
    const isUnlimited = timeoutMs === Number.POSITIVE_INFINITY;
    if (isUnlimited && lastHead?.path === path && isSame(metadata, lastHead.metadata)) return lastHead.block;
    const { authority, scheme } = this.options;
    const fields: HeaderPair[] = [
      [":method", "POST"],
      [":scheme", scheme],
      [":path", path],
      [":authority", authority],
      ["content-type", GRPC_CONTENT_TYPE],
      ["user-agent", "etcd-ts"],
      ["te", "trailers"],
    ];
    const own = metadata.map(
      ([name, value]): HeaderPair => [
        name,
        typeof value === "string" ? value : Buffer.from(value).toString("base64"),
      ],
    );
    fields.push(...own);
    if (!isUnlimited) fields.push(["grpc-timeout", formatTimeout(timeoutMs)]);
    const block = literalBlock(fields);
    // The block is a view, which would keep one of Node's buffer pools in memory.
    if (isUnlimited) this.lastHead = { path, metadata: own, block: Buffer.alloc(block.length, block) };
    return block;
  }

  override onHeaders(streamId: number, block: HeaderBlock, endStream: boolean): void {
    const stream = this.streams.get(streamId);
    if (stream === undefined) return this.onFrameForClosed(streamId, "HEADERS");
    if (stream.remoteClosed) return this.streamError(stream, ErrorCode.StreamClosed, "HEADERS after the end");
    block.parsed ??= new ResponseHead(block);
    (stream as ClientCall).onHead(block.parsed as ResponseHead, endStream);
  }

  /**
   * The server may still send frames for streams that were cancelled long ago. That is neither an error nor
   * charged as abuse, because thousands of responses may be in flight when all calls are cancelled at once.
   */
  override onFrameForClosed(streamId: number, what: string): void {
    if (this.isIdle(streamId)) super.onFrameForClosed(streamId, what);
  }

  /** On a slow link, one frame takes many chunks. */
  protected override onChunkEnd(): void {
    if (this.reader.isInsideData) this.dataReceivedMs = this.receivedMs;
  }

  protected override lastServedStreamId(): number {
    return 0;
  }

  override onReady(): void {
    this.onUsable?.();
  }

  override onPingAck(): void {
    this.keepalive.onAck();
  }

  override onGoaway(lastStreamId: number, code: number, debug: string): void {
    const reason = `server sent GOAWAY: ${errorName(code)}${debug === "" ? "" : `: ${debug}`}`;
    this.becomeUnusable(reason, code === ErrorCode.NoError);
    for (const stream of this.streams.all()) {
      if (stream.id > lastStreamId && !stream.closed) (stream as ClientCall).onUnprocessed(reason);
    }
    this.wakeAll();
    if (this.streams.size === 0) this.shutdown(ErrorCode.NoError, "");
  }

  protected override onStreamGone(): void {
    this.wakeNext();
    if (this.streams.size > 0) return;
    if (this.isBackground) this.socket.unref();
    if (!this.usable) this.shutdown(ErrorCode.NoError, "");
  }

  /** Marks the connection as unusable at once, because the socket only closes later. */
  override shutdown(code: number, detail: string): void {
    if (!this.stopped) this.becomeUnusable(detail);
    super.shutdown(code, detail);
    this.wakeAll();
  }

  protected override onClosed(reason: string): void {
    this.becomeUnusable(reason);
    this.wakeAll();
  }

  override onMaxStreams(count: number): void {
    this.maxStreams = count;
    if (this.hasRoom) this.wakeAll();
  }

  protected override onSweep(second: number, isSocketStuck: boolean): void {
    if (isSocketStuck) return this.cut("socket-stalled", "the peer does not read");
    if (this.suspendsKeepalive?.() !== true) this.keepalive.sweep(this, second, this.receivedAt);
  }

  private becomeUnusable(reason: string, isGraceful = false): void {
    const { onUnusable } = this;
    this.onUnusable = undefined;
    onUnusable?.(reason, isGraceful);
  }

  /** Wakes the call that has waited longest, if the server allows another stream. */
  private wakeNext(): void {
    if (this.waiting.size === 0 || !this.hasRoom) return;
    let next = this.nextWaiting.next();
    if (next.done === true) {
      this.nextWaiting = this.waiting.values();
      next = this.nextWaiting.next();
    }
    next.value?.();
  }

  private wakeAll(): void {
    for (const wake of [...this.waiting]) wake();
  }
}

function cancelOnAbort(call: ClientCall, signal: AbortSignal): void {
  const cancel = (): void => call.cancel();
  if (signal.aborted) return cancel();
  call.whenOver(listenForAbort(signal, cancel));
}

function isSame(one: CallMetadata, other: CallMetadata): boolean {
  return (
    one.length === other.length &&
    one.every(([name, value], i) => name === other[i][0] && value === other[i][1])
  );
}
