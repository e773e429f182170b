// Implements flow control for the DATA that a connection sends. It decides what is sent now, what is queued,
// and in which order the waiting streams resume.
//
// DATA is sent when three limits allow it: the stream's window, the connection's window (RFC 9113 §5.2), and
// `socketBufferBytes`. The rest goes into the stream's queue. A stream that is blocked by its own window
// resumes at its next WINDOW_UPDATE. Streams that are blocked by the connection are served round robin, one
// quantum each.
//
// A DATA frame never holds bytes of two gRPC messages. The protocol allows that, but Go's gRPC does not do it,
// and some clients, such as Erlang's eetcd, decode only one message per frame.
//
// Control frames and header blocks never wait, because they are small and bounded by the number of requests.

import { assert, copyInto, Ring } from "#base";
import { BUDGETS } from "../budgets.js";
import type { AbuseMeter } from "./abuse.js";
import { openFrame, writeHeaders } from "./frame-writer.js";
import { type OutputBuffer, takeLargeBuffer } from "./output-buffer.js";
import {
  DEFAULT_WINDOW_BYTES,
  Flag,
  FRAME_HEADER_BYTES,
  FrameType,
  WINDOW_BYTES_MAX,
  writeFrameHeader,
} from "./protocol.js";
import { type Http2Stream, QueuedChunk, SendQueue, type StreamEnding } from "./stream.js";

const WAITING_MAX_MIN = 64;

export class Sender {
  /** The connection's send window, and the initial window of its streams, as set by the peer. */
  window = DEFAULT_WINDOW_BYTES;
  initialWindow = DEFAULT_WINDOW_BYTES;
  /** The total number of DATA bytes sent. */
  bytesSent = 0;
  /** The bytes queued on all streams. */
  queuedBytes = 0;
  /** The part of `queuedBytes` that belongs to paced streams. */
  pacedBytes = 0;
  /** The number of frames sent that are part of a response: DATA frames and the ends of streams. */
  framesSent = 0;
  /** The bytes of DATA written in this event-loop iteration. */
  turnBytes = 0;
  /** True during `pumpWaiting`, which also serves the streams that are added in the meantime. */
  private pumping = false;
  /** The streams that are blocked by the connection. Some of them may have been closed since. */
  private readonly waiting = new Ring<Http2Stream>(4);
  /** When `waiting` reaches this length, the closed streams are removed from it. */
  private waitingMax = WAITING_MAX_MIN;

  constructor(
    readonly out: OutputBuffer,
    private readonly group: { queuedBytes: number },
    private readonly abuse: AbuseMeter,
  ) {}

  /** Returns how many payload bytes may be sent on `stream` right now in one DATA frame. */
  sendable(stream: Http2Stream): number {
    if (this.out.blocked || this.turnBytes >= BUDGETS.turnBytes) return 0;
    return Math.min(this.initialWindow - stream.sendUsed, this.window, BUDGETS.frameBytes);
  }

  /** Reserves a DATA frame with at most `sendable` bytes of payload, and returns the payload's offset. */
  openData(stream: Http2Stream, bytes: number): number {
    this.countSent(stream, bytes);
    return openFrame(this.out, bytes, FrameType.Data, 0, stream.id);
  }

  /** Accounts for one DATA frame that has been written. */
  countSent(stream: Http2Stream, bytes: number): void {
    this.window -= bytes;
    this.turnBytes += bytes;
    this.bytesSent += bytes;
    stream.sendUsed += bytes;
    stream.served = true;
    this.framesSent++;
    this.abuse.units++;
  }

  /**
   * Sends `lead` followed by `rest`, and queues the bytes that flow control holds back.
   * @param lead the beginning of a message, which begins a frame. It is empty if `rest` continues a message.
   */
  sendInParts(stream: Http2Stream, lead: Uint8Array, rest: Uint8Array): void {
    // Streams that are already waiting go first.
    const sent = stream.hasQueued || this.waiting.length > 0 ? 0 : this.writeThrough(stream, lead, rest);
    if (sent === lead.length + rest.length) return;
    if (sent < lead.length) this.copyToQueue(stream, lead, sent, true);
    this.copyToQueue(stream, rest, Math.max(0, sent - lead.length), false);
    this.pump(stream);
  }

