// Sends Raft messages as individual POST requests, for when no stream is open or the message would block one.
// This is how the first messages reach a member that has just started, how responses reach a sender that is
// not known as a member yet, and how large proposals reach the leader.

import { Ring, WireWriter } from "#base";
import { encodeMessage, type RaftMessage } from "#proto";
import { noResponse, type PeerResponse } from "./http-client.js";
import { POST_MS_MAX, POST_QUEUE_MAX, POSTS_IN_FLIGHT_MAX } from "./limits.js";
import type { PeerParts } from "./peer-parts.js";
import type { PeerUrls } from "./peer-urls.js";

export class Pipeline {
  private readonly queue = new Ring<RaftMessage>();
  private inFlight = 0;

  constructor(
    private readonly urls: PeerUrls,
    private readonly parts: Pick<PeerParts, "identity" | "client">,
    /** Called with the response to each message, and the message's encoded size. */
    private readonly onResponse: (response: PeerResponse, bytes: number) => void,
    private readonly queueMax = POST_QUEUE_MAX,
  ) {}

  /** Sends or queues a message. Returns false if it was dropped because the queue is full. */
  send(message: RaftMessage): boolean {
    if (this.inFlight < POSTS_IN_FLIGHT_MAX) this.post(message);
    else if (this.queue.length < this.queueMax) this.queue.push(message);
    else return false;
    return true;
  }

  /** Drops all queued messages. */
  clear(): void {
    this.queue.clear();
  }

  private post(message: RaftMessage): void {
    this.inFlight++;
    const w = new WireWriter(256);
    encodeMessage(w, message);
    this.exchange(w.view()).then((response) => {
      this.inFlight--;
      const next = this.queue.shift();
      if (next !== undefined) this.post(next);
      this.onResponse(response, w.length);
    });
  }

  private async exchange(body: Uint8Array): Promise<PeerResponse> {
    const { identity, client } = this.parts;
    const url = this.urls.current;
    if (url === undefined) return noResponse("the member has no peer URL");
    const headers = { ...identity.headers, "Content-Type": "application/protobuf" };
    const request = { method: "POST", path: "/raft", headers, silenceMs: POST_MS_MAX } as const;
    const response = await client.exchange(url, request, body);
    if (response.status !== 204) this.urls.failed(url);
    return response;
  }
}
