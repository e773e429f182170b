// The HTTP handlers for Raft traffic: single messages, database snapshots, and the two streams. Each request
// is first validated by `Identity`. The sender's URLs are then recorded, so that responses can reach it even
// if it is not known as a member yet.

import type { IncomingMessage, ServerResponse } from "node:http";
import { Panic } from "#base";
import { decodeMessage, LOCAL_MESSAGES, type MemberId, MessageType, type RaftMessage } from "#proto";
import { FELL_SILENT, readBody, reasonOf } from "./http-client.js";
import { parseMemberId, senderIn, textOf } from "./identity.js";
import { MESSAGE_BYTES_MAX, SNAPSHOT_SILENCE_MS, SNAPSHOTS_RECEIVED_MAX } from "./limits.js";
import type { Peer } from "./peer.js";
import type { PeerParts } from "./peer-parts.js";
import type { PeerAddress } from "./ports.js";
import { NO_CONTENT, type Reply, textReply } from "./reply.js";
import { decoded } from "./request-handlers.js";
import { rejectionOf } from "./screen.js";
import { type ReceivedSnapshot, readSnapshot } from "./snapshot-receiver.js";
import { STREAM_KINDS } from "./streams.js";

/** Looks up the peers from which messages arrive. */
export interface Senders {
  member(id: MemberId): Peer | undefined;
  /** Creates the peer if necessary, so that responses can reach it. */
  sender(address: PeerAddress): Peer | undefined;
}

export class RaftEndpoints {
  private snapshotsInFlight = 0;

  constructor(
    private readonly parts: PeerParts,
    private readonly peers: Senders,
  ) {}

  /** `POST /raft`: one message. */
  async message(request: IncomingMessage): Promise<Reply> {
    const rejection = this.reject(request);
    if (rejection !== undefined) return rejection;
    const sender = this.senderOf(request);
    const body = await readBody(request, MESSAGE_BYTES_MAX);
    sender?.onBytes(body.length);
    const message = decoded(() => decodeMessage(body));
    if (message === undefined) return textReply(400, "error unmarshalling raft message");
    // As in etcd, local message types are dropped silently.
    if (LOCAL_MESSAGES.has(message.type)) return NO_CONTENT;
    const reason = this.screen(message);
    if (reason !== undefined) {
      this.reportRejected(sender, message, reason);
      return textReply(500, "error processing raft message", CLOSE_CONNECTION);
    }
    this.parts.host.receive(message);
    return NO_CONTENT;
  }

  /** `POST /raft/snapshot`: a database snapshot. */
  async snapshot(request: IncomingMessage): Promise<Reply> {
    const rejection = this.reject(request);
    if (rejection !== undefined) return rejection;
    const sender = this.senderOf(request);
    if (this.snapshotsInFlight >= SNAPSHOTS_RECEIVED_MAX) {
      return textReply(500, "failed to save KV snapshot (too many at a time)", CLOSE_CONNECTION);
    }
    this.snapshotsInFlight++;
    try {
      return await this.receiveSnapshot(request, sender);
    } finally {
      this.snapshotsInFlight--;
    }
  }

  /**
   * `GET /raft/stream/<kind>/<id>`: opens a stream as a response that never ends. Returns undefined if the
   * stream was opened, otherwise the error response.
   */
  stream(request: IncomingMessage, response: ServerResponse, path: string): Reply | undefined {
    const headers = { "X-Server-Version": this.parts.identity.version };
    const rejection = this.reject(request);
    if (rejection !== undefined) return { ...rejection, headers: { ...rejection.headers, ...headers } };
    const [name, idText = "", ...rest] = path.split("/");
    const kind = STREAM_KINDS.find((known) => known.name === name);
    if (kind === undefined || rest.length > 0) return textReply(404, "invalid path", headers);
    const id = parseMemberId(idText);
    if (id === undefined) return textReply(404, "invalid from", headers);
    if (this.parts.host.isRemoved(id)) return textReply(410, "removed member", headers);
    const peer = this.peers.member(id);
    if (peer === undefined) {
      this.senderOf(request);
      return textReply(404, "error sender not found", headers);
    }
    if (textOf(request.headers["x-raft-to"]) !== this.parts.identity.id.toString(16)) {
      return textReply(412, "to field mismatch", headers);
    }
    response.writeHead(200, { ...headers, "Transfer-Encoding": "chunked" });
    peer.accept(kind, response);
    return undefined;
  }