  /** Like `sendInParts`, but `rest` is not copied. The rules of `enqueue` apply to it. */
  sendLent(stream: Http2Stream, lead: Uint8Array, rest: Uint8Array, giveBack?: () => void): void {
    this.copyToQueue(stream, lead, 0, true);
    this.enqueue(stream, rest, giveBack);
  }

  /**
   * Queues bytes without a copy, and sends as much as flow control allows. The bytes must not change until
   * `giveBack` is called, or ever if it is omitted. It is not called if the stream closes first.
   */
  enqueue(stream: Http2Stream, bytes: Uint8Array, giveBack?: () => void): void {
    this.addChunk(stream, new QueuedChunk(bytes, 0, bytes.length, giveBack, false));
    this.pump(stream);
  }

  /** Queues a copy of the bytes from `start` on. Copies of at least `scatterBytes` use pooled buffers. */
  private copyToQueue(stream: Http2Stream, bytes: Uint8Array, start: number, isLead: boolean): void {
    for (let at = start; at < bytes.length;) {
      const count = Math.min(bytes.length - at, BUDGETS.outputLargeBytes);
      const pooled = count >= BUDGETS.scatterBytes ? takeLargeBuffer() : undefined;
      const copy = pooled ?? new Uint8Array(count);
      copyInto(copy, 0, bytes, at, at + count);
      this.addChunk(stream, new QueuedChunk(copy, 0, count, pooled, isLead && at === 0));
      at += count;
    }
  }

  private addChunk(stream: Http2Stream, chunk: QueuedChunk): void {
    const queue = this.queueOf(stream);
    queue.chunks.push(chunk);
    queue.bytes += chunk.end;
    this.countQueued(stream, chunk.end);
  }

  /**
   * Ends the sending side once the queue is empty, with trailers or with END_STREAM on an empty DATA frame.
   */
  end(stream: Http2Stream, ending: Exclude<StreamEnding, undefined>): void {
    if (!stream.hasQueued) return this.writeEnding(stream, ending);
    const queue = this.queueOf(stream);
    assert(queue.ending === undefined, "a stream ends once");
    queue.ending = ending;
  }

  /** Sends as much of one stream's queue as flow control allows. */
  pump(stream: Http2Stream): void {
    const queue = stream.queue;
    if (queue === undefined || queue.waiting || !stream.hasQueued) return;
    queue.waiting = true;
    this.waiting.push(stream);
    if (this.waiting.length >= this.waitingMax) this.dropClosedStreams();
    this.pumpWaiting();
  }

  /** Bounds `waiting`, because a peer can open and reset streams forever while it keeps the window closed. */
  private dropClosedStreams(): void {
    for (let left = this.waiting.length; left > 0; left--) {
      const stream = this.waiting.shift()!;
      if (!stream.closed) this.waiting.push(stream);
    }
    this.waitingMax = Math.max(WAITING_MAX_MIN, this.waiting.length * 2);
  }

  /** Sends as much as flow control allows from all waiting streams, round robin. */
  pumpWaiting(): void {
    if (this.pumping) return;
    this.pumping = true;
    while (this.waiting.length > 0 && this.window > 0 && !this.out.blocked) {
      if (this.turnBytes >= BUDGETS.turnBytes) break;
      const stream = this.waiting.shift()!;
      const queue = stream.queue;
      if (stream.closed || queue === undefined) continue;
      queue.waiting = false;
      if (this.pumpQuantum(stream, queue)) {
        queue.waiting = true;
        this.waiting.push(stream);
      }
    }
    this.pumping = false;
  }

  /** Handles a WINDOW_UPDATE for the connection. Returns false if the window overflows. */
  grantConnection(bytes: number): boolean {
    this.window += bytes;
    if (this.window > WINDOW_BYTES_MAX) return false;
    this.pumpWaiting();
    return true;
  }

