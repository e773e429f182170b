// Encodes the time, the member's name and the run, with which every audit line begins. Reading the wall clock and
// formatting a date for each line would cost more than the rest of it, so both are done once per millisecond.

import type { Clock } from "#base";
import { LineWriter } from "./line-writer.js";

export class LineHead {
  private readonly out = new LineWriter();
  private bytes: Uint8Array = new Uint8Array(0);
  /** When the wall clock was last read, on the monotonic clock. */
  private readAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly member: string,
    readonly run: number,
    private readonly clock: Pick<Clock, "wallTime">,
  ) {}

  /** The result ends before the digits of the line's number, and is valid until the next call. */
  at(nowMs: number): Uint8Array {
    if (nowMs - this.readAt < 1) return this.bytes;
    this.readAt = nowMs;
    const { out } = this;
    out.length = 0;
    out.literal(`{"time":"${new Date(this.clock.wallTime()).toISOString()}"`);
    out.name("member", this.member);
    out.value("run", this.run);
    out.literal(',"seq":');
    this.bytes = out.buf.subarray(0, out.length);
    return this.bytes;
  }
}
