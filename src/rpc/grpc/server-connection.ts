// The server side of an HTTP/2 connection. It opens a gRPC call for each request, and decides when the
// handlers of its calls run.

import type { Server as HttpServer } from "node:http";
import { Socket } from "node:net";
import type { Panic } from "#base";
import { type Account, addressOf, ConnectionMemory, targetOf, UploadControl } from "#fairness";
import { BUDGETS } from "../budgets.js";
import type { CutReason } from "../http2/abuse.js";
import { CLOSED_BY_US } from "../http2/closed-streams.js";
import { Http2Connection } from "../http2/connection.js";
import { type ConnectionGroup, sweeps } from "../http2/connection-group.js";
import type { FrameReader } from "../http2/frame-reader.js";
import { writeHeaders, writeSettings } from "../http2/frame-writer.js";
import type { HeaderBlock } from "../http2/hpack-decoder.js";
import { literalBlock } from "../http2/hpack-encoder.js";
import { IncomingFrames } from "../http2/incoming-frames.js";
import { Keepalive } from "../http2/keepalive.js";
import { ErrorCode, Setting } from "../http2/protocol.js";
import { RelayedSocket } from "../http2/relayed-socket.js";
import { commonNameOf } from "../x509/certificate-names.js";
import { BandwidthProbe } from "./bandwidth-probe.js";
import { BridgeQueue } from "./bridge-queue.js";
import type { Attachment, CallOrigin, Relay } from "./call-meter.js";
import { CallQueue } from "./call-queue.js";
import { Drain } from "./drain.js";
import { HttpBridgeStream, isBridgeable } from "./http-bridge.js";
import { type PingOptions, PingPolicy } from "./ping-policy.js";
import { RequestHead } from "./request-head.js";
import { type Method, ServerCall } from "./server-call.js";
import { StallPolicy } from "./stall-policy.js";
import { StreamInbox } from "./stream-inbox.js";

const BAD_REQUEST = literalBlock([[":status", "400"]]);

export interface ServerConnectionOptions extends PingOptions {
  /** The largest message that a client may send, in bytes. */
  readonly maxReceiveBytes: number;
  readonly maxSendBytes: number;
  /** The limit on concurrent streams per connection. BUDGETS.concurrentStreams caps it, and is used for 0. */
  readonly maxConcurrentStreams: number;
  /** The interval and timeout of the server's own pings; 0 disables them. */
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
  /** Receives a Panic from a handler. Without it, the Panic is thrown from the event that caused it. */
  readonly onPanic: ((panic: Panic) => void) | undefined;
}

/** The part of `RpcServer` that a connection uses. */
interface ConnectionOwner {
  readonly options: ServerConnectionOptions;
  readonly group: ConnectionGroup;
  readonly methods: ReadonlyMap<string, Method>;
  forget(connection: ServerConnection): void;
}

export class ServerConnection extends Http2Connection {
  protected override readonly reader: FrameReader = new IncomingFrames(this, true).reader;
  readonly maxReceiveBytes: number;
  readonly maxSendBytes: number;
  readonly onPanic: ((panic: Panic) => void) | undefined;
  /** Calls are dispatched at the end of their chunk at the earliest, so that a reset in it is seen first. */
  readonly queue: CallQueue;
  readonly inbox: StreamInbox = new StreamInbox(this);
  /** True while the connection waits for a turn of the dispatcher. */
  private awaitsTurn = false;
  readonly uploadControl: UploadControl = new UploadControl(this.group.memory, (isHolding) =>
    this.narrowWindows(isHolding),
  );
  /** So little that narrowing closes no window of a stream whose input is consumed. */
  protected override readonly replenishBytes = BUDGETS.smallMessageBytes / 2;
  /** The memory used by the headers of open streams. */
  private headBytes = 0;
  /**
   * Caches the common name of the client certificate. An in-process client has none, and is trusted to set
   * it.
   */
  provedName: string | undefined = undefined;
  /** Set for an in-process connection. */
  origin: CallOrigin | undefined = undefined;
  relay: Relay | undefined = undefined;
  attachment: Attachment | undefined = undefined;
  private charged: Account | undefined = undefined;
  readonly memory: ConnectionMemory;
  private bridges: BridgeQueue | undefined = undefined;
  private readonly openedAt = this.group.second;
  private readonly keepalive: Keepalive;
  readonly stalls: StallPolicy = new StallPolicy(this);
  private readonly pings: PingPolicy;
  private readonly bandwidthProbe = new BandwidthProbe(this.sender, this.group.clock);
  readonly drain: Drain = new Drain(this);