  /** Handles a WINDOW_UPDATE for a stream. Returns false if the window overflows. */
  grantStream(stream: Http2Stream, bytes: number): boolean {
    stream.sendUsed -= bytes;
    if (this.initialWindow - stream.sendUsed > WINDOW_BYTES_MAX) return false;
    this.pump(stream);
    return true;
  }

  /**
   * Drops the queue of a closed stream. Its pooled buffers are left to the garbage collector, because the
   * socket may still hold views of them.
   */
  drop(stream: Http2Stream, queue: SendQueue): void {
    this.countQueued(stream, -queue.bytes);
    stream.queue = undefined;
  }

  /**
   * Sends at most one quantum. Returns true if the stream must wait for the connection, not for its own
   * window.
   */
  private pumpQuantum(stream: Http2Stream, queue: SendQueue): boolean {
    let quantum: number = BUDGETS.sendQuantumBytes;
    while (queue.bytes > 0) {
      const sendable = queue.nextFrameBytes(this.sendable(stream));
      if (sendable <= 0) return this.initialWindow - stream.sendUsed > 0;
      if (quantum <= 0) return true;
      this.sendFrame(stream, queue, sendable);
      quantum -= sendable;
    }
    const ending = queue.ending;
    queue.ending = undefined;
    if (ending !== undefined) this.writeEnding(stream, ending);
    else if (stream.owesDrain) {
      stream.owesDrain = false;
      stream.onDrained();
    }
    return false;
  }

  /** Writes as much of `lead` and `rest` as flow control allows, and returns the number of bytes. */
  private writeThrough(stream: Http2Stream, lead: Uint8Array, rest: Uint8Array): number {
    const total = lead.length + rest.length;
    let sent = 0;
    while (sent < total) {
      const bytes = Math.min(this.sendable(stream), total - sent);
      if (bytes <= 0) break;
      const at = this.openData(stream, bytes);
      const fromLead = Math.max(0, Math.min(bytes, lead.length - sent));
      if (fromLead > 0) copyInto(this.out.buf, at, lead, sent, sent + fromLead);
      sent += fromLead;
      const start = sent - lead.length;
      copyInto(this.out.buf, at + fromLead, rest, start, start + bytes - fromLead);
      sent += bytes - fromLead;
    }
    return sent;
  }

  /** Writes one DATA frame with exactly `bytes` of payload, from as many queued chunks as necessary. */
  private sendFrame(stream: Http2Stream, queue: SendQueue, bytes: number): void {
    const { out } = this;
    const header = out.reserve(FRAME_HEADER_BYTES);
    writeFrameHeader(out.buf, header, bytes, FrameType.Data, 0, stream.id);
    this.countSent(stream, bytes);
    let left = bytes;
    while (left > 0) {
      const chunk = queue.chunks.peek()!;
      const { bytes: from, start } = chunk;
      const count = Math.min(left, chunk.end - start);
      if (count >= BUDGETS.scatterBytes) {
        out.append(new Uint8Array(from.buffer, from.byteOffset + start, count));
      } else {
        const at = out.reserve(count);
        copyInto(out.buf, at, from, start, start + count);
      }
      left -= count;
      chunk.start += count;
      if (chunk.start < chunk.end) continue;
      queue.chunks.shift();
      if (chunk.lent !== undefined) out.lent.push(chunk.lent);
    }
    queue.bytes -= bytes;
    this.countQueued(stream, -bytes);
  }

  private writeEnding(stream: Http2Stream, ending: Exclude<StreamEnding, undefined>): void {
    this.framesSent++;
    if (ending === "end-data") openFrame(this.out, 0, FrameType.Data, Flag.EndStream, stream.id);
    else writeHeaders(this.out, stream.id, ending, true);
    stream.onSent();
  }

  private queueOf(stream: Http2Stream): SendQueue {
    stream.queue ??= new SendQueue();
    return stream.queue;
  }

  private countQueued(stream: Http2Stream, bytes: number): void {
    if (stream.isPaced) this.pacedBytes += bytes;
    this.queuedBytes += bytes;
    this.group.queuedBytes += bytes;
  }
}
