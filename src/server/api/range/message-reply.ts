// Builds and sends the response to a Range request. A response of up to WHOLE_REPLY_BYTES is built in
// memory. One that is or looks longer takes two passes, because a gRPC message begins with its length:
// MessageReply measures it, and ChunkedReply then sends it in chunks.

import { assert, type Timer, WireWriter } from "#base";
import { OWN_ACCOUNT, QUANTUM, type Work } from "#fairness";
import type { RangeReader } from "#mvcc";
import type { RangeRequest } from "#proto";
import {
  RANGE_CHUNK_BYTES,
  RANGE_HOLDS_COMPACTION_MS,
  RANGE_HOLDS_COMPACTION_MS_MAX,
  RANGE_HOLDS_URGENT_COMPACTION_MS,
  RANGE_HOLDS_URGENT_COMPACTION_MS_MAX,
  RANGE_SLICE_BYTES,
  RANGE_SLICE_KEYS,
  WHOLE_REPLY_BYTES,
} from "../../limits.js";
import type { UnaryCall } from "../call.js";
import { PacedReply } from "./paced-reply.js";
import { RangeReply, slice } from "./range-reply.js";
import type { Ranges } from "./ranges.js";

const NO_BUFFER = new WireWriter(0);

/** Shorter responses are copied, which is cheaper than lending their buffer to the transport. */
const LENT_BYTES_MIN = 64 * 1024;

/** The first size of the buffer of a response that needs more than one slice. */
const MEDIUM_BYTES = 1024 * 1024;

/** Serves an authorized Range, synchronously if it fits into one slice. */
export function replyToRange(ranges: Ranges, call: UnaryCall, request: RangeRequest): void {
  const reply = new MessageReply(ranges, call, request);
  if (!reply.advance(RANGE_SLICE_KEYS)) return;
  if (ranges.gate.tryEnter(reply.account, reply.cost)) return reply.start();
  reply.giveUp();
  ranges.gate.enqueue(reply);
}

class MessageReply extends RangeReply implements Work {
  readonly cost = QUANTUM;
  readonly bytes = 0;
  private reader: RangeReader | undefined = undefined;
  private out = NO_BUFFER;
  /** Who got the slot at the gate. */
  private holder = OWN_ACCOUNT;
  private headerBytes = 0;
  /** Bytes measured so far, without the header. It is 0 while `out` still holds the whole response. */
  private measured = 0;
  private restoresAtOpen = 0;

  /** @param request may be a view of the client's message: the first step copies it */
  constructor(
    ranges: Ranges,
    readonly call: UnaryCall,
    request: RangeRequest,
  ) {
    super(ranges, call, request, RANGE_SLICE_BYTES);
  }

  start(): void {
    this.holder = this.account;
    this.ranges.gate.onStart(this.holder);
    this.ranges.building.add(this);
  }

  /** Only a cancelled range is dropped, and it holds nothing while it waits. */
  drop(): void {}

  override step(keysMax: number): boolean {
    if (this.ranges.isRestoring) return true;
    if (this.ranges.restores !== this.restoresAtOpen) this.giveUp();
    const hasMore = super.step(keysMax);
    if (hasMore) this.ranges.gate.onSlice(this.holder);
    else this.ranges.gate.onEnd(this.holder);
    return hasMore;
  }

  protected open(): RangeReader {
    const { buffers, responder, store } = this.ranges;
    this.out = responder.begin(0, buffers.acquire());
    this.headerBytes = this.out.length;
    this.measured = 0;
    this.restoresAtOpen = this.ranges.restores;
    this.reader = store.openRange(this.request, this.out);
    this.request = this.reader.req;
    return this.reader;
  }

  protected write(isLast: boolean): boolean {
    const { headerBytes, out } = this;
    const { wholeBytes } = this.ranges;
    // What is built beyond this point is wasted if the response then turns out to be too long.
    const growth = out.length + RANGE_SLICE_BYTES > MEDIUM_BYTES ? Math.max(1, this.reader!.growth) : 1;
    if (this.measured === 0 && out.length * growth <= wholeBytes) {
      if (isLast) this.reply();
      else if (out.length >= RANGE_SLICE_BYTES) this.reserve(wholeBytes);
      return true;
    }
    this.measured += out.length - headerBytes;
    out.length = headerBytes;
    if (isLast) this.sendInChunks();
    else this.reader!.omitKnownRecords();
    return true;
  }

