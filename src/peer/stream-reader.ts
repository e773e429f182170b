// The end of a stream from which this member receives. It dials the other member, reads messages until the stream breaks,
// and dials again, for as long as the other one is a member.

import type { Socket } from "node:net";
import { copyBytes, errorCode, type Timer, utf8Text } from "#base";
import type { MemberId, RaftMessage } from "#proto";
import { FELL_SILENT, reasonOf } from "./http-client.js";
import { DIAL_MS_MAX, REDIAL_MS_MAX, REDIAL_MS_MIN } from "./limits.js";
import type { MessageReader } from "./message-stream.js";
import type { PeerParts } from "./peer-parts.js";
import type { PeerUrls } from "./peer-urls.js";
import { StreamAnswer } from "./stream-answer.js";
import type { StreamKind } from "./streams.js";

/** What is kept of the answer of a member that refuses: enough for a log line. */
const REASON_CHARS_MAX = 200;

/** Hears what the streams of a member bring. */
export interface StreamListener {
  onStreamOpen(kind: StreamKind): void;
  onBytes(count: number): void;
  onMessage(message: RaftMessage): void;
  /** @param reason undefined if the other member has ended the stream */
  onStreamEnd(kind: StreamKind, reason: string | undefined): void;
  onDialFailed(kind: StreamKind, reason: string, isRefused: boolean): void;
  /** The other member says that this one was removed from the cluster. */
  onRemoved(): void;
}

export class StreamReader {
  /** Of a GET whose answer does not end. */
  private socket: Socket | undefined;
  private answer = new StreamAnswer();
  /** The URL that was dialled last. */
  private url = "";
  /** Undefined until the other member has agreed to send. */
  private reader: MessageReader | undefined;
  /** Why the other member does not send. */
  private refusal = "";
  private isClosed = false;
  /** When the stream brought its last byte. */
  private heardMs = 0;
  /** Until the next dial, or while a stream is open until it would have been silent for too long. */
  private timer: Timer | undefined;
  private pauseMs = REDIAL_MS_MIN;

  constructor(
    private readonly kind: StreamKind,
    private readonly from: MemberId,
    private readonly urls: PeerUrls,
    private readonly listener: StreamListener,
    private readonly parts: PeerParts,
  ) {
    this.dial();
  }

  /** Dials again after the shortest pause: there is a sign that the other member is up. */
  hasten(): void {
    this.pauseMs = REDIAL_MS_MIN;
    if (this.socket !== undefined || this.isClosed) return;
    this.parts.clock.clearTimer(this.timer);
    this.dialLater();
  }

  close(): void {
    this.isClosed = true;
    this.endRequest();
  }

  /** Breaks the present connection, if there is one, and dials anew. */
  reset(): void {
    if (this.socket !== undefined) this.onEnd(new Error("the member has other URLs"));
    this.hasten();
  }

  /** @param bytes valid during the call */
  private onRead(bytes: Uint8Array, length: number): void {
    const { answer, socket } = this;
    const hadStatus = answer.status !== 0;
    let count: number;
    try {
      count = answer.take(bytes, length);
    } catch (error) {
      return this.onEnd(error as Error);
    }
    this.heardMs = this.parts.clock.now();
    if (!hadStatus && answer.status !== 0) this.onStatus(answer.status);
    // Raft keeps entries for a long time, so they get memory of their own.
    if (count > 0 && this.socket === socket) this.onBody(copyBytes(bytes.subarray(0, count)));
    if (answer.hasEnded && this.socket === socket) this.onEnd(undefined);
  }

  private onStatus(status: number): void {
    if (status === 200) {
      this.pauseMs = REDIAL_MS_MIN;
      this.reader = this.kind.newReader(this.from, this.parts.identity.id);
      // The socket would move its timer at each read.
      this.socket?.setTimeout(0);
      this.listener.onStreamOpen(this.kind);
      this.watchSilence();
    } else {
      this.refusal = `${status} `;
      if (status === 410) this.listener.onRemoved();
    }
  }

  private watchSilence(): void {
    const { clock, silence } = this.parts;
    const leftMs = this.heardMs + silence.readMs - clock.now();
    if (leftMs > 0) this.timer = clock.setTimer(leftMs, () => this.watchSilence());
    else this.onEnd(new Error(FELL_SILENT));
  }

  private onBody(bytes: Uint8Array): void {
    const { reader } = this;
    if (reader === undefined) {
      this.refusal = (this.refusal + utf8Text(bytes)).slice(0, REASON_CHARS_MAX);
      if (this.refusal.length === REASON_CHARS_MAX) this.onEnd(undefined);
      return;
    }
    this.listener.onBytes(bytes.length);
    reader.push(bytes);
    while (this.reader === reader && !this.isClosed) {
      const message = this.decodeNext(reader);
      if (message === undefined) return;
      this.listener.onMessage(message);
    }
  }

  /** A dial failed or the stream is over. */
  private onEnd(error: Error | undefined): void {
    const { reader, refusal, url } = this;
    this.endRequest();
    this.reader = undefined;
    this.refusal = "";
    if (reader !== undefined) {
      if (error !== undefined) this.urls.failed(url);
      this.listener.onStreamEnd(this.kind, error && reasonOf(error));
    } else {
      this.urls.failed(url);
      const isRefused = errorCode(error) === "ECONNREFUSED";
      this.listener.onDialFailed(this.kind, refusal.trimEnd() || reasonOf(error), isRefused);
    }
    this.dialLater();
  }

  private dial(): void {
    const url = this.urls.current;
    if (url === undefined) return this.dialLater();
    this.url = url;
    const { client, identity } = this.parts;
    const request = {
      path: `/raft/stream/${this.kind.name}/${identity.id.toString(16)}`,
      headers: { ...identity.headers, "X-Raft-To": this.from.toString(16) },
      silenceMs: DIAL_MS_MAX,
    };
    // What still comes of a request that is over does not count.
    const socket: Socket = client.getRaw(url, request, (bytes, length) => {
      if (this.socket === socket) this.onRead(bytes, length);
    });
    const end = (error: Error): void => {
      if (this.socket === socket) this.onEnd(error);
    };
    socket.on("error", end).on("close", () => end(new Error("unexpected EOF")));
    this.socket = socket;
    this.answer = new StreamAnswer();
  }

  private endRequest(): void {
    const { socket } = this;
    this.parts.clock.clearTimer(this.timer);
    this.socket = undefined;
    socket?.destroy();
  }

  private dialLater(): void {
    this.timer = this.parts.clock.setTimer(this.pauseMs, () => this.dial());
    this.pauseMs = Math.min(REDIAL_MS_MAX, this.pauseMs * 2);
  }

  /** The next message of the stream; breaks the stream if its bytes are none. */
  private decodeNext(reader: MessageReader): RaftMessage | undefined {
    try {
      return reader.next();
    } catch (error) {
      this.onEnd(new Error(`cannot decode the stream: ${reasonOf(error)}`));
      return undefined;
    }
  }
}
