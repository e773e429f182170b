// The JSON gateway, which serves the gRPC API as POST requests under /v3/ with JSON messages. It is a client
// of the local RPC server, and each HTTP connection gets its own in-process connection to that server.
// Authentication, limits, fairness between clients and call metrics therefore work as they do for gRPC, and
// closing an HTTP connection cancels its calls. The only identity that is forwarded is the token in the
// request's headers. The name in a client certificate counts for fair shares and throttles, but grants nothing.

import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { DescMessage, DescMethod } from "@bufbuild/protobuf";
import { EMPTY_BYTES, NODE_CLOCK, SILENT } from "#base";
import { pathOf } from "#client";
import { ErrRequestMemory, rpcpb, StatusCode } from "#proto";
import {
  type CallOptions,
  type ClientCall,
  ClientConnection,
  ConnectionGroup,
  commonNameOf,
  connectInProcess,
  MESSAGE_BYTES_MAX,
  parseTimeout,
  type Relay,
  type RpcServer,
  remoteName,
  resetSocket,
  type ServerConnection,
} from "#rpc";
import { AWAIT_PROGRESS_HEADER, AwaitedProgress } from "./awaited-progress.js";
import { errorJson, failure, httpStatusOf, statusOf } from "./errors.js";
import { JSON_BYTES_PER_MS, jsonObjects, REQUEST_MS } from "./json-body.js";
import { readJsonMessage } from "./json-reader.js";
import { GATEWAY_ROUTES } from "./routes.js";
import { type FreeMemory, GatewayStream } from "./stream.js";
import { GatewayReply } from "./unary.js";

/**
 * The JSON bytes allowed per byte of a protobuf message. Base64 needs 4/3, and the rest is for escapes and
 * whitespace.
 */
const JSON_BYTES_PER_BYTE = 4;

/**
 * The maximum unread request body that is drained to keep the connection usable. A client that sends more is
 * disconnected.
 */
const DROPPED_BYTES_MAX = 64 * 1024 * 1024;
const IGNORED_NAME =
  "CommonName of client sending a request against gateway will be ignored and not used as expected";

/** The connections that have sent no valid request share one account. */
const INVALID_REQUESTS = { client: "invalid JSON requests" };
/** These headers stop a browser from interpreting the response. */
const PLAIN_TEXT = { "Content-Type": "text/plain; charset=utf-8", "X-Content-Type-Options": "nosniff" };

const LINK_OPTIONS = {
  authority: "gateway",
  scheme: "http",
  maxReceiveBytes: MESSAGE_BYTES_MAX,
  maxSendBytes: MESSAGE_BYTES_MAX,
  keepaliveTimeMs: 0,
  keepaliveTimeoutMs: 0,
} as const;

/** The two ends of an in-process connection, and the HTTP connection that it serves. */
class Link implements Relay {
  /** The size of the responses that are being converted or sent. */
  replyBytes = 0;
  /** If so, the kernel may hold much unread output. */
  hasStreamed = false;

  constructor(
    readonly connection: ClientConnection,
    readonly served: ServerConnection,
    readonly socket: Socket,
  ) {}

  get outputBytes(): number {
    return this.connection.assemblyBytes + this.replyBytes + this.socket.writableLength;
  }

  /** A response that has not begun can still become an error status. */
  onCut(): void {
    const isIdle = this.served.openStreams === 0;
    if (isIdle || this.hasStreamed || this.replyBytes + this.socket.writableLength > 0)
      resetSocket(this.socket);
  }
}

export class JsonGateway {
  private readonly group = new ConnectionGroup(NODE_CLOCK, SILENT);
  private readonly links = new WeakMap<Socket, Link>();

  /**
   * @param certificatesNameUsers returns true if client certificates currently identify users. The gateway
   * cannot forward that identity, so it rejects such requests.
   * @param onDenied reports such a request to the audit log; undefined if there is none
   * @param memory grants the memory of a stream's long lines. By default, there is no limit.
   */
  constructor(
    private readonly rpc: RpcServer,
    private readonly certificatesNameUsers: () => boolean,
    private readonly onDenied?: (method: string, remote: string, commonName: string) => void,
    private readonly memory?: FreeMemory,
  ) {}

