// The HTTP server of the peer port, which dispatches each request through the `ROUTES` table. Status codes
// and error messages are the same as etcd's, because Go etcd members act on them.

import type { IncomingMessage, Server, ServerResponse } from "node:http";
import { Panic } from "#base";
import { BoundedHttpServer } from "#rpc";
import { reasonOf } from "./http-client.js";
import { HISTORY_HEADER, parseMemberId, senderIn, textOf } from "./identity.js";
import { BODY_MS_MAX, KEPT_CONNECTION_MS } from "./limits.js";
import type { PeerParts } from "./peer-parts.js";
import { AUTO_JOIN_PATH } from "./ports.js";
import { probeResponse } from "./probing.js";
import { RaftEndpoints, type Senders } from "./raft-endpoints.js";
import { okReply, type Reply, textReply, writeReply } from "./reply.js";
import * as handlers from "./request-handlers.js";

interface Exchange {
  readonly raft: RaftEndpoints;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** The part of the request's path after the route's prefix. */
  readonly rest: string;
  /** The sender's history claim, or empty. */
  readonly claim: string;
}

/** A handler. It returns undefined if it has taken over the response. */
type Serve = (parts: PeerParts, exchange: Exchange) => Reply | undefined | Promise<Reply>;

/** A path that ends in a slash matches every path with that prefix. */
type Route = readonly [method: "GET" | "POST", path: string, serve: Serve];

const ROUTES: readonly Route[] = [
  ["POST", "/raft", (_, { raft, request }) => raft.message(request)],
  ["GET", "/raft/stream/", (_, { raft, request, response, rest }) => raft.stream(request, response, rest)],
  ["POST", "/raft/snapshot", (_, { raft, request }) => raft.snapshot(request)],
  ["GET", "/raft/probing", ({ clock }) => okReply("text/plain; charset=utf-8", probeResponse(clock))],
  ["GET", "/members", ({ host }) => handlers.members(host)],
  [
    "GET",
    "/members/standing/",
    ({ host }, { request, rest, claim }) => handlers.peerStatus(host, request, rest, claim),
  ],
  ["GET", AUTO_JOIN_PATH, ({ host }) => reportReply(host.autoJoinReport?.())],
  ["POST", "/members/promote/", ({ host }, { request, rest }) => handlers.promote(host, request, rest)],
  ["GET", "/members/hashkv", (parts, { request }) => handlers.hashKv(parts, request)],
  ["POST", "/leases", ({ host }, { request }) => handlers.renewal(host, request)],
  ["POST", "/leases/batch", ({ host }, { request }) => handlers.renewalBatch(host, request)],
  ["POST", "/leases/remaining/", ({ host }, { request, rest }) => handlers.handedTtls(host, request, rest)],
  ["POST", "/leases/internal", (parts, { request }) => handlers.timeToLive(parts, request)],
  ["GET", "/version", ({ host }) => handlers.version(host)],
  ["GET", "/downgrade/enabled", ({ host }) => handlers.downgradeEnabled(host)],
];
/** The responses of these routes have no cluster ID header. */
const ANONYMOUS = new Set(["/raft/probing", "/members/hashkv", "/leases", "/leases/internal", "/version"]);
/** The routes that also serve a member of another history. They let it find out what is wrong. */
const ANY_HISTORY = new Set(["/raft/probing", "/members", "/members/standing/", AUTO_JOIN_PATH, "/version"]);
const OTHER_HISTORY = textReply(412, "history ID mismatch", { Connection: "close" });
/** Its text is not in rejections.ts, so the sender treats this member like one that does not respond. */
const OTHER_CLUSTER = textReply(412, "this is a member of another cluster", { Connection: "close" });
/** The route that is exempt from the body timeout. */
const LONG = "/raft/snapshot";
const NOT_FOUND = textReply(404, "404 page not found");

export class PeerServer {
  /** It does not listen itself. A listener hands connections to it. */
  readonly http: Server;
  private readonly raft: RaftEndpoints;

  constructor(
    private readonly parts: PeerParts,
    peers: Senders,
  ) {
    this.raft = new RaftEndpoints(parts, peers);
    // A snapshot can take arbitrarily long, so Node's request timeout is disabled. `serve` applies one to all
    // other requests.
    const timeouts = { requestTimeout: 0, keepAliveTimeout: KEPT_CONNECTION_MS };
    this.http = new BoundedHttpServer({ ...timeouts, noDelay: true }, (request, response) => {
      this.serve(request, response).catch((error: unknown) => this.fail(request, response, error));
    });
    // Otherwise Node would send "100 Continue" even for paths that do not exist.
    this.http.on("checkContinue", (request, response) => this.http.emit("request", request, response));
  }

  private async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const path = (request.url ?? "").split("?")[0];
    const found = ROUTES.find(([, own]) => (own.endsWith("/") ? path.startsWith(own) : path === own));
    if (found === undefined) return writeReply(response, NOT_FOUND);
    const [method, own, handle] = found;
    if (request.method !== method) return writeReply(response, wrongMethod(method, path));
    const claim = textOf(request.headers[HISTORY_HEADER]);
    if (!ANY_HISTORY.has(own) && this.isOtherHistory(request, claim))
      return writeReply(response, OTHER_HISTORY);
    const { clock, identity } = this.parts;
    // The Go etcd and earlier releases name no cluster in their lease requests.
    const cluster = textOf(request.headers["x-etcd-cluster-id"]) || identity.clusterHeader;
    if (own.startsWith("/leases") && cluster !== identity.clusterHeader)
      return writeReply(response, OTHER_CLUSTER);
    if (request.headers.expect !== undefined) response.writeContinue();
    if (!ANONYMOUS.has(own)) response.setHeader("X-Etcd-Cluster-ID", identity.clusterHeader);
    const timer = clock.setTimer(BODY_MS_MAX, () => {
      if (!request.complete && own !== LONG) request.destroy(new Error("the body took too long"));
    });
    try {
      const exchange = { raft: this.raft, request, response, rest: path.slice(own.length), claim };
      const reply = await handle(this.parts, exchange);
      if (reply !== undefined) writeReply(response, reply);
    } finally {
      clock.clearTimer(timer);
    }
  }

  private isOtherHistory({ headers }: IncomingMessage, claim: string): boolean {
    const { host, identity } = this.parts;
    // Only the request for a stream has this header.
    const streamTo = parseMemberId(textOf(headers["x-raft-to"]));
    if (host.rejectsHistory?.(claim, streamTo) !== true) return false;
    // The sender may still be evidence that this member has started on the wrong data.
    const sender = senderIn(headers);
    if (sender !== undefined && sender.id !== identity.id) host.onSender(sender);
    return true;
  }

  private fail(request: IncomingMessage, response: ServerResponse, error: unknown): void {
    if (error instanceof Panic) this.parts.host.onPanic(error);
    const fields = { path: request.url, "remote-addr": request.socket.remoteAddress, error: reasonOf(error) };
    this.parts.logger.warn("cut the connection of a peer", fields);
    response.destroy();
    request.socket.destroy();
  }
}

/** Without --auto-join there is no report, and the response is that of a Go etcd. */
function reportReply(json: string | undefined): Reply {
  return json === undefined ? NOT_FOUND : okReply("application/json", json);
}

function wrongMethod(allowed: string, path: string): Reply {
  return textReply(405, "Method Not Allowed", path.startsWith("/leases") ? {} : { Allow: allowed });
}
