// Sends Raft messages as individual POST requests, for when no stream is open or the message would block one.
// This is how the first messages reach a member that has just started, how responses reach a sender that is
// not known as a member yet, and how large proposals reach the leader.
//
// Each concurrent POST needs a connection of its own. A member that starts usually has its streams a few round
// trips later, and the TLS handshakes of those connections would only delay it. So a pipeline can begin with one
// POST at a time, and hands its queue over when a stream opens.

import { WireWriter } from "#base";
import { encodeMessage, MessageType, type RaftMessage } from "#proto";
import { noResponse, type PeerResponse } from "./http-client.js";
import { POST_MS_MAX, POSTS_IN_FLIGHT_MAX } from "./limits.js";
import type { PeerParts } from "./peer-parts.js";
import type { PeerUrls } from "./peer-urls.js";

export interface PipelineLimits {
  readonly queueMax: number;
  /** How many POSTs in a row must succeed before several are in flight. */
  readonly serialPosts: number;
}

export class Pipeline {
  private readonly queue: RaftMessage[] = [];
  private inFlight = 0;
  /** How many POSTs have succeeded since the last failure or the last `takeQueued`. */
  private successes = 0;

  constructor(
    private readonly urls: PeerUrls,
    private readonly parts: Pick<PeerParts, "identity" | "client">,
    /** Called with the response to each message, and the message's encoded size. */
    private readonly onResponse: (response: PeerResponse, bytes: number) => void,
    private readonly limits: PipelineLimits,
  ) {}

  /** Sends or queues a message. Returns false if it was dropped because the queue is full. */
  send(message: RaftMessage): boolean {
    const outdated = isHeartbeat(message) ? this.queue.findIndex((queued) => areAlike(queued, message)) : -1;
    if (outdated !== -1) this.queue[outdated] = message;
    else if (this.mayPost) this.post(message);
    else if (this.queue.length < this.limits.queueMax) this.queue.push(message);
    else return false;
    return true;
  }

  /** Drops all queued messages. */
  clear(): void {
    this.queue.length = 0;
  }

  /** Removes the queued messages, and returns them in their order. */
  takeQueued(): RaftMessage[] {
    this.successes = 0;
    return this.queue.splice(0);
  }

  private get mayPost(): boolean {
    return this.inFlight < (this.successes < this.limits.serialPosts ? 1 : POSTS_IN_FLIGHT_MAX);
  }

  private post(message: RaftMessage): void {
    this.inFlight++;
    const w = new WireWriter(256);
    encodeMessage(w, message);
    this.exchange(w.view()).then((response) => {
      this.inFlight--;
      this.successes = response.status === 204 ? this.successes + 1 : 0;
      while (this.queue.length > 0 && this.mayPost) this.post(this.queue.shift()!);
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

/**
 * A heartbeat, or a response to one, takes the place of a queued one, because it confirms the earlier reads too.
 * Under a load of reads they would fill the queue, and a starting member's own ReadIndex request would be dropped.
 */
function isHeartbeat({ type }: RaftMessage): boolean {
  return type === MessageType.Heartbeat || type === MessageType.HeartbeatResp;
}

/** A heartbeat with an index is an announcement, which gets no response. Only one with a context confirms reads. */
function areAlike(a: RaftMessage, b: RaftMessage): boolean {
  return (
    a.type === b.type &&
    (a.index === 0) === (b.index === 0) &&
    (a.context.length === 0) === (b.context.length === 0)
  );
}