  /** Serves one request. `path` is the part after /v3/. */
  async serve(request: IncomingMessage, response: ServerResponse, path: string): Promise<void> {
    try {
      const method = GATEWAY_ROUTES.get(path);
      const commonName = this.certificatesNameUsers() ? (commonNameOf(request.socket) ?? "") : "";
      if (commonName !== "") {
        if (method !== undefined) this.onDenied?.(method.name, remoteName(request.socket), commonName);
        return void response.writeHead(400, PLAIN_TEXT).end(`${IGNORED_NAME}\n`);
      }
      if (method === undefined) throw failure(StatusCode.NotFound, "Not Found");
      if (request.method !== "POST") throw failure(StatusCode.Unimplemented, "Method Not Allowed");
      if (method.methodKind === "unary") await this.unary(method, request, response);
      else await this.stream(method, request, response);
    } catch (error) {
      const status = statusOf(error);
      // A client may retry at once. Out of turn, its rejections would starve its requests that were admitted.
      if (status.code === StatusCode.ResourceExhausted || status.message === ErrRequestMemory.message)
        await this.rpc.group.dispatcher.turnFor(this.accountOf(request.socket), REQUEST_MS);
      const text = errorJson(status);
      const headers = { "Content-Type": "application/json", "Content-Length": Buffer.byteLength(text) };
      response.writeHead(httpStatusOf(status), headers).end(text);
    } finally {
      if (response.shouldKeepAlive) this.dropRest(request);
    }
  }

  private async unary(method: DescMethod, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const options = callOptionsOf(request);
    const link = this.linkOf(request);
    const { connection, served } = link;
    const message = await this.oneMessage(method.input, request, served);
    const reply = new GatewayReply(method, response, link);
    await reply.run(await connection.stream(pathOf(method), reply, options), message);
  }

  private async stream(method: DescMethod, request: IncomingMessage, response: ServerResponse) {
    const options = callOptionsOf(request);
    const link = this.linkOf(request);
    const { connection, served } = link;
    const isSingle = method.methodKind === "server_streaming";
    const single = isSingle ? [await this.oneMessage(method.input, request, served)] : undefined;
    link.hasStreamed = true;
    // etcd completes a renewal before it stops. Patroni takes an error line for the loss of its lease and demotes
    // PostgreSQL, but after a closed connection it retries on another member.
    const isCutOnError = () => method === rpcpb.Lease.method.leaseKeepAlive && this.rpc.isStopping;
    const awaitsProgress = method === rpcpb.Watch.method.watch && AWAIT_PROGRESS_HEADER in request.headers;
    const progress = awaitsProgress ? new AwaitedProgress() : undefined;
    const stream = new GatewayStream(method, response, link, this.memory, isCutOnError, progress);
    const call = await connection.stream(pathOf(method), stream, options);
    if (single !== undefined) return stream.run(call, single);
    const messages = this.allMessages(method.input, request, served, call);
    await stream.run(call, progress?.after(messages) ?? messages);
  }

  /** Reads the first message of a body and ignores the rest. An empty body is an empty message. */
  private async oneMessage(
    input: DescMessage,
    body: IncomingMessage,
    served: ServerConnection,
  ): Promise<Uint8Array> {
    for await (const json of jsonObjects(body, served, this.jsonBytesMax))
      return readJsonMessage(input, json);
    return EMPTY_BYTES;
  }

  /** Reads the messages of a body until it ends or contains something invalid. */
  private async *allMessages(
    input: DescMessage,
    body: IncomingMessage,
    served: ServerConnection,
    call: ClientCall,
  ): AsyncGenerator<Uint8Array> {
    try {
      for await (const json of jsonObjects(body, served, this.jsonBytesMax))
        yield readJsonMessage(input, json);
    } catch (error) {
      // etcd ignores invalid input too, but a client must learn that a valid message was rejected.
      const { code, message } = statusOf(error);
      if (message === ErrRequestMemory.message) call.abort(code, message);
    }
  }

