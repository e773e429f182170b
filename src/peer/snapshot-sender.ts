// Sends a database snapshot to a member that is too far behind to catch up from the log. The request is POST
// /raft/snapshot with this body:
//
//   u64 length | Snap message | bbolt file, to the end of the body
//
// A 204 response means that the peer has stored the file and passed the message to Raft, not that it has
// installed the snapshot.

import { Readable } from "node:stream";
import { copyBytes, type Logger, WireWriter } from "#base";
import type { DatabaseSnapshot, RaftMessage, SnapshotTransfer } from "#proto";
import { noResponse, type PeerResponse, reasonOf, responseTo } from "./http-client.js";
import { SNAPSHOT_SILENCE_MS, SNAPSHOT_STORED_BYTES_PER_MS, SNAPSHOT_STORED_MS_MAX } from "./limits.js";
import { writeMessageFrame } from "./message-stream.js";
import type { PeerParts } from "./peer-parts.js";
import type { PeerUrls } from "./peer-urls.js";
import type { PeerStatistics } from "./statistics.js";

export class SnapshotSender {
  /** True while a snapshot is being sent. Sending a second one at the same time would be redundant. */
  isSending = false;
  private isClosed = false;
  private body: Readable | undefined;

  constructor(
    private readonly urls: PeerUrls,
    private readonly statistics: PeerStatistics,
    private readonly parts: PeerParts,
  ) {}

  /** Sends the snapshot and then closes it. Resolves to true if the peer has stored it, and never rejects. */
  async send(transfer: SnapshotTransfer): Promise<boolean> {
    const { clock, logger } = this.parts;
    const { snapshotsSent } = this.statistics;
    const fields = { "remote-peer-id": transfer.message.to.toString(16) };
    const began = clock.now();
    this.isSending = true;
    snapshotsSent.inFlight++;
    const response = await this.upload(transfer, fields).catch((error: unknown) =>
      noResponse(reasonOf(error)),
    );
    await closeTransfer(transfer, logger, fields);
    this.isSending = false;
    const isDelivered = response.status === 204;
    snapshotsSent.finish(isDelivered, (clock.now() - began) / 1000);
    if (isDelivered) logger.info("sent database snapshot", fields);
    else logger.warn("failed to send database snapshot", { ...fields, error: describe(response) });
    return isDelivered;
  }

  /** Aborts the transfer in progress and prevents further ones. */
  close(): void {
    this.isClosed = true;
    this.body?.destroy(new Error("the connection to the member was closed"));
  }

  private async upload(transfer: SnapshotTransfer, fields: object): Promise<PeerResponse> {
    const snapshot = await transfer.open();
    this.parts.logger.info("sending database snapshot", { ...fields, "total-size": snapshot.size });
    const url = this.urls.current;
    if (url === undefined) return noResponse("the member has no peer URL");
    if (this.isClosed) return noResponse("the connection to the member was closed");
    const request = this.parts.client.begin(url, {
      method: "POST",
      path: "/raft/snapshot",
      headers: { ...this.parts.identity.headers, "Content-Type": "application/octet-stream" },
      silenceMs: SNAPSHOT_SILENCE_MS,
    });
    // The idle timeout covers dialling, the handshake and the upload. After that, allow the peer time to
    // store the file.
    request.once("finish", () => request.setTimeout(storingMs(snapshot.size)));
    const body = Readable.from(bodyOf(transfer.message, snapshot, this.statistics));
    this.body = body;
    body.on("error", (error) => request.destroy(error));
    body.pipe(request);
    const response = await responseTo(request);
    if (response.status !== 204) {
      this.urls.failed(url);
      request.destroy();
    }
    await closed(body);
    return response;
  }
}

/** Releases a snapshot, whether or not it was sent. It never rejects. */
export async function closeTransfer(
  transfer: SnapshotTransfer,
  logger: Logger,
  fields: object = {},
): Promise<void> {
  await transfer.close().catch((error: unknown) => {
    logger.error("failed to close a database snapshot", { ...fields, error: reasonOf(error) });
  });
}

/** Returns how long the receiver may take to respond after it has received everything. */
function storingMs(bytes: number): number {
  return Math.min(
    SNAPSHOT_STORED_MS_MAX,
    SNAPSHOT_SILENCE_MS + Math.ceil(bytes / SNAPSHOT_STORED_BYTES_PER_MS),
  );
}

async function* bodyOf(
  message: RaftMessage,
  snapshot: DatabaseSnapshot,
  statistics: PeerStatistics,
): AsyncGenerator<Uint8Array> {
  const head = new WireWriter(1024);
  writeMessageFrame(head, message);
  yield head.view();
  // Copy each chunk, because the stream and the request still hold it after reading the next one, which
  // reuses its buffer.
  for await (const chunk of snapshot.chunks) {
    statistics.sentBytes += chunk.length;
    yield copyBytes(chunk);
  }
}

/** Destroys the body stream and waits until it has stopped reading the snapshot. */
function closed(body: Readable): Promise<void> {
  return new Promise((resolve) => {
    if (body.closed) return resolve();
    body.once("close", resolve);
    body.destroy();
  });
}

function describe(response: PeerResponse): string {
  return response.status === 0 ? response.text : `${response.status} ${response.text}`;
}