  constructor(
    socket: Socket,
    private readonly server: ConnectionOwner,
    /** Serves requests that are not gRPC. */
    private readonly http: HttpServer | undefined,
  ) {
    super(socket, server.group);
    this.memory = new ConnectionMemory(server.group.memory, this);
    this.queue = new CallQueue(server.group.memory, this.memory);
    this.maxReceiveBytes = server.options.maxReceiveBytes;
    this.maxSendBytes = server.options.maxSendBytes;
    this.onPanic = server.options.onPanic;
    this.pings = new PingPolicy(server.options);
    this.keepalive = new Keepalive(
      server.options.keepaliveIntervalMs,
      server.options.keepaliveTimeoutMs,
      true,
    );
    this.introduce(Setting.MaxConcurrentStreams, server.options.maxConcurrentStreams);
    this.receivedMs = this.group.clock.now();
    this.uploadControl.holdIfTight();
    this.touch();
  }

  // -- opening calls ------------------------------------------------------------------------------------

  override onHeaders(streamId: number, block: HeaderBlock, endStream: boolean): void {
    if (streamId <= this.lastStreamId) return this.onLaterHeaders(streamId, block, endStream);
    if ((streamId & 1) === 0) {
      return this.connectionError(ErrorCode.ProtocolError, "HEADERS on a stream of the server's");
    }
    this.lastStreamId = streamId;
    // The final GOAWAY has excluded these streams, so the client retries them on another connection.
    if (streamId > this.drain.limit) return this.closedStreams.note(streamId, CLOSED_BY_US);
    if (block.oversize)
      return this.errorOnStream(streamId, ErrorCode.EnhanceYourCalm, "the header list is too large");
    let head = block.parsed as RequestHead<Method> | undefined;
    if (head === undefined) {
      head = new RequestHead(block);
      head.route = this.server.methods.get(head.path);
      block.parsed = head;
    }
    if (head.malformed !== undefined)
      return this.errorOnStream(streamId, ErrorCode.ProtocolError, head.malformed);
    if (endStream && head.contentLength > 0) {
      return this.errorOnStream(streamId, ErrorCode.ProtocolError, "the body does not match content-length");
    }
    if (this.streams.size >= this.server.options.maxConcurrentStreams) {
      return this.errorOnStream(streamId, ErrorCode.RefusedStream, "too many concurrent streams");
    }
    this.group.counters.streamsOpened++;
    if (this.http !== undefined && !head.isGrpc) return this.openBridge(streamId, head, endStream, this.http);
    this.open(streamId, head, endStream);
  }

  private open(streamId: number, head: RequestHead<Method>, endStream: boolean): void {
    const method = head.route;
    if (head.rejection !== undefined || method === undefined) {
      return this.reject(
        streamId,
        head.rejection ?? head.unknownMethod(this.server.methods.keys()),
        endStream,
      );
    }
    const call = new ServerCall(this, streamId, method, head);
    this.streams.add(call);
    call.remoteClosed = endStream;
    method.stats.started++;
    if (!this.holdHead(head)) return call.memory.onRejected();
    if (!method.takesOneMessage) this.inbox.open(call);
    if (endStream) call.receiveEnd();
  }

  private openBridge(streamId: number, head: RequestHead, endStream: boolean, http: HttpServer): void {
    if (!isBridgeable(head)) return this.reject(streamId, BAD_REQUEST, endStream);
    this.bridges ??= new BridgeQueue(this.group.memory, () =>
      this.group.dispatcher.turnFor(this.account, BUDGETS.dispatchQuantumMs),
    );
    const stream = new HttpBridgeStream(this, streamId, head, this.bridges, !endStream, http);
    this.streams.add(stream);
    stream.remoteClosed = endStream;
    if (!this.holdHead(head)) stream.reject();
    else if (stream.count(BUDGETS.callOverheadBytes)) this.bridges.add(stream);
  }

  /** Counts the headers of a new stream. Returns false if those of open streams now use too much memory. */
  private holdHead(head: RequestHead): boolean {
    if (this.countHead(head, 1) === 0 || this.headBytes <= BUDGETS.headerListBytes) return true;
    return this.headBytes <= BUDGETS.headBytesPerConnection && this.group.headBytes <= BUDGETS.headBytesTotal;
  }

