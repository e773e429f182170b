// Serves HTTP/2 requests that are not gRPC. A client that offers h2 on a TLS port gets h2, and may then
// request /version or the JSON gateway. Each such stream is translated into an HTTP/1.1 request to the port's
// HTTP server, over an in-memory connection, so those endpoints only need to be implemented for HTTP/1.1.
//
// Backpressure works end to end: the client's window is replenished only when the HTTP server has read the
// body, and a response is paused while the client does not read it. A request may be a watch, and the
// gateway counts the memory of its body, so it always counts as waiting (fairness/memory-budget.ts).

import { type ClientRequest, type Server as HttpServer, type IncomingMessage, request } from "node:http";
import { type Duplex, duplexPair } from "node:stream";
import type { TLSSocket } from "node:tls";
import { type Account, type ConnectionMemory, Reservation, type UploadControl } from "#fairness";
import { ErrRequestMemory } from "#proto";
import { BUDGETS } from "../budgets.js";
import type { Http2Connection } from "../http2/connection.js";
import { writeHeaders } from "../http2/frame-writer.js";
import { FieldKind } from "../http2/header-field.js";
import { type HeaderPair, literalBlock } from "../http2/hpack-encoder.js";
import { ErrorCode } from "../http2/protocol.js";
import { Http2Stream } from "../http2/stream.js";
import { commonNameOf, noteCommonName } from "../x509/certificate-names.js";
import type { BridgeQueue } from "./bridge-queue.js";
import type { RequestHead } from "./request-head.js";

/** The connection-specific response headers, which HTTP/2 forbids. */
const DROPPED = new Set(["connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade"]);
const BAD_GATEWAY = literalBlock([[":status", "502"]]);
/** The JSON gateway's response for ErrRequestMemory. */
const NO_MEMORY = literalBlock([
  [":status", "503"],
  ["content-type", "application/json"],
]);
const NO_MEMORY_BODY = Buffer.from(
  JSON.stringify({ code: ErrRequestMemory.code, message: ErrRequestMemory.message }),
);

/** Whether the request can be expressed in HTTP/1.1, which allows fewer methods and paths. */
export function isBridgeable(head: RequestHead): boolean {
  return METHOD.test(head.method) && head.method !== "CONNECT" && PATH.test(head.path);
}

const METHOD = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/;
const PATH = /^\/[\x21-\xff]*$/;

/** The part of `ServerConnection` that a bridged stream uses. */
interface BridgeOwner extends Http2Connection {
  readonly memory: ConnectionMemory;
  readonly uploadControl: UploadControl;
  readonly account: Account;
  countHead(head: RequestHead, by: 1 | -1): number;
}

export class HttpBridgeStream extends Http2Stream {
  private outgoing: ClientRequest | undefined = undefined;
  private incoming: IncomingMessage | undefined = undefined;
  private readonly reservation: Reservation;
  /** The body that has arrived before the start. */
  private readonly early: Buffer[] = [];
  /** The size of the body that the HTTP server has not taken yet. */
  private unreadBytes = 0;

  constructor(
    private readonly connection: BridgeOwner,
    id: number,
    private readonly head: RequestHead,
    private readonly bridges: BridgeQueue,
    private readonly hasBody: boolean,
    private readonly http: HttpServer,
  ) {
    super(id);
    this.contentLeft = head.contentLength;
    this.reservation = new Reservation(connection.memory);
  }

  /** Counts more memory. Without any, a request that has not started is rejected, and false is returned. */
  count(bytes: number): boolean {
    const { connection, reservation } = this;
    connection.uploadControl.holdIfTight();
    if (reservation.hold(reservation.bytes + bytes)) return true;
    if (this.outgoing === undefined) this.reject();
    return !this.closed;
  }

  /** Rejects a request that has not started, for lack of memory. The stream is freed at once. */
  reject(): void {
    const { connection } = this;
    const { group, out, sender } = connection;
    group.overloadLog.rejected(connection.account, "request memory");
    writeHeaders(out, this.id, NO_MEMORY, false);
    // A body that had to wait for the client's window would keep the stream in memory.
    if (sender.sendable(this) >= NO_MEMORY_BODY.length) {
      const at = sender.openData(this, NO_MEMORY_BODY.length);
      out.buf.set(NO_MEMORY_BODY, at);
    }
    this.end();
    if (!this.closed) connection.resetStream(this, ErrorCode.NoError);
  }

  start(): void {
    if (!this.count(BUDGETS.bridgedStreamBytes)) return;
    const { connection, hasBody, head, http } = this;
    const [near, far] = tiedPair(connection.socket);
    http.emit("connection", far);
    this.outgoing = request({
      createConnection: () => near,
      method: head.method,
      path: head.path,
      headers: requestHeaders(head, hasBody),
      setHost: false,
    });
    this.outgoing.on("response", (response) => this.onResponse(response));
    this.outgoing.on("error", () => this.onFailure());
    for (const chunk of this.early.splice(0)) this.write(chunk);
    if (this.remoteClosed) this.outgoing.end();
    // The body may wait behind those of other streams for longer than the HTTP server waits for headers.
    else this.outgoing.flushHeaders();
  }

