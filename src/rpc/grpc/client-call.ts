// The client side of one gRPC call. It sends the request messages on an HTTP/2 stream, and passes the
// response messages and the final status to an observer. The observer's `onEnd` is called exactly once,
// however the call ends.

import { copyBytes, isAlone } from "#base";
import { StatusCode } from "#proto";
import { ErrorCode } from "../http2/protocol.js";
import { CallStatus, RpcStatusError, statusOfReset } from "./call-status.js";
import { type GrpcConnection, GrpcStream, MESSAGE_PREFIX_BYTES, type PartialMessage } from "./grpc-stream.js";
import type { ResponseHead } from "./response-head.js";

export interface ClientObserver {
  /** Receives a message. The view is valid only until this method returns. */
  onMessage(message: Uint8Array): void;
  /**
   * Called when an uncompressed message that spans frames begins. If it returns a function, that receives the
   * message in pieces instead of `onMessage`. Each view is valid only until the function returns.
   */
  piecesOf?(length: number): ((piece: Uint8Array) => void) | undefined;
  /** The last callback of a call. */
  onEnd(status: CallStatus): void;
  /** Called when the send queue has drained after `send` returned false. */
  onDrain?(): void;
}

export class ClientCall extends GrpcStream {
  private head: ResponseHead | undefined = undefined;
  private onOver: (() => void) | undefined = undefined;
  /** While true, the receive window is not replenished, which applies backpressure to the server. */
  private held = false;

  constructor(
    connection: GrpcConnection,
    id: number,
    private readonly observer: ClientObserver,
  ) {
    super(connection, id);
  }

  /**
   * Sends a message. The bytes are copied before this returns.
   * @returns false if the call is over, or if the caller should wait for `onDrain`. Further messages are
   *   still queued in the latter case.
   */
  send(message: Uint8Array): boolean {
    if (this.ended || this.localClosed || this.closed) return false;
    if (message.length > this.connection.maxSendBytes) {
      const sizes = `${message.length} vs. ${this.connection.maxSendBytes}`;
      this.abort(StatusCode.ResourceExhausted, `trying to send message larger than max (${sizes})`);
      return false;
    }
    this.connection.group.counters.messageBytesSent += message.length;
    this.writeMessage(message, 0, message.length);
    return !this.closed && this.hasRoom();
  }

  /** Half-closes the call: no more messages will be sent. */
  end(): void {
    if (this.localClosed || this.closed) return;
    this.localClosed = true;
    this.connection.sender.end(this, "end-data");
    this.connection.touch();
  }

  /** Resets the stream, and ends the call with the status Canceled. */
  cancel(): void {
    this.abort(StatusCode.Canceled, "context canceled");
  }

  /** Calls `callback` when the call ends, just before `onEnd`. */
  whenOver(callback: () => void): void {
    if (this.ended) callback();
    else this.onOver = callback;
  }

  /** Pauses incoming messages until `release`. Up to one flow-control window of them may still arrive. */
  hold(): void {
    this.held = true;
  }

  release(): void {
    this.held = false;
    this.connection.replenishStreamWindow(this);
  }

  // -- for the transport --------------------------------------------------------------------------------

  /** Handles the response headers or the trailers. */
  onHead(head: ResponseHead, last: boolean): void {
    if (head.malformed !== undefined) {
      return this.connection.streamError(this, ErrorCode.ProtocolError, head.malformed);
    }
    if (last) this.remoteClosed = true;
    if (this.head !== undefined || (last && head.grpcStatus >= 0)) {
      if (!last)
        return this.connection.streamError(this, ErrorCode.ProtocolError, "trailers without END_STREAM");
      const status = head.status();
      // An error explains why a message is incomplete. The server's timer may be the first to reach the deadline.
      const isCutShort = this.partial !== undefined && status.code === StatusCode.OK;
      return this.finish(isCutShort ? new CallStatus(StatusCode.Internal, "unexpected EOF") : status);
    }
    if (head.httpStatus >= 100 && head.httpStatus < 200 && !last) return;
    const failure = head.httpFailure();
    if (failure !== undefined || last) return this.finish(failure ?? head.status());
    this.head = head;
    this.encoding = head.encoding;
    this.contentLeft = head.contentLength;
  }