  /**
   * Grows the buffer in two steps. Doubling it would copy everything each time, and the largest size makes V8
   * run a full garbage collection sooner, even if most of the buffer is never touched.
   */
  private reserve(wholeBytes: number): void {
    const { out } = this;
    const fitsMedium = out.length + RANGE_SLICE_BYTES <= MEDIUM_BYTES;
    out.reserve(Math.min(fitsMedium ? MEDIUM_BYTES : wholeBytes, wholeBytes) - out.length);
  }

  override giveUp(): void {
    super.giveUp();
    // An open reader would block compaction.
    this.reader?.close();
    if (this.out !== NO_BUFFER) this.ranges.buffers.giveBack(this.out);
    this.out = NO_BUFFER;
  }

  private reply(): void {
    const { call, out } = this;
    const { buffers } = this.ranges;
    if (out.length < LENT_BYTES_MIN || !buffers.mayLend) return call.reply(out.view());
    this.out = NO_BUFFER;
    call.replyLent(out.view(), () => buffers.giveBack(out));
  }

  private sendInChunks(): void {
    const { call, measured, out, ranges, reader } = this;
    const length = measured + reader!.omittedBytes;
    const again = ranges.store.reopenRange(reader!, slice);
    new ChunkedReply(ranges, call, again, out.finish(), length).schedule();
  }
}

/**
 * The response to a Range that is too long for memory. Its length is already known, and it is read again in
 * chunks as the transport accepts them.
 *
 * A message cannot be cut short cleanly: Go's client reports "unexpected EOF" and does not retry. So
 * compaction waits for the response. If the database is out of space, a caller waits for the compaction, the
 * client takes many minutes, or a snapshot arrives, the rest is queued in the transport, like any other output.
 * A change of permissions does not fail it: they were checked when it had been measured, which is when etcd has
 * built and checked its response.
 */
export class ChunkedReply extends PacedReply {
  private bytesLeft: number;
  /** It starts with the first step, because a wait for a slot is not the client's fault. */
  private holdTimer: Timer | undefined = undefined;
  private isHurried = false;

  /**
   * @param reader reads into `slice`, at the revision at which the range was measured
   * @param length the number of bytes after the header
   */
  constructor(
    ranges: Ranges,
    private readonly call: UnaryCall,
    private readonly reader: RangeReader,
    header: Uint8Array,
    length: number,
  ) {
    super(ranges, call, reader.req, RANGE_CHUNK_BYTES);
    this.epoch = 0;
    this.bytesLeft = length;
    ranges.chunked.add(this);
    call.observer = this;
    call.beginReply(header.length + length);
    call.writePiece(header);
  }

  protected open(): RangeReader {
    if (this.holdTimer === undefined) this.holdCompaction(RANGE_HOLDS_COMPACTION_MS_MAX);
    return this.reader;
  }

  /** @param urgentMs for how long the response has delayed an urgent compaction */
  private holdCompaction(leftMs: number, urgentMs = 0): void {
    const { clock, isCompactionUrgent, memory, store } = this.ranges;
    const { bytesLeft } = this;
    this.holdTimer = clock.setTimer(RANGE_HOLDS_COMPACTION_MS, () => {
      const isInTheWay = store.compactedRevision > this.reader.pinnedRevision;
      const isUrgent = isInTheWay && isCompactionUrgent();
      const delayedMs = isUrgent ? urgentMs + RANGE_HOLDS_COMPACTION_MS : 0;
      const isSlow = this.bytesLeft === bytesLeft || delayedMs >= RANGE_HOLDS_URGENT_COMPACTION_MS;
      this.isHurried =
        (isUrgent && isSlow && memory.claim(this.bytesLeft) === "granted") ||
        delayedMs >= RANGE_HOLDS_URGENT_COMPACTION_MS_MAX ||
        (isInTheWay && leftMs <= RANGE_HOLDS_COMPACTION_MS);
      if (this.isHurried) this.onDrain();
      else this.holdCompaction(leftMs - RANGE_HOLDS_COMPACTION_MS, delayedMs);
    });
  }

  override giveUp(): void {
    super.giveUp();
    this.ranges.clock.clearTimer(this.holdTimer);
    this.ranges.chunked.delete(this);
    this.reader.close();
  }

  protected write(isLast: boolean): boolean {
    this.bytesLeft -= slice.length;
    assert(isLast === (this.bytesLeft === 0), "a range has the same length when it is read again");
    const hasRoom = this.call.writePiece(slice.buf, 0, slice.length);
    slice.resetWithin(WHOLE_REPLY_BYTES);
    return hasRoom || this.isHurried || this.ranges.isRestoring;
  }
}