  override receiveData(buf: Buffer, start: number, end: number, last: boolean): void {
    // Request data that arrives after the response has ended is dropped.
    if (!this.localClosed && end > start) {
      if (!this.count(end - start)) return;
      this.unreadBytes += end - start;
      this.write(Buffer.from(buf.subarray(start, end)));
    }
    if (last) this.receiveEnd();
    else if (this.localClosed || this.unreadBytes === 0) this.connection.replenishStreamWindow(this);
  }

  private write(chunk: Buffer): void {
    if (this.outgoing === undefined) return void this.early.push(chunk);
    this.outgoing.write(chunk, () => {
      if (this.closed) return;
      this.count(-chunk.length);
      this.unreadBytes -= chunk.length;
      if (this.unreadBytes === 0) this.connection.replenishStreamWindow(this);
    });
  }

  override receiveEnd(): void {
    if (!this.localClosed) this.outgoing?.end();
    else if (!this.hasQueued) this.connection.forget(this);
  }

  override receiveReset(): void {
    this.outgoing?.destroy();
    this.incoming?.destroy();
  }

  override onForgotten(): void {
    this.connection.countHead(this.head, -1);
    this.reservation.release();
    this.bridges.remove(this);
  }

  override onDrained(): void {
    this.incoming?.resume();
  }

  override onSent(): void {
    if (this.closed || !this.localClosed) return;
    this.outgoing?.destroy();
    if (this.remoteClosed) return this.connection.forget(this);
    // The response ended before the request. Common versions of curl discard a response that comes with a
    // reset, so the rest of the request body gets some time to arrive first.
    const { deadlines, clock } = this.connection.group;
    deadlines.arm(this, clock.now() + BUDGETS.bodyAfterResponseMs);
    this.connection.replenishStreamWindow(this);
  }

  override onDeadline(): void {
    this.connection.resetStream(this, ErrorCode.NoError);
  }

  private onResponse(response: IncomingMessage): void {
    if (this.closed) return;
    this.incoming = response;
    this.bridges.remove(this);
    const fields: HeaderPair[] = [[":status", String(response.statusCode ?? 502)]];
    for (let i = 0; i + 1 < response.rawHeaders.length; i += 2) {
      const name = response.rawHeaders[i].toLowerCase();
      if (!DROPPED.has(name)) fields.push([name, response.rawHeaders[i + 1]]);
    }
    writeHeaders(this.connection.out, this.id, literalBlock(fields), false);
    response.on("data", (chunk: Buffer) => this.onResponseData(response, chunk));
    response.on("end", () => this.end());
    response.on("error", () => this.onFailure());
    this.connection.touch();
  }

  private onResponseData(response: IncomingMessage, chunk: Buffer): void {
    if (this.closed) return;
    this.connection.sender.enqueue(this, chunk);
    if (this.queuedBytes >= BUDGETS.streamQueueHighBytes) {
      this.owesDrain = true;
      response.pause();
    }
    this.connection.touch();
  }

  private end(): void {
    if (this.closed || this.localClosed) return;
    this.localClosed = true;
    this.connection.sender.end(this, "end-data");
    this.connection.touch();
  }

  /**
   * Handles an early close by the HTTP server: responds with 502, or resets the stream if headers were sent.
   */
  private onFailure(): void {
    if (this.closed || this.localClosed) return;
    if (this.incoming !== undefined) return this.connection.resetStream(this, ErrorCode.InternalError);
    this.localClosed = true;
    this.connection.sender.end(this, BAD_GATEWAY);
    this.connection.touch();
  }
}

/**
 * Creates an in-memory connection between a client and an HTTP server. Unlike with `duplexPair` alone,
 * destroying one end destroys the other.
 * @param client the real socket, whose address and certificate the far end reports to the HTTP endpoints
 */
export function tiedPair(client: Duplex): [near: Duplex, far: Duplex] {
  const [near, far] = duplexPair();
  const socket = client as TLSSocket;
  const { remoteAddress, remotePort, encrypted, authorized } = socket;
  Object.assign(far, { remoteAddress, remotePort, encrypted, authorized });
  noteCommonName(far as TLSSocket, commonNameOf(socket));
  near.on("close", () => far.destroy());
  far.on("close", () => {
    if (!far.writableFinished) near.destroy();
  });
  near.on("error", () => far.destroy());
  far.on("error", () => near.destroy());
  return [near, far];
}

/** Returns alternating names and values, which is the form that node:http accepts. */
function requestHeaders(head: RequestHead, hasBody: boolean): string[] {
  const headers: string[] = [];
  let host = head.authority;
  for (const field of head.metadata.fields) {
    if (field.kind === FieldKind.Host) host ||= field.value;
    else if (!field.name.startsWith(":") && field.kind !== FieldKind.Te)
      headers.push(field.name, field.value);
  }
  headers.push("host", host);
  // A body must always have a length or be chunked. Otherwise its bytes could smuggle in another request.
  if (hasBody && head.contentLength < 0) headers.push("transfer-encoding", "chunked");
  return headers;
}