  /**
   * Counts a stream with these headers as opened (`by` is 1) or closed (-1). Returns the change in memory
   * use.
   */
  countHead(head: RequestHead, by: 1 | -1): number {
    const bytes = head.countStream(by);
    this.headBytes += bytes;
    this.group.headBytes += bytes;
    return bytes;
  }

  /** Rejects a request with a response that consists only of a header block. */
  private reject(streamId: number, block: Uint8Array, endStream: boolean): void {
    writeHeaders(this.out, streamId, block, true);
    this.sender.framesSent++;
    if (!endStream) this.resetUnopened(streamId, ErrorCode.NoError);
  }

  /** Handles HEADERS on a stream that was opened before, which are either trailers or an error. */
  private onLaterHeaders(streamId: number, block: HeaderBlock, endStream: boolean): void {
    const stream = this.streams.get(streamId);
    if (stream === undefined) return this.onFrameForClosed(streamId, "HEADERS");
    if (stream.remoteClosed) return this.streamError(stream, ErrorCode.StreamClosed, "HEADERS after the end");
    if (!endStream) return this.streamError(stream, ErrorCode.ProtocolError, "trailers without END_STREAM");
    for (const field of block.fields) {
      if (field.valid && !field.name.startsWith(":")) continue;
      return this.streamError(stream, ErrorCode.ProtocolError, "malformed trailers");
    }
    if (stream.contentLeft > 0) {
      return this.streamError(stream, ErrorCode.ProtocolError, "the body does not match content-length");
    }
    stream.remoteClosed = true;
    stream.receiveEnd();
  }

  /**
   * The common name in the client's verified certificate: "" if it has none, undefined without a certificate.
   */
  get commonName(): string | undefined {
    this.provedName ??= commonNameOf(this.socket);
    return this.provedName;
  }

  get account(): Account {
    if (this.charged !== undefined) return this.charged;
    const user = this.commonName ?? this.origin?.commonName ?? "";
    const address = addressOf(this.origin?.remote ?? this.remote);
    this.charged = { client: targetOf({ user, address }), isProvisional: true };
    return this.charged;
  }

  set account(account: Account) {
    this.charged = account;
  }

  /** Changes the window of every stream (RFC 9113 §6.9.2). A narrow one lets only small messages pass. */
  private narrowWindows(isNarrow: boolean): void {
    if (this.stopped) return;
    const bytes = isNarrow ? BUDGETS.smallMessageBytes : BUDGETS.streamWindowBytes;
    writeSettings(this.out, [[Setting.InitialWindowSize, bytes]]);
    this.touch();
  }

  // -- dispatch -----------------------------------------------------------------------------------------

  protected override onChunkEnd(): void {
    const { inbox, queue } = this;
    inbox.onChunkEnd();
    if (queue.length + queue.resumed.length + inbox.length === 0) return;
    // After a large chunk there is more to read, and resets of these calls may be in it.
    if (this.chunkBytes >= BUDGETS.largeChunkBytes) this.awaitTurn();
    else if (!this.awaitsTurn) this.group.dispatcher.serveOnArrival(this);
    if (inbox.length > 0) inbox.awaitTurn();
    queue.ownMessages();
  }

  get waitingCalls(): number {
    return this.queue.length + this.queue.resumed.length + this.inbox.length;
  }

  /** Asks the dispatcher for a turn, because more of the queued calls may be dispatched. */
  awaitTurn(): void {
    if (this.awaitsTurn) return;
    this.awaitsTurn = true;
    this.group.dispatcher.add(this);
  }

  /** Dispatches queued calls for about one quantum. Returns true if more could be dispatched now. */
  dispatchFrom(beginMs: number): boolean {
    const { inbox, queue } = this;
    const endMs = beginMs + BUDGETS.dispatchQuantumMs;
    this.awaitsTurn = true;
    for (let nowMs = beginMs; this.awaitsTurn;) {
      // Calls wait while the connection has too much unread output or too many calls in flight, and while
      // reading is paused, because their resets may not have been read yet.
      const mayCall = !this.stalls.hasMuchUnread && !this.restsFromReading;
      const hasBegun = inbox.length > 0 || (queue.resumed.length > 0 && !this.stalls.hasMuchUnread);
      this.awaitsTurn = !this.stopped && (hasBegun || (mayCall && queue.hasNext));
      if (!this.awaitsTurn || nowMs >= endMs) break;
      if (hasBegun) {
        if (inbox.length > 0) inbox.deliverNext();
        else queue.resumed.shift()!();
        nowMs = this.group.clock.now();
        continue;
      }
      const call = queue.shift();
      call?.dispatch();
      const beforeMs = nowMs;
      nowMs = this.group.clock.now();
      call?.meter?.onWorked(nowMs - beforeMs);
    }
    // The queue may now have space, so the flush may resume reading.
    this.touch();
    return this.awaitsTurn;
  }