  private reject(request: IncomingMessage): Reply | undefined {
    const reason = this.parts.identity.rejectionOf(request.headers);
    if (reason === undefined) return undefined;
    this.parts.logger.warn("request sent was ignored by this member", {
      reason,
      "remote-peer-id": textOf(request.headers["x-server-from"]),
      "remote-peer-cluster-id": textOf(request.headers["x-etcd-cluster-id"]),
      "remote-peer-server-version": textOf(request.headers["x-server-version"]),
    });
    return textReply(412, reason, CLOSE_CONNECTION);
  }

  /** Records the sender's ID and URLs from the headers, if present, so that responses can reach it. */
  private senderOf({ headers }: IncomingMessage): Peer | undefined {
    const address = senderIn(headers);
    if (address === undefined || address.id === this.parts.identity.id) return undefined;
    this.parts.host.onSender(address);
    return this.peers.sender(address);
  }

  private screen(message: RaftMessage): string | undefined {
    if (this.parts.host.isRemoved(message.from)) return "the sender was removed from the cluster";
    return rejectionOf(message, this.parts.identity.id);
  }

  private reportRejected(sender: Peer | undefined, message: RaftMessage, reason: string): void {
    if (sender !== undefined) return sender.reportRejected(message, reason);
    this.parts.rejections.warn("refused a raft message", () => ({ from: message.from.toString(16), reason }));
  }

  private async receiveSnapshot(request: IncomingMessage, sender: Peer | undefined): Promise<Reply> {
    let snapshot: ReceivedSnapshot;
    limitSilence(request);
    try {
      snapshot = await readSnapshot(request);
    } catch (error) {
      return textReply(400, `failed to decode raft message (${reasonOf(error)})`, CLOSE_CONNECTION);
    }
    const { message } = snapshot;
    if (message.type !== MessageType.Snap || message.snapshot === undefined)
      return textReply(400, "wrong raft message type", CLOSE_CONNECTION);
    if (message.to !== this.parts.identity.id || this.parts.host.isRemoved(message.from)) {
      return textReply(500, "failed to process raft message (wrong sender or receiver)", CLOSE_CONNECTION);
    }
    return this.storeSnapshot(snapshot, sender);
  }

  private async storeSnapshot(
    { message, chunks }: ReceivedSnapshot,
    sender: Peer | undefined,
  ): Promise<Reply> {
    const fields = { "remote-peer-id": message.from.toString(16), "snapshot-index": message.snapshot?.index };
    const counters = sender?.statistics.snapshotsReceived;
    const began = this.parts.clock.now();
    this.parts.logger.info("receiving database snapshot", fields);
    if (counters !== undefined) counters.inFlight++;
    try {
      await this.parts.host.receiveSnapshot(message, counted(chunks, sender));
    } catch (error) {
      if (error instanceof Panic) throw error;
      counters?.finish(false, 0);
      this.parts.logger.warn("failed to receive a database snapshot", { ...fields, error: reasonOf(error) });
      return textReply(500, `failed to save KV snapshot (${reasonOf(error)})`, CLOSE_CONNECTION);
    }
    counters?.finish(true, (this.parts.clock.now() - began) / 1000);
    return NO_CONTENT;
  }
}

async function* counted(
  chunks: AsyncIterable<Uint8Array>,
  sender: Peer | undefined,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    sender?.onBytes(chunk.length);
    yield chunk;
  }
}

/**
 * Aborts a transfer that has gone idle. A sender that is partitioned mid-transfer sends no FIN, and would
 * otherwise occupy one of the limited snapshot slots forever.
 */
function limitSilence(request: IncomingMessage): void {
  request.setTimeout(SNAPSHOT_SILENCE_MS, () => {
    // If data is still buffered, the delay is caused by this member's disk and not by the sender.
    if (request.readableLength > 0) request.setTimeout(SNAPSHOT_SILENCE_MS);
    else request.destroy(new Error(FELL_SILENT));
  });
  request.once("end", () => request.setTimeout(0));
}

/** Closes the connection after the response, so that the rest of the request body need not be read. */
const CLOSE_CONNECTION = { Connection: "close" } as const;