  override receiveData(buf: Buffer, start: number, end: number, last: boolean): void {
    if (this.head === undefined) {
      return this.connection.streamError(this, ErrorCode.ProtocolError, "DATA before the response headers");
    }
    super.receiveData(buf, start, end, last);
  }

  override receiveEnd(): void {
    if (this.ended) return;
    this.finish(new CallStatus(StatusCode.Internal, "server closed the stream without sending trailers"));
  }

  override receiveReset(code: number | undefined, reason: string): void {
    if (code === undefined) this.conclude(new CallStatus(StatusCode.Unavailable, reason));
    else this.conclude(statusOfReset(code));
  }

  /** Called when a GOAWAY excludes this stream, which means that the server has not processed it. */
  onUnprocessed(reason: string): void {
    this.connection.resetStream(this, ErrorCode.Cancel);
    this.conclude(new CallStatus(StatusCode.Unavailable, reason, true));
  }

  override onDeadline(): void {
    this.abort(StatusCode.DeadlineExceeded, "context deadline exceeded");
  }

  override onDrained(): void {
    this.observer.onDrain?.();
  }

  override onSent(): void {
    if (this.remoteClosed && !this.closed) this.connection.forget(this);
  }

  protected override get replenishes(): boolean {
    return !this.held;
  }

  protected override onLength(partial: PartialMessage): void {
    super.onLength(partial);
    if (partial.bytes[0] === 0) partial.sink = this.observer.piecesOf?.(partial.need - MESSAGE_PREFIX_BYTES);
  }

  protected override onMessage(received: Uint8Array, isCompressed: boolean): void {
    const message = isCompressed ? this.decompress(received) : received;
    if (message !== undefined) this.observer.onMessage(message);
  }

  override onFault(code: StatusCode, text: string): void {
    this.abort(code, text);
  }

  /** Cancels the call: resets its stream, and ends it with this status, which the client generated. */
  abort(code: StatusCode, text: string): void {
    if (this.ended) return;
    this.connection.resetStream(this, ErrorCode.Cancel);
    this.conclude(new CallStatus(code, text));
  }

  /** Ends the call because the server has finished. Request bytes that are still queued are dropped. */
  private finish(status: CallStatus): void {
    if (!this.closed) {
      if (this.localClosed && !this.hasQueued && this.remoteClosed) this.connection.forget(this);
      else this.connection.resetStream(this, this.remoteClosed ? ErrorCode.NoError : ErrorCode.Cancel);
    }
    this.conclude(status);
  }

  private conclude(status: CallStatus): void {
    if (this.ended) return;
    this.ended = true;
    this.onOver?.();
    this.observer.onEnd(status);
  }
}

/** Collects the single response message of a unary call. */
export class UnaryObserver implements ClientObserver {
  private message: Uint8Array | undefined = undefined;
  private count = 0;

  constructor(
    private readonly resolve: (message: Uint8Array) => void,
    private readonly reject: (error: RpcStatusError) => void,
  ) {}

  onMessage(message: Uint8Array): void {
    this.count++;
    // A large message was assembled in a buffer of its own, so it needs no copy. It is returned as a plain
    // Uint8Array like the others, not as a Buffer.
    const { buffer, byteOffset, length } = message;
    this.message = isAlone(message) ? new Uint8Array(buffer, byteOffset, length) : copyBytes(message);
  }

  onEnd(status: CallStatus): void {
    if (status.code !== StatusCode.OK) return this.reject(new RpcStatusError(status));
    if (this.message !== undefined && this.count === 1) return this.resolve(this.message);
    const text = "grpc: a unary call was answered by no or many messages";
    this.reject(new RpcStatusError(new CallStatus(StatusCode.Internal, text)));
  }
}