  get isUploading(): boolean {
    return this.uploadControl.uploads.size > 0;
  }

  override get heldBytes(): number {
    let bytes = super.heldBytes + this.memory.waiting.bytes + (this.relay?.outputBytes ?? 0);
    for (const stream of this.streams.all())
      if (stream instanceof ServerCall) bytes += stream.observer?.backlogBytes ?? 0;
    return bytes;
  }

  override get remoteSocket(): Socket {
    return this.relay?.socket ?? this.socket;
  }

  override cut(reason: CutReason, detail: string): void {
    this.relay?.onCut();
    super.cut(reason, detail);
  }

  get tracked(): this | undefined {
    const { remoteSocket } = this;
    const isRemote = remoteSocket instanceof Socket || (remoteSocket as unknown) instanceof RelayedSocket;
    return isRemote && !this.stopped ? this : undefined;
  }

  get silentMs(): number {
    return this.group.clock.now() - this.receivedMs;
  }

  probe(): void {
    if (!this.stopped) this.keepalive.ping(this, sweeps(BUDGETS.probeMs));
  }

  dismiss(reason: string): void {
    this.relay?.onCut();
    this.shutdown(ErrorCode.NoError, reason);
    this.destroy(reason);
  }

  protected override onReadingAgain(): void {
    if (this.queue.length > 0) this.awaitTurn();
  }

  /**
   * False while the client does not read its responses, or while the call queue is full.
   * However, if output is blocked by flow control, the client's WINDOW_UPDATE must still be read.
   */
  protected override get wantsInput(): boolean {
    if (this.out.blocked || this.inbox.length > 0) return false;
    return !this.queue.isFull || this.sender.queuedBytes > BUDGETS.parkCallsBytes;
  }

  /** While the socket is read only for WINDOW_UPDATE, the window and the stream limit bound the new calls. */
  protected override get wantsData(): boolean {
    return !this.queue.isFull;
  }

  // -- pings --------------------------------------------------------------------------------------------

  override acknowledgePing(buf: Buffer, start: number): void {
    if (!this.bandwidthProbe.take(buf, start)) super.acknowledgePing(buf, start);
  }

  override flush(): void {
    if (this.bandwidthProbe.isDue && !this.stopped) this.bandwidthProbe.acknowledge();
    super.flush();
  }

  override allowsPing(): boolean {
    return this.pings.allows(this.group.clock.now(), this.sender.framesSent, this.streams.size);
  }

  override onPingAck(buf: Buffer, start: number): void {
    this.keepalive.onAck();
    this.drain.onPingAck(buf, start, this.lastStreamId);
  }

  // -- shutdown and timeouts ----------------------------------------------------------------------------

  protected override lastServedStreamId(): number {
    return Math.min(this.lastStreamId, this.drain.limit);
  }

  protected override onStreamGone(): void {
    if (this.streams.size > 0) return;
    if (this.drain.phase === "final" || this.peerGone) this.shutdown(ErrorCode.NoError, "");
  }

  override onGoaway(): void {
    if (this.streams.size === 0) this.shutdown(ErrorCode.NoError, "");
  }

  protected override onClosed(): void {
    this.queue.clear();
    this.attachment?.onClosed();
    this.server.forget(this);
  }

  protected override onSweep(second: number): void {
    if (!this.hasSettings && second - this.openedAt >= sweeps(BUDGETS.handshakeMs))
      return this.connectionError(ErrorCode.SettingsTimeout, "no SETTINGS in time", "handshake-timeout");
    this.uploadControl.sweep(this.wantsInput && this.wantsData);
    this.stalls.onSweep(second);
    if (this.stopped) return;
    if (this.bandwidthProbe.acknowledge()) this.touch();
    // Without a sign that its request is arriving, a client on a slow link would take the server for dead.
    if (this.assemblyBytes > 0 || this.reader.isInsideData) {
      this.replenishWindow(1);
      this.touch();
    }
    this.bridges?.onSweep();
    this.queue.onSweep();
    // Queued calls may be waiting for capacity that other connections have freed in the meantime.
    if (this.queue.length > 0) this.awaitTurn();
    this.drain.onSweep(second, this.lastStreamId);
    if (!this.stopped) this.keepalive.sweep(this, second, this.receivedAt);
  }
}