  /**
   * Drains the rest of a request body after an early response, so that the next request on the connection can
   * be read. That takes time too, so each chunk waits for its client's turn.
   */
  private dropRest(request: IncomingMessage): void {
    if (request.complete || request.destroyed) return;
    const { group } = this.rpc;
    const account = this.accountOf(request.socket);
    let bytes = 0;
    request.on("data", (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes > DROPPED_BYTES_MAX) request.socket.destroy();
      group.onRead(chunk.length);
      request.pause();
      void group.dispatcher.turnFor(account, chunk.length / JSON_BYTES_PER_MS).then(() => request.resume());
    });
    // Node drains a body by itself, at full speed, unless reading has begun when the response ends.
    request.resume().read();
  }

  private accountOf(socket: Socket): ServerConnection["account"] {
    return this.links.get(socket)?.served.account ?? INVALID_REQUESTS;
  }

  private get jsonBytesMax(): number {
    return this.rpc.options.maxReceiveBytes * JSON_BYTES_PER_BYTE;
  }

  /** Returns the in-process RPC connection for an HTTP connection, creating it if necessary. */
  private linkOf({ socket }: IncomingMessage): Link {
    const known = this.links.get(socket);
    return known?.connection.usable === true ? known : this.connect(socket);
  }

  /** Calls need not wait for the server's SETTINGS, which would cost every new connection three iterations. */
  private connect(socket: Socket): Link {
    const { remoteAddress, remotePort } = socket;
    const origin = { via: "gateway", commonName: commonNameOf(socket) ?? "" };
    const near = connectInProcess(this.rpc, { remoteAddress, remotePort, origin });
    const connection = new ClientConnection(near, this.group, LINK_OPTIONS);
    connection.onMaxStreams(this.rpc.options.maxConcurrentStreams);
    const link = new Link(connection, near.served, socket);
    near.served.relay = link;
    if (socket.destroyed) connection.close();
    else if (!this.links.has(socket)) this.closeLinkWith(socket);
    this.links.set(socket, link);
    return link;
  }

  /** Separate from `connect`, so that the listener does not keep a replaced link in memory. */
  private closeLinkWith(socket: Socket): void {
    socket.once("close", () => this.links.get(socket)?.connection.destroy("the client has left"));
  }
}

/** Headers with this prefix become gRPC metadata, named by the rest of the header name. */
const METADATA_PREFIX = "grpc-metadata-";

/**
 * Extracts the metadata and timeout from the headers. Throws RpcStatusError for an invalid timeout or binary
 * value.
 */
function callOptionsOf({ headers }: IncomingMessage): CallOptions {
  const metadata: [string, string | Uint8Array][] = [];
  if (headers.authorization !== undefined) metadata.push(["authorization", headers.authorization]);
  for (const header of Object.keys(headers)) {
    if (!header.startsWith(METADATA_PREFIX)) continue;
    const name = header.slice(METADATA_PREFIX.length);
    const text = String(headers[header]);
    if (!name.endsWith("-bin")) metadata.push([name, text]);
    // Node joins the values of a repeated header with commas.
    else for (const one of text.split(", ")) metadata.push([name, bytesIn(header, one)]);
  }
  return { metadata, timeoutMs: timeoutOf(headers["grpc-timeout"]) };
}

/** Decodes a base64 header value, whose padding is optional. */
function bytesIn(header: string, text: string): Buffer {
  const end = text.length % 4 === 0 ? text.replace(/==?$/, "").length : text.length;
  const wrong = text.slice(0, end).search(/[^A-Za-z0-9+/]/);
  if (wrong < 0 && end % 4 !== 1) return Buffer.from(text, "base64");
  const sent = header.replace(/(^|-)[a-z]/g, (start) => start.toUpperCase());
  const reason = `illegal base64 data at input byte ${wrong < 0 ? end - 1 : wrong}`;
  throw failure(StatusCode.InvalidArgument, `invalid binary header ${sent}: ${reason}`);
}

function timeoutOf(text: string | string[] | undefined): number | undefined {
  if (text === undefined) return undefined;
  const ms = parseTimeout(String(text));
  if (typeof ms === "number") return ms;
  throw failure(StatusCode.InvalidArgument, `invalid grpc-timeout: ${text}`);
}
