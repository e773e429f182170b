// KV.RangeStream (etcd 3.7): a range in messages of bounded size. Each is made when the transport has room for it, so a scan of everything
// holds one message in memory. The last one has the header.
//
// In the order of the keys the messages are cut as etcd cuts them. With a sort target and no order they show what Range answers.

import { WireWriter } from "#base";
import type { RangeSource } from "#mvcc";
import { type RangeRequest, SortTarget } from "#proto";
import { RANGE_SLICE_KEYS, WHOLE_ANSWER_BYTES } from "../../limits.js";
import type { StreamCall, Unauthorized } from "../call.js";
import { RangeAnswer, slice } from "./range-answer.js";
import type { Ranges } from "./ranges.js";

const TAG_RANGE_RESPONSE = 0x0a;

/** Scratch of `write`. */
const header = new WireWriter(64);
const message = new WireWriter(4096);

export class StreamAnswer extends RangeAnswer {
  /** There once the range is permitted, which is before the first step. */
  private call: StreamCall | undefined = undefined;
  /** The newest revision when the range was opened. */
  private revision = 0;

  /** @param messageBytes the size that messages should have */
  constructor(
    ranges: Ranges,
    private readonly asked: Unauthorized<StreamCall>,
    request: RangeRequest,
    private readonly messageBytes: number,
  ) {
    // The last key of a slice may be as large as a request.
    super(ranges, asked, request, messageBytes / 2);
  }

  /** This member may answer from its own state now. */
  begin(): void {
    const { authorizer } = this.ranges.responder;
    this.call = authorizer.authorize(this.asked, this.request);
    if (this.call === undefined) return;
    this.epoch = authorizer.epoch;
    if (this.step(RANGE_SLICE_KEYS)) this.onDrain();
  }

  protected open(): RangeSource {
    const { messageBytes, request } = this;
    const { store } = this.ranges;
    this.revision = store.currentRevision;
    return request.sortTarget === SortTarget.Key
      ? store.openRangeStream(request, messageBytes, slice)
      : store.openSlowRange(request, slice);
  }

  protected write(isLast: boolean): boolean {
    // Keys that have to be sorted are all looked at before the first is written.
    if (slice.length === 0 && !isLast) return true;
    header.reset();
    if (isLast) this.ranges.responder.begin(this.revision, header);
    message.resetWithin(WHOLE_ANSWER_BYTES);
    message.byte(TAG_RANGE_RESPONSE);
    message.varint(header.length + slice.length);
    message.raw(header.view());
    message.raw(slice.view());
    slice.resetWithin(WHOLE_ANSWER_BYTES);
    const call = this.call!;
    const hasRoom = call.send(message.view());
    if (isLast) call.end();
    return hasRoom;
  }
}
